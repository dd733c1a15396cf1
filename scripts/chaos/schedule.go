//go:build linux

package main

import (
	"math/rand/v2"
	"slices"
	"time"
)

// round is one or two overlapping faults.
type round struct {
	faults  []fault
	aim     aim
	lasting bool          // the faults stay until every workload has made progress, and longer than every lease
	gap     time.Duration // after each injection
	hold    time.Duration // the least time until healing
	seed    uint64        // for the faults' own choices, so that the cluster's state cannot shift the schedule
}

// aim says which host the faults of a round hit. An aimed round first moves every lead to that host.
type aim int

const (
	unaimed aim = iota
	anyHost
	raftLeader
	raftFollower // any other host: the voters count its leases without the delay of an election
)

type plannedRound struct {
	faults  []string
	aim     aim
	lasting bool
	hold    time.Duration
}

// opening has the rounds that each put one guarantee to the test, which random rounds do only by chance. The groups
// come in this order, and the seed orders each group.
var opening = [][]plannedRound{{
	{faults: []string{"power-loss"}, aim: raftLeader, lasting: true},
	{faults: []string{"isolate"}, aim: raftFollower, lasting: true, hold: 75 * time.Second}, // until gossip to it ends
	{faults: []string{"pause-lead-run"}, aim: anyHost, lasting: true},
	{faults: []string{"power-loss-all"}},
}, {
	{faults: []string{"stop-balancer", "pause-standby"}, lasting: true},
	{faults: []string{"remove-service", failReleases}, lasting: true, hold: 25 * time.Second}, // several retries
	{faults: []string{"pause-address"}, aim: anyHost, lasting: true},
	{faults: []string{"stale-file"}, lasting: true},
	{faults: []string{"hang-backend"}, lasting: true},
	{faults: []string{"congest"}, aim: raftLeader, lasting: true},
	{faults: []string{"congest"}, aim: raftFollower, lasting: true},
	{faults: []string{"kill-agent"}, aim: anyHost, lasting: true},
	{faults: []string{"partition"}, aim: raftLeader, lasting: true},
}, {
	{faults: []string{"shutdown-all"}, lasting: true},
	{faults: []string{"restart-agent"}, aim: anyHost, lasting: true, hold: 12 * time.Second}, // beyond the grace
	{faults: []string{"slow-disk"}, aim: raftLeader, lasting: true},
	{faults: []string{"drop-inbound", "rotate-key"}, aim: anyHost, lasting: true},
	{faults: []string{"kill-address", "change-voters"}},
	{faults: []string{"kill-supervisors", "rotate-key"}},
	{faults: []string{"sync-error", "full-disk"}, aim: raftLeader, lasting: true},
	{faults: []string{"clock-step"}, aim: raftLeader},
}, {
	{faults: []string{"freeze"}, aim: anyHost, lasting: true},
	{faults: []string{"clock-at-boot"}, aim: anyHost, lasting: true},
	{faults: []string{"restore-disk"}, aim: anyHost},
}, {
	{faults: []string{"wrong-name"}},
}, {
	{faults: []string{quietRound}},
}}

// alone are the faults that overlap no other. shutdown-all needs hosts that can stop cleanly. A restored voter may
// cause two leaders if a second fault keeps the other voters from correcting it; guarantees.md lists that exception.
// Faults of configuration need every host to reload.
var alone = []string{
	"shutdown-all", "restore-disk", "stale-file", "wrong-name", "exits-at-once", "check-never-passes", quietRound,
	agentsFault, "hang-backend",
}

// schedule deals the opening and then a shuffled deck, so every kind of fault occurs before a deck repeats any.
type schedule struct {
	rand      *rand.Rand
	opening   []round
	closing   []round // its host never returns, so it comes last
	all, deck []fault
}

func newSchedule(seed uint64, faults []fault) *schedule {
	s := &schedule{rand: rand.New(rand.NewPCG(seed, 0))}
	left := slices.Clone(faults)
	plan := func(to *[]round, p plannedRound) {
		var found []fault
		for _, name := range p.faults {
			isNamed := func(f fault) bool { return f.name == name }
			if i := slices.IndexFunc(faults, isNamed); i >= 0 {
				found, left = append(found, faults[i]), slices.DeleteFunc(left, isNamed)
			}
		}
		if found != nil {
			r := s.newRound(found)
			r.aim, r.lasting, r.hold = p.aim, p.lasting, max(r.hold, p.hold)
			*to = append(*to, r)
		}
	}
	plan(&s.closing, plannedRound{faults: []string{loseHost.name}, aim: anyHost, lasting: true})
	s.all = slices.Clone(left)
	for _, group := range opening {
		for _, p := range shuffled(s.rand, group) {
			plan(&s.opening, p)
		}
	}
	s.deck = shuffled(s.rand, left)
	return s
}

func (s *schedule) newRound(faults []fault) round {
	return round{
		faults: faults,
		gap:    between(s.rand, 0, time.Second),
		hold:   time.Second + between(s.rand, *lease/5, *lease*5/2),
		seed:   s.rand.Uint64(),
	}
}

func (s *schedule) next() (r round) {
	if len(s.opening) > 0 {
		r, s.opening = s.opening[0], s.opening[1:]
		return r
	}
	if len(s.deck) == 0 {
		s.deck = shuffled(s.rand, s.all)
	}
	n := min(oneOf(s.rand, 1, 2, 2), len(s.deck))
	if slices.ContainsFunc(s.deck[:n], func(f fault) bool { return slices.Contains(alone, f.name) }) {
		n = 1
	}
	r, s.deck = s.newRound(s.deck[:n]), s.deck[n:]
	r.lasting = s.rand.IntN(3) == 0 || slices.ContainsFunc(r.faults, func(f fault) bool { return f.name == "pause-process" })
	if s.rand.IntN(30) == 0 { // long enough for memberlist to give up on the other side of a partition
		r.hold += 90 * time.Second
	}
	return r
}

// covered reports whether every kind of fault has been dealt, and the next round would begin a new deck.
func (s *schedule) covered() bool { return len(s.opening)+len(s.deck) == 0 }

// estimate deals the rounds of a default run, and returns how long they take on an idle machine.
func (s *schedule) estimate(longestLease time.Duration) (total time.Duration) {
	const judged = wrongFor + 2*statusEvery
	injection := map[string]time.Duration{
		"wrong-name": unservedLimit + judged, "exits-at-once": unservedLimit + judged,
		"check-never-passes": unservedLimit + judged, quietRound: servedLimit + judged,
	}
	rounds := s.closing
	for !s.covered() {
		rounds = append(rounds, s.next())
	}
	for _, r := range rounds {
		if r.lasting {
			r.hold = max(r.hold, longestLease+3*time.Second)
		}
		total += injection[r.faults[0].name] + r.hold + longestLease + 6*time.Second // recovery shows a whole lease
	}
	return total + 30*time.Second
}

func oneOf[T any](r *rand.Rand, items ...T) T { return items[r.IntN(len(items))] }

func between(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Float64()*float64(high-low))
}

func shuffled[T any](r *rand.Rand, items []T) []T {
	items = slices.Clone(items)
	r.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items
}
