package lifecycle

import (
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// retention replaces days in these tests. It is still longer than a restarted node's wait for its members.
const retention = 4 * time.Minute

var admissions = []restartCase{
	{"newcomers join the smaller side", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(20 * time.Second)
		r.Join(2, 2, false)
		r.Join(4, 1, false)
		r.KeepDeciding(90*time.Second, 0, 1)
		r.Net.Heal()
		r.AwaitDeciding(40*time.Second, 0, 1, 2, 3, 4, 5)
		time.Sleep(40 * time.Second)
		r.Crash(0, 1)
		r.WantDeciding(2, 3, 4, 5)
	}},
	{"they join before it has noticed", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		r.Join(2, 3, false)
		r.WantDeciding(0, 1)
	}},
	{"they join a young cluster", 3, 12 * time.Second, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(10 * time.Second)
		r.Join(2, 3, false)
		r.WantDeciding(0, 1)
	}},
	{"they join after the retention, and after a restart", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(retention + time.Minute)
		r.Join(2, 2, false)
		r.KeepDeciding(time.Minute, 0, 1)
		r.Crash(2)
		r.Run(2)
		r.WantDeciding(0, 1)
		r.ForceOut(3, "n1", "n2")
		r.AwaitDeciding(10*time.Second, 0, 1, 2, 3, 4)
	}},
	{"they restart on the smaller side", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(20 * time.Second)
		r.Join(2, 2, false)
		for _, i := range []int{3, 4} {
			r.Stop(i)
			r.Run(i)
			time.Sleep(5 * time.Second)
		}
		r.WantDeciding(0, 1)
	}},
	{"the member that they have joined restarts", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(20 * time.Second)
		r.Join(2, 3, false)
		time.Sleep(5 * time.Second)
		r.Stop(2)
		r.Run(2)
		r.WantDeciding(0, 1)
		r.StopTogether(0, 2, 3, 4, 5)
		r.Run(2, 3, 4, 5)
		r.WantDeciding(0, 1)
	}},
	{"it restarts again while it awaits its readmission", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2)
		r.Cut(0, 1)
		r.Run(2)
		r.Join(2, 3, false)
		time.Sleep(10 * time.Second)
		r.Stop(2)
		r.Run(2)
		time.Sleep(10 * time.Second)
		r.Crash(2)
		r.Run(2)
		r.WantDeciding(0, 1)
	}},
	{"they join a crashed member whose seeds name no former member", 3, harness.Settled, func(r *harness.Restarts) {
		r.Seeds = nil
		r.Cut(0, 1)
		r.Crash(2)
		r.Run(2)
		r.Join(2, 2, false)
		r.WantDeciding(0, 1)
	}},
	{"such a member has stopped without a majority", 3, harness.Settled, func(r *harness.Restarts) {
		r.Seeds = nil
		r.Cut(0, 1)
		time.Sleep(40 * time.Second)
		r.Stop(2)
		r.Run(2)
		r.Join(2, 2, false)
		r.WantDeciding(0, 1)
	}},
	{"such a member has been alone since a stop", 3, harness.Settled, func(r *harness.Restarts) {
		r.Seeds = nil
		r.Stop(2)
		r.Cut(0, 1)
		r.Run(2)
		time.Sleep(40 * time.Second)
		r.Join(2, 2, false)
		r.WantDeciding(0, 1)
	}},
	{"it then crashes, and they join at once", 3, harness.Settled, func(r *harness.Restarts) {
		r.Seeds = nil
		r.Stop(2)
		r.Cut(0, 1)
		r.Run(2)
		time.Sleep(40 * time.Second)
		r.Crash(2)
		r.Run(2)
		r.Join(2, 2, false)
		r.WantDeciding(0, 1)
	}},
	{"a crashed host moves to another cluster", 3, harness.Settled, func(r *harness.Restarts) {
		r.All, r.Saved = append(r.All, r.Start("n4", harness.HostAddr(3), false)), append(r.Saved, harness.SavedRun{})
		r.Nodes, r.Seeds = slices.Clone(r.All), []string{harness.HostAddr(3)}
		r.Join(3, 1, false)
		time.Sleep(harness.Settled)
		r.Crash(0, 1, 2)
		r.Run(2)
		r.WantDeciding(2, 3, 4)
		if m, listed := r.All[3].View().Member("n1"); listed {
			r.T.Errorf("the other cluster lists n1 as %v", m.State)
		}
	}},
	{"down and up with new names, and the host with a volume stops first", 4, harness.Settled, func(r *harness.Restarts) {
		r.Seeds = nil
		r.Stop(0)
		time.Sleep(3 * time.Second)
		r.Stop(1, 2, 3)
		r.Run(0)
		r.Join(0, 1, false)
		r.WantDeciding(0, 4)
	}},
	{"a new name appears long after all have stopped together", 4, harness.Settled, func(r *harness.Restarts) {
		r.Seeds = nil
		r.StopTogether(0, 0, 1, 2, 3)
		r.Run(0)
		time.Sleep(40 * time.Second)
		r.Join(0, 1, false)
		r.WantDeciding(0, 4)
	}},
	{"they join a member that awaits its readmission", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2)
		r.Cut(0, 1)
		r.Run(2)
		r.Join(2, 3, false)
		r.WantDeciding(0, 1)
	}},
	{"they join a member that has just crashed", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		r.Crash(2)
		r.Run(2)
		r.Join(2, 3, false)
		r.WantDeciding(0, 1)
	}},
	{"they join the half that loses the tie", 4, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(20 * time.Second)
		r.Join(2, 1, false)
		r.Join(3, 2, true)
		r.KeepDeciding(retention+time.Minute, 0, 1)
	}},
	{"the halves of a young cluster stay apart", 4, 0, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(20 * time.Second)
		r.KeepDeciding(retention+time.Minute, 0, 1)
	}},
	{"ephemeral members lose their only permanent one", 1, 0, func(r *harness.Restarts) {
		r.Join(0, 3, true)
		time.Sleep(harness.Settled)
		r.Cut(0)
		time.Sleep(30 * time.Second)
		r.KeepDeciding(retention+time.Minute, 0)
	}},
	{"one of only ephemeral members crashes on the smaller side", 0, 0, func(r *harness.Restarts) {
		r.Edit = func(c *gossip.Config) { c.Ephemeral = true }
		r.All, r.Saved = append(r.All, r.Start("n1", harness.HostAddr(0), true)), append(r.Saved, harness.SavedRun{})
		r.Nodes, r.Seeds = slices.Clone(r.All), []string{harness.HostAddr(0)}
		r.Join(0, 2, true)
		time.Sleep(harness.Settled)
		r.Cut(0, 1)
		time.Sleep(membership.EphemeralRetention + time.Minute)
		r.Crash(2)
		r.Run(2)
		r.Join(2, 2, true)
		r.WantDeciding(0, 1)
	}},
	{"a member brings the majority's view to the smaller side", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(2)
		time.Sleep(20 * time.Second)
		r.Join(0, 3, false)
		time.Sleep(40 * time.Second)
		r.Net.Heal()
		r.Cut(1, 2)
		r.WantDeciding(0, 3, 4, 5)
	}},
	{"the smaller side is down for longer than the retention", 5, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2)
		r.Crash(3, 4)
		time.Sleep(retention + time.Minute)
		r.Cut(0, 1)
		r.Run(2, 3, 4)
		time.Sleep(20 * time.Second)
		r.KeepDeciding(time.Minute, 0, 1)
		r.Net.Heal()
		r.AwaitDeciding(time.Minute, 0, 1, 2, 3, 4)
	}},
	{"most return from a full stop after the retention", 5, harness.Settled, func(r *harness.Restarts) {
		r.StopTogether(0, 0, 1, 2, 3, 4)
		time.Sleep(retention + time.Minute)
		r.Run(0, 1)
		r.WantDeciding()
		r.Run(2)
		r.WantDeciding(0, 1, 2)
	}},
	{"a member returns after the cluster has forgotten a leave", 4, harness.Settled, func(r *harness.Restarts) {
		r.Crash(3)
		r.Stop(2)
		time.Sleep(retention + time.Minute)
		r.Run(3)
		r.WantDeciding(0, 1, 3)
		if m, listed := r.All[3].View().Member("n3"); listed {
			r.T.Errorf("n3 is %v again", m.State)
		}
	}},
	{"all members are replaced by clean stops at once", 3, harness.Settled, func(r *harness.Restarts) {
		r.Join(0, 3, false)
		r.Stop(0, 1, 2)
		r.WantDeciding(3, 4, 5)
		r.Crash(3)
		r.WantDeciding(4, 5)
	}},
	{"the partition returns just after it has healed", 3, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0, 1)
		time.Sleep(20 * time.Second)
		r.Join(2, 3, false)
		time.Sleep(40 * time.Second)
		r.Net.Heal()
		r.AwaitDeciding(40*time.Second, 0, 1, 2, 3, 4, 5)
		time.Sleep(time.Second)
		r.Cut(0, 1)
		time.Sleep(time.Minute)
		if hosts := r.Deciding(); slices.Contains(hosts, 2) {
			r.T.Errorf("the hosts %v take themselves for the majority", hosts)
		}
	}},
	{"both sides wait if one may have admitted them", 3, harness.Settled, func(r *harness.Restarts) {
		r.Join(2, 2, false)
		time.Sleep(15 * time.Second)
		r.Cut(0, 1)
		time.Sleep(time.Minute)
		r.AwaitDeciding(0)
	}},
	{"newcomers that die before their admission stop counting", 3, harness.Settled, func(r *harness.Restarts) {
		r.Join(2, 2, false)
		time.Sleep(15 * time.Second)
		r.Crash(3, 4)
		time.Sleep(time.Minute)
		r.Crash(2)
		r.WantDeciding(0, 1)
	}},
	{"they join one of two members while the other readmits a third", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2)
		r.Cut(1, 2)
		time.Sleep(20 * time.Second)
		r.Run(2)
		r.Join(0, 2, false)
		time.Sleep(harness.Settled)
		r.KeepDeciding(20*time.Second, 1, 2)
	}},
	{"newcomers die at once", 3, harness.Settled, func(r *harness.Restarts) {
		r.Join(0, 4, false)
		time.Sleep(2 * time.Second)
		r.Crash(3, 4, 5, 6)
		r.WantDeciding(0, 1, 2)
	}},
}

