package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func TestStoppedMemberThatStaysAwayIsAProblem(t *testing.T) {
	for i, size := range []int{3, 4, 16} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, size, harness.Settled)
				r.ShutDown(1)
				r.Run(1)
				time.Sleep(10 * time.Second)
				r.Stop(1) // for good, although its earlier process only stopped
				r.ShutDown(2)
				time.Sleep(4 * time.Minute)
				r.WantStopped()
				time.Sleep(time.Minute + 5*time.Second)
				r.WantStopped("n3")
				r.Run(2)
				time.Sleep(10 * time.Second)
				r.WantStopped()
			})
		})
	}
}

func TestStoppedMemberIsReportedAsLongAsAFailedOne(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestartsWith(t, net, 4, harness.Settled, func(c *gossip.Config) {
			c.ForgetLeft, c.ForgetFailed = 2*time.Minute, 12*time.Minute
		})
		r.ShutDown(2)
		r.ShutDown(3)
		time.Sleep(6 * time.Minute)
		r.WantStopped("n3", "n4")
		for i := range 2 {
			r.ShutDown(i)
			r.Run(i)
			time.Sleep(10 * time.Second)
		}
		r.WantStopped("n3", "n4")
		if err := r.All[0].ForceLeave(t.Context(), "n4", true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		r.WantStopped("n3")
		time.Sleep(6 * time.Minute)
		r.WantStopped()
	})
}

func TestHostThatMissesTheRebootOfAllIsAProblem(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		var stops sync.WaitGroup
		for i, n := range r.All {
			n.AnnounceStop()
			stops.Go(func() { r.Leave(i) })
		}
		stops.Wait()
		r.Run(0, 1)
		time.Sleep(6 * time.Minute)
		r.WantStopped("n3")
	})
}

func TestKeepalivesAreConfirmedOnlyIfNoOtherSideMayAct(t *testing.T) {
	for name, c := range map[string]struct {
		size        int
		prepare     func(*harness.Restarts)
		cut         []int
		unconfirmed []int
	}{
		"one of three":             {3, func(*harness.Restarts) {}, []int{2}, []int{2}},
		"a tie":                    {4, func(*harness.Restarts) {}, []int{0, 1}, []int{2, 3}},
		"a pair":                   {2, func(*harness.Restarts) {}, []int{0}, nil},
		"a third has left":         {3, func(r *harness.Restarts) { r.Stop(2) }, []int{0}, nil},
		"a third is expected back": {3, func(r *harness.Restarts) { r.ShutDown(2) }, []int{0}, []int{0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, c.size, harness.Settled)
				c.prepare(r)
				time.Sleep(5 * time.Second)
				r.Cut(c.cut...)
				time.Sleep(25 * time.Second) // before the grace has ended anywhere
				for i, n := range r.All {
					if n == nil {
						continue
					}
					if renewal, err := n.RenewSessions(nil, nil); err != nil || renewal.Unconfirmed != slices.Contains(c.unconfirmed, i) {
						t.Errorf("n%d answers %+v, %v", i+1, renewal, err)
					}
				}
			})
		})
	}
}

func TestConfirmMajorityNoticesAPartitionBeforeTheView(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 5, harness.Settled)
		r.Cut(0, 1)
		if got := r.All[0].ConfirmMajority(); got.MayAct() {
			t.Errorf("the smaller side has confirmed %+v", got)
		}
		if got := r.All[4].ConfirmMajority(); !got.MayAct() {
			t.Errorf("the larger side has %+v", got)
		}
	})
}

func TestCheckpointIsDueAfterAnAdmission(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		due := make(chan struct{}, 1)
		r.All[0].SaveCheckpoints(func(context.Context) error {
			due <- struct{}{}
			return nil
		})
		<-due
		r.Add(false)
		time.Sleep(20 * time.Second)
		if len(due) != 0 {
			t.Error("a checkpoint is due before the admission")
		}
		time.Sleep(20 * time.Second)
		if len(due) != 1 {
			t.Error("no checkpoint is due after the admission")
		}
	})
}
