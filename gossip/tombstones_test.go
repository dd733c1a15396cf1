package gossip_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

// retire makes the last member leave for good.
func (f *fleet) retire() {
	last := len(f.nodes) - 1
	if err := f.nodes[last].Leave(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	f.powerOff(last)
}

// awaitState waits until all nodes have the member in that state, where 0 means not listed.
func (f *fleet) awaitState(limit time.Duration, name string, want membership.State) {
	f.t.Helper()
	var states []membership.State
	_, ok := f.net.Await(limit, func() bool {
		states = nil
		for _, n := range f.nodes {
			m, _ := n.View().Member(name)
			states = append(states, m.State)
		}
		return !slices.ContainsFunc(states, func(s membership.State) bool { return s != want })
	})
	if !ok {
		f.t.Fatalf("%s is %v, want %v everywhere", name, states, want)
	}
}

// staysGone fails if one of the nodes lists the member as alive within 5 s.
func (f *fleet) staysGone(name string, nodes []*gossip.Node) {
	f.t.Helper()
	lists := func(n *gossip.Node) bool {
		m, _ := n.View().Member(name)
		return m.State == membership.Alive
	}
	if _, revived := f.net.Await(5*time.Second, func() bool { return slices.ContainsFunc(nodes, lists) }); revived {
		f.t.Errorf("%s is alive again", name)
	}
}

func TestStaleNodeRevivesNoMember(t *testing.T) {
	for _, name := range []string{"left", "pruned", "failed"} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := newFleet(t, net, 4, nil)
				f.converge()
				// This node probes too rarely to notice anything, like one that is suspended.
				f.edit = func(c *gossip.Config) { c.ProbeInterval = 5 * time.Minute }
				f.add(false)
				f.edit = nil
				f.nodes[3], f.nodes[4] = f.nodes[4], f.nodes[3]
				f.converge()
				time.Sleep(5 * time.Second)
				net.Partition(f.host(3))
				if name == "failed" {
					f.powerOff(4)
					time.Sleep(30 * time.Second)
				} else {
					f.retire()
					f.net.Await(5*time.Second, func() bool { return f.nodes[0].View().Count(membership.Left) == 1 })
				}
				if name == "pruned" {
					if err := f.nodes[0].ForceLeave(t.Context(), "n4", true); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(45 * time.Second)
				f.add(false) // it knows of n4 only from a record
				net.Heal()
				if m, _ := f.nodes[3].View().Member("n4"); m.State != membership.Alive {
					t.Fatalf("the stale node has n4 as %v", m.State)
				}
				seeds := []string{fleetSeed, f.host(4).Addr()}
				if _, err := f.nodes[3].Join(t.Context(), seeds); err != nil {
					t.Fatal(err)
				}
				_, revived := net.Await(5*time.Second, func() bool {
					old, _ := f.nodes[0].View().Member("n4")
					recent, _ := f.nodes[4].View().Member("n4")
					return old.State == membership.Alive || recent.State == membership.Alive
				})
				if revived {
					t.Fatal("n4 is alive again")
				}
				if name == "left" {
					f.awaitState(time.Second, "n4", membership.Left)
				}
			})
		})
	}
}

func TestLeaveDuringASplitReachesTheOtherSide(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 16, nil)
		f.converge()
		net.Partition(f.host(13), f.host(14), f.host(15))
		time.Sleep(time.Minute)
		f.retire()
		time.Sleep(time.Minute)
		net.Heal()
		f.converge()
		f.awaitState(3*time.Second, "n16", membership.Left)
	})
}

func TestPrunedMemberThatAnswersReturns(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 6, nil)
		f.converge()
		net.Partition(f.host(5))
		time.Sleep(2 * time.Minute)
		if err := f.nodes[0].ForceLeave(t.Context(), "n6", true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		net.Heal()
		f.awaitState(time.Minute, "n6", membership.Alive)
	})
}

