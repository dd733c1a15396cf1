package session

import (
	"container/heap"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// The bounds of a session.
const (
	MaxID   = 128 // bytes
	MaxNote = 256 // bytes
	MinTTL  = time.Second
	MaxTTL  = 30 * 24 * time.Hour

	maxEpoch = 253402300799999 // in the year 9999: JSON has no later times
)

// Session is a client that has opened one at a node, its owner.
type Session struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	ID      string
	Epoch   uint64        // when the client came to this owner, in milliseconds since 1970, or more if another owner has more
	TTL     time.Duration // it expires after so long without a beat
	Idle    time.Duration // it is idle after so long without an active beat; 0: never
	Note    string
	Before  uint64 // it was opened so many milliseconds before Epoch; to be shown only
}

// Check says what is wrong with a session that somebody wants to open.
func (s *Session) Check() error {
	switch {
	case s.ID == "" || len(s.ID) > MaxID || !utf8.ValidString(s.ID) || strings.ContainsFunc(s.ID, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return fmt.Errorf("the id has 1 to %d bytes of text in UTF-8, without control characters; this one has %d", MaxID, len(s.ID))
	case len(s.Note) > MaxNote || !utf8.ValidString(s.Note):
		return fmt.Errorf("the note has at most %d bytes of text in UTF-8; this one has %d", MaxNote, len(s.Note))
	case s.TTL < MinTTL || s.TTL > MaxTTL:
		return fmt.Errorf("the ttl is %v to %v, not %v", MinTTL, MaxTTL, s.TTL)
	case s.Idle < 0 || s.Idle > MaxTTL:
		return fmt.Errorf("idle is 0 to %v, not %v", MaxTTL, s.Idle)
	case s.Epoch > maxEpoch:
		return fmt.Errorf("the epoch is at most %d, not %d", uint64(maxEpoch), s.Epoch)
	case s.Before > s.Epoch:
		return fmt.Errorf("it was opened %d ms before its epoch %d, which is before 1970", s.Before, s.Epoch)
	}
	return nil
}

// Opened is when the session was opened, by its owner's clock.
func (s *Session) Opened() time.Time { return time.UnixMilli(int64(s.Epoch - s.Before)) }

// Own is a session of this node.
type Own struct {
	Session
	Beat   time.Time // the last sign of life
	Active time.Time // the last that said that the client did something
	IsIdle bool
	back   bool      // it is of an earlier process, and its client has not opened it since
	due    time.Time // when the heap looks at it again: never later than something is due
	place  int       // in the heap
}

// next is when the session expires or becomes idle.
func (o *Own) next() time.Time {
	next := o.Beat.Add(o.TTL)
	if idle := o.Active.Add(o.Idle); o.Idle > 0 && !o.IsIdle && idle.Before(next) {
		return idle
	}
	return next
}

// Kind is what has become of a session.
type Kind string

// The kinds of changes.
const (
	Opened  Kind = "opened"
	Idled   Kind = "idle"
	Awoken  Kind = "active"
	Expired Kind = "expired" // no beat came in time
	Closed  Kind = "closed"
	Lost    Kind = "lost"  // its owner is gone
	Moved   Kind = "moved" // the client has opened it at another node
)

// Change is something that has become of a session.
type Change struct {
	Kind    Kind
	Owner   string
	Session Session
	Yours   bool // it has ended, and this node is to release what it held
}

// ErrFull: there is no room for another session.
var ErrFull = errors.New("there is no room for another session")

// Table has the sessions of this node. It is not safe for concurrent use.
type Table struct {
	self  string
	max   int
	byID  map[string]*Own
	pages map[int][]*Own
	due   dueHeap
	dirty map[int]bool // pages that have changed since Dirty was called
}

// NewTable returns the table of a node that may have that many sessions.
func NewTable(self string, most int) *Table {
	return &Table{self: self, max: most, byID: map[string]*Own{}, pages: map[int][]*Own{}, dirty: map[int]bool{}}
}

// Len is how many sessions there are.
func (t *Table) Len() int { return len(t.byID) }

// Count returns how many sessions are active and how many idle.
func (t *Table) Count() (active, idle int) {
	for _, o := range t.byID {
		if o.IsIdle {
			idle++
		}
	}
	return len(t.byID) - idle, idle
}

// Get returns a session.
func (t *Table) Get(id string) (Own, bool) {
	if o := t.byID[id]; o != nil {
		return *o, true
	}
	return Own{}, false
}

// All returns all sessions, sorted by id.
func (t *Table) All() []Own {
	all := make([]Own, 0, len(t.byID))
	for _, o := range t.byID {
		all = append(all, *o)
	}
	slices.SortFunc(all, func(a, b Own) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// Page returns the sessions of a page.
func (t *Table) Page(page int) []Session {
	all := make([]Session, 0, len(t.pages[page]))
	for _, o := range t.pages[page] {
		all = append(all, o.Session)
	}
	return all
}

// Open opens a session that Check has passed, or gives one that is open new terms. Its epoch is higher than above, which another owner has. One that is open keeps its epoch
// if it can: were this node to fail now, the others would tell that it is lost with the epoch that they know.
func (t *Table) Open(now time.Time, s Session, above uint64) (Own, []Change, error) {
	o := t.byID[s.ID]
	opened := millis(now)
	if o != nil {
		opened = o.Epoch - o.Before
	}
	if o != nil && !o.back && o.Epoch > above {
		s.Epoch = o.Epoch
	} else {
		s.Epoch = min(max(millis(now), above+1, opened), maxEpoch)
	}
	s.Before = s.Epoch - opened
	if o != nil {
		o.Session, o.back = s, false
		changes := t.beat(now, o, true)
		t.touch(o)
		return *o, changes, nil
	}
	o, err := t.add(now, s)
	if err != nil {
		return Own{}, nil, err
	}
	return *o, []Change{{Kind: Opened, Owner: t.self, Session: s}}, nil
}

func millis(t time.Time) uint64 { return uint64(min(max(t.UnixMilli(), 0), maxEpoch)) }

// TakeBack opens a session again as an earlier process of this node had it, if it is not open.
func (t *Table) TakeBack(now time.Time, s Session) error {
	if t.byID[s.ID] != nil {
		return nil
	}
	o, err := t.add(now, s)
	if err == nil {
		o.back = true
	}
	return err
}

func (t *Table) add(now time.Time, s Session) (*Own, error) {
	if len(t.byID) >= t.max {
		return nil, fmt.Errorf("%w: this node has %d, as many as sessions.max allows", ErrFull, t.max)
	}
	o := &Own{Session: s, Beat: now, Active: now}
	t.byID[s.ID] = o
	page := PageOf(s.ID)
	t.pages[page] = append(t.pages[page], o)
	o.due = o.next()
	heap.Push(&t.due, o)
	t.dirty[page] = true
	return o, nil
}

func (t *Table) touch(o *Own) {
	t.dirty[PageOf(o.ID)] = true
	if next := o.next(); next.Before(o.due) {
		o.due = next
		heap.Fix(&t.due, o.place)
	}
}

// Beat takes a sign of life of many sessions; active are those whose clients did something. It returns those that are not open here.
func (t *Table) Beat(now time.Time, ids, active []string) (unknown []string, changes []Change) {
	missing := map[string]bool{}
	for i, list := range [][]string{ids, active} {
		for _, id := range list {
			switch o := t.byID[id]; {
			case o != nil:
				changes = append(changes, t.beat(now, o, i == 1)...)
			case !missing[id]:
				missing[id] = true
				unknown = append(unknown, id)
			}
		}
	}
	return unknown, changes
}

// beat moves no deadline in the heap: it looks again when the old one has come, once each ttl instead of once each beat.
func (t *Table) beat(now time.Time, o *Own, active bool) []Change {
	o.Beat = now
	if !active {
		return nil
	}
	o.Active = now
	if !o.IsIdle {
		return nil
	}
	o.IsIdle = false
	if next := o.next(); next.Before(o.due) {
		o.due = next
		heap.Fix(&t.due, o.place)
	}
	return []Change{{Kind: Awoken, Owner: t.self, Session: o.Session}}
}

// Close ends a session.
func (t *Table) Close(id string, why Kind) (Change, bool) {
	o := t.byID[id]
	if o == nil {
		return Change{}, false
	}
	t.remove(o)
	return Change{Kind: why, Owner: t.self, Session: o.Session, Yours: why == Expired}, true
}

func (t *Table) remove(o *Own) {
	heap.Remove(&t.due, o.place)
	delete(t.byID, o.ID)
	page := PageOf(o.ID)
	t.pages[page] = slices.DeleteFunc(t.pages[page], func(other *Own) bool { return other == o })
	if len(t.pages[page]) == 0 {
		delete(t.pages, page)
	}
	t.dirty[page] = true
}

// Dispute settles that another owner has a session with that epoch, and returns what has become of the one here. Who has the lower epoch does not have the client any longer,
// unless this one is new and the other epoch lies in the future: then a clock is wrong, and this one gets a higher epoch.
func (t *Table) Dispute(now time.Time, d Dispute, isNew bool) []Change {
	o := t.byID[d.ID]
	if o == nil || o.Epoch > d.Epoch {
		return nil
	}
	if isNew && !o.back && d.Epoch > millis(now) && d.Epoch < maxEpoch {
		o.Before += d.Epoch + 1 - o.Epoch
		o.Epoch = d.Epoch + 1
		t.dirty[PageOf(d.ID)] = true
		return nil
	}
	change, _ := t.Close(d.ID, Moved)
	return []Change{change}
}

// Again has a page told again.
func (t *Table) Again(page int) { t.dirty[page] = true }

// Stood gives clients back the time for which this process stood still, for they could not beat. When that was long, others have told that the sessions are lost, and they
// expire: only then do their clients open them again.
func (t *Table) Stood(now time.Time, still time.Duration) {
	if still >= restartTime {
		return
	}
	for _, o := range t.byID {
		for _, at := range []*time.Time{&o.Beat, &o.Active} {
			if *at = at.Add(still); at.After(now) { // it came since
				*at = now
			}
		}
	}
}

// Expire ends what has had no beat in time, and returns when to do so again; the zero time when there is nothing.
func (t *Table) Expire(now time.Time) (changes []Change, next time.Time) {
	for len(t.due) > 0 {
		o := t.due[0]
		if o.due.After(now) {
			return changes, o.due
		}
		switch {
		case !o.Beat.Add(o.TTL).After(now):
			t.remove(o)
			changes = append(changes, Change{Kind: Expired, Owner: t.self, Session: o.Session, Yours: true})
			continue
		case o.Idle > 0 && !o.IsIdle && !o.Active.Add(o.Idle).After(now):
			o.IsIdle = true
			changes = append(changes, Change{Kind: Idled, Owner: t.self, Session: o.Session})
		}
		o.due = o.next()
		heap.Fix(&t.due, 0)
	}
	return changes, time.Time{}
}

// HasDirty says whether Dirty has something to return.
func (t *Table) HasDirty() bool { return len(t.dirty) > 0 }

// Dirty returns the pages that have changed since the last call, sorted.
func (t *Table) Dirty() []int {
	if len(t.dirty) == 0 {
		return nil
	}
	pages := make([]int, 0, len(t.dirty))
	for page := range t.dirty {
		pages = append(pages, page)
	}
	clear(t.dirty)
	slices.Sort(pages)
	return pages
}

// dueHeap has the session that is due first in front.
type dueHeap []*Own

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }
func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i, j
}
func (h *dueHeap) Push(x any) {
	o := x.(*Own)
	o.place = len(*h)
	*h = append(*h, o)
}
func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	o := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return o
}
