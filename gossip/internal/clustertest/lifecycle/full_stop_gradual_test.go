package lifecycle

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// n1 stops first, and so takes all others for stayers. Only n3 has saved the leave of n2, whose host stays down.
func TestFirstToStopLearnsOfLaterLeaves(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		r.Stop(0, 1, 2)
		r.Run(0, 2)
		r.AwaitDeciding(10*time.Second, 0, 2)
	})
}

// The leaves are shared early, but a member that was still running keeps its time to return.
func TestLastToStopKeepsItsTimeToReturn(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, harness.Settled)
		r.Stop(0, 1, 2, 3)
		r.Run(0, 2)
		time.Sleep(15 * time.Second)
		for _, i := range []int{0, 2} {
			view := r.All[i].View()
			if m, _ := view.Member("n2"); m.State != membership.Left {
				t.Errorf("n%d lists n2 as %v, want left", i+1, m.State)
			}
			if m, _ := view.Member("n4"); m.State == membership.Failed {
				t.Errorf("n%d lists n4 as failed after 15 s", i+1)
			}
		}
	})
}

// Only n3 has heard n2 leave, and too long before its own stop to count that as a joint one.
func TestAgentsThatStoppedOneByOneSoonHaveAMajority(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		for host := range 3 {
			r.Stop(host)
			time.Sleep(3 * time.Second)
		}
		r.Run(0, 2)
		r.AwaitDeciding(10*time.Second, 0, 2)
	})
}

// The others learn of n2's leave within seconds, while its host is still booting.
func TestHostThatBootsLateAfterASlowShutdownKeepsItsSessions(t *testing.T) {
	for name, boot := range map[string]lateBoot{
		"the others start together": {probeInterval: time.Second, late: 42 * time.Second},
		"n1 starts long before":     {probeInterval: time.Second, early: time.Minute, late: 30 * time.Second},
		"the probe interval of wan": {probeInterval: gossip.WAN().ProbeInterval, late: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "the others start together" {
				testtier.System(t)
			}
			files := t.TempDir()
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) { boot.test(t, net, files) })
		})
	}
}

// lateBoot says how long before the other hosts n1 starts, and how long after them n2 does.
type lateBoot struct{ probeInterval, early, late time.Duration }

func (b lateBoot) test(t *testing.T, net *gossiptest.Network, files string) {
	r := harness.RestartsOf(harness.NewFleet(t, net, 0, func(c *gossip.Config) { c.ProbeInterval = b.probeInterval }))
	r.All, r.Saved = make([]*gossip.Node, 5), make([]harness.SavedRun, 5)
	r.Seeds, r.SessionDir = []string{harness.HostAddr(0), harness.HostAddr(3)}, files
	r.Run(0, 1, 2, 3, 4)
	time.Sleep(harness.Settled * (b.probeInterval / time.Second))
	var ids []string
	for i := range 20 {
		ids = append(ids, fmt.Sprint("client", i))
		if _, err := r.All[1].OpenSession(gossip.Session{ID: ids[i], TTL: time.Hour}); err != nil {
			t.Fatal(err)
		}
	}
	for host := range 5 {
		time.Sleep(4 * time.Second)
		r.Stop(host)
	}
	net.Host(harness.HostAddr(1)).PowerOff()
	r.Run(0)
	time.Sleep(b.early)
	r.Run(2, 3, 4)
	time.Sleep(b.late)
	r.Run(1)
	time.Sleep(10 * time.Second)
	if renewal, err := r.All[1].RenewSessions(ids, nil); len(renewal.Unknown) > 0 || err != nil {
		t.Errorf("n2 has lost %d of %d sessions: %v", len(renewal.Unknown), len(ids), err)
	}
}
