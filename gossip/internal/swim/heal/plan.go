package heal

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

const (
	// idleShare is how much rarer seeds are checked while no member is failed.
	idleShare = 30
	// seedShare: one attempt in so many goes to a seed while members are failed, however many those are.
	// When all of them have come back at new addresses the seeds are the only way.
	seedShare = 4
	// streamShare: one attempt in so many at a member asks by a stream first and not by a packet, for
	// UDP may be what is blocked. It is the second one, for only a stream tells a stranger who discards this cluster's packets.
	streamShare = 8
	// burstWidth bounds how many members are tried at the same time after a success.
	burstWidth = 4
	// burstRest is how many intervals lie at least between two bursts of a node, so that members which
	// come and go do not cost one each time.
	burstRest = 30
	// longestRest bounds how long a seed is left alone, which else overflows with long intervals and many members.
	longestRest = 365 * 24 * time.Hour
	// longestShun bounds how much longer than at first the pauses get in which a stranger is left alone: 2^5 times, a quarter of an hour
	// between two questions of the cluster as a whole with heal.interval at one second.
	longestShun = 5
)

// plan decides when this node tries to reach members again that it holds
// failed, and whom. It does no I/O and knows no clock; it is not safe for
// concurrent use.
//
// The rate is one of the cluster, not of the node: every node turns a coin in
// each interval and tries somebody with probability 1/n, where n is the number
// of members that it holds. So those who can see each other make one attempt in
// an interval together, as a Poisson process, whatever n is and however many
// members are failed. A node takes them in turns, each turn in random order, so
// that no one of F failed members waits longer than F attempts for its next.
// While none is failed, one coin stands for several intervals: see span.
type plan struct {
	every time.Duration
	rng   *rand.Rand

	tried map[string]uint64    // attempts at each failed member; only of those that were failed at the last look
	mute  map[string]time.Time // seeds that answered and had nothing to tell, and until when they are left alone
	burst time.Time            // no burst before

	shunned map[netip.AddrPort]shun // where somebody answers who cannot be a member of this cluster
}

// shun is for how long a stranger is left alone.
type shun struct {
	from, until time.Time
	times       int
}

// Target is a failed member or, with nothing but seed, a seed.
type Target struct {
	Name        string
	Addr        netip.AddrPort
	Incarnation uint32    // at which it failed
	Since       time.Time // when it failed
	stream      bool      // ask by a stream first
	seed        string
}

// situation is what a plan has to know of its node.
type situation struct {
	held   int      // members held alive or suspect, this node included
	failed []Target // sorted by name
	seeds  []string // whose members are not held as far as can be told without asking
}

func newPlan(every time.Duration, rng *rand.Rand) *plan {
	return &plan{every: every, rng: rng, tried: make(map[string]uint64), mute: make(map[string]time.Time), shunned: make(map[netip.AddrPort]shun)}
}

// pause returns how long to wait for the next interval: from half of one to one and a half.
func (p *plan) pause() time.Duration {
	return p.every/2 + time.Duration(p.rng.Int64N(int64(p.every)))
}

// span is for how many intervals at once a node turns its coin. While nobody is failed nothing is urgent, and waking up is most of what
// an idle node costs.
func span(held int, anyFailed bool) int {
	if anyFailed {
		return 1
	}
	return min(max(held, 1), idleShare)
}

// turn turns the coin of so many intervals for a node that holds that many members.
func (p *plan) turn(held, intervals int) bool { return p.rng.IntN(max(held, 1)) < intervals }

// pick returns whom to try at a turn; false for nobody.
func (p *plan) pick(now time.Time, s situation) (Target, bool) {
	open := p.open(now, s.failed)
	p.forget(open)
	switch {
	case len(s.failed) == 0 && p.rng.IntN(idleShare) != 0:
		return Target{}, false
	case len(s.failed) == 0 || p.rng.IntN(seedShare) == 0:
		if seed, ok := p.pickSeed(now, s.seeds); ok {
			return Target{seed: seed}, true
		}
	}
	if len(open) == 0 {
		return Target{}, false
	}
	return p.pickMember(open), true
}

