// Package sessions does a node's part for the sessions of clients: it keeps those that were opened here, copies of others' for their owners, and tells what becomes of both.
// The rules are those of package session.
package sessions

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/gossip/internal/base/mail"
	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/sessions/session"
)

// Node is what a Keeper needs of the node that it belongs to.
type Node interface {
	// Go runs f until it ends or the node does. It says whether it could.
	Go(f func(context.Context)) bool
	// Peers are the members as the node sees them.
	Peers() Peers
	// Process is a number of a member's process, another one after each start; 0 when it is not known.
	Process(name string) uint32
	// SendLetter sends a member a letter. It may be lost.
	SendLetter(to string, letter []byte)
	// MachineAnswers says whether the machine of a member answers, if only by refusing. It takes a second at most.
	MachineAnswers(ctx context.Context, name string) bool
}

// Peers are the members at one moment.
type Peers struct {
	Version uint64               // grows with each change
	Up      []string             // the node itself as well
	Down    map[string]time.Time // the others, and since when
	CutOff  bool                 // the node reaches only a minority
}

// Keeper is a node's part for sessions: it has the node's own and, for the pages of which the node is one of session.Keepers, copies of others'.
// It is safe for concurrent use.
type Keeper struct {
	self   string
	node   Node
	logger zerolog.Logger
	log    *eventlog.Log[Event]
	heard  mail.Box[*session.Letter]
	worker *wait.Worker // takes the steps, while there are sessions or copies

	mu      sync.Mutex
	own     *session.Table   // guarded by mu, as all below
	telling *session.Telling // to the keepers of this node's sessions
	copies  *session.Copies  // of others
	keepers *session.Keepers
	peers   Peers
	cutOff  time.Time         // when this node was last cut off
	process map[string]uint32 // of owners, when they were heard last
	ends    map[session.Kind]uint64
	finding map[uint64]chan session.Found
	// restored: this node knows what it had, so what others have of its last run is no newer.
	restored bool
	had      bool // there has been a session, or there was one in the last run
	out      []session.Out
	taken    map[string][]session.Taken // what owners are to be told that this node has, with the next letter to them
	tellAt   time.Time                  // when changes go to the keepers: they are collected for a moment
	awake    time.Time                  // when the next step is due at the latest, while this node has sessions
}

// collect is for how long changes wait for others that go to the same keeper.
const collect = 400 * time.Millisecond

// looksEvery is how often a node with sessions looks whether it stood still, and one with copies at their owners.
const looksEvery = time.Second

// New returns the keeper of a node that may have that many sessions of its own.
func New(node Node, self string, most int, started time.Time, logger zerolog.Logger) *Keeper {
	own := session.NewTable(self, most)
	k := &Keeper{
		self: self, node: node, logger: logger, log: eventlog.New[Event](logSize),
		own: own, telling: session.NewTelling(self, uint64(started.UnixMilli())), copies: session.NewCopies(self, own),
		keepers: &session.Keepers{}, process: map[string]uint32{}, ends: map[session.Kind]uint64{}, finding: map[uint64]chan session.Found{},
		taken: map[string][]session.Taken{},
	}
	k.worker = wait.NewWorker(node.Go, func(ctx context.Context) (time.Duration, bool) {
		next := k.step(ctx, time.Now())
		if next.IsZero() {
			return time.Hour, true
		}
		return max(time.Until(next), time.Millisecond), false
	}, nil)
	return k
}

// Open opens a session of this node, or gives one that is open new terms.
func (k *Keeper) Open(s session.Session) (session.Own, error) {
	if err := s.Check(); err != nil {
		return session.Own{}, err
	}
	k.mu.Lock()
	k.had = true
	elsewhere := k.copies.Epoch(s.ID)
	if own, open := k.own.Get(s.ID); open && k.copies.CatchesUp() { // others may have told it lost with the epoch that it has
		elsewhere = max(elsewhere, own.Epoch)
	}
	own, changes, err := k.own.Open(time.Now(), s, elsewhere)
	if err == nil && elsewhere > 0 {
		k.copies.Here(own.Session)
	}
	k.happened(changes)
	k.mu.Unlock()
	k.worker.Rouse()
	return own, err
}

