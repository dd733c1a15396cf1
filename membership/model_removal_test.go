package membership

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

var removalRuns = flag.Int("removal.runs", 300, "seeds of TestRemovalsOverSeeds")

// TestRemovalsLeaveOneMajority moves real cores between sides while they remove and admit members. Failure detection
// is instant, so that only the rules of the majority are tested. A split can change at every message of a proposal.
func TestRemovalsLeaveOneMajority(t *testing.T) { runRemovals(t, 12) }

func TestRemovalsOverSeeds(t *testing.T) {
	testtier.System(t)
	runRemovals(t, *removalRuns)
}

func runRemovals(t *testing.T, runs int) {
	confirmed, readmitted := 0, 0
	for seed := range runs {
		s := &sides{t: t, seed: seed, rand: rand.New(rand.NewPCG(uint64(seed), 1)), now: epoch}
		s.run()
		for _, e := range s.hosts[0].core.Removals() {
			confirmed++
			if e.Step == RemovalOver {
				readmitted++
			}
		}
	}
	if confirmed < runs || readmitted < runs/2 {
		t.Errorf("%d runs had only %d removals, and %d returns after one", runs, confirmed, readmitted)
	}
}

// sides is one run.
type sides struct {
	t     *testing.T
	seed  int
	rand  *rand.Rand
	now   time.Time
	hosts []*sideHost
	inc   uint32 // rises with every change of the network
	steps []string
}

type sideHost struct {
	name      string
	side      int
	core      *Core
	proposals []Proposal
}

func (s *sides) run() {
	for range 4 + s.rand.IntN(4) {
		s.add(0)
	}
	s.wait(time.Minute, false)
	for range 12 {
		if len(s.hosts) < 9 && s.rand.IntN(6) == 0 {
			s.add(s.anyHost().side)
		} else {
			s.shift()
		}
		s.wait(time.Duration(s.rand.IntN(60))*time.Second, true)
	}
	s.move(s.hosts, 0)
	s.wait(3*time.Minute, false)
	for _, h := range s.hosts {
		if len(h.core.Stable()) != len(s.hosts) || h.core.removals.proposed > 0 {
			s.fail("after the healing, %s counts %v, with the removals %v",
				h.name, hashedNames(h.core.Stable()), formatRemovals(h.core.Removals()))
		}
	}
}

func (s *sides) fail(format string, args ...any) {
	s.t.Fatalf("seed %d: %s\n%s", s.seed, fmt.Sprintf(format, args...), strings.Join(s.steps, "\n"))
}

func (s *sides) note(args ...any) { s.steps = append(s.steps, fmt.Sprint(offset(s.now), args)) }

func (s *sides) anyHost() *sideHost { return s.hosts[s.rand.IntN(len(s.hosts))] }

func (s *sides) peers(h *sideHost) []*sideHost {
	return slices.DeleteFunc(slices.Clone(s.hosts), func(o *sideHost) bool { return o == h || o.side != h.side })
}

func (s *sides) step(h *sideHost, in Input) {
	for _, e := range h.core.Step(s.now, in) {
		if p, ok := e.(Proposal); ok {
			h.proposals = append(h.proposals, p)
		}
	}
	if err := h.core.checkInvariants(); err != nil {
		s.fail("%s: %v", h.name, err)
	}
}

func (s *sides) sees(h, o *sideHost) {
	addr := netip.AddrPortFrom(netip.IPv6Loopback(), uint16(1+slices.Index(s.hosts, o)))
	s.step(h, Joined{Name: o.name, Addr: addr, Incarnation: s.inc, KnowsRemovals: true})
}

// add starts a host, which joins a member of that side.
func (s *sides) add(side int) {
	h := &sideHost{name: fmt.Sprint("n", len(s.hosts)+1), side: side}
	h.core, _ = New(Config{Self: h.name}, s.now)
	s.hosts = append(s.hosts, h)
	s.note(h.name, "joins side", side)
	s.sees(h, h)
	peers := s.peers(h)
	for _, o := range peers {
		s.sees(h, o)
		s.sees(o, h)
	}
	if len(peers) > 0 {
		s.sendView(peers[s.rand.IntN(len(peers))], h, false)
	}
}

func (s *sides) shift() {
	hosts := []*sideHost{s.anyHost()}
	for s.rand.IntN(2) == 0 {
		hosts = append(hosts, s.anyHost())
	}
	s.move(hosts, s.rand.IntN(2))
}

// move tells the cores who has failed and who has returned, but exchanges no views.
func (s *sides) move(hosts []*sideHost, side int) {
	for _, h := range hosts {
		s.note(h.name, "moves to side", side)
		h.side = side
	}
	s.inc++
	for _, h := range s.hosts {
		for _, o := range s.hosts {
			if o.side != h.side {
				s.step(h, EngineFailed{Name: o.name})
			}
		}
		for _, o := range s.peers(h) {
			s.sees(h, o)
		}
	}
}

func (s *sides) sendView(from, to *sideHost, routine bool) {
	for _, r := range from.core.Records(s.now) {
		s.step(to, r)
	}
	view := from.core.Share()
	view.Routine = routine
	s.step(to, view)
}

// answers delivers the response to a request, which has no records, and reports whether it counts.
func (s *sides) answers(from, to *sideHost) bool {
	view := from.core.Share()
	view.Routine = true
	s.step(to, view)
	return !to.core.Lacks(view.Stable)
}

// wait runs the timers and the proposals. With faults, it loses messages, and shifts sides in the midst of a proposal.
func (s *sides) wait(span time.Duration, faults bool) {
	lost := func() bool { return faults && s.rand.IntN(4) == 0 }
	for end := s.now.Add(span); s.now.Before(end); s.now = s.now.Add(2 * time.Second) {
		for _, h := range s.hosts {
			s.step(h, Tick{})
			wanted, _ := h.core.ViewPeers()
			for _, o := range s.peers(h) {
				if s.rand.IntN(40) == 0 || (slices.Contains(wanted, o.name) && s.rand.IntN(3) == 0) {
					s.sendView(o, h, true)
					s.sendView(h, o, true)
				}
			}
			proposals := h.proposals
			h.proposals = nil
			for _, p := range proposals {
				var saved []string
				for _, o := range s.peers(h) {
					if lost() {
						continue
					}
					s.step(o, Removals{List: p.Removals})
					if s.answers(o, h) {
						saved = append(saved, o.name)
					}
				}
				s.note(h.name, "has", saved, "save", formatRemovals(p.Removals))
				if lost() {
					s.shift()
				}
				s.step(h, ProposalSaved{Removals: p.Removals, By: saved})
				if lost() {
					s.shift()
				}
			}
		}
		if s.rand.IntN(4) == 0 {
			s.checkOneMajority()
		}
	}
}

// checkOneMajority has every node confirm its majority, as before a release of sessions, with most of its side.
func (s *sides) checkOneMajority() {
	var acting [2]*sideHost
	for _, h := range s.hosts {
		if !h.core.View(s.now).Majority().MayAct() {
			continue
		}
		var answered []string
		for _, o := range s.peers(h) {
			if s.rand.IntN(6) > 0 && s.answers(o, h) {
				answered = append(answered, o.name)
			}
		}
		if h.core.MajorityWith(answered) {
			acting[h.side] = h
		}
	}
	if a, b := acting[0], acting[1]; a != nil && b != nil {
		s.fail("at %s, %s acts among %v %v, and %s among %v %v", offset(s.now),
			a.name, hashedNames(a.core.Stable()), formatRemovals(a.core.Removals()),
			b.name, hashedNames(b.core.Stable()), formatRemovals(b.core.Removals()))
	}
}
