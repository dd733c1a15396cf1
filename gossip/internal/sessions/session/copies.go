package session

import (
	"maps"
	"slices"
	"time"
)

// Copies are what this node keeps for others. It is not safe for concurrent use.
type Copies struct {
	self     string
	own      *Table // a client of somebody else's may be here by now
	owners   map[string]*owner
	disputes map[claim]*dispute
	settle   time.Time // when to look at them again
	catchUp  *catchUp  // nil when this node knows what others have told lost
	learned  *learned  // nil when it was not cut off lately
	grace    time.Duration
	revoked  map[string]*revoked // by owner
	unsaved  *unsaved            // nil without a store
	leaving  bool
	merged   merged
}

// owner is somebody who has sessions, and what became of him.
type owner struct {
	run     uint64 // his newest process that has told anything
	pages   map[int]Copy
	earlier []*earlierRun // newest first, until the owner has them back
	recall  recall
	lineage lineage
	gone    time.Time    // since when he is not up; zero while he is
	looked  bool         // somebody has been sent to look whether his machine answers
	silent  bool         // its host has answered no member so far
	dead    bool         // and the members have had time to try
	loss    *loss        // nil until his sessions are lost
	resent  map[int]Copy // what he has told since then: he may be back before this node sees it

	process uint32    // the number of its process when it was last heard
	seen    time.Time // when it was last up
	heard   time.Time // when it last replicated to this node
	overdue bool      // another keeper has waited out the grace
	adopted bool      // another replica has handed over shards, which may be merges of several runs

	// moved has, by releaseOf, the sessions that were opened elsewhere since the owner's last sign of life. An owner
	// that lives either ends them itself or still has their clients.
	moved map[uint64]bool

	// surplus has the marked shards; see surplus.go. A displaced one has the time at which it is deleted.
	surplus map[int]time.Time

	comparison comparison
}

func newOwner(run uint64) *owner {
	return &owner{
		run: run, pages: map[int]Copy{}, resent: map[int]Copy{}, surplus: map[int]time.Time{},
	}
}

const (
	maxOwners = 1 << 12
	// maxShardItems bounds what deltas can add up to. No real shard comes near it.
	maxShardItems = 1 << 12
	// restartTime is how long an agent may be away while its machine answers: an upgrade releases nobody.
	restartTime = 30 * time.Second
)

// NewCopies returns the copies of a node that has sessions of its own. The sessions of an unreachable host are released
// grace after its verdict.
func NewCopies(self string, own *Table, grace time.Duration) *Copies {
	return &Copies{
		self: self, own: own, grace: grace,
		owners: map[string]*owner{}, disputes: map[claim]*dispute{}, revoked: map[string]*revoked{}, merged: newMerged(),
	}
}

func (c *Copies) add(name string, run uint64) *owner {
	if len(c.owners) >= maxOwners {
		if !c.forgetOldest() {
			return nil
		}
	}
	o := newOwner(run)
	c.owners[name] = o
	return o
}

// Meet notes a message from an owner. A node that has just joined may list that owner as long failed, from its seed's
// outdated records, so the grace of an owner without copies starts no earlier than now.
func (c *Copies) Meet(now time.Time, name string, run uint64) {
	if o := c.ownerSince(now, name, run); o != nil {
		o.heard = now
	}
}

// ownerSince returns an owner, or nil if there is no room. The wait for one that this node has not watched starts now.
func (c *Copies) ownerSince(now time.Time, name string, run uint64) *owner {
	if o := c.owners[name]; o != nil {
		return o
	}
	o := c.add(name, run)
	if o != nil {
		o.seen = now
	}
	return o
}

