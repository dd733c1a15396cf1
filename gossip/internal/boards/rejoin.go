package boards

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"heartbeat/membership"
)

// urgentIntervals is for how many probe intervals after a partition anti-entropy does not wait for gossip to settle.
// Each interval about triples the nodes that have a missed change.
const urgentIntervals = 8

// failedLives has the process of each failed member. If the same process returns, it was cut off or paused, and gossip
// will not repeat what either side wrote meanwhile. A restarted member gossips its board and requests all others.
type failedLives map[string]uint32

// rejoined returns the members whose failed process has returned since the last call.
func (k *Replicator) rejoined(view *membership.View) []string {
	if len(k.failed)+view.Count(membership.Failed) == 0 {
		return nil
	}
	var failed, returned []string
	for m := range view.All() {
		if m.State == membership.Failed {
			failed = append(failed, m.Name)
		} else if k.failed[m.Name] != 0 && m.State != membership.Left {
			returned = append(returned, m.Name)
		}
	}
	before, lives := k.failed, k.node.Lives(returned)
	k.failed = k.node.Lives(failed)
	return slices.DeleteFunc(returned, func(name string) bool { return lives[name] != before[name] })
}

// fetchers is about how many nodes ask a member that has rejoined for its board. Anti-entropy takes it to the others.
const fetchers = 16

// MemberReturned makes a small cluster fetch the boards at once, instead of at the next step. It does not block.
func (k *Replicator) MemberReturned() {
	if k.cfg.Nodes() <= fetchers {
		k.worker.Nudge()
	}
}

// fetchRejoined requests the boards of the members that have just rejoined, whose outdated instances are listed again.
func (k *Replicator) fetchRejoined(s *look) {
	names := k.rejoined(s.view)
	if len(names) == 0 {
		return
	}
	k.partitioned = true
	if rand.N(max(k.cfg.Nodes(), 1)) < fetchers && !k.congested() {
		peer := names[rand.N(len(names))]
		names = slices.AppendSeq(names, maps.Keys(k.failed)) // they may have been on its side
		k.requestListed(s, peer, names[:min(len(names), maxCompared)])
	}
}

// fetchUnfinished requests the boards of restarted members of which gossip has missed a part. In a busy cluster, the
// previous run's instances would otherwise expire before anti-entropy replaces them.
func (k *Replicator) fetchUnfinished(s *look) {
	k.mu.Lock()
	names := k.store.Unfinished(s.now)
	k.mu.Unlock()
	if len(names) == 0 || s.now.Sub(k.fetchedAt) < k.cfg.ProbeInterval || k.congested() {
		return
	}
	if peer, ok := k.randomPeer(); ok {
		k.fetchedAt = s.now
		k.requestListed(s, peer.Name, names[:min(len(names), maxCompared)])
	}
}

// noteReconnected treats a member that answers again as the end of a partition. An outage that is too short for a
// verdict still outlasts the gossip about a change.
func (k *Replicator) noteReconnected(view *membership.View) {
	for _, name := range k.cutOff {
		m, _ := view.Member(name)
		k.partitioned = k.partitioned || m.State == membership.Alive && m.Via == ""
	}
	k.cutOff = slices.AppendSeq(k.cutOff[:0], view.Relayed())
	if view.Count(membership.Suspect) == 0 {
		return
	}
	for m := range view.All() {
		if m.Unreachable {
			k.cutOff = append(k.cutOff, m.Name)
		}
	}
}

// lowMark is the least number of alive members in the recent past.
type lowMark struct {
	alive int
	at    time.Time
}

// noteGrowth treats the sudden arrival of a tenth more members as the end of a partition. The sides of a split of a few
// seconds were only suspect, and groups that restarted without their state did not know each other.
func (k *Replicator) noteGrowth(now time.Time, alive int) {
	joins := k.fewest.alive <= 1 // the node then requests all boards anyway
	grown := !joins && alive-k.fewest.alive >= max(2, alive/10)
	k.partitioned = k.partitioned || grown
	expired := now.Sub(k.fewest.at) > urgentIntervals*k.cfg.ProbeInterval
	if joins || grown || expired || alive <= k.fewest.alive {
		k.fewest = lowMark{alive, now}
	}
}

func (k *Replicator) congested() bool { return k.cfg.Congested != nil && k.cfg.Congested() }

// hurryAfterPartition keeps a busy cluster, whose gossip never settles, from taking ten seconds for each round of
// anti-entropy. The rate stays that of a quiet cluster: one exchange per probe interval. Congestion postpones it.
func (k *Replicator) hurryAfterPartition(now time.Time) {
	if !k.partitioned || k.congested() {
		return
	}
	k.partitioned = false
	until := now.Add(urgentIntervals * k.cfg.ProbeInterval)
	k.repair.Hurry(now, until)
	k.told.urgent.Store(stamp(until))
}
