package virtual

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// saved is what an agent with a data directory keeps about its cluster for its next start.
type saved struct {
	members    []membership.Member
	asOf       time.Time
	stable     []uint32
	departures map[string]uint32
	// returning holds from a leave until the readmission, and unaware names the members that had failed before it.
	returning bool
	unaware   []string
	// leaves is set when the leave has ended, which the next start does not wait for.
	leaves atomic.Pointer[map[string]time.Duration]
}

// update takes the view of a node that stops. Members that it has not met since its start stay.
func (s *saved) update(g *gossip.Node, leaving bool) {
	view := g.View()
	s.members = slices.DeleteFunc(s.members, func(m membership.Member) bool {
		_, listed := view.Member(m.Name)
		return listed
	})
	for m := range view.All() {
		if m.State == membership.Suspect {
			m.State = membership.Alive
		}
		if !m.Local {
			s.members = append(s.members, m)
		}
	}
	s.asOf, s.stable, s.departures = time.Now(), g.StableView(), g.Departures()
	if g.AwaitsReadmission() {
		return
	}
	s.returning, s.unaware = leaving, nil
	s.leaves.Store(new(map[string]time.Duration))
	for _, m := range s.members {
		if m.State == membership.Failed {
			s.unaware = append(s.unaware, m.Name)
		}
	}
}

// restore gives a new process the saved state, and returns the members to rejoin through: those that were alive first.
func (s *saved) restore(g *gossip.Node) []membership.Member {
	if len(s.members) == 0 {
		return nil
	}
	g.Expect(slices.Clone(s.members), s.asOf)
	g.ExpectStableView(s.stable)
	g.ExpectDepartures(s.departures)
	if s.returning {
		g.ExpectLeaves(*s.leaves.Load())
		g.ExpectReadmission(s.unaware)
	}
	known := slices.DeleteFunc(slices.Clone(s.members), func(m membership.Member) bool { return m.State == membership.Left })
	rand.Shuffle(len(known), func(i, j int) { known[i], known[j] = known[j], known[i] })
	slices.SortStableFunc(known, func(a, b membership.Member) int { return int(a.State) - int(b.State) })
	return known
}
