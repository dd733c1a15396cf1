package session

import (
	"maps"
	"slices"
)

// merged records what this node has taken back from replicas. It is saved with the table, because a replica may return
// the same sessions to a later run, after they were closed (rule 1).
type merged struct {
	shards map[runShard]uint64 // versions
	// sessions, by originKey, are needed too: versions do not relate the copies from several runs that saved nothing.
	sessions map[uint64]bool
}

type runShard struct {
	run   uint64
	shard int
}

const (
	maxMerged         = 2 * Pages // enough for two lost disks
	maxMergedSessions = 1 << 17
)

func newMerged() merged { return merged{map[runShard]uint64{}, map[uint64]bool{}} }

// add applies a record of the kind mergedShard.
func (m merged) add(r *record) {
	if len(m.shards) >= maxMerged {
		clear(m.shards)
	}
	if len(m.sessions) >= maxMergedSessions {
		clear(m.sessions)
	}
	if r.run != 0 && r.Version != 0 {
		m.shards[runShard{r.run, r.Page}] = r.Version
	}
	for _, key := range r.revoked {
		m.sessions[key] = true
	}
}

// records yields the records that rebuild m.
func (m merged) records(yield func(*record) bool) {
	for of, version := range m.shards {
		if !yield(of.record(version)) {
			return
		}
	}
	for keys := range slices.Chunk(slices.Collect(maps.Keys(m.sessions)), mostTold) {
		if !yield(&record{kind: mergedShard, revoked: keys}) {
			return
		}
	}
}

func (of runShard) record(version uint64) *record {
	return &record{kind: mergedShard, run: of.run, Page: of.shard, Version: version}
}

// Merged reports whether the table already includes that copy from an earlier run.
func (c *Copies) Merged(run uint64, shard Copy) bool {
	return shard.Version > 0 && shard.Version <= c.merged.shards[runShard{run, shard.Page}]
}

// MergedSession reports whether any such copy had the session.
func (c *Copies) MergedSession(s Session) bool { return c.merged.sessions[originKey(s)] }

// NoteMerged records that the table includes the copy from now on.
func (c *Copies) NoteMerged(run uint64, shard Copy) {
	if c.unsaved == nil {
		return
	}
	r := runShard{run, shard.Page}.record(shard.Version)
	for _, s := range shard.Sessions {
		r.revoked = append(r.revoked, originKey(s))
	}
	c.merged.add(r)
	c.unsaved.batch.add(r)
}
