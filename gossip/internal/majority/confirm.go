package majority

import (
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/membership"
)

// A partition may have begun too recently for the view to show it, and a node that was cut off may not know yet that it
// no longer counts. So a node asks alive members before a decision that only the majority may take.

const (
	// viewSample covers a cluster of nine, and misses the loss of half of a larger one at most once in 256 times.
	viewSample = 8
	// maxBatch bounds the requests in flight.
	maxBatch = 64
)

// Confirm asks members in growing batches, until those that have answered confirm the majority. It does not need every
// answer: a member that always answers late stays alive, and would hold up every release of sessions.
func (p *Poller) Confirm() (confirmed bool) {
	var answered []string
	rest := p.aliveOthers()
	for size := viewSample; ; size = min(2*size, maxBatch) {
		batch := rest[:min(len(rest), size)]
		rest = rest[len(batch):]
		answers := p.poll(batch)
		answered = append(answered, answers...)
		p.detector.Read(func(c *membership.Core) { confirmed = c.MajorityWith(answered) })
		if confirmed || len(rest) == 0 || len(answers) == 0 { // without any answer, this node is probably cut off
			return confirmed
		}
	}
}

// ViewIsCurrent reports whether a whole sample answers probes. After a full stop all nodes ask that at once, so they
// cannot afford to ask a majority.
func (p *Poller) ViewIsCurrent() bool {
	alive := p.aliveOthers()
	sample := alive[:min(len(alive), viewSample)]
	return len(p.probe(sample)) == len(sample)
}

// poll returns the members that answer. Those that know of no removals, such as plain memberlist, only get a probe.
func (p *Poller) poll(members []membership.Member) []string {
	var asked, probed []membership.Member
	p.detector.Read(func(c *membership.Core) {
		for _, m := range members {
			if c.KnowsRemovals(m.Name) {
				asked = append(asked, m)
			} else {
				probed = append(probed, m)
			}
		}
	})
	var acked []string
	var probes sync.WaitGroup
	probes.Go(func() { acked = p.probe(probed) })
	answered := p.ask(p.detector.Context(), asked, message{}, p.requestTimeout(asked))
	probes.Wait()
	return append(answered, acked...)
}

// probe probes the members at once, and returns those that answer.
func (p *Poller) probe(members []membership.Member) (answered []string) {
	var mu sync.Mutex
	var probes sync.WaitGroup
	for _, m := range members {
		probes.Go(func() {
			if p.detector.Answers(m, p.timeout(m)) {
				mu.Lock()
				defer mu.Unlock()
				answered = append(answered, m.Name)
			}
		})
	}
	probes.Wait()
	if p.detector.Context().Err() != nil { // canceled probes count as answered
		return nil
	}
	return answered
}

// timeout allows for the longest round trip, because the late answers of a single peer do not show in local health.
func (p *Poller) timeout(members ...membership.Member) time.Duration {
	longest := p.probeInterval
	for _, m := range members {
		rtt, _ := p.detector.RTT(m.Name)
		longest = max(longest, rtt*3/2)
	}
	return p.detector.LocalHealth().Timeout(longest)
}

// requestTimeout allows for paths without UDP. A probe needs one connection there, but a request and its response need
// one each.
func (p *Poller) requestTimeout(members []membership.Member) time.Duration {
	if slices.ContainsFunc(members, func(m membership.Member) bool { return p.detector.NeedsTCP(m.Name) }) {
		return 2 * p.timeout(members...)
	}
	return p.timeout(members...)
}

// aliveOthers returns the other alive members in random order.
func (p *Poller) aliveOthers() []membership.Member {
	notAlive := func(m membership.Member) bool { return m.State != membership.Alive }
	return random.Shuffled(slices.DeleteFunc(p.detector.Others(), notAlive))
}
