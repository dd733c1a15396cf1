package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// removed is how long after a crash or a split the majority has removed the members, even if a proposal has to wait
// for another node's turn.
const removed = 55 * time.Second

// move changes the partition without healing it in between.
func (r *restarts) move(side ...int) {
	r.net.Heal()
	r.cut(side...)
}

// neverConfirmed fails if one of the hosts confirms a majority during that time, as it would before a release.
func (r *restarts) neverConfirmed(span time.Duration, hosts ...int) {
	r.t.Helper()
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, i := range hosts {
			if r.all[i].ConfirmMajority().MayAct() {
				r.t.Fatalf("after %q, n%d has confirmed a majority", r.steps, i+1)
			}
		}
	}
}

var removals = []restartCase{
	{"losses do not add up", 7, settled, func(r *restarts) {
		for i := range 5 {
			r.crash(i)
			time.Sleep(removed)
		}
		r.wantDeciding(5, 6)
	}},
	{"any two of three hosts stay a majority", 4, settled, func(r *restarts) {
		r.crash(0)
		time.Sleep(removed)
		r.crash(1)
		time.Sleep(5 * time.Minute)
		r.crash(2)
		r.run(1)
		r.wantDeciding(1, 3)
	}},
	{"a third host moves across after the removal", 5, settled, func(r *restarts) {
		r.cut(3, 4)
		time.Sleep(removed)
		r.move(2, 3, 4)
		r.neverConfirmed(time.Minute, 2, 3, 4)
		r.wantDeciding(0, 1)
	}},
	{"it moves before the removal", 5, settled, func(r *restarts) {
		r.cut(3, 4)
		time.Sleep(25 * time.Second)
		r.move(2, 3, 4)
		r.wantDeciding(2, 3, 4)
	}},
	{"it crashes, and starts again on the other side", 5, settled, func(r *restarts) {
		r.cut(3, 4)
		time.Sleep(removed)
		r.crash(2)
		r.move(2, 3, 4)
		r.run(2)
		r.neverConfirmed(time.Minute, 2, 3, 4)
		r.wantDeciding(0, 1)
	}},
	{"it moves after the others have been forgotten", 5, settled, func(r *restarts) {
		r.cut(3, 4)
		time.Sleep(2*retention + time.Minute)
		r.move(2, 3, 4)
		_, _ = r.all[2].Join(r.t.Context(), []string{hostAddr(3)}) // they may have found it already
		r.neverConfirmed(time.Minute, 2, 3, 4)
		r.wantDeciding(0, 1)
	}},
	{"two frozen hosts wake up beside a third", 5, settled, func(r *restarts) {
		r.host(3).Freeze()
		r.host(4).Freeze()
		time.Sleep(removed)
		r.cut(2, 3, 4)
		r.host(3).Resume()
		r.host(4).Resume()
		r.neverConfirmed(time.Minute, 3, 4)
		r.wantDeciding(0, 1)
	}},
	{"removed members count again after their return", 5, settled, func(r *restarts) {
		r.cut(3, 4)
		time.Sleep(removed)
		r.net.Heal()
		r.awaitDeciding(30*time.Second, 0, 1, 2, 3, 4)
		time.Sleep(45 * time.Second)
		r.crash(0, 1)
		r.wantDeciding(2, 3, 4)
	}},
	{"the others stop just after their return, and start again apart", 5, settled, func(r *restarts) {
		r.crash(3, 4)
		time.Sleep(removed)
		r.run(3, 4)
		time.Sleep(5 * time.Second)
		r.stop(0, 1, 2)
		r.cut(0, 1, 2)
		r.run(0, 1, 2)
		r.neverConfirmed(time.Minute, 0, 1, 2)
		r.wantDeciding(3, 4)
	}},
	{"hosts that were removed one by one start together, beyond a partition", 5, settled, func(r *restarts) {
		for i := range 3 {
			r.crash(i)
			time.Sleep(removed)
		}
		r.cut(0, 1, 2)
		r.run(0, 1, 2)
		r.neverConfirmed(time.Minute, 0, 1, 2)
		r.wantDeciding(3, 4)
	}},
	{"a host returns after all its peers have been replaced", 4, settled, func(r *restarts) {
		r.crash(0)
		for i := 1; i < 4; i++ {
			r.join(len(r.all)-1, 1, false)
			time.Sleep(removed)
			r.crash(i)
		}
		time.Sleep(removed)
		r.seeds = []string{hostAddr(4)}
		r.run(0)
		r.wantDeciding(0, 4, 5, 6)
	}},
	{"a host that stays down after a power loss is removed", 5, settled, func(r *restarts) {
		r.crash(0, 1, 2, 3, 4)
		r.run(1, 2, 3, 4)
		time.Sleep(removed + 30*time.Second)
		r.crash(1)
		time.Sleep(removed)
		r.crash(2)
		r.wantDeciding(3, 4)
	}},
	{"nothing is removed before a majority has saved it", 5, settled, func(r *restarts) {
		for _, n := range r.all[1:3] {
			n.SaveCheckpoints(func(context.Context) error { return errors.New("no space left on device") })
		}
		r.crash(3, 4)
		time.Sleep(2 * removed)
		r.crash(2)
		r.wantDeciding()
	}},
	{"members that return beside full disks count at once", 7, settled, func(r *restarts) {
		fullAt := time.Now().Add(time.Second) // after the last save that succeeds
		for _, n := range r.all[1:] {
			n.SaveCheckpoints(func(context.Context) error {
				if time.Now().Before(fullAt) {
					return nil
				}
				return errors.New("no space left on device")
			})
		}
		r.cut(1, 2, 3)
		time.Sleep(removed)
		r.net.Heal()
		r.awaitDeciding(30*time.Second, 0, 1, 2, 3, 4, 5, 6)
		r.crash(4, 5, 6)
		r.wantDeciding(0, 1, 2, 3)
	}},
	{"a full disk on the first host does not prevent it", 5, settled, func(r *restarts) {
		r.all[0].SaveCheckpoints(func(context.Context) error { return errors.New("no space left on device") })
		r.crash(4)
		time.Sleep(removed)
		r.crash(3)
		time.Sleep(removed + 15*time.Second)
		r.all[0].SaveCheckpoints(func(context.Context) error { return nil })
		time.Sleep(30 * time.Second)
		r.crash(2)
		r.wantDeciding(0, 1)
	}},
	{"slow disks do not prevent it", 5, settled, func(r *restarts) {
		for _, n := range r.all {
			n.SaveCheckpoints(func(context.Context) error {
				time.Sleep(2 * time.Second)
				return nil
			})
		}
		r.crash(3, 4)
		time.Sleep(removed + 10*time.Second)
		r.crash(2)
		r.wantDeciding(0, 1)
	}},
	{"members with hung disks still confirm the majority", 5, settled, func(r *restarts) {
		for _, n := range r.all[1:3] {
			n.SaveCheckpoints(func(ctx context.Context) error {
				<-ctx.Done()
				return ctx.Err()
			})
		}
		r.crash(3, 4)
		time.Sleep(15 * time.Minute) // requests to save pile up
		if m := r.all[0].ConfirmMajority(); !m.MayAct() {
			r.t.Errorf("three of five have no majority: %+v", m)
		}
	}},
	{"nothing is removed beside a member that knows of no removals", 4, settled, func(r *restarts) {
		r.edit = func(c *gossip.Config) { c.Detector = gossip.DetectorMemberlist }
		r.join(0, 1, false)
		time.Sleep(settled)
		r.cut(3, 4)
		time.Sleep(2 * removed)
		r.move(2, 3, 4)
		r.wantDeciding(2, 3, 4)
	}},
}