// Beat takes a sign of life of many sessions of this node, and returns those that it does not know. active are those whose clients did something.
func (k *Keeper) Beat(ids, active []string) (unknown []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	unknown, changes := k.own.Beat(time.Now(), ids, active)
	k.happened(changes)
	return unknown
}

// Close ends a session of this node. It says whether there was one.
func (k *Keeper) Close(id string) bool {
	k.mu.Lock()
	change, ok := k.own.Close(id, session.Closed)
	if ok {
		k.happened([]session.Change{change})
	}
	k.mu.Unlock()
	k.worker.Rouse()
	return ok
}

// Get returns a session of this node.
func (k *Keeper) Get(id string) (session.Own, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.Get(id)
}

// All returns the sessions of this node, sorted by id.
func (k *Keeper) All() []session.Own {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.All()
}

// happened tells what has become of sessions.
func (k *Keeper) happened(changes []session.Change) {
	for _, c := range changes {
		k.log.Append(Event{At: time.Now(), Change: c})
		switch c.Kind {
		case session.Expired, session.Closed, session.Lost, session.Moved:
			k.ends[c.Kind]++
		}
	}
}

// Stats are counts for metrics.
type Stats struct {
	Active, Idle int
	Copies       int                     // of others' sessions
	Unsafe       int                     // pages of this node that fewer than two others have
	Ends         map[session.Kind]uint64 // since the start
}

// Stats returns what there is now.
func (k *Keeper) Stats() Stats {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := Stats{Copies: k.copies.Sessions(), Ends: map[session.Kind]uint64{}}
	s.Active, s.Idle = k.own.Count()
	for kind, n := range k.ends {
		s.Ends[kind] = n
	}
	_, s.Unsafe = k.telling.Copies()
	return s
}

// Save returns the sessions of this node for Restore after an orderly restart; nil when there have never been any. That all have ended is worth saving: others may still have copies.
func (k *Keeper) Save() []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.had {
		return nil
	}
	all := []session.Session{}
	for _, own := range k.own.All() {
		all = append(all, own.Session)
	}
	return pack.Encode(all)
}

// Restore takes what Save has returned in an earlier process. Each session has its whole ttl from now on, since its client could not beat.
func (k *Keeper) Restore(saved []byte) error {
	var all []session.Session
	if err := pack.Decode(saved, &all); err != nil {
		return fmt.Errorf("the saved sessions cannot be read: %w", err)
	}
	k.mu.Lock()
	k.restored = true
	k.takeBack(all)
	k.mu.Unlock()
	k.worker.Rouse()
	return nil
}

// takeBack opens sessions again that this node had. Nobody is told: for their clients nothing has happened.
func (k *Keeper) takeBack(all []session.Session) {
	k.had = true
	for _, s := range all {
		if s.Check() != nil {
			continue
		}
		if err := k.own.TakeBack(time.Now(), s); err != nil {
			k.logger.Warn().Err(err).Str("session", s.ID).Msg("a session of the last run is not taken back")
			return
		}
	}
}

// Hear takes a letter of another member. It waits for nothing.
func (k *Keeper) Hear(from string, letter []byte) {
	l, err := session.DecodeLetter(letter)
	if err != nil {
		k.logger.Debug().Err(err).Str("from", from).Msg("a letter about sessions was not read")
		return
	}
	k.heard.Put(from, l)
	k.worker.Rouse()
}

