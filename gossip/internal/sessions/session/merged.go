package session

// merged has the versions of the shards that this node has taken back from replicas. It is saved with the table, because
// a replica may return the same copy to a later run, after its sessions were closed (rule 1).
type merged map[runShard]uint64

type runShard struct {
	run   uint64
	shard int
}

// maxMerged is enough for two lost disks.
const maxMerged = 2 * Pages

func (m merged) add(of runShard, version uint64) {
	if len(m) >= maxMerged {
		clear(m)
	}
	m[of] = version
}

func (of runShard) record(version uint64) *record {
	return &record{kind: mergedShard, run: of.run, Delta: Delta{Copy: Copy{Page: of.shard, Version: version}}}
}

// Merged reports whether the table already includes that copy from an earlier run.
func (c *Copies) Merged(run uint64, shard Copy) bool {
	return shard.Version > 0 && shard.Version <= c.merged[runShard{run, shard.Page}]
}

// NoteMerged records that it does from now on.
func (c *Copies) NoteMerged(run uint64, shard Copy) {
	if run == 0 || shard.Version == 0 || c.unsaved == nil {
		return
	}
	of := runShard{run, shard.Page}
	c.merged.add(of, shard.Version)
	c.unsaved.batch.add(of.record(shard.Version))
}
