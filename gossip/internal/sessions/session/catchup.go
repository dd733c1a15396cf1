package session

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

// A node that was cut off does not know what the others have told lost meanwhile. Before it tells anything it asks all of them.

const (
	// seeOthers is how long a node waits before it asks: it may see only some of the others at first, and they may be about to tell something.
	seeOthers = time.Second
	// learnWithin is when it stops waiting for those that do not answer: plain memberlist never does.
	learnWithin = 3 * time.Second
	askAgain    = 300 * time.Millisecond
	// mostTold bounds an answer: it fits into a letter.
	mostTold = 6000
)

// Told is the question, and the answer to it.
type Told struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct  bool `codec:",toarray"`
	Ask      bool
	Groups   []byte   // a bit for each group of pages that is asked for, or answered
	Releases []uint64 // what the sender was to release, as releaseOf names it
}

// releaseOf names the release of a session. Its first bits are those of the page.
func releaseOf(owner string, s Session) uint64 {
	return uint64(PageOf(s.ID))<<50 | hash(owner+"\x00"+s.ID+"\x00"+strconv.FormatUint(s.Epoch, 10), 0)>>14
}

func hasGroup(groups []byte, group int) bool { return groups[group/8]&(1<<(group%8)) != 0 }

// catchUp is what a node has learned since it is no longer cut off.
type catchUp struct {
	since  time.Time // zero while the node is cut off
	groups []byte    // of which it has copies
	asked  map[string]*asked
	told   map[uint64]string // by releaseOf, who was to release it
}

// learned is what came of that.
type learned struct {
	told  map[uint64]string
	up    map[string]bool // who was up since: if he is lost, it is anew
	until time.Time
}

// asked is somebody who may know what was told.
type asked struct {
	open []byte    // groups for which there is no answer yet
	next time.Time // when to ask again
}

func (a *asked) answered() bool {
	return !slices.ContainsFunc(a.open, func(b byte) bool { return b != 0 })
}

// CutOff notes that this node is: what it sees of others now says nothing of them. All owners whose sessions were not told lost yet are taken for up.
func (c *Copies) CutOff() {
	c.catchUp = &catchUp{}
	for _, o := range c.owners {
		if o.loss == nil {
			o.up()
		}
	}
}

// CatchesUp says whether this node is cut off, or was so a moment ago and does not know yet what the others have told lost.
func (c *Copies) CatchesUp() bool { return c.catchUp != nil }

// CatchUp returns the questions to members that are due, and when to call it again; the zero time when this node knows what there is to know. up are the members that it waits for.
func (c *Copies) CatchUp(now time.Time, up, down []string) (out []Out, next time.Time) {
	u := c.catchUp
	if u == nil {
		if c.learned != nil && now.After(c.learned.until) {
			c.learned = nil
		}
		return nil, time.Time{}
	}
	if u.since.IsZero() {
		u.since = now
	}
	if ask := u.since.Add(seeOthers); now.Before(ask) {
		return nil, ask
	}
	if u.asked == nil {
		u.groups, u.asked, u.told = c.groups(), map[string]*asked{}, map[uint64]string{}
	}
	waits := false
	next = now.Add(askAgain)
	for i, name := range slices.Concat(up, down) {
		a := u.asked[name]
		if a == nil {
			a = &asked{open: slices.Clone(u.groups)}
			u.asked[name] = a
		}
		if name == c.self || a.answered() {
			continue
		}
		waits = waits || i < len(up)
		if !a.next.After(now) {
			a.next = now.Add(askAgain)
			out = append(out, Out{name, Letter{Told: &Told{Ask: true, Groups: slices.Clone(a.open)}}})
		}
	}
	if !waits || now.Sub(u.since) >= learnWithin {
		c.catchUp, c.learned = nil, &learned{told: u.told, up: map[string]bool{}, until: now.Add(2 * remember)}
		for _, name := range up {
			c.learned.up[name] = true
		}
		return nil, time.Time{}
	}
	return out, next
}

// groups are those of the pages of which there are copies.
func (c *Copies) groups() []byte {
	groups := make([]byte, Groups/8)
	for _, o := range c.owners {
		for _, copies := range o.runs {
			for page := range copies {
				group := groupOf(page)
				groups[group/8] |= 1 << (group % 8)
			}
		}
	}
	return groups
}

// Releases answers a question; nil when it is an answer itself, which is noted.
func (c *Copies) Releases(from string, t *Told) *Told {
	if !t.Ask {
		if u := c.catchUp; u != nil && u.asked[from] != nil {
			a := u.asked[from]
			for i, answered := range t.Groups {
				a.open[i] &^= answered
			}
			a.next = time.Time{} // it has more
			for _, release := range t.Releases {
				u.told[release] = from
			}
		}
		return nil
	}
	told := map[int][]uint64{}
	for _, o := range c.owners {
		if o.loss == nil {
			continue
		}
		for release, mine := range o.loss.told {
			if group := groupOf(int(release >> 50)); mine && hasGroup(t.Groups, group) {
				told[group] = append(told[group], release)
			}
		}
	}
	answer := &Told{Groups: slices.Clone(t.Groups)}
	for _, group := range slices.Sorted(maps.Keys(told)) {
		if room := mostTold - len(answer.Releases); len(told[group]) > room && room < mostTold {
			answer.Groups[group/8] &^= 1 << (group % 8)
			continue
		}
		answer.Releases = append(answer.Releases, told[group][:min(mostTold, len(told[group]))]...)
	}
	return answer
}

// left returns the sessions that nobody else was to release, as far as this node has learned. What others told before the owner was up again does not count, nor
// what somebody told who is gone by now: he may not have come to releasing it.
func (c *Copies) left(owner string, page Copy, keepers *Placement) Copy {
	if c.learned == nil || c.learned.up[owner] {
		return page
	}
	told := func(s Session) bool { return keepers.Up(c.learned.told[releaseOf(owner, s)]) }
	page.Sessions = slices.DeleteFunc(slices.Clone(page.Sessions), told)
	page.Ended = slices.DeleteFunc(slices.Clone(page.Ended), func(r Release) bool { return told(r.Session) })
	return page
}