func (k *Keeper) read(from string, l *session.Letter) {
	if len(l.Copies) > 0 || l.Check || l.Whole {
		k.process[from] = k.node.Process(from)
		answer := k.copies.Take(from, l)
		k.taken[from] = append(k.taken[from], answer.Taken...)
		k.tellAt = sooner(k.tellAt, time.Now().Add(collect))
		if answer.Taken = nil; answer.Differ {
			k.out = append(k.out, session.Out{To: from, Letter: answer})
		}
	}
	if len(l.Taken) > 0 || l.Differ {
		k.telling.Hear(from, l)
	}
	if len(l.Recall) > 0 {
		k.recall(from, l.Recall)
	}
	k.copies.Back(from, l.Back)
	k.settle(l)
	if h := l.Handed; h != nil {
		k.copies.Adopted(from, h)
		if len(h.Copies) > 0 && !k.keepers.Up(h.Owner) {
			if answer := k.copies.Adopt(time.Now(), h); answer != nil && !k.copies.CatchesUp() { // who answers is to release them now
				k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Handed: answer}})
			}
		}
	}
	if l.Told != nil {
		if answer := k.copies.Releases(from, l.Told); answer != nil {
			k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Told: answer}})
		}
	}
	switch wait := k.finding[l.Find]; {
	case l.Find == 0:
	case wait != nil && l.Found != nil:
		select {
		case wait <- *l.Found:
		default:
		}
	case wait == nil && l.Found == nil && l.ID != "":
		if found := k.find(l.ID); found != nil {
			k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Find: l.Find, Found: found}})
		}
	}
}

// recall reads what a keeper has of an earlier process of this node.
func (k *Keeper) recall(from string, pages []session.Copy) {
	var back []session.Taken
	for _, page := range pages {
		if !k.restored {
			k.takeBack(page.Sessions)
		}
		k.own.Again(page.Page) // the keeper may have forgotten what this process has told of it
		back = append(back, session.Taken{Page: page.Page, Version: page.Version})
	}
	k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Back: back}})
}

// settle ends sessions whose clients are at another node by now.
func (k *Keeper) settle(l *session.Letter) {
	now := time.Now()
	for _, d := range l.Raise {
		k.happened(k.own.Dispute(now, d, true))
		if own, open := k.own.Get(d.ID); open {
			k.copies.Here(own.Session)
		}
	}
	for _, d := range l.Moved {
		k.happened(k.own.Dispute(now, d, false))
	}
}

// find returns who has a session by what this node knows.
func (k *Keeper) find(id string) *session.Found {
	if own, open := k.own.Get(id); open {
		return &session.Found{Owner: k.self, Session: own.Session}
	}
	return k.copies.Find(id)
}

const findPatience = time.Second

// Find returns who has a session, by asking those who keep its copies; false when nobody does, or does not answer within a second.
func (k *Keeper) Find(ctx context.Context, id string) (session.Found, bool) {
	k.mu.Lock()
	k.look()
	if found := k.find(id); found != nil {
		k.mu.Unlock()
		return *found, true
	}
	number, answer := rand.Uint64()|1, make(chan session.Found, 1)
	k.finding[number] = answer
	for _, name := range k.keepers.Of(session.PageOf(id), k.self) {
		k.out = append(k.out, session.Out{To: name, Letter: session.Letter{Find: number, ID: id}})
	}
	k.mu.Unlock()
	k.worker.Rouse()
	defer func() {
		k.mu.Lock()
		delete(k.finding, number)
		k.mu.Unlock()
	}()
	timer := time.NewTimer(findPatience)
	defer timer.Stop()
	select {
	case found := <-answer:
		return found, true
	case <-timer.C:
	case <-ctx.Done():
	}
	return session.Found{}, false
}

// Changed is to be called when members have come or gone.
func (k *Keeper) Changed() { k.worker.Nudge() }