func (p *plan) pickSeed(now time.Time, seeds []string) (string, bool) {
	var open []string
	for _, s := range seeds {
		if !now.Before(p.mute[s]) {
			open = append(open, s)
		}
	}
	if len(open) == 0 {
		return "", false
	}
	return open[p.rng.IntN(len(open))], true
}

// pickMember picks at random one of those that were tried the least. One that has just failed gets its turn with the next round: else members that come
// and go could keep another one waiting for ever.
func (p *plan) pickMember(failed []Target) Target {
	low, found := ^uint64(0), false
	for _, t := range failed {
		if n, known := p.tried[t.Name]; known {
			low, found = min(low, n), true
		}
	}
	if !found {
		low = 0
	}
	var least []Target
	for _, t := range failed {
		n, known := p.tried[t.Name]
		if !known {
			n = low
			if found {
				n++
			}
			p.tried[t.Name] = n
		}
		if n == low {
			least = append(least, t)
		}
	}
	t := least[p.rng.IntN(len(least))]
	p.tried[t.Name] = low + 1
	t.stream = low%streamShare == 1
	return t
}

// forget drops what was noted about members that may not be tried any more.
func (p *plan) forget(failed []Target) {
	if len(p.tried) == 0 {
		return
	}
	tried := make(map[string]uint64, len(failed))
	for _, t := range failed {
		if n, known := p.tried[t.Name]; known {
			tried[t.Name] = n
		}
	}
	p.tried = tried
}

// reached notes that somebody has answered, and tells whether the others shall
// be tried at once: not again soon after the last time.
func (p *plan) reached(now time.Time) bool {
	if now.Before(p.burst) {
		return false
	}
	p.burst = now.Add(burstRest * p.every)
	return true
}

// leaveAlone notes that a seed answered and had nothing to tell: it may be an
// address in front of members that are held already. Of all nodes together one
// asks it in idleShare intervals.
func (p *plan) leaveAlone(now time.Time, seed string, held int) {
	for s, until := range p.mute {
		if now.After(until) {
			delete(p.mute, s)
		}
	}
	rest := float64(idleShare) * float64(p.every) * float64(max(held, 1))
	p.mute[seed] = now.Add(time.Duration(min(rest, float64(longestRest))))
}

// shun notes that somebody answers at the address who cannot be a member of this cluster as things are: another program, or another cluster.
// Each time it is left alone for twice as long; of all nodes together one asks it in idleShare intervals at first. It says whether that is news.
func (p *plan) shun(now time.Time, addr netip.AddrPort, held int) (isNew bool) {
	maps.DeleteFunc(p.shunned, func(_ netip.AddrPort, s shun) bool { return now.Sub(s.until) > s.until.Sub(s.from) })
	s := p.shunned[addr]
	rest := float64(idleShare) * float64(p.every) * float64(max(held, 1)) * float64(uint(1)<<min(s.times, longestShun))
	p.shunned[addr] = shun{from: now, until: now.Add(time.Duration(min(rest, float64(longestRest)))), times: s.times + 1}
	return s.times == 0
}

// leftAlone says whether the address is one of a stranger who is left alone now.
func (p *plan) leftAlone(now time.Time, addr netip.AddrPort) bool {
	return now.Before(p.shunned[addr].until)
}

// open returns those of the failed members at whose addresses somebody may be asked.
func (p *plan) open(now time.Time, failed []Target) []Target {
	return slices.DeleteFunc(slices.Clone(failed), func(t Target) bool { return p.leftAlone(now, t.Addr) })
}

// batches puts failed members into random order, burstWidth at a time.
func (p *plan) batches(failed []Target) [][]Target {
	rest := slices.Clone(failed)
	p.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return slices.Collect(slices.Chunk(rest, burstWidth))
}
