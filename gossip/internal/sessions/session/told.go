package session

import (
	"maps"
	"slices"
	"time"
)

// Telling brings an owner's pages to their keepers until they have them. It is not safe for concurrent use.
type Telling struct {
	self     string
	run      uint64
	keepers  *Keepers
	counter  uint64
	versions map[int]uint64 // of pages that have ever been told
	told     map[string]*toldKeeper
	later    []delivery // pages for new keepers
	allowed  float64    // how many of them may be sent now
	at       time.Time  // when that was counted
	checked  time.Time
}

type toldKeeper struct {
	waits map[int]time.Time // pages that it has not confirmed, and when to send them again
	has   map[int]uint64    // versions that it has confirmed
	whole bool              // it is to forget everything else first
	tries int               // since it has answered: older versions never do
}

type delivery struct {
	page   int
	keeper string
}

const (
	tellAgain   = time.Second // and twice as long each time, up to mostPause
	mostPause   = 30 * time.Second
	handOver    = 100 // pages a second for new keepers
	checkEvery  = 10 * time.Second
	letterRoom  = 1000 // bytes: such a letter fits into a packet
	sessionSize = 34   // what a session takes beside its text
)

// NewTelling returns the one of an owner whose process began at run, in milliseconds since 1970.
func NewTelling(self string, run uint64) *Telling {
	return &Telling{self: self, run: run, keepers: &Keepers{}, versions: map[int]uint64{}, told: map[string]*toldKeeper{}}
}

func (t *Telling) keeper(name string) *toldKeeper {
	k := t.told[name]
	if k == nil {
		k = &toldKeeper{waits: map[int]time.Time{}, has: map[int]uint64{}}
		t.told[name] = k
	}
	return k
}

// Choose takes who the keepers are now. New ones get their pages one after the other; it says whether there are any.
func (t *Telling) Choose(keepers *Keepers) bool {
	old := t.keepers
	t.keepers = keepers
	for page := range t.versions {
		now, before := keepers.Of(page, t.self), old.Of(page, t.self)
		for _, name := range before {
			if k := t.told[name]; k != nil && !slices.Contains(now, name) {
				delete(k.waits, page)
				delete(k.has, page)
			}
		}
		for _, name := range now {
			if !slices.Contains(before, name) {
				t.later = append(t.later, delivery{page, name})
			}
		}
	}
	for _, name := range slices.Collect(maps.Keys(t.told)) {
		if k := t.told[name]; len(k.waits)+len(k.has) == 0 {
			delete(t.told, name)
		}
	}
	return len(t.later) > 0
}

// Tell returns the letters that are due: what has changed, what was not confirmed, what new keepers lack, and now and then a check. It returns when to be called again;
// the zero time when there is nothing to wait for.
func (t *Telling) Tell(now time.Time, table *Table) (out []Out, next time.Time) {
	for _, page := range table.Dirty() {
		t.counter++
		t.versions[page] = t.counter
		for _, name := range t.keepers.Of(page, t.self) {
			t.keeper(name).waits[page] = now
		}
	}
	t.allowed = min(handOver, t.allowed+handOver*now.Sub(t.at).Seconds())
	t.at = now
	for ; t.allowed >= 1 && len(t.later) > 0; t.later = t.later[1:] {
		d := t.later[0]
		if slices.Contains(t.keepers.Of(d.page, t.self), d.keeper) {
			t.keeper(d.keeper).waits[d.page] = now
			t.allowed--
		}
	}
	check := len(t.told) > 0 && !now.Before(t.checked.Add(checkEvery))
	if check {
		t.checked = now
	}
	for _, name := range slices.Sorted(maps.Keys(t.told)) {
		k := t.told[name]
		out = append(out, t.tell(now, table, name, k)...)
		if check && len(k.waits) == 0 {
			l := Letter{Run: t.run, Check: true}
			for page, version := range k.has {
				l.Count++
				l.Sum ^= sumOf(page, version)
			}
			out = append(out, Out{name, l})
		}
		for _, at := range k.waits {
			next = earlier(next, at)
		}
	}
	if len(t.later) > 0 {
		next = earlier(next, now.Add(time.Second/10))
	}
	if len(t.told) > 0 {
		next = earlier(next, t.checked.Add(checkEvery))
	}
	return out, next
}

func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

// tell returns the pages that one keeper is to get now.
func (t *Telling) tell(now time.Time, table *Table, name string, k *toldKeeper) (out []Out) {
	var pages []int
	for page, at := range k.waits {
		if !at.After(now) {
			pages = append(pages, page)
		}
	}
	slices.Sort(pages)
	if len(pages) == 0 {
		return nil
	}
	pause := min(tellAgain<<min(k.tries, 8), mostPause)
	k.tries++
	copies := make([]Copy, len(pages))
	for i, page := range pages {
		k.waits[page] = now.Add(pause)
		copies[i] = Copy{Page: page, Version: t.versions[page], Sessions: table.Page(page)}
	}
	for _, part := range inLetters(copies) {
		out = append(out, Out{name, Letter{Run: t.run, Whole: k.whole, Copies: part}})
		k.whole = false
	}
	return out
}

// inLetters cuts pages into parts that fit into a packet each, if a page does.
func inLetters(copies []Copy) (parts [][]Copy) {
	size, from := 0, 0
	for i, c := range copies {
		more := 16
		for _, s := range c.Sessions {
			more += sessionSize + len(s.ID) + len(s.Note)
		}
		if i > from && size+more > letterRoom {
			parts = append(parts, copies[from:i])
			size, from = 0, i
		}
		size += more
	}
	if from < len(copies) {
		parts = append(parts, copies[from:])
	}
	return parts
}

// Hear takes what a keeper has answered.
func (t *Telling) Hear(from string, l *Letter) {
	k := t.told[from]
	if k == nil {
		return
	}
	if k.tries > 1 { // it is there after all: what it lacks need not wait as for one that never answers
		for page, at := range k.waits {
			k.waits[page] = earlier(at, t.at.Add(tellAgain))
		}
	}
	k.tries = 0
	for _, taken := range l.Taken {
		if t.versions[taken.Page] != taken.Version || !slices.Contains(t.keepers.Of(taken.Page, t.self), from) {
			continue // it has changed since
		}
		delete(k.waits, taken.Page)
		k.has[taken.Page] = taken.Version
	}
	if l.Differ && !k.whole {
		k.whole = true
		for page := range k.has {
			t.later = append(t.later, delivery{page, from})
		}
		clear(k.has)
	}
}

// Copies counts the pages that as many keepers have as there should be, and the others.
func (t *Telling) Copies() (safe, unsafe int) {
	for page, version := range t.versions {
		has := 0
		for _, name := range t.keepers.Of(page, t.self) {
			if k := t.told[name]; k != nil && k.has[page] == version {
				has++
			}
		}
		if has == 2 {
			safe++
		} else {
			unsafe++
		}
	}
	return safe, unsafe
}

func sumOf(page int, version uint64) uint64 {
	x := (uint64(page)+1)*0x9e3779b97f4a7c15 ^ version*0xbf58476d1ce4e5b9
	return x ^ x>>29
}
