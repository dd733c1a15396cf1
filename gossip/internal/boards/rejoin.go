package boards

import (
	"time"

	"heartbeat/membership"
)

// urgentIntervals is for how many probe intervals after a partition anti-entropy does not wait for gossip to settle.
// Each interval about triples the nodes that have a missed change.
const urgentIntervals = 8

// failedLives has the process of each failed member. If the same process returns, it was cut off or paused, and gossip
// will not repeat what either side wrote meanwhile. A restarted member gossips its board and requests all others.
type failedLives map[string]uint32

// rejoined reports whether a failed process has returned since the last call.
func (k *Replicator) rejoined(view *membership.View) bool {
	if len(k.failed)+view.Count(membership.Failed) == 0 {
		return false
	}
	var failed, returned []string
	for m := range view.All() {
		if m.State == membership.Failed {
			failed = append(failed, m.Name)
		} else if k.failed[m.Name] != 0 && m.State != membership.Left {
			returned = append(returned, m.Name)
		}
	}
	before := k.failed
	k.failed = k.node.Lives(failed)
	for name, life := range k.node.Lives(returned) {
		if life == before[name] {
			return true
		}
	}
	return false
}

// hurryAfterPartition keeps a busy cluster, whose gossip never settles, from taking ten seconds for each round of
// anti-entropy. The rate stays that of a quiet cluster: one exchange per probe interval. Congestion postpones it.
func (k *Replicator) hurryAfterPartition(now time.Time) {
	if !k.partitioned || k.cfg.Congested != nil && k.cfg.Congested() {
		return
	}
	k.partitioned = false
	until := now.Add(urgentIntervals * k.cfg.ProbeInterval)
	k.repair.Hurry(now, until)
	k.told.urgent.Store(stamp(until))
}
