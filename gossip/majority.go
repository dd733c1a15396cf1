package gossip

import (
	"slices"
	"sync"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/membership"
)

// A partition may have begun too recently for the view to show it. So a node probes a sample of the alive members
// before a decision that only the majority may take.

// viewSample covers a cluster of nine, and misses the loss of half of a larger one at most once in 256 times.
const viewSample = 8

// probeSample returns the members of a sample that answer, and whether all do.
func (n *Node) probeSample() (answering []string, all bool) {
	alive := slices.DeleteFunc(n.detector.Others(), func(m membership.Member) bool { return m.State != membership.Alive })
	sample := random.Some(alive, viewSample)
	health := n.detector.LocalHealth()
	var mu sync.Mutex
	var probes sync.WaitGroup
	for _, m := range sample {
		probes.Go(func() {
			rtt, _ := n.detector.RTT(m.Name) // the late answers of a single peer do not show in local health
			if n.detector.Answers(m, health.Timeout(max(n.cfg.ProbeInterval, rtt*3/2))) {
				mu.Lock()
				defer mu.Unlock()
				answering = append(answering, m.Name)
			}
		})
	}
	probes.Wait()
	if n.detector.Context().Err() != nil { // canceled probes count as answered
		return nil, false
	}
	return answering, len(answering) == len(sample)
}

// viewIsCurrent reports whether the whole sample answers.
func (n *Node) viewIsCurrent() bool {
	_, all := n.probeSample()
	return all
}

// confirmMajority is viewIsCurrent that a majority of answers also satisfies. A member that always answers late stays
// alive, and would otherwise hold up every release of sessions.
func (n *Node) confirmMajority() bool {
	if n.joins.MayLackMembers() {
		return false
	}
	answering, confirmed := n.probeSample()
	if !confirmed {
		n.detector.Read(func(c *membership.Core) { confirmed = c.MajorityWith(answering) })
	}
	return confirmed
}