// Take takes a letter of an owner, whose process has that number, and returns the answer. Disputes has to say what
// follows for sessions that others have, too.
func (c *Copies) Take(from string, process uint32, l *Letter) (answer Letter) {
	o := c.owners[from]
	if o == nil {
		o = c.add(from, l.Run)
	}
	// A letter of an earlier run is late, unless the owner was just seen to restart: its clock may have been set back.
	if o == nil || l.Run < o.run && (len(o.pages) > 0 || o.loss != nil) {
		return answer
	}
	if l.Run != o.run {
		if clear(o.resent); o.loss == nil && (len(o.pages) > 0 || l.Run != o.recall.run) {
			c.restarted(from, o)
		}
		if o.loss != nil {
			o.loss.exact = false
		}
		o.run = l.Run
	}
	o.process, o.moved = process, nil
	pages := o.pages
	if o.loss != nil {
		pages = o.resent
	}
	if l.Whole {
		o.markAll(pages)
	}
	take := func(d *Delta) {
		old, known := pages[d.Page]
		if old.Version < d.From || d.From > 0 && len(old.Sessions)+len(old.Ended) > maxShardItems {
			answer.Behind = append(answer.Behind, d.Page)
			return
		}
		answer.Taken = append(answer.Taken, Taken{Page: d.Page, Version: d.Version})
		_, marked := o.surplus[d.Page]
		delete(o.surplus, d.Page)
		if marked && d.From == 0 {
			old = Copy{}
		} else if known && old.Version >= d.Version {
			return
		}
		c.compare(from, old, d.Copy)
		if pages[d.Page] = old.apply(d); o.loss == nil {
			c.received(from, o, d)
			c.replaced(from, o, d.Page)
		}
	}
	for _, page := range l.Copies {
		take(&Delta{Copy: page})
	}
	_ = eachRecord(l.Deltas, func(r *record) { take(&r.Delta) }) // what is invalid is not confirmed
	answer.Differ = l.Check && !c.matches(from, o, pages, l)
	return answer
}

// newer says which of two owners has the client. All that compare them must find the same.
func newer(owner string, s Session, other string, than Session) bool {
	return s.Epoch > than.Epoch || s.Epoch == than.Epoch && owner > other
}

// others returns who has a session as far as this node knows, itself as well, except for one owner.
func (c *Copies) others(owner, id string) (all []Found) {
	if own, open := c.own.Get(id); open && owner != c.self {
		all = append(all, Found{Owner: c.self, Session: own.Session})
	}
	for name, o := range c.owners {
		if name == owner {
			continue
		}
		sum := hash(id, 0)
		page := int(sum >> 50)
		if !o.surplus[page].IsZero() { // it gets no updates
			continue
		}
		if s, ok := o.find(page, id, uint32(sum)); ok {
			all = append(all, Found{Owner: name, Session: s})
		}
	}
	return all
}

// find returns the newest copy of a session.
func (o *owner) find(page int, id string, tag uint32) (Session, bool) {
	if i := indexOf(o.resent[page].Sessions, id, tag); i >= 0 {
		return o.resent[page].Sessions[i], true
	}
	for _, shards := range o.runs {
		if i := indexOf(shards[page].Sessions, id, tag); i >= 0 {
			return shards[page].Sessions[i], true
		}
	}
	return Session{}, false
}

// elsewhere says whether the client has opened the session at another node since.
func (c *Copies) elsewhere(owner string, s Session) bool {
	return slices.ContainsFunc(c.others(owner, s.ID), func(other Found) bool { return newer(other.Owner, other.Session, owner, s) })
}

// Epoch is the highest that others have for a session; 0 when none has it.
func (c *Copies) Epoch(id string) (highest uint64) {
	for _, other := range c.others(c.self, id) {
		highest = max(highest, other.Session.Epoch)
	}
	return highest
}

func sorted(pages map[int]Copy) []Copy {
	return slices.SortedFunc(maps.Values(pages), func(a, b Copy) int { return a.Page - b.Page })
}

// Owners are those of whom there are copies, sorted.
func (c *Copies) Owners() []string { return slices.Sorted(maps.Keys(c.owners)) }

// HasOwners reports whether Owners would return any.
func (c *Copies) HasOwners() bool { return len(c.owners) > 0 }

// Sessions counts the copies.
func (c *Copies) Sessions() (n int) {
	for _, o := range c.owners {
		for _, copies := range o.runs {
			for _, page := range copies {
				n += len(page.Sessions)
			}
		}
	}
	return n
}

