package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/membership"
)

func (n *network) losePings(name string, count int) {
	n.prober.noteAnswered(name, count, quick)
}

// congest makes the node congested for 3 s. It then recovers for 20 s.
func (n *network) congest() { n.prober.cfg.Health.NoteDrop() }

// putOnProbation lets n2 fail and return twice.
func (n *network) putOnProbation() {
	m := member(2)
	n.core, _ = membership.New(membership.Config{Self: "n1", Verdicts: &membership.Verdicts{}}, time.Now())
	for _, input := range []membership.Input{
		membership.Joined{Name: "n3", Addr: member(3).Addr},
		membership.Joined{Name: "n4", Addr: member(4).Addr},
		membership.Joined{Name: m.Name, Addr: m.Addr, Incarnation: 1},
		membership.EngineFailed{Name: m.Name, Incarnation: 1},
		membership.Joined{Name: m.Name, Addr: m.Addr, Incarnation: 2},
		membership.EngineFailed{Name: m.Name, Incarnation: 2},
		membership.Joined{Name: m.Name, Addr: m.Addr, Incarnation: 3},
		membership.Joined{Name: "n1", Addr: member(1).Addr}, // last, so that the failures need no witnesses
	} {
		time.Sleep(time.Second)
		n.core.Step(time.Now(), input)
	}
}

func TestPingsAreRepeatedOnlyOnALossyNetwork(t *testing.T) {
	const usual = 2
	for name, c := range map[string]struct {
		before func(*network)
		pings  int
	}{
		"light loss":              {func(n *network) { n.losePings("n3", 2) }, usual},
		"more loss":               {func(n *network) { n.losePings("n3", 2); n.losePings("n4", 2) }, 7},
		"heavy loss":              {func(n *network) { n.losePings("n3", 100) }, 1 + mostRepeats},
		"the subject loses pings": {func(n *network) { n.losePings("n2", 9) }, usual},
		"the subject is on probation": {func(n *network) {
			n.putOnProbation()
			n.losePings("n3", 100)
		}, usual},
		"the loss has ended": {func(n *network) {
			n.losePings("n3", 9)
			for range countedProbes {
				n.losePings("n4", 0)
			}
		}, usual},
		"nobody has answered for long": {func(n *network) {
			n.losePings("n3", 9)
			time.Sleep(time.Minute)
		}, usual},
		"the repeated pings were slow": {func(n *network) {
			n.prober.noteAnswered("n3", 9, probeTimeout/2)
		}, usual},
		"the node recovers from congestion": {func(n *network) {
			n.losePings("n3", 9)
			n.congest()
			time.Sleep(15 * time.Second)
		}, usual},
		"congestion lost the pings": {func(n *network) {
			n.congest()
			time.Sleep(10 * time.Second)
			n.losePings("n3", 9)
			time.Sleep(15 * time.Second)
		}, usual},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost}).start(t, 4)
			c.before(n)
			p := n.prober.startRoutine(t.Context(), member(2))
			defer p.close()
			p.await(2*probeTimeout, p.isAnswered)
			if p.sent != c.pings {
				t.Errorf("%s: %d pings, want %d", name, p.sent, c.pings)
			}
		})
	}
}

// A member that answers late, as in a congested cluster, answers the first ping first.
func TestOnlyAnOvertakenPingIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		*network
		want int
	}{
		"lost": {&network{direct: quick, outage: quick, relayed: lost}, 1},
		"late": {&network{direct: probeTimeout * 3 / 4, relayed: lost}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := c.start(t, 4)
			n.prober.Probe(t.Context(), member(2))
			if got := n.prober.lostBeside("n3"); got != c.want {
				t.Errorf("%s: %d lost pings, want %d", name, got, c.want)
			}
		})
	}
}

// Rule 15: relays and an accusation would bring the congestion of a mass failure back.
func TestProbeIsGentleWhileTheClusterMayRelapse(t *testing.T) {
	for _, massFailure := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost}).start(t, 4)
			if massFailure {
				n.prober.cfg.Health.NoteSuspects(false, time.Now())
			}
			n.congest()
			time.Sleep(15 * time.Second)
			n.prober.Probe(t.Context(), member(2))
			time.Sleep(time.Second)
			if accused := told[membership.Accused](n); accused == massFailure {
				t.Errorf("after a mass failure: %v; accused within a probe interval: %v", massFailure, accused)
			}
			time.Sleep(probeTimeout)
			n.prober.cfg.Health.NoteAnswer("n3", quick) // during the patient probe, so this node reads in time
			time.Sleep(3 * time.Second)
			if !told[membership.Accused](n) {
				t.Errorf("after a mass failure: %v; a silent member was never accused", massFailure)
			}
		})
	}
}

func TestSlowMemberKeepsTheUsualProbeInARecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = 1200 * time.Millisecond
		n := (&network{direct: late, relayed: lost}).start(t, 4)
		n.prober.cfg.PeerTable.Answered("n2", 2*probeTimeout)
		n.prober.cfg.Health.NoteSuspects(false, time.Now())
		n.congest()
		time.Sleep(15 * time.Second)
		n.prober.Probe(t.Context(), member(2))
		time.Sleep(late)
		if rtt, _ := n.prober.cfg.PeerTable.RTT("n2"); rtt != late {
			t.Errorf("the probe missed the late answer: the member's round trip is %v", rtt)
		}
	})
}

// Without UDP, the probe of a round outlasts the kernel's repetition of a lost segment.
func TestRoundWaitsLongerWithoutUDP(t *testing.T) {
	for _, blocked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost}).start(t, 4)
			if blocked {
				n.prober.AnsweredByTCP("n2")
				time.Sleep(5 * time.Second)
			}
			request, began := membership.Probe{Subject: target(member(2)), Shared: true, Connect: true}, time.Now()
			n.prober.ProbeSuspect(t.Context(), request)
			took, dials := time.Since(began), n.prober.planFor(request).dials
			if (took > 2*time.Second) != blocked || (dials > pingsAsWitness) != blocked {
				t.Errorf("UDP is blocked: %v; the probe took %v, with up to %d connections", blocked, took, dials)
			}
		})
	}
}
