package gossip_test

import (
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/gossiptest"
)

// failedAt returns the members that a host reports as failed or missing.
func (r *restarts) failedAt(i int) (names []string) {
	for _, p := range r.all[i].Problems() {
		if p.Code == "member_failed" || p.Code == "member_missing" {
			names = append(names, p.Args["member"])
		}
	}
	return names
}

// All hosts lose power for longer than any record is kept.
func TestHostThatStaysDownAfterALongOutageIsReported(t *testing.T) {
	for seed, gap := range []time.Duration{0, time.Second, 5 * time.Second, 2 * time.Minute} {
		gossiptest.Run(t, uint64(seed+1), func(t *testing.T, net *gossiptest.Network) {
			r := newRestarts(t, net, 5, settled)
			r.crash(0, 1, 2, 3, 4)
			time.Sleep(72 * time.Hour)
			for i := range 4 {
				r.run(i)
				time.Sleep(gap / 4)
			}
			time.Sleep(time.Minute)
			for i := range 4 {
				if got := r.failedAt(i); !slices.Equal(got, []string{"n5"}) {
					t.Errorf("started within %v: n%d reports %q", gap, i+1, got)
				}
			}
			r.wantDeciding(0, 1, 2, 3)
		})
	}
}

// The cluster has kept running, and has forgotten a host that was removed meanwhile.
func TestHostThatReturnsLateRevivesNoForgottenMember(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestartsWith(t, net, 5, 6*time.Minute, shortRetention)
		r.crash(3, 4)
		time.Sleep(time.Minute)
		r.forceOut(0, "n5")
		time.Sleep(20 * time.Minute)
		r.run(3)
		time.Sleep(time.Minute)
		for i := range 4 {
			if got := r.failedAt(i); got != nil {
				t.Errorf("n%d reports %q", i+1, got)
			}
		}
	})
}
