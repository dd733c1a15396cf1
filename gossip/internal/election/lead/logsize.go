package lead

import (
	"math"

	"google.golang.org/protobuf/proto"

	"heartbeat/gossip/internal/base/pack"
)

// Each save writes the snapshot and all later entries, and a voter whose state exceeds storeHalf stops. The limits
// below add up to well under that size.
const (
	// maxBacklog bounds the bytes of uncommitted entries. A Raft leader stays in office while its heartbeats are
	// answered, even if its entries never arrive, as on a path that drops large packets.
	maxBacklog = 64 << 10
	// maxInflight bounds the bytes of entries that a follower receives between two saves.
	maxInflight = 256 << 10
	// snapshotAbove is the size of a state that causes a snapshot, however few entries it has.
	snapshotAbove = 256 << 10
	// keep is the number of applied entries that stay in memory, for followers that lag.
	keep = 24
)

// propose appends claims to the log, unless the backlog is full or Raft leadership is in doubt. Candidates retry.
func (v *Voter) propose(claims []Claim) {
	if v.backlog() >= maxBacklog {
		return
	}
	entry := pack.Encode(claims)
	if v.node.Propose(entry) != nil {
		return
	}
	v.proposed += len(entry)
	for _, c := range claims {
		if !c.Free {
			v.pending[c.Lead] = c
		}
	}
}

// While commits are slow, every candidate retries and every follower forwards the retries. An entry for each would slow
// the commits further, so inLog and outrun keep out the claims that cannot change the table.

// inLog reports whether this is another copy of a pending claim. The commit answers both.
func (v *Voter) inLog(c Claim) bool {
	p := v.pending[c.Lead]
	return p.Number == c.Number && p.Stamp >= c.Stamp
}

// outrun reports whether another attempt's claim is pending, after which a grant to this one would fail.
func (v *Voter) outrun(c Claim) bool {
	p, ok := v.pending[c.Lead]
	return ok && p.Number != c.Number
}

// backlog returns the bytes of the entries that are not applied yet, counting only a little beyond maxBacklog. Raft's
// MaxUncommittedEntriesSize does not fit: it starts from zero in each term.
func (v *Voter) backlog() int {
	size := v.proposed
	last, _ := v.log.LastIndex()
	if last <= v.applied {
		return size
	}
	entries, err := v.log.Entries(v.applied+1, last+1, math.MaxUint64)
	must(err)
	for _, e := range entries {
		size += proto.Size(e)
		if size >= maxBacklog {
			break
		}
	}
	return size
}

// compact takes a snapshot if one is due.
func (v *Voter) compact() {
	first, _ := v.log.FirstIndex()
	long := v.applied >= first+2*keep || v.stateSize > snapshotAbove
	if !long && !v.moved {
		return
	}
	v.moved = false
	if _, err := v.log.CreateSnapshot(v.applied, v.conf, pack.Encode(&v.table)); err != nil {
		return // nothing was applied since the last one
	}
	v.stateSize = 0
	if v.applied > first+keep {
		must(v.log.Compact(v.applied - keep))
	}
}
