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
	asked   time.Time // when pages were last sent
	waiting int       // of those, not confirmed
	// The process that started at run has said that its store covers this much.
	run     uint64
	covered Position
}

// Recall returns the letters that give owners back what earlier processes of theirs had, until they have confirmed it.
// A minority does so too: until then, an earlier run's copy would be released even after its sessions were closed.
func (c *Copies) Recall(now time.Time, members *Placement) (out []Out) {
	if !members.Up(c.self) { // a node that has left keeps its copies
		return nil
	}
	for _, name := range c.Owners() {
		o := c.owners[name]
		r := &o.recall
		if len(o.earlier) == 0 || !members.Up(name) || now.Before(r.asked.Add(recallAgain)) {
			continue
		}
		r.asked, r.waiting = now, 0
		for _, e := range slices.Clone(o.earlier) {
			parts, shards := inRound(c.unreturned(now, name, e))
			r.waiting += shards
			for _, part := range parts {
				out = append(out, Out{name, Letter{Run: r.run, Recall: part, RecallRun: e.run}})
			}
		}
	}
	return out
}

// unreturned lists the shards of a run that the owner has not confirmed, and deletes those that it confirmed long ago.
func (c *Copies) unreturned(now time.Time, name string, e *earlierRun) (due []Copy) {
	o := c.owners[name]
	for _, shard := range sorted(e.shards) {
		switch at, returned := e.returned[shard.Page]; {
		case returned && now.Sub(at) > keepReturned:
			o.dropEarlier(shard.Page, func(other *earlierRun) bool { return other == e })
			c.changed(name, shard.Page)
		case returned:
		case o.recall.covered.Run == e.run && o.recall.covered.Covers(e.run, shard.Version):
			due = append(due, Copy{Page: shard.Page, Version: shard.Version})
		default:
			due = append(due, shard)
		}
	}
	return due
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
		if l.Run != o.lineage.run || o.lineage.stored == nil {
			o.lineage = lineage{l.Run, map[uint64]uint64{}}
		}
		if len(o.lineage.stored) < maxOrigins {
			o.lineage.stored[l.Covered.Run] = l.Covered.Version
		}
	}
	for _, e := range o.earlier {
		if l.RecallRun != 0 && l.RecallRun != e.run {
			continue
		}
		for _, back := range l.Back {
			if shard, ok := e.shards[back.Page]; ok && shard.Version == back.Version && e.returned[back.Page].IsZero() {
				e.returned[back.Page] = now
				r.waiting--
				if r.waiting == 0 {
					r.asked = time.Time{}
				}
			}
		}
	}
}

// replaced forgets a page of an earlier process if the owner has it back.
func (c *Copies) replaced(name string, o *owner, page int) {
	dropped := o.dropEarlier(page, func(e *earlierRun) bool { return !e.returned[page].IsZero() })
	if dropped {
		c.changed(name, page)
	}
}
