package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/membership"
)

// losePings records a lost ping for each member.
func (n *network) losePings(members ...string) {
	for _, name := range members {
		n.prober.noteRepeatedPing(name, quick)
	}
}

// congest makes the node congested for 3 s. It then recovers for 20 s.
func (n *network) congest() { n.prober.cfg.Health.NoteDrop() }

func TestPingsAreRepeatedOnlyOnALossyNetwork(t *testing.T) {
	const usual = 2
	for name, c := range map[string]struct {
		before func(*network)
		more   bool
	}{
		"two members lose pings": {func(n *network) { n.losePings("n3", "n4") }, true},
		"one member loses pings": {func(n *network) { n.losePings("n3", "n3", "n3") }, false},
		"the losses are far apart": {func(n *network) {
			n.losePings("n3")
			time.Sleep(lossWithin * time.Second)
			n.losePings("n4")
		}, false},
		"the loss has ended": {func(n *network) {
			n.losePings("n3", "n4")
			time.Sleep(lossMemory * time.Second)
		}, false},
		"the repeated pings were slow": {func(n *network) {
			n.prober.noteRepeatedPing("n3", probeTimeout/2)
			n.prober.noteRepeatedPing("n4", probeTimeout/2)
		}, false},
		"the node recovers from congestion": {func(n *network) {
			n.losePings("n3", "n4")
			n.congest()
			time.Sleep(15 * time.Second)
		}, false},
		"congestion lost the pings": {func(n *network) {
			n.congest()
			n.losePings("n3", "n4")
			time.Sleep(25 * time.Second)
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost}).start(t, 4)
			c.before(n)
			p := n.prober.startRoutine(t.Context(), member(2))
			defer p.close()
			p.await(probeTimeout, p.isAnswered)
			if more := p.sent > usual; more != c.more {
				t.Errorf("%s: %d pings", name, p.sent)
			}
		})
	}
}

// A member that answers late, as in a congested cluster, answers the first ping first.
func TestOnlyAnOvertakenPingIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		*network
		lossy bool
	}{
		"lost": {&network{direct: quick, outage: quick, relayed: lost}, true},
		"late": {&network{direct: probeTimeout * 3 / 4, relayed: lost}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := c.start(t, 4)
			n.losePings("n3")
			n.prober.Probe(t.Context(), member(2))
			if n.prober.lossy() != c.lossy {
				t.Errorf("%s: the network counts as lossy: %v", name, !c.lossy)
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
			n.prober.cfg.Health.NoteAnswer("n3", quick)
			time.Sleep(time.Second)
			n.prober.cfg.Health.NoteAnswer("n3", quick)
			time.Sleep(2 * time.Second)
			if !told[membership.Accused](n) {
				t.Errorf("after a mass failure: %v; a silent member was never accused", massFailure)
			}
		})
	}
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
