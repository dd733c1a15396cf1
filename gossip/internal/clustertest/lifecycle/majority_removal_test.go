package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// removed is how long after a crash or a split the majority has removed the members, even if a proposal has to wait
// for another node's turn.
const removed = 55 * time.Second

var removals = []restartCase{
	{"losses do not add up", 7, harness.Settled, func(r *harness.Restarts) {
		for i := range 5 {
			r.Crash(i)
			time.Sleep(removed)
		}
		r.WantDeciding(5, 6)
	}},
	{"any two of three hosts stay a majority", 4, harness.Settled, func(r *harness.Restarts) {
		r.Crash(0)
		time.Sleep(removed)
		r.Crash(1)
		time.Sleep(5 * time.Minute)
		r.Crash(2)
		r.Run(1)
		r.WantDeciding(1, 3)
	}},
	{"a third host moves across after the removal", 5, harness.Settled, func(r *harness.Restarts) {
		r.Cut(3, 4)
		time.Sleep(removed)
		r.Move(2, 3, 4)
		r.NeverConfirmed(time.Minute, 2, 3, 4)
		r.WantDeciding(0, 1)
	}},
	{"it moves before the removal", 5, harness.Settled, func(r *harness.Restarts) {
		r.Cut(3, 4)
		time.Sleep(25 * time.Second)
		r.Move(2, 3, 4)
		r.WantDeciding(2, 3, 4)
	}},
	{"it crashes, and starts again on the other side", 5, harness.Settled, func(r *harness.Restarts) {
		r.Cut(3, 4)
		time.Sleep(removed)
		r.Crash(2)
		r.Move(2, 3, 4)
		r.Run(2)
		r.NeverConfirmed(time.Minute, 2, 3, 4)
		r.WantDeciding(0, 1)
	}},
	{"it moves after the others have been forgotten", 5, harness.Settled, func(r *harness.Restarts) {
		r.Cut(3, 4)
		time.Sleep(2*retention + time.Minute)
		r.Move(2, 3, 4)
		_, _ = r.All[2].Join(r.T.Context(), []string{harness.HostAddr(3)}) // they may have found it already
		r.NeverConfirmed(time.Minute, 2, 3, 4)
		r.WantDeciding(0, 1)
	}},
	{"two frozen hosts wake up beside a third", 5, harness.Settled, func(r *harness.Restarts) {
		r.Host(3).Freeze()
		r.Host(4).Freeze()
		time.Sleep(removed)
		r.Cut(2, 3, 4)
		r.Host(3).Resume()
		r.Host(4).Resume()
		r.NeverConfirmed(time.Minute, 3, 4)
		r.WantDeciding(0, 1)
	}},
	{"removed members count again after their return", 5, harness.Settled, func(r *harness.Restarts) {
		r.Cut(3, 4)
		time.Sleep(removed)
		r.Net.Heal()
		r.AwaitDeciding(30*time.Second, 0, 1, 2, 3, 4)
		time.Sleep(45 * time.Second)
		r.Crash(0, 1)
		r.WantDeciding(2, 3, 4)
	}},
	{"the others stop just after their return, and start again apart", 5, harness.Settled, func(r *harness.Restarts) {
		r.Crash(3, 4)
		time.Sleep(removed)
		r.Run(3, 4)
		time.Sleep(5 * time.Second)
		r.Stop(0, 1, 2)
		r.Cut(0, 1, 2)
		r.Run(0, 1, 2)
		r.NeverConfirmed(time.Minute, 0, 1, 2)
		r.WantDeciding(3, 4)
	}},
	{"hosts that were removed one by one start together, beyond a partition", 5, harness.Settled, func(r *harness.Restarts) {
		for i := range 3 {
			r.Crash(i)
			time.Sleep(removed)
		}
		r.Cut(0, 1, 2)
		r.Run(0, 1, 2)
		r.NeverConfirmed(time.Minute, 0, 1, 2)
		r.WantDeciding(3, 4)
	}},
	{"a host returns after all its peers have been replaced", 4, harness.Settled, func(r *harness.Restarts) {
		r.Crash(0)
		for i := 1; i < 4; i++ {
			r.Join(len(r.All)-1, 1, false)
			time.Sleep(removed)
			r.Crash(i)
		}
		time.Sleep(removed)
		r.Seeds = []string{harness.HostAddr(4)}
		r.Run(0)
		r.WantDeciding(0, 4, 5, 6)
	}},
	{"a host that stays down after a power loss is removed", 5, harness.Settled, func(r *harness.Restarts) {
		r.Crash(0, 1, 2, 3, 4)
		r.Run(1, 2, 3, 4)
		time.Sleep(removed + 30*time.Second)
		r.Crash(1)
		time.Sleep(removed)
		r.Crash(2)
		r.WantDeciding(3, 4)
	}},
	{"nothing is removed before a majority has saved it", 5, harness.Settled, func(r *harness.Restarts) {
		for _, n := range r.All[1:3] {
			n.SaveCheckpoints(func(context.Context) error { return errors.New("no space left on device") })
		}
		r.Crash(3, 4)
		time.Sleep(2 * removed)
		r.Crash(2)
		r.WantDeciding()
	}},
	{"members that return beside full disks count at once", 7, harness.Settled, func(r *harness.Restarts) {
		fullAt := time.Now().Add(time.Second) // after the last save that succeeds
		for _, n := range r.All[1:] {
			n.SaveCheckpoints(func(context.Context) error {
				if time.Now().Before(fullAt) {
					return nil
				}
				return errors.New("no space left on device")
			})
		}
		r.Cut(1, 2, 3)
		time.Sleep(removed)
		r.Net.Heal()
		r.AwaitDeciding(30*time.Second, 0, 1, 2, 3, 4, 5, 6)
		r.Crash(4, 5, 6)
		r.WantDeciding(0, 1, 2, 3)
	}},
	{"a full disk on the first host does not prevent it", 5, harness.Settled, func(r *harness.Restarts) {
		r.All[0].SaveCheckpoints(func(context.Context) error { return errors.New("no space left on device") })
		r.Crash(4)
		time.Sleep(removed)
		r.Crash(3)
		time.Sleep(removed + 15*time.Second)
		r.All[0].SaveCheckpoints(func(context.Context) error { return nil })
		time.Sleep(30 * time.Second)
		r.Crash(2)
		r.WantDeciding(0, 1)
	}},
	{"slow disks do not prevent it", 5, harness.Settled, func(r *harness.Restarts) {
		for _, n := range r.All {
			n.SaveCheckpoints(func(context.Context) error {
				time.Sleep(2 * time.Second)
				return nil
			})
		}
		r.Crash(3, 4)
		time.Sleep(removed + 10*time.Second)
		r.Crash(2)
		r.WantDeciding(0, 1)
	}},
	{"members with hung disks still confirm the majority", 5, harness.Settled, func(r *harness.Restarts) {
		for _, n := range r.All[1:3] {
			n.SaveCheckpoints(func(ctx context.Context) error {
				<-ctx.Done()
				return ctx.Err()
			})
		}
		r.Crash(3, 4)
		time.Sleep(15 * time.Minute) // requests to save pile up
		if m := r.All[0].ConfirmMajority(); !m.MayAct() {
			r.T.Errorf("three of five have no majority: %+v", m)
		}
	}},
	{"nothing is removed beside a member that knows of no removals", 4, harness.Settled, func(r *harness.Restarts) {
		r.Edit = func(c *gossip.Config) { c.Detector = gossip.DetectorMemberlist }
		r.Join(0, 1, false)
		time.Sleep(harness.Settled)
		r.Cut(3, 4)
		time.Sleep(2 * removed)
		r.Move(2, 3, 4)
		r.WantDeciding(2, 3, 4)
	}},
}