// Find returns who owns a session, as far as the copies tell.
func (c *Copies) Find(id string) *Found {
	var found *Found
	for _, other := range c.others(c.self, id) {
		if c.owners[other.Owner].loss == nil && (found == nil || newer(other.Owner, other.Session, found.Owner, found.Session)) {
			found = &other
		}
	}
	return found
}

// Up notes that an owner is up, and the number of its process, or 0 if that is unknown. A new process may not know what
// the last one had.
func (c *Copies) Up(now time.Time, name string, process uint32) {
	o := c.owners[name]
	if o == nil {
		return
	}
	if !o.gone.IsZero() || process != 0 && process != o.process {
		o.moved = nil
	}
	o.seen = now
	o.up()
	if o.loss != nil { // only sessions that the owner does not send again are lost
		for _, pages := range []map[int]Copy{o.pages, o.resent} {
			c.changing(name, pages)
		}
		for page := range o.loss.noted {
			if o.loss.has[page] == "" { // nobody has queued its releases, and the owner may have lost its disk
				o.keepEarlier(o.runOf(page), o.pages[page])
			}
		}
		o.pages, o.resent, o.loss = o.resent, map[int]Copy{}, nil
	}
	if process != 0 && process != o.process {
		c.restarted(name, o)
		o.process = process
	}
	o.adopted = o.adopted && len(o.earlier) > 0
	c.dropDisplaced(now, name, o)
}

func (o *owner) up() {
	o.gone = time.Time{}
	o.looked, o.silent, o.dead, o.overdue = false, false, false, false
}

// both returns a page with what only another copy of it has, too.
func both(page, other Copy) Copy {
	if len(other.Sessions)+len(other.Ended) == 0 {
		return page
	}
	sessions := slices.Clone(page.Sessions)
	for _, s := range other.Sessions {
		if i := indexOf(sessions, s.ID, tagOf(s.ID)); i < 0 {
			sessions = append(sessions, s)
		} else if sessions[i].Epoch < s.Epoch {
			sessions[i] = s
		}
	}
	page.Sessions, page.Ended = sessions, union(slices.Clone(page.Ended), other.Ended)
	return page
}

// Down notes that an owner is not up, and since when. If it is a known member, Down reports once that the caller
// should test its host.
func (c *Copies) Down(name string, since time.Time, known bool) (look bool) {
	o := c.owners[name]
	if o == nil {
		return false
	}
	if since.Before(o.seen) { // a member on probation keeps the time of its first verdict
		since = o.seen
	}
	if o.gone.IsZero() || known && !o.looked && since.After(o.gone) { // it is gone before the verdict comes
		o.gone = since
	}
	look = known && !o.looked
	o.looked = o.looked || known
	return look
}

// HostSilent notes that the host of an owner that is down does not answer this node.
func (c *Copies) HostSilent(name string) {
	if o := c.owners[name]; o != nil && !o.gone.IsZero() {
		o.silent = true
	}
}

// secondOpinion is how long before a release a node asks whether it has missed the owner's return.
const secondOpinion = 3 * time.Second

// InDoubt returns the owners whose sessions would be kept longer if another member reached their host, and those whose
// sessions are about to be released.
func (c *Copies) InDoubt(now time.Time) (names []string) {
	for _, name := range c.Owners() {
		o := c.owners[name]
		hostMatters := o.silent && c.grace < restartTime
		dueSoon := o.gone.Add(c.patience(o)).Sub(now).Abs() <= secondOpinion
		if o.awaited() && (hostMatters || dueSoon) {
			names = append(names, name)
		}
	}
	return names
}

// AliveElsewhere restarts the wait for an owner that another member lists as alive.
func (c *Copies) AliveElsewhere(now time.Time, name string) {
	if o := c.owners[name]; o != nil && o.awaited() {
		o.gone = now
	}
}

// HostUp notes that another member has reached a silent host.
func (c *Copies) HostUp(name string) {
	if o := c.owners[name]; o != nil {
		o.silent, o.dead = false, false
	}
}

// Dead notes that other members have had time to reach a silent host.
func (c *Copies) Dead(name string) {
	if o := c.owners[name]; o != nil && o.silent {
		o.dead = true
	}
}