func TestTheMajorityRemovesFailedMembers(t *testing.T) {
	for _, c := range removals {
		t.Run(c.name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				c.run(newRestartsWith(t, net, c.size, c.age, func(c *gossip.Config) {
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
				r := newRestarts(t, net, size, 0)
				open := func(i int) {
					if _, err := r.all[i].OpenSession(gossip.Session{ID: fmt.Sprint(i), TTL: time.Hour}); err != nil {
						t.Fatal(err)
					}
				}
				for i := range size {
					open(i)
				}
				time.Sleep(settled)
				for i := range replacements {
					r.crash(i)
					r.join(len(r.all)-1, 1, false)
					open(len(r.all) - 1)
					time.Sleep(time.Minute)
					if deciding := r.deciding(); len(deciding) != size {
						t.Fatalf("after %d replacements, only the hosts %v have a majority", i+1, deciding)
					}
				}
				var released []string
				for _, n := range r.all[replacements:] {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					releases, _ := n.ClaimReleases(ctx, 100, time.Minute) // it fails if this node has none
					cancel()
					for _, release := range releases {
						released = append(released, release.Session.ID)
					}
				}
				for i := range r.all {
					if got := slices.Contains(released, fmt.Sprint(i)); got != (i < replacements) {
						t.Errorf("the session of n%d is released: %t", i+1, got)
					}
				}
			})
		})
	}
}