func TestOnlyTheMajorityChangesWhoCounts(t *testing.T) {
	for i, c := range admissions {
		t.Run(c.name, func(t *testing.T) {
			if i > 1 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				c.run(harness.NewRestartsWith(t, net, c.size, c.age, func(c *gossip.Config) {
					c.ForgetFailed, c.ForgetLeft = retention, retention
				}))
			})
		})
	}
}

// Each node admits by its own timer, and the side with the newcomers notices the partition only after seconds.
func TestPartitionDuringAnAdmission(t *testing.T) {
	for age := 22 * time.Second; age <= 34*time.Second; age += 3 * time.Second {
		t.Run(age.String(), func(t *testing.T) {
			if age != 28*time.Second {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, 3, harness.Settled)
				r.Join(2, 2, false)
				time.Sleep(age)
				r.Cut(0, 1)
				time.Sleep(90 * time.Second)
				if hosts := r.Deciding(); len(hosts) > 0 && hosts[0] < 2 && slices.Max(hosts) >= 2 {
					t.Errorf("after a partition %v after the joins, the hosts %v take themselves for the majority", age, hosts)
				}
			})
		})
	}
}

func TestHostThatWasForcedOutAndForgottenSaysSo(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		r.Seeds = nil
		r.Stop(0, 1)
		time.Sleep(time.Minute)
		r.Stop(2)
		r.Run(0, 1)
		time.Sleep(time.Minute)
		r.ForceOut(0, "n3")
		r.WantDeciding(0, 1)
		r.StopTogether(0, 0, 1)
		r.Run(0, 1)
		time.Sleep(time.Minute)
		r.Run(2)
		time.Sleep(time.Minute)
		leftBehind := func() bool {
			return slices.ContainsFunc(r.All[2].Problems(), func(p gossip.Problem) bool { return p.Code == "left_behind" })
		}
		if alone := r.All[2].View().Count(membership.Alive) == 1; !alone || !leftBehind() {
			t.Fatalf("n3 is alone: %t; its problems are %v", alone, r.All[2].Problems())
		}
		if _, err := r.All[2].Join(t.Context(), []string{harness.HostAddr(0)}); err != nil || leftBehind() {
			t.Errorf("after a join (%v), the problems are %v", err, r.All[2].Problems())
		}
	})
}
