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
	// briefRest replaces idleShare as the backoff of a seed while members are missed.
	briefRest = 4
	// seedShare sends one attempt in this many to a seed while members are failed, however many those are. If they all
	// return at new addresses, only the seeds lead to them.
	seedShare = 4
	// streamShare makes one attempt in this many start with a stream, in case UDP is blocked. The second attempt is the
	// first of these, because only a stream reveals a stranger that drops this cluster's packets.
	streamShare = 8
	// burstWidth bounds how many members are tried at the same time after a success.
	burstWidth = 4
	// burstRest is the minimum number of intervals between a node's bursts, so that a flapping member does not cause
	// one each time.
	burstRest = 30
	// longestRest caps a backoff, which could otherwise overflow with long intervals and many members.
	longestRest = 365 * 24 * time.Hour
	// longestShun caps the backoff for a stranger at 2^5 times the initial one. With a heal.interval of one second, the
	// whole cluster then tries it about every 15 minutes.
	longestShun = 5
)

// plan decides which failed member or seed to retry, and when. It has no I/O or clock, and is not safe for concurrent
// use.
//
// The rate applies to the cluster, not the node. In each interval, a node makes an attempt with probability 1/n, where
// n is its number of live members. The connected nodes together therefore make one attempt per interval, as a Poisson
// process, regardless of n and of how many members are failed. A node tries the members that failed last in rounds,
// each in random order; recent.go covers the others. While no member is failed, one draw covers several intervals.
type plan struct {
	every    time.Duration
	together time.Duration // the longest time between two failures that have one cause
	rng      *rand.Rand

	tried map[string]uint64    // attempts per member that is currently failed
	mute  map[string]time.Time // seeds that brought no members, and the end of their backoff
	burst time.Time            // the earliest time for the next burst

	shunned map[netip.AddrPort]shun // addresses of nodes that cannot be members of this cluster
}

// shun is the backoff for a stranger's address.
type shun struct {
	from, until time.Time
	times       int
}

// Target is a failed member, or a seed if only that field is set.
type Target struct {
	Name        string
	Addr        netip.AddrPort
	Incarnation uint32    // at which it failed
	Since       time.Time // when it failed
	stream      bool      // ask by a stream first
	ephemeral   bool
	saved       bool // it is known only from a saved member list
	seed        string
}

// situation is what a plan has to know of its node.
type situation struct {
	held   int      // members held alive or suspect, this node included
	failed []Target // sorted by name
	seeds  []string // those not known to be live members, without a lookup
}

func newPlan(every time.Duration, rng *rand.Rand) *plan {
	return &plan{every: every, rng: rng, tried: make(map[string]uint64), mute: make(map[string]time.Time), shunned: make(map[netip.AddrPort]shun)}
}

// pause returns how long to wait for the next interval: from half of one to one and a half.
func (p *plan) pause() time.Duration {
	return p.every/2 + time.Duration(p.rng.Int64N(int64(p.every)))
}

// span returns how many intervals one draw covers. Nothing is urgent while no member is failed, and wakeups are most of
// an idle node's cost.
func span(held int, anyFailed bool) int {
	if anyFailed {
		return 1
	}
	return min(max(held, 1), idleShare)
}

// turn draws whether a node with held live members makes an attempt in that many intervals.
func (p *plan) turn(held, intervals int) bool { return p.rng.IntN(max(held, 1)) < intervals }

// pick returns the target of an attempt, or false if there is none.
func (p *plan) pick(now time.Time, s situation) (Target, bool) {
	open, _ := splitRecent(p.open(now, s.failed), p.together)
	p.forget(open)
	switch {
	case len(s.failed) == 0 && p.rng.IntN(idleShare) != 0:
		return Target{}, false
	case len(s.failed) == 0 || p.rng.IntN(seedShare) == 0:
		if seeds := p.openSeeds(now, s.seeds, 1); len(seeds) > 0 {
			return Target{seed: seeds[0]}, true
		}
	}
	if len(open) == 0 {
		return Target{}, false
	}
	return p.pickMember(open), true
}

// openSeeds returns up to that many random seeds that are not in backoff.
func (p *plan) openSeeds(now time.Time, seeds []string, most int) []string {
	open := slices.DeleteFunc(slices.Clone(seeds), func(s string) bool { return now.Before(p.mute[s]) })
	p.rng.Shuffle(len(open), func(i, j int) { open[i], open[j] = open[j], open[i] })
	return open[:min(len(open), most)]
}

// pickMember picks a random member among those with the fewest attempts. A newly failed one joins the next round,
// because flapping members could otherwise starve the rest.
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

// reached records a successful attempt, and reports whether to try all other failed members in a burst. Bursts are rate
// limited.
func (p *plan) reached(now time.Time) bool {
	if !p.mayBurst(now) {
		return false
	}
	p.burst = now.Add(burstRest * p.every)
	return true
}

func (p *plan) mayBurst(now time.Time) bool { return !now.Before(p.burst) }

// leaveAlone backs off from a seed that responded but brought no members, as a load balancer in front of known members
// would. The whole cluster then tries it once per idleShare intervals.
func (p *plan) leaveAlone(now time.Time, seed string, held int) {
	p.muteFor(now, seed, idleShare, held)
}

// muteFor backs off from a seed so that the whole cluster tries it once in that many intervals.
func (p *plan) muteFor(now time.Time, seed string, intervals, held int) {
	maps.DeleteFunc(p.mute, func(_ string, until time.Time) bool { return now.After(until) })
	rest := float64(intervals) * float64(p.every) * float64(max(held, 1))
	p.mute[seed] = now.Add(time.Duration(min(rest, float64(longestRest))))
}

// shun backs off from an address that has another program or cluster. The whole cluster first tries it once per
// idleShare intervals, and the backoff doubles each time. It reports whether the stranger is new.
func (p *plan) shun(now time.Time, addr netip.AddrPort, held int) (isNew bool) {
	maps.DeleteFunc(p.shunned, func(_ netip.AddrPort, s shun) bool { return now.Sub(s.until) > s.until.Sub(s.from) })
	s := p.shunned[addr]
	rest := float64(idleShare) * float64(p.every) * float64(max(held, 1)) * float64(uint(1)<<min(s.times, longestShun))
	p.shunned[addr] = shun{from: now, until: now.Add(time.Duration(min(rest, float64(longestRest)))), times: s.times + 1}
	return s.times == 0
}

// leftAlone reports whether the address is in backoff.
func (p *plan) leftAlone(now time.Time, addr netip.AddrPort) bool {
	return now.Before(p.shunned[addr].until)
}

// open returns the failed members whose addresses are not in backoff.
func (p *plan) open(now time.Time, failed []Target) []Target {
	return slices.DeleteFunc(slices.Clone(failed), func(t Target) bool { return p.leftAlone(now, t.Addr) })
}

// batches puts failed members into random order, burstWidth at a time.
func (p *plan) batches(failed []Target) [][]Target {
	rest := slices.Clone(failed)
	p.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return slices.Collect(slices.Chunk(rest, burstWidth))
}
