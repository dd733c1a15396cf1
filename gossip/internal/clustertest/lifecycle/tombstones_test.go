package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func TestStaleNodeRevivesNoMember(t *testing.T) {
	for _, name := range []string{"left", "pruned", "failed"} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, 4, nil)
				f.Converge()
				// This node probes too rarely to notice anything, like one that is suspended.
				f.Edit = func(c *gossip.Config) { c.ProbeInterval = 5 * time.Minute }
				f.Add(false)
				f.Edit = nil
				f.Nodes[3], f.Nodes[4] = f.Nodes[4], f.Nodes[3]
				f.Converge()
				time.Sleep(5 * time.Second)
				net.Partition(f.Host(3))
				if name == "failed" {
					f.PowerOff(4)
					time.Sleep(30 * time.Second)
				} else {
					f.Retire()
					f.Net.Await(5*time.Second, func() bool { return f.Nodes[0].View().Count(membership.Left) == 1 })
				}
				if name == "pruned" {
					if err := f.Nodes[0].ForceLeave(t.Context(), "n4", true); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(45 * time.Second)
				f.Add(false) // it knows of n4 only from a record
				net.Heal()
				if m, _ := f.Nodes[3].View().Member("n4"); m.State != membership.Alive {
					t.Fatalf("the stale node has n4 as %v", m.State)
				}
				seeds := []string{harness.FleetSeed, f.Host(4).Addr()}
				if _, err := f.Nodes[3].Join(t.Context(), seeds); err != nil {
					t.Fatal(err)
				}
				_, revived := net.Await(5*time.Second, func() bool {
					old, _ := f.Nodes[0].View().Member("n4")
					recent, _ := f.Nodes[4].View().Member("n4")
					return old.State == membership.Alive || recent.State == membership.Alive
				})
				if revived {
					t.Fatal("n4 is alive again")
				}
				if name == "left" {
					f.AwaitState(time.Second, "n4", membership.Left)
				}
			})
		})
	}
}

func TestLeaveDuringASplitReachesTheOtherSide(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 16, nil)
		f.Converge()
		net.Partition(f.Host(13), f.Host(14), f.Host(15))
		time.Sleep(time.Minute)
		f.Retire()
		time.Sleep(time.Minute)
		net.Heal()
		f.Converge()
		f.AwaitState(3*time.Second, "n16", membership.Left)
	})
}

func TestPrunedMemberThatAnswersReturns(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 6, nil)
		f.Converge()
		net.Partition(f.Host(5))
		time.Sleep(2 * time.Minute)
		if err := f.Nodes[0].ForceLeave(t.Context(), "n6", true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		net.Heal()
		f.AwaitState(time.Minute, "n6", membership.Alive)
	})
}

func TestManyReturnsReviveNoDeadMember(t *testing.T) {
	testtier.System(t)
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		const current, stale, dead = 3, 24, 6
		f := harness.NewFleet(t, net, current, nil)
		f.Edit = func(c *gossip.Config) { c.ProbeInterval = time.Hour }
		for range stale + dead {
			f.Add(false)
		}
		for _, n := range f.Nodes[current:] { // without probes they have no anti-entropy for a join that gossip has missed
			if _, err := n.Join(t.Context(), []string{harness.FleetSeed}); err != nil {
				t.Fatal(err)
			}
		}
		f.Converge()
		time.Sleep(5 * time.Second)
		net.Partition(f.Host(0), f.Host(1), f.Host(2))
		var names []string
		for range dead {
			last := len(f.Nodes) - 1
			names = append(names, f.Nodes[last].Self().Name)
			f.PowerOff(last)
		}
		time.Sleep(3 * time.Minute)
		net.Heal()
		if _, err := f.Nodes[current].Join(t.Context(), []string{harness.FleetSeed}); err != nil {
			t.Fatal(err)
		}
		_, revived := net.Await(10*time.Second, func() bool {
			return slices.ContainsFunc(names, func(name string) bool {
				m, _ := f.Nodes[0].View().Member(name)
				return m.State == membership.Alive
			})
		})
		if alive := f.Nodes[0].View().Count(membership.Alive); revived || alive != current+stale {
			t.Errorf("%d members are alive, want %d; a dead one is among them: %t", alive, current+stale, revived)
		}
	})
}

