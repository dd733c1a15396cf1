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
}

// owner is somebody who has sessions, and what became of him.
type owner struct {
	run    uint64 // his newest process that has told anything
	pages  map[int]Copy
	before map[int]Copy // what an earlier process of his had, until he has it back
	asked  time.Time    // when it was last sent to him
	gone   time.Time    // since when he is not up; zero while he is
	looked bool         // somebody has been sent to look whether his machine answers
	dead   bool         // his machine does not answer either
	loss   *loss        // nil until his sessions are lost
	anew   map[int]Copy // what he has told since then: he may be back before this node sees it
}

const (
	maxOwners = 1 << 12
	// restartTime is how long an agent may be away while its machine answers: an upgrade releases nobody.
	restartTime = 30 * time.Second
	// recallAgain is when an owner gets again what he has not confirmed to have back.
	recallAgain = 2 * time.Second
)

// NewCopies returns the copies of a node that has sessions of its own.
func NewCopies(self string, own *Table) *Copies {
	return &Copies{self: self, own: own, owners: map[string]*owner{}, disputes: map[claim]*dispute{}}
}

func (c *Copies) add(name string, run uint64) *owner {
	if len(c.owners) >= maxOwners {
		if !c.forgetOldest() {
			return nil
		}
	}
	o := &owner{run: run, pages: map[int]Copy{}, before: map[int]Copy{}, anew: map[int]Copy{}}
	c.owners[name] = o
	return o
}

// Take takes a letter of an owner and returns the answer. Disputes has to say what follows for sessions that others have, too.
func (c *Copies) Take(from string, l *Letter) (answer Letter) {
	o := c.owners[from]
	if o == nil && (len(l.Copies) > 0 || l.Check) {
		o = c.add(from, l.Run)
	}
	if o == nil || l.Run < o.run {
		return answer // the second is of an earlier process, and late
	}
	if l.Run > o.run {
		if clear(o.anew); o.loss == nil {
			o.restarted()
		}
		o.run = l.Run
	}
	pages := o.pages
	if o.loss != nil {
		pages = o.anew
	}
	if l.Whole {
		clear(pages)
	}
	for _, page := range l.Copies {
		old, known := pages[page.Page]
		answer.Taken = append(answer.Taken, Taken{Page: page.Page, Version: page.Version})
		if known && old.Version >= page.Version {
			continue
		}
		pages[page.Page] = page
		c.compare(from, old, page)
	}
	if l.Check {
		var sum uint64
		for number, page := range pages {
			sum ^= sumOf(number, page.Version)
		}
		answer.Differ = l.Count != len(pages) || l.Sum != sum
	}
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
	page := PageOf(id)
	for name, o := range c.owners {
		if name == owner {
			continue
		}
		for _, copies := range []map[int]Copy{o.anew, o.pages, o.before} {
			if i := slices.IndexFunc(copies[page].Sessions, func(s Session) bool { return s.ID == id }); i >= 0 {
				all = append(all, Found{Owner: name, Session: copies[page].Sessions[i]})
				break
			}
		}
	}
	return all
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

// Sessions counts the copies.
func (c *Copies) Sessions() (n int) {
	for _, o := range c.owners {
		for _, copies := range []map[int]Copy{o.pages, o.before} {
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

// Up notes that an owner is up.
func (c *Copies) Up(name string) {
	if o := c.owners[name]; o != nil && !o.gone.IsZero() {
		o.up()
		if o.loss != nil { // nothing is, but for what he does not tell anew
			o.pages, o.anew, o.loss = o.anew, o.pages, nil
			clear(o.anew)
			clear(o.before)
		}
	}
}

func (o *owner) up() { o.gone, o.looked, o.dead = time.Time{}, false, false }

// Restarted notes that an owner is another process now, which may not know what the last one had.
func (c *Copies) Restarted(name string) {
	if o := c.owners[name]; o != nil {
		o.restarted()
	}
}

func (o *owner) restarted() {
	for number, page := range o.pages {
		o.before[number] = both(page, o.before[number])
	}
	clear(o.pages)
	o.asked = time.Time{}
}

// both returns a page with what only another copy of it has, too.
func both(page, other Copy) Copy {
	sessions := slices.Clone(page.Sessions)
	for _, s := range other.Sessions {
		if !slices.ContainsFunc(sessions, func(has Session) bool { return has.ID == s.ID }) {
			sessions = append(sessions, s)
		}
	}
	page.Sessions = sessions
	return page
}

// Recall returns the letters that give owners back what earlier processes of theirs had, until they have confirmed it.
func (c *Copies) Recall(now time.Time) (out []Out) {
	for _, name := range c.Owners() {
		o := c.owners[name]
		if len(o.before) == 0 || !o.gone.IsZero() || now.Before(o.asked.Add(recallAgain)) {
			continue
		}
		o.asked = now
		for _, part := range inLetters(sorted(o.before)) {
			out = append(out, Out{name, Letter{Recall: part}})
		}
	}
	return out
}

// Back notes that an owner has pages back.
func (c *Copies) Back(name string, pages []Taken) {
	if o := c.owners[name]; o != nil {
		for _, page := range pages {
			if o.before[page.Page].Version == page.Version {
				delete(o.before, page.Page)
			}
		}
	}
}

// Down notes that an owner is not up, and since when. known says that he is a member: then somebody should look whether his machine answers, and call Dead if not,
// which look asks for once.
func (c *Copies) Down(name string, since time.Time, known bool) (look bool) {
	o := c.owners[name]
	if o == nil {
		return false
	}
	if o.gone.IsZero() {
		o.gone = since
	}
	look = known && !o.looked
	o.looked = o.looked || known
	return look
}

// Dead notes that the machine of an owner who is down does not answer.
func (c *Copies) Dead(name string) {
	if o := c.owners[name]; o != nil && !o.gone.IsZero() {
		o.dead = true
	}
}

// Drop forgets pages that are no longer this node's to keep.
func (c *Copies) Drop(keepers *Keepers) {
	if c.learned != nil {
		maps.Copy(c.learned.up, keepers.up)
	}
	for name, o := range c.owners {
		if !keepers.Up(name) {
			continue
		}
		maps.DeleteFunc(o.pages, func(page int, _ Copy) bool { return !slices.Contains(keepers.Of(page, name), c.self) })
		if len(o.pages)+len(o.before) == 0 {
			delete(c.owners, name)
		}
	}
}
