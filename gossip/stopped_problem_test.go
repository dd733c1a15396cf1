package gossip_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
)

// shutDown stops an agent as a signal does.
func (r *restarts) shutDown(i int) {
	r.all[i].AnnounceStop()
	r.stop(i)
}

func (r *restarts) wantStopped(want ...string) {
	r.t.Helper()
	for i, n := range r.all {
		if n == nil {
			continue
		}
		var got []string
		for _, p := range n.Problems() {
			if p.Code == "member_stopped" {
				got = append(got, p.Args["member"])
			}
		}
		if !slices.Equal(got, want) {
			r.t.Errorf("after %q, n%d reports %v as stopped, want %v", r.steps, i+1, got, want)
		}
	}
}

func TestStoppedMemberThatStaysAwayIsAProblem(t *testing.T) {
	for _, size := range []int{3, 4, 16} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := newRestarts(t, net, size, settled)
				r.shutDown(1)
				r.run(1)
				time.Sleep(10 * time.Second)
				r.stop(1) // for good, although its earlier process only stopped
				r.shutDown(2)
				time.Sleep(4 * time.Minute)
				r.wantStopped()
				time.Sleep(time.Minute + 5*time.Second)
				r.wantStopped("n3")
				r.run(2)
				time.Sleep(10 * time.Second)
				r.wantStopped()
			})
		})
	}
}

func TestStoppedMemberIsReportedAsLongAsAFailedOne(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestartsWith(t, net, 4, settled, func(c *gossip.Config) {
			c.ForgetLeft, c.ForgetFailed = 2*time.Minute, 12*time.Minute
		})
		r.shutDown(2)
		r.shutDown(3)
		time.Sleep(6 * time.Minute)
		r.wantStopped("n3", "n4")
		for i := range 2 {
			r.shutDown(i)
			r.run(i)
			time.Sleep(10 * time.Second)
		}
		r.wantStopped("n3", "n4")
		if err := r.all[0].ForceLeave(t.Context(), "n4", true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		r.wantStopped("n3")
		time.Sleep(6 * time.Minute)
		r.wantStopped()
	})
}

func TestHostThatMissesTheRebootOfAllIsAProblem(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		var stops sync.WaitGroup
		for i, n := range r.all {
			n.AnnounceStop()
			stops.Go(func() { r.leave(i) })
		}
		stops.Wait()
		r.run(0, 1)
		time.Sleep(6 * time.Minute)
		r.wantStopped("n3")
	})
}

func TestKeepalivesAreConfirmedOnlyIfNoOtherSideMayAct(t *testing.T) {
	for name, c := range map[string]struct {
		size        int
		prepare     func(*restarts)
		cut         []int
		unconfirmed []int
	}{
		"one of three":             {3, func(*restarts) {}, []int{2}, []int{2}},
		"a tie":                    {4, func(*restarts) {}, []int{0, 1}, []int{2, 3}},
		"a pair":                   {2, func(*restarts) {}, []int{0}, nil},
		"a third has left":         {3, func(r *restarts) { r.stop(2) }, []int{0}, nil},
		"a third is expected back": {3, func(r *restarts) { r.shutDown(2) }, []int{0}, []int{0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := newRestarts(t, net, c.size, settled)
				c.prepare(r)
				time.Sleep(5 * time.Second)
				r.cut(c.cut...)
				time.Sleep(25 * time.Second) // before the grace has ended anywhere
				for i, n := range r.all {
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
		r := newRestarts(t, net, 5, settled)
		r.cut(0, 1)
		if got := r.all[0].ConfirmMajority(); got.MayAct() {
			t.Errorf("the smaller side has confirmed %+v", got)
		}
		if got := r.all[4].ConfirmMajority(); !got.MayAct() {
			t.Errorf("the larger side has %+v", got)
		}
	})
}

func TestCheckpointIsDueAfterAnAdmission(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		due := make(chan struct{}, 1)
		r.all[0].SaveCheckpoints(func(context.Context) error {
			due <- struct{}{}
			return nil
		})
		<-due
		r.add(false)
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
