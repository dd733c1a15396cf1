package lifecycle

import (
	"slices"
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// All hosts lose power for longer than any record is kept.
func TestHostThatStaysDownAfterALongOutageIsReported(t *testing.T) {
	for seed, gap := range []time.Duration{0, time.Second, 5 * time.Second, 2 * time.Minute} {
		t.Run(gap.String(), func(t *testing.T) {
			if seed > 0 {
				testtier.System(t)
			}
			gossiptest.Run(t, uint64(seed+1), func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, 5, harness.Settled)
				r.Crash(0, 1, 2, 3, 4)
				time.Sleep(72 * time.Hour)
				for i := range 4 {
					r.Run(i)
					time.Sleep(gap / 4)
				}
				time.Sleep(time.Minute)
				for i := range 4 {
					if got := r.FailedAt(i); !slices.Equal(got, []string{"n5"}) {
						t.Errorf("started within %v: n%d reports %q", gap, i+1, got)
					}
				}
				r.WantDeciding(0, 1, 2, 3)
			})
		})
	}
}

// The cluster has kept running, and has forgotten a host that was removed meanwhile.
func TestHostThatReturnsLateRevivesNoForgottenMember(t *testing.T) {
	testtier.System(t)
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestartsWith(t, net, 5, 6*time.Minute, shortRetention)
		r.Crash(3, 4)
		time.Sleep(time.Minute)
		r.ForceOut(0, "n5")
		time.Sleep(20 * time.Minute)
		r.Run(3)
		time.Sleep(time.Minute)
		for i := range 4 {
			if got := r.FailedAt(i); got != nil {
				t.Errorf("n%d reports %q", i+1, got)
			}
		}
	})
}