func TestManyReturnsReviveNoDeadMember(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		const current, stale, dead = 3, 24, 6
		f := newFleet(t, net, current, nil)
		f.edit = func(c *gossip.Config) { c.ProbeInterval = time.Hour }
		for range stale + dead {
			f.add(false)
		}
		for _, n := range f.nodes[current:] { // without probes they have no anti-entropy for a join that gossip has missed
			if _, err := n.Join(t.Context(), []string{fleetSeed}); err != nil {
				t.Fatal(err)
			}
		}
		f.converge()
		time.Sleep(5 * time.Second)
		net.Partition(f.host(0), f.host(1), f.host(2))
		var names []string
		for range dead {
			last := len(f.nodes) - 1
			names = append(names, f.nodes[last].Self().Name)
			f.powerOff(last)
		}
		time.Sleep(3 * time.Minute)
		net.Heal()
		if _, err := f.nodes[current].Join(t.Context(), []string{fleetSeed}); err != nil {
			t.Fatal(err)
		}
		_, revived := net.Await(10*time.Second, func() bool {
			return slices.ContainsFunc(names, func(name string) bool {
				m, _ := f.nodes[0].View().Member(name)
				return m.State == membership.Alive
			})
		})
		if alive := f.nodes[0].View().Count(membership.Alive); revived || alive != current+stale {
			t.Errorf("%d members are alive, want %d; a dead one is among them: %t", alive, current+stale, revived)
		}
	})
}

// addSleeper adds a node that probes too rarely to notice anything, and cuts it off. The last member stays last.
func (f *fleet) addSleeper() *gossip.Node {
	f.edit = func(c *gossip.Config) { c.ProbeInterval = time.Hour }
	f.add(false)
	f.edit = nil
	i := len(f.nodes) - 2
	f.nodes[i], f.nodes[i+1] = f.nodes[i+1], f.nodes[i]
	f.converge()
	time.Sleep(5 * time.Second)
	f.net.Partition(f.host(i))
	return f.nodes[i]
}

func (f *fleet) join(n *gossip.Node) {
	f.t.Helper()
	if _, err := n.Join(f.t.Context(), []string{fleetSeed}); err != nil {
		f.t.Fatal(err)
	}
}

// restartFirst restarts the first nodes at once, with the state that an agent saves.
func (f *fleet) restartFirst(count int) {
	for i, old := range f.nodes[:count] {
		self, checkpoint := old.Self(), old.Checkpoint()
		f.host(i).PowerOff()
		old.Close()
		defer func() {
			f.nodes[i] = f.start(self.Name, self.Addr.String(), false)
			gossip.MustResume(f.t, f.nodes[i], checkpoint)
		}()
	}
}

// The restarted nodes know of n4's failure only from their saved lists, which name no process.
func TestNewcomersGossipRevivesNoMemberAtRestartedNodes(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 4, nil)
		sleeper := f.addSleeper()
		f.powerOff(4)
		time.Sleep(90 * time.Second)
		f.restartFirst(3)
		f.join(f.nodes[1])
		f.join(f.nodes[2])
		time.Sleep(time.Minute)
		net.Heal()
		newcomer := f.start("new", "10.0.1.1:7946", false)
		defer newcomer.Close()
		if _, err := newcomer.Join(t.Context(), []string{sleeper.Self().Addr.String()}); err != nil {
			t.Fatal(err)
		}
		f.staysGone("n4", f.nodes[:3])
	})
}

// The others' memberlist has forgotten n4's leave when it returns, but the stale node's has not.
func TestStaleNodeAppliesNoOldLeaveToANewProcess(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 4, nil)
		sleeper := f.addSleeper()
		net.Heal()
		f.retire()
		f.awaitState(5*time.Second, "n4", membership.Left)
		time.Sleep(5 * time.Second)
		net.Partition(f.host(3))
		time.Sleep(90 * time.Second)
		f.started = 3
		f.add(false)
		time.Sleep(5 * time.Second)
		events := f.nodes[0].Watch(0)
		net.Heal()
		f.join(sleeper)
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
		f := newFleet(t, net, 2, nil)
		sleeper := f.addSleeper()
		f.powerOff(2)
		time.Sleep(90 * time.Second)
		f.started = 1
		f.add(false)
		time.Sleep(5 * time.Second)
		f.powerOff(2)
		time.Sleep(90 * time.Second)
		net.Heal()
		f.join(sleeper)
		f.staysGone("n2", f.nodes[:1])
	})
}

func TestStaleNodeRevivesNoMemberAcrossRestarts(t *testing.T) {
	for _, name := range []string{"the member restarted", "the others restarted", "after a prune"} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := newFleet(t, net, 4, nil)
				sleeper := f.addSleeper()
				f.powerOff(4)
				time.Sleep(90 * time.Second)
				switch name {
				case "the member restarted":
					f.started = 3
					f.add(false)
					time.Sleep(5 * time.Second)
					f.powerOff(4)
					time.Sleep(90 * time.Second)
				case "after a prune":
					if err := f.nodes[0].ForceLeave(t.Context(), "n4", true); err != nil {
						t.Fatal(err)
					}
					fallthrough
				default:
					f.restartFirst(3)
					f.join(f.nodes[1])
					f.join(f.nodes[2])
				}
				net.Heal()
				f.join(sleeper)
				if _, revived := net.Await(5*time.Second, func() bool {
					m, _ := f.nodes[0].View().Member("n4")
					return m.State == membership.Alive
				}); revived {
					t.Error("n4 is alive again")
				}
				if m, _ := f.nodes[0].View().Member("n4"); name != "after a prune" && m.State != membership.Failed {
					t.Errorf("n4 is %v, so no record can correct the stale node", m.State)
				}
			})
		})
	}
}

