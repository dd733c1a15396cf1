package session

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// remember is for how long what was lost is told again if the one who was to release it is lost as well.
const remember = 10 * time.Minute

// rememberTold is for how long a node knows what was told, for those that are cut off meanwhile.
const rememberTold = 24 * time.Hour

// handAgain is when pages are sent again that the first keeper has not confirmed.
const handAgain = time.Second

// loss is what was told of an owner who is gone for good. The first keeper of a page is to release its sessions. As he may have come only lately and have no copy, the others hand him theirs.
type loss struct {
	at      time.Time
	over    bool            // nothing is told again: what is left is told
	told    map[uint64]bool // by releaseOf, whether this node was to release it
	noted   map[int]bool    // pages that were told for others to release
	has     map[int]string  // who has a page and is to release it
	keepers *Keepers        // those for whom this is right
	next    time.Time       // when to look again; zero while nothing is missing
}

// Handed are pages of an owner who is gone, from one of their keepers to the first, and what he answers.
type Handed struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Owner   string
	Run     uint64
	Copies  []Copy
	Taken   []Taken
}

// Lose returns the sessions of owners that are gone for good, each once, and again when this node is the first of the keepers only since another one is gone; and letters to
// other first keepers. It returns when to ask again; the zero time when nobody is gone. It must not be called while this node itself is cut off.
func (c *Copies) Lose(now time.Time, keepers *Keepers) (changes []Change, out []Out, next time.Time) {
	for _, name := range c.Owners() {
		o := c.owners[name]
		if o.gone.IsZero() {
			continue
		}
		if o.loss == nil {
			if due := o.gone.Add(restartTime); !o.dead && due.After(now) {
				next = earlier(next, due)
				continue
			}
			o.restarted()
			o.pages, o.before = o.before, o.pages
			o.loss = &loss{at: now, told: map[uint64]bool{}, noted: map[int]bool{}, has: map[int]string{}}
		}
		end := o.loss.at.Add(remember)
		if !end.After(now) {
			o.end()
			if end = o.loss.at.Add(rememberTold); !end.After(now) {
				delete(c.owners, name)
				continue
			}
		}
		next = earlier(next, end)
		if l := o.loss; l.keepers != keepers || !l.next.IsZero() && !now.Before(l.next) {
			told, hand := c.lose(name, o, keepers)
			changes, out = append(changes, told...), append(out, hand...)
			if l.keepers, l.next = keepers, (time.Time{}); len(hand) > 0 {
				l.next = now.Add(handAgain)
			}
		}
		if !o.loss.next.IsZero() {
			next = earlier(next, o.loss.next)
		}
	}
	slices.SortStableFunc(changes, func(a, b Change) int { return strings.Compare(a.Session.ID, b.Session.ID) })
	return changes, out, next
}

// end forgets the copies of somebody whose sessions were lost so long ago that whoever was to release them has done so.
func (o *owner) end() {
	if l := o.loss; !l.over {
		l.over = true
		for release := range l.told {
			l.told[release] = true
		}
		clear(o.pages)
		clear(l.noted)
		clear(l.has)
	}
}

// forgetOldest makes room for another owner. It says whether it could.
func (c *Copies) forgetOldest() bool {
	oldest := ""
	for name, o := range c.owners {
		if o.loss != nil && o.loss.over && (oldest == "" || o.loss.at.Before(c.owners[oldest].loss.at)) {
			oldest = name
		}
	}
	delete(c.owners, oldest)
	return oldest != ""
}

func (c *Copies) lose(name string, o *owner, keepers *Keepers) (changes []Change, out []Out) {
	l, hand := o.loss, map[string][]Copy{}
	for _, page := range sorted(o.pages) {
		of := keepers.Of(page.Page, name)
		left := c.left(name, page.Sessions, keepers)
		if len(of) == 0 || len(left) == 0 && len(page.Sessions) > 0 {
			continue
		}
		page.Sessions = left
		mine := of[0] == c.self
		if mine {
			l.has[page.Page] = c.self
		} else if !keepers.Up(l.has[page.Page]) {
			hand[of[0]] = append(hand[of[0]], page)
		}
		if !mine && l.noted[page.Page] {
			continue
		}
		l.noted[page.Page] = true
		for _, s := range page.Sessions {
			release := releaseOf(name, s)
			if l.told[release] || c.elsewhere(name, s) {
				continue
			}
			l.told[release] = mine
			changes = append(changes, Change{Kind: Lost, Owner: name, Session: s, Yours: mine})
		}
	}
	for _, first := range slices.Sorted(maps.Keys(hand)) {
		parts := inLetters(hand[first])
		for _, part := range parts[:min(handOver, len(parts))] {
			out = append(out, Out{first, Letter{Handed: &Handed{Owner: name, Run: o.run, Copies: part}}})
		}
	}
	return changes, out
}

// Adopt takes pages of an owner who is not up, from another keeper, and returns the answer; nil when there is no room. The other one has found that the owner is gone for good.
// This node may do so much later: after a partition it waits longer with a verdict on who was silent.
func (c *Copies) Adopt(now time.Time, h *Handed) *Handed {
	o := c.owners[h.Owner]
	if o == nil {
		if o = c.add(h.Owner, h.Run); o == nil {
			return nil
		}
	}
	if o.gone.IsZero() {
		o.gone = now
	}
	o.dead = true
	answer := &Handed{Owner: h.Owner, Run: h.Run}
	for _, page := range h.Copies {
		answer.Taken = append(answer.Taken, Taken{Page: page.Page, Version: page.Version})
		old, known := o.pages[page.Page]
		if known && (h.Run < o.run || h.Run == o.run && page.Version <= old.Version) {
			continue
		}
		o.pages[page.Page] = both(page, old)
		if l := o.loss; l != nil {
			if l.keepers = nil; l.over {
				l.at, l.over = now, false
			}
			delete(l.noted, page.Page)
			delete(l.has, page.Page)
		}
	}
	return answer
}

// Adopted notes what another keeper has answered.
func (c *Copies) Adopted(from string, h *Handed) {
	if o := c.owners[h.Owner]; o != nil && o.loss != nil {
		for _, page := range h.Taken {
			o.loss.has[page.Page] = from
		}
	}
}