// The restarted nodes know of n4's failure only from their saved lists, which name no process.
func TestNewcomersGossipRevivesNoMemberAtRestartedNodes(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 4, nil)
		sleeper := f.AddSleeper()
		f.PowerOff(4)
		time.Sleep(90 * time.Second)
		f.RestartFirst(3)
		f.Join(f.Nodes[1])
		f.Join(f.Nodes[2])
		time.Sleep(time.Minute)
		net.Heal()
		newcomer := f.Start("new", "10.0.1.1:7946", false)
		defer newcomer.Close()
		if _, err := newcomer.Join(t.Context(), []string{sleeper.Self().Addr.String()}); err != nil {
			t.Fatal(err)
		}
		f.StaysGone("n4", f.Nodes[:3])
	})
}

// The others' memberlist has forgotten n4's leave when it returns, but the stale node's has not.
func TestStaleNodeAppliesNoOldLeaveToANewProcess(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 4, nil)
		sleeper := f.AddSleeper()
		net.Heal()
		f.Retire()
		f.AwaitState(5*time.Second, "n4", membership.Left)
		time.Sleep(5 * time.Second)
		net.Partition(f.Host(3))
		time.Sleep(90 * time.Second)
		f.Started = 3
		f.Add(false)
		time.Sleep(5 * time.Second)
		events := f.Nodes[0].Watch(0)
		net.Heal()
		f.Join(sleeper)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		for e, err := events.Next(ctx); err == nil; e, err = events.Next(ctx) {
			if m := e.Change.Member; m.Name == "n4" && m.State == membership.Left {
				t.Fatalf("the running n4 was listed as left: %+v", e)
			}
		}
	})
}

// The stale node lists a process of n2 that is older than the one that n1 saw fail.
func TestStaleNodeRevivesNoMemberAtTheLastSurvivor(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 2, nil)
		sleeper := f.AddSleeper()
		f.PowerOff(2)
		time.Sleep(90 * time.Second)
		f.Started = 1
		f.Add(false)
		time.Sleep(5 * time.Second)
		f.PowerOff(2)
		time.Sleep(90 * time.Second)
		net.Heal()
		f.Join(sleeper)
		f.StaysGone("n2", f.Nodes[:1])
	})
}

func TestStaleNodeRevivesNoMemberAcrossRestarts(t *testing.T) {
	for _, name := range []string{"the member restarted", "the others restarted", "after a prune"} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, 4, nil)
				sleeper := f.AddSleeper()
				f.PowerOff(4)
				time.Sleep(90 * time.Second)
				switch name {
				case "the member restarted":
					f.Started = 3
					f.Add(false)
					time.Sleep(5 * time.Second)
					f.PowerOff(4)
					time.Sleep(90 * time.Second)
				case "after a prune":
					if err := f.Nodes[0].ForceLeave(t.Context(), "n4", true); err != nil {
						t.Fatal(err)
					}
					fallthrough
				default:
					f.RestartFirst(3)
					f.Join(f.Nodes[1])
					f.Join(f.Nodes[2])
				}
				net.Heal()
				f.Join(sleeper)
				if _, revived := net.Await(5*time.Second, func() bool {
					m, _ := f.Nodes[0].View().Member("n4")
					return m.State == membership.Alive
				}); revived {
					t.Error("n4 is alive again")
				}
				if m, _ := f.Nodes[0].View().Member("n4"); name != "after a prune" && m.State != membership.Failed {
					t.Errorf("n4 is %v, so no record can correct the stale node", m.State)
				}
			})
		})
	}
}

