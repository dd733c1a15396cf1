package session

import (
	"slices"
	"time"
)

// A keeper returns the pages of an owner's earlier process until the owner confirms them. Even then it keeps each one
// until the new process has replicated it, because until then the owner has the only other copy.

const (
	// recallAgain is when an owner gets again what he has not confirmed to have back.
	recallAgain = 2 * time.Second
	// keepReturned is how long a confirmed page waits for its successor, which may go to another keeper.
	keepReturned = 10 * time.Second
)

// Position is a point in the history of an owner's table.
type Position struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct      bool `codec:",toarray"`
	Run, Version uint64
}

// Covers reports whether a table at this position includes a page of some run. Run 0 is unknown.
func (p Position) Covers(run, version uint64) bool {
	return run != 0 && (run < p.Run || run == p.Run && version <= p.Version)
}

// recall is the progress of returning pages to one process of an owner.
type recall struct {
	asked    time.Time         // when pages were last sent
	waiting  int               // of those, not confirmed
	returned map[int]time.Time // when each page was confirmed
	// The process that started at run has said that its store covers this much.
	run     uint64
	covered Position
}

// Recall returns the letters that give owners back what earlier processes of theirs had, until they have confirmed it.
func (c *Copies) Recall(now time.Time) (out []Out) {
	for _, name := range c.Owners() {
		o := c.owners[name]
		r := &o.recall
		if len(o.before) == 0 || !o.gone.IsZero() || now.Before(r.asked.Add(recallAgain)) {
			continue
		}
		var due []Copy
		for number, page := range o.before {
			switch at, returned := r.returned[number]; {
			case returned && now.Sub(at) > keepReturned:
				c.replaced(name, o, number)
			case returned:
			case r.covered.Covers(o.beforeRun, page.Version):
				due = append(due, Copy{Page: number, Version: page.Version})
			default:
				due = append(due, page)
			}
		}
		slices.SortFunc(due, func(a, b Copy) int { return a.Page - b.Page })
		parts, pages := inRound(due)
		r.asked, r.waiting = now, pages
		for _, part := range parts {
			out = append(out, Out{name, Letter{Run: r.run, Recall: part, RecallRun: o.beforeRun}})
		}
	}
	return out
}

// Back notes that an owner has pages back.
func (c *Copies) Back(now time.Time, name string, l *Letter) {
	o := c.owners[name]
	if o == nil || len(l.Back) == 0 || l.Run != 0 && l.Run < o.run && len(o.pages) > 0 {
		return
	}
	r := &o.recall
	if l.Covered != nil {
		r.run, r.covered = l.Run, *l.Covered
	}
	if r.returned == nil {
		r.returned = map[int]time.Time{}
	}
	for _, page := range l.Back {
		if before, ok := o.before[page.Page]; ok && before.Version == page.Version && r.returned[page.Page].IsZero() {
			r.returned[page.Page] = now
			if r.waiting--; r.waiting == 0 {
				r.asked = time.Time{}
			}
		}
	}
}

// replaced forgets a page of an earlier process if the owner has it back.
func (c *Copies) replaced(name string, o *owner, page int) {
	if _, returned := o.recall.returned[page]; returned {
		delete(o.recall.returned, page)
		delete(o.before, page)
		c.changed(name, page)
	}
}
