package gossip_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

// join starts the next hosts, which have only that seed.
func (r *restarts) join(seed, count int, ephemeral bool) {
	for range count {
		i := len(r.all)
		r.note("n%d joins n%d", i+1, seed+1)
		n := r.start(fmt.Sprint("n", i+1), hostAddr(i), ephemeral)
		r.all, r.nodes, r.saved = append(r.all, n), append(r.nodes, n), append(r.saved, savedRun{})
		if _, err := n.Join(r.t.Context(), []string{hostAddr(seed)}); err != nil {
			r.t.Fatal(err)
		}
	}
}

// keepDeciding fails if any other host takes itself for the majority during that time.
func (r *restarts) keepDeciding(span time.Duration, want ...int) {
	r.t.Helper()
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(5 * time.Second) {
		r.awaitDeciding(0, want...)
	}
}

func (r *restarts) forceOut(at int, names ...string) {
	for _, name := range names {
		if err := r.all[at].ForceLeave(r.t.Context(), name, false); err != nil {
			r.t.Fatal(err)
		}
	}
}

// retention replaces days in these tests. It is still longer than a restarted node's wait for its members.
const retention = 4 * time.Minute

var admissions = []restartCase{
	{"newcomers join the smaller side", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(20 * time.Second)
		r.join(2, 2, false)
		r.join(4, 1, false)
		r.keepDeciding(90*time.Second, 0, 1)
		r.net.Heal()
		r.awaitDeciding(40*time.Second, 0, 1, 2, 3, 4, 5)
		time.Sleep(40 * time.Second)
		r.crash(0, 1)
		r.wantDeciding(2, 3, 4, 5)
	}},
	{"they join before it has noticed", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		r.join(2, 3, false)
		r.wantDeciding(0, 1)
	}},
	{"they join a young cluster", 3, 12 * time.Second, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(10 * time.Second)
		r.join(2, 3, false)
		r.wantDeciding(0, 1)
	}},
	{"they join after the retention, and after a restart", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(retention + time.Minute)
		r.join(2, 2, false)
		r.keepDeciding(time.Minute, 0, 1)
		r.crash(2)
		r.run(2)
		r.wantDeciding(0, 1)
		r.forceOut(3, "n1", "n2")
		r.awaitDeciding(10*time.Second, 0, 1, 2, 3, 4)
	}},
	{"they restart on the smaller side", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(20 * time.Second)
		r.join(2, 2, false)
		for _, i := range []int{3, 4} {
			r.stop(i)
			r.run(i)
			time.Sleep(5 * time.Second)
		}
		r.wantDeciding(0, 1)
	}},
	{"the member that they have joined restarts", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(20 * time.Second)
		r.join(2, 3, false)
		time.Sleep(5 * time.Second)
		r.stop(2)
		r.run(2)
		r.wantDeciding(0, 1)
		r.stopTogether(0, 2, 3, 4, 5)
		r.run(2, 3, 4, 5)
		r.wantDeciding(0, 1)
	}},
	{"it restarts again while it awaits its readmission", 3, settled, func(r *restarts) {
		r.stop(2)
		r.cut(0, 1)
		r.run(2)
		r.join(2, 3, false)
		time.Sleep(10 * time.Second)
		r.stop(2)
		r.run(2)
		time.Sleep(10 * time.Second)
		r.crash(2)
		r.run(2)
		r.wantDeciding(0, 1)
	}},
	{"they join a crashed member whose seeds name no former member", 3, settled, func(r *restarts) {
		r.seeds = nil
		r.cut(0, 1)
		r.crash(2)
		r.run(2)
		r.join(2, 2, false)
		r.wantDeciding(0, 1)
	}},
	{"such a member has stopped without a majority", 3, settled, func(r *restarts) {
		r.seeds = nil
		r.cut(0, 1)
		time.Sleep(40 * time.Second)
		r.stop(2)
		r.run(2)
		r.join(2, 2, false)
		r.wantDeciding(0, 1)
	}},
	{"such a member has been alone since a stop", 3, settled, func(r *restarts) {
		r.seeds = nil
		r.stop(2)
		r.cut(0, 1)
		r.run(2)
		time.Sleep(40 * time.Second)
		r.join(2, 2, false)
		r.wantDeciding(0, 1)
	}},
	{"it then crashes, and they join at once", 3, settled, func(r *restarts) {
		r.seeds = nil
		r.stop(2)
		r.cut(0, 1)
		r.run(2)
		time.Sleep(40 * time.Second)
		r.crash(2)
		r.run(2)
		r.join(2, 2, false)
		r.wantDeciding(0, 1)
	}},
	{"a crashed host moves to another cluster", 3, settled, func(r *restarts) {
		r.all, r.saved = append(r.all, r.start("n4", hostAddr(3), false)), append(r.saved, savedRun{})
		r.nodes, r.seeds = slices.Clone(r.all), []string{hostAddr(3)}
		r.join(3, 1, false)
		time.Sleep(settled)
		r.crash(0, 1, 2)
		r.run(2)
		r.wantDeciding(2, 3, 4)
		if m, listed := r.all[3].View().Member("n1"); listed {
			r.t.Errorf("the other cluster lists n1 as %v", m.State)
		}
	}},
	{"down and up with new names, and the host with a volume stops first", 4, settled, func(r *restarts) {
		r.seeds = nil
		r.stop(0)
		time.Sleep(3 * time.Second)
		r.stop(1, 2, 3)
		r.run(0)
		r.join(0, 1, false)
		r.wantDeciding(0, 4)
	}},
	{"a new name appears long after all have stopped together", 4, settled, func(r *restarts) {
		r.seeds = nil
		r.stopTogether(0, 0, 1, 2, 3)
		r.run(0)
		time.Sleep(40 * time.Second)
		r.join(0, 1, false)
		r.wantDeciding(0, 4)
	}},
	{"they join a member that awaits its readmission", 3, settled, func(r *restarts) {
		r.stop(2)
		r.cut(0, 1)
		r.run(2)
		r.join(2, 3, false)
		r.wantDeciding(0, 1)
	}},
	{"they join a member that has just crashed", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		r.crash(2)
		r.run(2)
		r.join(2, 3, false)
		r.wantDeciding(0, 1)
	}},
	{"they join the half that loses the tie", 4, settled, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(20 * time.Second)
		r.join(2, 1, false)
		r.join(3, 2, true)
		r.keepDeciding(retention+time.Minute, 0, 1)
	}},
	{"the halves of a young cluster stay apart", 4, 0, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(20 * time.Second)
		r.keepDeciding(retention+time.Minute, 0, 1)
	}},
	{"ephemeral members lose their only permanent one", 1, 0, func(r *restarts) {
		r.join(0, 3, true)
		time.Sleep(settled)
		r.cut(0)
		time.Sleep(30 * time.Second)
		r.keepDeciding(retention+time.Minute, 0)
	}},
	{"one of only ephemeral members crashes on the smaller side", 0, 0, func(r *restarts) {
		r.edit = func(c *gossip.Config) { c.Ephemeral = true }
		r.all, r.saved = append(r.all, r.start("n1", hostAddr(0), true)), append(r.saved, savedRun{})
		r.nodes, r.seeds = slices.Clone(r.all), []string{hostAddr(0)}
		r.join(0, 2, true)
		time.Sleep(settled)
		r.cut(0, 1)
		time.Sleep(membership.EphemeralRetention + time.Minute)
		r.crash(2)
		r.run(2)
		r.join(2, 2, true)
		r.wantDeciding(0, 1)
	}},
	{"a member brings the majority's view to the smaller side", 3, settled, func(r *restarts) {
		r.cut(2)
		time.Sleep(20 * time.Second)
		r.join(0, 3, false)
		time.Sleep(40 * time.Second)
		r.net.Heal()
		r.cut(1, 2)
		r.wantDeciding(0, 3, 4, 5)
	}},
	{"the smaller side is down for longer than the retention", 5, settled, func(r *restarts) {
		r.stop(2)
		r.crash(3, 4)
		time.Sleep(retention + time.Minute)
		r.cut(0, 1)
		r.run(2, 3, 4)
		time.Sleep(20 * time.Second)
		r.keepDeciding(time.Minute, 0, 1)
		r.net.Heal()
		r.awaitDeciding(time.Minute, 0, 1, 2, 3, 4)
	}},
	{"most return from a full stop after the retention", 5, settled, func(r *restarts) {
		r.stopTogether(0, 0, 1, 2, 3, 4)
		time.Sleep(retention + time.Minute)
		r.run(0, 1)
		r.wantDeciding()
		r.run(2)
		r.wantDeciding(0, 1, 2)
	}},
	{"a member returns after the cluster has forgotten a leave", 4, settled, func(r *restarts) {
		r.crash(3)
		r.stop(2)
		time.Sleep(retention + time.Minute)
		r.run(3)
		r.wantDeciding(0, 1, 3)
		if m, listed := r.all[3].View().Member("n3"); listed {
			r.t.Errorf("n3 is %v again", m.State)
		}
	}},
	{"all members are replaced by clean stops at once", 3, settled, func(r *restarts) {
		r.join(0, 3, false)
		r.stop(0, 1, 2)
		r.wantDeciding(3, 4, 5)
		r.crash(3)
		r.wantDeciding(4, 5)
	}},
	{"the partition returns just after it has healed", 3, settled, func(r *restarts) {
		r.cut(0, 1)
		time.Sleep(20 * time.Second)
		r.join(2, 3, false)
		time.Sleep(40 * time.Second)
		r.net.Heal()
		r.awaitDeciding(40*time.Second, 0, 1, 2, 3, 4, 5)
		time.Sleep(time.Second)
		r.cut(0, 1)
		time.Sleep(time.Minute)
		if hosts := r.deciding(); slices.Contains(hosts, 2) {
			r.t.Errorf("the hosts %v take themselves for the majority", hosts)
		}
	}},
	{"both sides wait if one may have admitted them", 3, settled, func(r *restarts) {
		r.join(2, 2, false)
		time.Sleep(15 * time.Second)
		r.cut(0, 1)
		time.Sleep(time.Minute)
		r.awaitDeciding(0)
	}},
	{"newcomers that die before their admission stop counting", 3, settled, func(r *restarts) {
		r.join(2, 2, false)
		time.Sleep(15 * time.Second)
		r.crash(3, 4)
		time.Sleep(time.Minute)
		r.crash(2)
		r.wantDeciding(0, 1)
	}},
	{"they join one of two members while the other readmits a third", 3, settled, func(r *restarts) {
		r.stop(2)
		r.cut(1, 2)
		time.Sleep(20 * time.Second)
		r.run(2)
		r.join(0, 2, false)
		time.Sleep(settled)
		r.keepDeciding(20*time.Second, 1, 2)
	}},
	{"newcomers die at once", 3, settled, func(r *restarts) {
		r.join(0, 4, false)
		time.Sleep(2 * time.Second)
		r.crash(3, 4, 5, 6)
		r.wantDeciding(0, 1, 2)
	}},
}

