package session

import (
	"cmp"
	"slices"
	"time"
)

// earlierRun has the copies from one earlier process of an owner (rule 2).
type earlierRun struct {
	run      uint64 // 0 if unknown
	shards   map[int]Copy
	returned map[int]time.Time // when the current process confirmed each shard
}

// runs yields the copies of each run, the current one first.
func (o *owner) runs(yield func(run uint64, shards map[int]Copy) bool) {
	if !yield(o.run, o.pages) {
		return
	}
	for _, e := range o.earlier {
		if !yield(e.run, e.shards) {
			return
		}
	}
}

// copyOf returns the newest copy of a shard from one run.
func (o *owner) copyOf(run uint64, shard int) (newest Copy, found bool) {
	for r, shards := range o.runs {
		if c, ok := shards[shard]; ok && r == run && c.Version >= newest.Version {
			newest, found = c, true
		}
	}
	return newest, found
}

// lineage is what a run has said about the store from which it started.
type lineage struct {
	run    uint64
	stored map[uint64]uint64 // the last version of each earlier run
}

// superseded reports whether this node has the shard from a later run that is known to have started with that copy.
func (o *owner) superseded(run uint64, shard Copy) bool {
	if o == nil || shard.Version == 0 || shard.Version > o.lineage.stored[run] {
		return false
	}
	_, found := o.copyOf(o.lineage.run, shard.Page)
	return found && run != o.lineage.run
}

// runOf returns the run of a shard in o.pages.
func (o *owner) runOf(shard int) uint64 {
	if o.loss != nil {
		return o.loss.runs[shard]
	}
	return o.run
}

func (o *owner) empty() bool { return len(o.pages)+len(o.earlier) == 0 }

// keepEarlier adds a copy that must be returned to the owner.
func (o *owner) keepEarlier(run uint64, shard Copy) {
	i, found := slices.BinarySearchFunc(o.earlier, run, func(e *earlierRun, run uint64) int { return cmp.Compare(run, e.run) })
	if !found {
		o.earlier = slices.Insert(o.earlier, i, &earlierRun{run, map[int]Copy{}, map[int]time.Time{}})
	}
	e := o.earlier[i]
	old := e.shards[shard.Page]
	if run == 0 || shard.Version == 0 { // neither is known to be newer
		shard = both(shard, old)
	} else if shard.Version <= old.Version {
		return
	}
	e.shards[shard.Page] = shard
	delete(e.returned, shard.Page)
}

// dropEarlier deletes a shard from the selected runs.
func (o *owner) dropEarlier(shard int, selected func(*earlierRun) bool) (dropped bool) {
	for _, e := range o.earlier {
		if selected(e) {
			delete(e.shards, shard)
			delete(e.returned, shard)
			dropped = true
		}
	}
	o.earlier = slices.DeleteFunc(o.earlier, func(e *earlierRun) bool { return len(e.shards) == 0 })
	return dropped
}

// restarted sets the current copies aside, to be returned to the owner's next process.
func (c *Copies) restarted(name string, o *owner) {
	c.changing(name, o.pages)
	for _, shard := range o.pages {
		o.keepEarlier(o.run, shard)
	}
	for _, e := range o.earlier {
		clear(e.returned)
	}
	clear(o.pages)
	clear(o.surplus)
	o.recall = recall{}
}

// collectRuns makes o.pages the list of sessions to release. Unless the owner has said that a later run knew of an
// earlier one, a session in either counts. It returns the run to which each shard's version belongs, and whether all
// copies are unchanged ones from the latest run.
func (c *Copies) collectRuns(name string, o *owner) (runs map[int]uint64, exact bool) {
	c.restarted(name, o)
	runs, exact = map[int]uint64{}, !o.adopted
	for _, e := range o.earlier {
		exact = exact && e.run == o.run
		c.changing(name, e.shards)
		for number, shard := range e.shards {
			if o.superseded(e.run, shard) {
				continue
			}
			if later, ok := o.pages[number]; ok {
				shard = both(later, shard)
			} else {
				runs[number] = e.run
			}
			o.pages[number] = shard
		}
	}
	o.earlier = nil
	return runs, exact
}