// step does what is due and returns when to do so again; the zero time when there is nothing to wait for.
func (k *Keeper) step(ctx context.Context, now time.Time) time.Time {
	letters := k.heard.Take()
	k.mu.Lock()
	k.look()
	for _, l := range letters {
		k.read(l.From, l.Text)
	}
	for _, o := range k.copies.Disputes(now) {
		if o.To == k.self {
			k.settle(&o.Letter)
			continue
		}
		k.out = append(k.out, o)
	}
	if late := now.Sub(k.awake); !k.awake.IsZero() && late > looksEvery {
		k.own.Stood(now, late)
	}
	changes, next := k.own.Expire(now)
	k.happened(changes)
	if k.own.HasDirty() {
		k.tellAt = sooner(k.tellAt, now.Add(collect))
	}
	if !k.tellAt.IsZero() && !now.Before(k.tellAt) {
		var out []session.Out
		out, k.tellAt = k.telling.Tell(now, k.own)
		for i := range out {
			out[i].Letter.Taken = k.taken[out[i].To]
			delete(k.taken, out[i].To)
		}
		for name, taken := range k.taken {
			out = append(out, session.Out{To: name, Letter: session.Letter{Taken: taken}})
		}
		clear(k.taken)
		k.out = append(k.out, out...)
	}
	next = sooner(next, k.tellAt)
	if k.awake = (time.Time{}); k.own.Len() > 0 {
		k.awake = now.Add(looksEvery)
		next = sooner(next, k.awake)
	}
	down := k.watchOwners(now)
	if !k.peers.CutOff {
		ask, again := k.copies.CatchUp(now, k.peers.Up, slices.Sorted(maps.Keys(k.peers.Down)))
		k.out = append(k.out, ask...)
		next = sooner(next, again)
	}
	if !k.copies.CatchesUp() {
		lost, hand, again := k.copies.Lose(now, k.keepers)
		k.happened(lost)
		k.out = append(k.out, hand...)
		next = sooner(next, again)
	}
	if len(k.copies.Owners()) > 0 {
		next = sooner(next, now.Add(looksEvery))
	}
	out := k.out
	k.out = nil
	k.mu.Unlock()
	for _, o := range out {
		k.node.SendLetter(o.To, o.Letter.Encode())
	}
	for _, name := range down {
		k.node.Go(func(context.Context) { k.lookAtMachine(ctx, name) })
	}
	return next
}

func sooner(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// look takes who is up now.
func (k *Keeper) look() {
	peers := k.node.Peers()
	if peers.Version == k.peers.Version && peers.CutOff == k.peers.CutOff && k.peers.Up != nil {
		return
	}
	same := slices.Equal(peers.Up, k.peers.Up)
	k.peers = peers
	if same {
		return
	}
	k.keepers = session.NewKeepers(peers.Up)
	if k.telling.Choose(k.keepers) {
		k.tellAt = sooner(k.tellAt, time.Now())
	}
	if !peers.CutOff {
		k.copies.Drop(k.keepers)
	}
}

// watchOwners notes who of those for whom there are copies is up, and returns those whose machines somebody should look at.
func (k *Keeper) watchOwners(now time.Time) (down []string) {
	if k.peers.CutOff { // what it sees of others now says nothing of them, and they are back a moment after it is
		k.cutOff = now
		k.copies.CutOff()
		return nil
	}
	for _, name := range k.copies.Owners() {
		if !k.keepers.Up(name) {
			since, known := k.peers.Down[name]
			if !known { // forgotten, or not yet heard of
				since = now
			}
			if since.Before(k.cutOff) {
				since = k.cutOff
			}
			if k.copies.Down(name, since, known) {
				down = append(down, name)
			}
			continue
		}
		k.copies.Up(name)
		if process := k.node.Process(name); process != k.process[name] && process != 0 {
			k.process[name] = process
			k.copies.Restarted(name)
		}
	}
	k.out = append(k.out, k.copies.Recall(now)...)
	return down
}

// lookAtMachine finds out whether a member that is down may come back soon: its agent may just have been stopped.
func (k *Keeper) lookAtMachine(ctx context.Context, name string) {
	if k.node.MachineAnswers(ctx, name) || ctx.Err() != nil {
		return
	}
	k.mu.Lock()
	k.copies.Dead(name)
	k.mu.Unlock()
	k.worker.Rouse()
}