func TestOnlyTheMajorityChangesWhoCounts(t *testing.T) {
	for _, c := range admissions {
		t.Run(c.name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				c.run(newRestartsWith(t, net, c.size, c.age, func(c *gossip.Config) {
					c.ForgetFailed, c.ForgetLeft = retention, retention
				}))
			})
		})
	}
}

// Each node admits by its own timer, and the side with the newcomers notices the partition only after seconds.
func TestPartitionDuringAnAdmission(t *testing.T) {
	for age := 22 * time.Second; age <= 34*time.Second; age += 3 * time.Second {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := newRestarts(t, net, 3, settled)
			r.join(2, 2, false)
			time.Sleep(age)
			r.cut(0, 1)
			time.Sleep(90 * time.Second)
			if hosts := r.deciding(); len(hosts) > 0 && hosts[0] < 2 && slices.Max(hosts) >= 2 {
				t.Errorf("after a partition %v after the joins, the hosts %v take themselves for the majority", age, hosts)
			}
		})
	}
}

func TestHostThatWasForcedOutAndForgottenSaysSo(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		r.seeds = nil
		r.stop(0, 1)
		time.Sleep(time.Minute)
		r.stop(2)
		r.run(0, 1)
		time.Sleep(time.Minute)
		r.forceOut(0, "n3")
		r.wantDeciding(0, 1)
		r.stopTogether(0, 0, 1)
		r.run(0, 1)
		time.Sleep(time.Minute)
		r.run(2)
		time.Sleep(time.Minute)
		leftBehind := func() bool {
			return slices.ContainsFunc(r.all[2].Problems(), func(p gossip.Problem) bool { return p.Code == "left_behind" })
		}
		if alone := r.all[2].View().Count(membership.Alive) == 1; !alone || !leftBehind() {
			t.Fatalf("n3 is alone: %t; its problems are %v", alone, r.all[2].Problems())
		}
		if _, err := r.all[2].Join(t.Context(), []string{hostAddr(0)}); err != nil || leftBehind() {
			t.Errorf("after a join (%v), the problems are %v", err, r.all[2].Problems())
		}
	})
}