func TestTheMajorityRemovesFailedMembers(t *testing.T) {
	for i, c := range removals {
		t.Run(c.name, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				c.run(harness.NewRestartsWith(t, net, c.size, c.age, func(c *gossip.Config) {
					c.ForgetFailed, c.ForgetLeft = 2*retention, 2*retention
				}))
			})
		})
	}
}

// Each replacement starts when its predecessor loses power, and gets a session.
func TestHostsAreReplacedByPowerOff(t *testing.T) {
	testtier.System(t)
	const replacements = 20
	for _, size := range []int{3, 10} {
		t.Run(fmt.Sprint(size, " hosts"), func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, size, 0)
				open := func(i int) {
					if _, err := r.All[i].OpenSession(gossip.Session{ID: fmt.Sprint(i), TTL: time.Hour}); err != nil {
						t.Fatal(err)
					}
				}
				for i := range size {
					open(i)
				}
				time.Sleep(harness.Settled)
				for i := range replacements {
					r.Crash(i)
					r.Join(len(r.All)-1, 1, false)
					open(len(r.All) - 1)
					time.Sleep(time.Minute)
					if deciding := r.Deciding(); len(deciding) != size {
						t.Fatalf("after %d replacements, only the hosts %v have a majority", i+1, deciding)
					}
				}
				var released []string
				for _, n := range r.All[replacements:] {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					releases, _ := n.ClaimReleases(ctx, 100, time.Minute) // it fails if this node has none
					cancel()
					for _, release := range releases {
						released = append(released, release.Session.ID)
					}
				}
				for i := range r.All {
					if got := slices.Contains(released, fmt.Sprint(i)); got != (i < replacements) {
						t.Errorf("the session of n%d is released: %t", i+1, got)
					}
				}
			})
		})
	}
}