func TestMissedRestartAtTheSameIncarnationIsRepaired(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 12, nil)
		sleeper := f.addSleeper()
		f.powerOff(12)
		time.Sleep(2 * time.Minute)
		f.started, f.edit = 11, func(c *gossip.Config) {
			c.Tags, c.ProbeInterval, c.HealInterval = map[string]string{"version": "2"}, time.Hour, time.Hour
		}
		f.add(false)
		time.Sleep(10 * time.Second)
		net.Heal()
		for range 3 {
			f.join(sleeper)
			time.Sleep(3 * time.Second)
		}
		if m, _ := sleeper.View().Member("n12"); m.Tags["version"] != "2" {
			t.Errorf("n12 still has the tags %v", m.Tags)
		}
	})
}

func TestGossipFromBeforeASleepRevivesNoMember(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 3, nil)
		// This node gossips only in its acks, so the next member's join stays in its queue while it is cut off.
		f.edit = func(c *gossip.Config) { c.ProbeInterval, c.GossipInterval, c.RetransmitMult = time.Hour, time.Hour, 8 }
		f.add(false)
		f.edit = nil
		f.add(false)
		f.converge()
		net.Partition(f.host(3))
		f.powerOff(4)
		time.Sleep(90 * time.Second)
		net.Heal()
		if _, revived := net.Await(9*time.Second, func() bool {
			m, _ := f.nodes[0].View().Member("n5")
			return m.State == membership.Alive
		}); revived {
			t.Error("n5 is alive again")
		}
	})
}

func TestStaleNodeLearnsOfMissedDepartures(t *testing.T) {
	for _, departure := range []string{"left", "forced out", "pruned"} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(departure, ", the others restart: ", restart), func(t *testing.T) {
				gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
					testMissedDeparture(newFleet(t, net, 4, nil), departure, restart)
				})
			})
		}
	}
}

// A node that catches up on a force-leave lists an ordinary leave for one gossip interval, and shares it meanwhile.
func TestForcedLeaveSurvivesAnExchangeWithAStaleNode(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 4, nil)
		sleeper := f.addSleeper()
		f.powerOff(4)
		time.Sleep(time.Minute)
		if err := f.nodes[0].ForceLeave(t.Context(), "n4", false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		f.restartFirst(3)
		f.join(f.nodes[1])
		f.join(f.nodes[2])
		net.Heal()
		for range 30 {
			f.join(sleeper)
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		for _, n := range f.nodes {
			if m, _ := n.View().Member("n4"); !m.ForcedOut {
				t.Errorf("%s has n4 as %v, and not as forced out", n.Self().Name, m.State)
			}
		}
	})
}

func testMissedDeparture(f *fleet, departure string, restart bool) {
	t, n4 := f.t, f.nodes[3]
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
	sleeper := f.addSleeper()
	must(n4.ClearService("web"))
	time.Sleep(10 * time.Second)
	if departure == "left" {
		f.retire()
	} else {
		f.powerOff(4)
		time.Sleep(time.Minute)
		must(f.nodes[0].ForceLeave(t.Context(), "n4", departure == "pruned"))
	}
	time.Sleep(time.Minute)
	if restart {
		f.restartFirst(3)
		f.join(f.nodes[1])
		f.join(f.nodes[2])
	}
	f.net.Heal()
	f.join(sleeper)
	time.Sleep(5 * time.Second)
	for _, n := range f.nodes {
		m, known := n.View().Member("n4")
		if known == (departure == "pruned") || known && m.State != membership.Left || m.ForcedOut != (departure == "forced out") {
			t.Errorf("%s has n4 as %v; forced out: %t", n.Self().Name, m.State, m.ForcedOut)
		}
		if slices.ContainsFunc(n.Services().Of("web"), func(i gossip.Instance) bool { return i.Serving }) {
			t.Errorf("%s lists the instance that n4 had removed", n.Self().Name)
		}
	}
}
