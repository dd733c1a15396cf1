package detection

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// countVerdicts runs until the node closes.
func countVerdicts(w *gossip.Watcher, count *atomic.Int32) {
	for ev, err := w.Next(context.Background()); err == nil; ev, err = w.Next(context.Background()) {
		if ev.Change.Kind == membership.ChangeFailed {
			count.Add(1)
		}
	}
}

// The guarantees about timeouts also hold where a suspect has one witness, or only its accuser.
func TestTimeoutsHoldInClustersOfTwoAndThree(t *testing.T) {
	const ms = time.Millisecond
	freeze := func(_ *gossiptest.Network, h *gossiptest.Host) { h.Freeze() }
	pause := func(_ *gossiptest.Network, h *gossiptest.Host) { h.Pause() }
	cut := func(net *gossiptest.Network, h *gossiptest.Host) { net.Partition(h) }
	longSilence := func(c *gossip.Config) { c.VerdictSilence = 12 * time.Second }
	longStall := func(c *gossip.Config) { c.VerdictStall = 12 * time.Second }
	for i, c := range []struct {
		name              string
		fault             func(*gossiptest.Network, *gossiptest.Host)
		edit              func(*gossip.Config)
		survives, failsBy time.Duration
	}{
		{"frozen", freeze, nil, 4500 * ms, 9 * time.Second},
		{"cut off", cut, nil, 4000 * ms, 9 * time.Second},
		{"paused", pause, nil, 4900 * ms, 10 * time.Second},
		{"frozen, with a longer silence", freeze, longSilence, 10 * time.Second, 15 * time.Second},
		{"cut off, with a longer silence", cut, longSilence, 9 * time.Second, 15 * time.Second},
		{"paused, with a longer stall", pause, longStall, 11 * time.Second, 17 * time.Second},
	} {
		for size := 2; size <= 3; size++ {
			t.Run(fmt.Sprint(c.name, " among ", size), func(t *testing.T) {
				if i > 0 {
					testtier.System(t)
				}
				for phase := range 4 { // of the fault within the probe intervals
					gossiptest.Run(t, uint64(phase+1), func(t *testing.T, net *gossiptest.Network) {
						r := harness.NewRestartsWith(t, net, size, 35*time.Second+time.Duration(phase)*450*ms, c.edit)
						var verdicts atomic.Int32
						for _, n := range r.All {
							go countVerdicts(n.Watch(0), &verdicts)
						}
						host := r.Host(size - 1)
						c.fault(net, host)
						time.Sleep(c.survives)
						host.Resume()
						net.Heal()
						time.Sleep(15 * time.Second)
						if verdicts.Load() > 0 {
							t.Errorf("phase %d: a fault of %v caused a verdict", phase, c.survives)
						}
					})
				}
				gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
					r := harness.NewRestartsWith(t, net, size, 35*time.Second, c.edit)
					c.fault(net, r.Host(size-1))
					time.Sleep(c.failsBy)
					for _, n := range r.All[:size-1] {
						if n.View().Count(membership.Failed) != 1 {
							t.Errorf("%s has no verdict after a fault of %v", n.Self().Name, c.failsBy)
						}
					}
					r.Host(size - 1).Resume()
				})
			})
		}
	}
}

func TestKillAndIsolationInClustersOfTwoAndThree(t *testing.T) {
	for size := 2; size <= 3; size++ {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := harness.NewRestarts(t, net, size, 35*time.Second)
			r.Host(size - 1).Kill()
			time.Sleep(time.Second)
			if r.All[0].View().Count(membership.Failed) != 1 {
				t.Errorf("among %d, a killed process has not failed within a second", size)
			}
		})
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := harness.NewRestarts(t, net, size, 35*time.Second)
			r.Cut(0)
			time.Sleep(10 * time.Second)
			if got := r.All[0].View().Condition(); got != membership.Isolated {
				t.Errorf("among %d, a node that is cut off for 10 s is %v", size, got)
			}
		})
	}
}

// A node whose only peers have crashed is not in trouble itself, although the
// engine's score says so: with nobody else to ask it takes each silence for its
// own fault.
func TestCrashOfTheOnlyPeersIsNoTroubleOfOnesOwn(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		c := harness.Quick("n1")
		c.SuspicionMult = 64
		n := harness.Start(t, c)
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error {
			if got := n.Info(); got.HealthScore < 4 {
				return fmt.Errorf("health score %d", got.HealthScore)
			}
			return nil
		})
		if got := n.Info(); got.Condition != membership.Connected {
			t.Errorf("condition %v with the health score %d", got.Condition, got.HealthScore)
		}
	})
}