func TestMissedRestartAtTheSameIncarnationIsRepaired(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 12, nil)
		sleeper := f.AddSleeper()
		f.PowerOff(12)
		time.Sleep(2 * time.Minute)
		f.Started, f.Edit = 11, func(c *gossip.Config) {
			c.Tags, c.ProbeInterval, c.HealInterval = map[string]string{"version": "2"}, time.Hour, time.Hour
		}
		f.Add(false)
		time.Sleep(10 * time.Second)
		net.Heal()
		for range 3 {
			f.Join(sleeper)
			time.Sleep(3 * time.Second)
		}
		if m, _ := sleeper.View().Member("n12"); m.Tags["version"] != "2" {
			t.Errorf("n12 still has the tags %v", m.Tags)
		}
	})
}

func TestGossipFromBeforeASleepRevivesNoMember(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, nil)
		// This node gossips only in its acks, so the next member's join stays in its queue while it is cut off.
		f.Edit = func(c *gossip.Config) { c.ProbeInterval, c.GossipInterval, c.RetransmitMult = time.Hour, time.Hour, 8 }
		f.Add(false)
		f.Edit = nil
		f.Add(false)
		f.Converge()
		net.Partition(f.Host(3))
		f.PowerOff(4)
		time.Sleep(90 * time.Second)
		net.Heal()
		if _, revived := net.Await(9*time.Second, func() bool {
			m, _ := f.Nodes[0].View().Member("n5")
			return m.State == membership.Alive
		}); revived {
			t.Error("n5 is alive again")
		}
	})
}

func TestStaleNodeLearnsOfMissedDepartures(t *testing.T) {
	for i, departure := range []string{"left", "forced out", "pruned"} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(departure, ", the others restart: ", restart), func(t *testing.T) {
				if i > 0 {
					testtier.System(t)
				}
				gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
					testMissedDeparture(harness.NewFleet(t, net, 4, nil), departure, restart)
				})
			})
		}
	}
}

// A node that catches up on a force-leave lists an ordinary leave for one gossip interval, and shares it meanwhile.
func TestForcedLeaveSurvivesAnExchangeWithAStaleNode(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 4, nil)
		sleeper := f.AddSleeper()
		f.PowerOff(4)
		time.Sleep(time.Minute)
		if err := f.Nodes[0].ForceLeave(t.Context(), "n4", false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		f.RestartFirst(3)
		f.Join(f.Nodes[1])
		f.Join(f.Nodes[2])
		net.Heal()
		for range 30 {
			f.Join(sleeper)
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		for _, n := range f.Nodes {
			if m, _ := n.View().Member("n4"); !m.ForcedOut {
				t.Errorf("%s has n4 as %v, and not as forced out", n.Self().Name, m.State)
			}
		}
	})
}

func testMissedDeparture(f *harness.Fleet, departure string, restart bool) {
	t, n4 := f.T, f.Nodes[3]
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	// A UDP instance is not probed, so it stays listed for a while after a leave.
	web := gossip.Service{Name: "web", Port: 80, Protocol: "udp", State: gossip.ServicePassing}
	must(n4.PostService(web))
	_, err := n4.UpdateTags(t.Context(), map[string]string{"raises": "the incarnation"}, nil)
	must(err)
	sleeper := f.AddSleeper()
	must(n4.ClearService("web"))
	time.Sleep(10 * time.Second)
	if departure == "left" {
		f.Retire()
	} else {
		f.PowerOff(4)
		time.Sleep(time.Minute)
		must(f.Nodes[0].ForceLeave(t.Context(), "n4", departure == "pruned"))
	}
	time.Sleep(time.Minute)
	if restart {
		f.RestartFirst(3)
		f.Join(f.Nodes[1])
		f.Join(f.Nodes[2])
	}
	f.Net.Heal()
	f.Join(sleeper)
	time.Sleep(5 * time.Second)
	for _, n := range f.Nodes {
		m, known := n.View().Member("n4")
		if known == (departure == "pruned") || known && m.State != membership.Left || m.ForcedOut != (departure == "forced out") {
			t.Errorf("%s has n4 as %v; forced out: %t", n.Self().Name, m.State, m.ForcedOut)
		}
		if slices.ContainsFunc(n.Services().Of("web"), func(i gossip.Instance) bool { return i.Serving }) {
			t.Errorf("%s lists the instance that n4 had removed", n.Self().Name)
		}
	}
}
