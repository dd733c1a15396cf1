package gossip_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestRestartedNodesKnowTheMajority(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		time.Sleep(time.Minute)
		f.powerOff(4)
		f.powerOff(3)
		f.started = 3
		f.add(false)
		f.add(false)
		time.Sleep(10 * time.Second)
		net.Partition(f.host(3), f.host(4))
		time.Sleep(time.Minute)
		for i, n := range f.nodes {
			if got := n.View().Condition(); (got == membership.Minority) != (i >= 3) {
				t.Errorf("%s is %v", n.Self().Name, got)
			}
		}
	})
}

func TestMinorityOfAYoungClusterSaysSo(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		f.converge()
		net.Partition(f.host(0), f.host(1))
		for _, pause := range []time.Duration{20 * time.Second, time.Minute} {
			time.Sleep(pause)
			for i, n := range f.nodes {
				if got := n.View().Condition(); (got == membership.Minority) != (i < 2) {
					t.Errorf("%s is %v", n.Self().Name, got)
				}
			}
		}
	})
}

// The newcomer injects the suspect into its memberlist, which checks network.allowed against a message's source.
func TestNewcomerLearnsOfItsSeedsSuspects(t *testing.T) {
	for _, allowed := range [][]netip.Prefix{nil, {netip.MustParsePrefix("10.0.0.0/24")}} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			f := newFleet(t, net, 4, func(c *gossip.Config) { c.AllowedNetworks = allowed })
			time.Sleep(10 * time.Second)
			f.powerOff(3)
			f.awaitState(10*time.Second, "n4", membership.Suspect)
			f.add(false)
			if m, known := f.nodes[3].View().Member("n4"); !known || m.State == membership.Alive {
				t.Errorf("with the networks %v, the newcomer has n4 as %v", allowed, m.State)
			}
			f.awaitState(30*time.Second, "n4", membership.Failed)
		})
	}
}

func TestRestartedNodeThatMeetsNobodyIsIsolated(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 3, nil)
		time.Sleep(time.Minute)
		net.Partition(f.host(0))
		f.restartFirst(1)
		await := func(want membership.Condition) {
			if _, ok := net.Await(15*time.Second, func() bool { return f.nodes[0].View().Condition() == want }); !ok {
				t.Fatalf("n1 is %v, want %v", f.nodes[0].View().Condition(), want)
			}
		}
		await(membership.Isolated)
		net.Heal()
		await(membership.Connected)
	})
}

func TestRestartedNodesThatMeetOnlyEachOtherAreIncomplete(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		post := func(nodes []*gossip.Node) {
			for _, n := range nodes {
				if err := n.PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
					t.Fatal(err)
				}
			}
		}
		post(f.nodes)
		time.Sleep(time.Minute)
		net.Partition(f.host(0), f.host(1))
		f.restartFirst(2)
		post(f.nodes[:2])
		f.join(f.nodes[1])
		heal := time.AfterFunc(2*time.Second, func() {
			net.Heal()
			f.join(f.nodes[4])
		})
		defer heal.Stop()
		_, complete := net.Await(8*time.Second, func() bool { return !f.nodes[1].Services().Incomplete() })
		if got := len(f.nodes[1].Services().Of("web")); !complete || got != 5 {
			t.Errorf("n2 lists %d of 5 instances; complete: %t", got, complete)
		}
	})
}

func TestCleanlyRestartedMembersStillCount(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		time.Sleep(time.Minute)
		f.retire()
		f.retire()
		f.started = 3
		f.add(false)
		f.add(false)
		f.converge()
		net.Partition(f.host(1), f.host(2))
		if _, wrong := net.Await(time.Minute, func() bool { return f.nodes[0].View().Condition() == membership.Minority }); wrong {
			t.Error("n1 calls three of five members a minority")
		}
	})
}

func TestReleasesWaitWhileTheMajorityDependsOnASuspect(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, func(c *gossip.Config) { c.VerdictStall = time.Minute })
		time.Sleep(time.Minute)
		f.powerOff(4)
		const sessions = 30
		for i := range sessions {
			if _, err := f.nodes[3].OpenSession(gossip.Session{ID: fmt.Sprint(i), TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(20 * time.Second) // n5 still counts
		f.powerOff(3)
		f.awaitState(time.Minute, "n4", membership.Failed)
		pending := func(nodes []*gossip.Node) (count int) {
			for _, n := range nodes {
				count += n.Sessions().Stats().Pending
			}
			return count
		}
		f.host(2).Pause()
		time.Sleep(15 * time.Second)
		if got := pending(f.nodes[:2]); got != 0 {
			t.Errorf("two of five members have released %d sessions", got)
		}
		f.host(2).Resume()
		if _, ok := net.Await(2*time.Minute, func() bool { return pending(f.nodes) >= sessions }); !ok {
			t.Errorf("the majority has released %d of %d sessions", pending(f.nodes), sessions)
		}
	})
}

func TestMembersThatStoppedFirstCountAfterARestart(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 3, nil)
		time.Sleep(time.Minute)
		f.retire()
		f.retire()
		f.restartFirst(1)
		f.started = 1
		f.add(false)
		f.add(false)
		if _, ok := net.Await(3*time.Second, func() bool { return len(f.nodes[0].StableView()) == 3 }); !ok {
			t.Errorf("%d of 3 members count", len(f.nodes[0].StableView()))
		}
	})
}

func TestChangeDuringAPartitionSpreadsInABusyCluster(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		post := func(node int, name string, port uint16) {
			if err := f.nodes[node].PostService(gossip.Service{Name: name, Port: port, State: gossip.ServicePassing}); err != nil {
				t.Fatal(err)
			}
		}
		post(4, "web", 80)
		time.Sleep(time.Minute)
		net.Partition(f.host(4))
		for second := range uint16(66) {
			switch second {
			case 10:
				post(4, "web", 81)
			case 60:
				net.Heal()
				f.converge()
			}
			post(int(second%4), "busy", 1+second)
			time.Sleep(time.Second)
		}
		current := 0
		for _, n := range f.nodes[:4] {
			if n.Services().Of("web")[0].Port == 81 {
				current++
			}
		}
		if current < 3 { // gossip can miss a node
			t.Errorf("%d of 4 nodes have the change 6 s after the repair", current)
		}
	})
}

func TestReturningMemberIsNotListedWithItsOldState(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 5, nil)
		post := func(state gossip.ServiceState) {
			if err := f.nodes[4].PostService(gossip.Service{Name: "web", Port: 80, State: state}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		post(gossip.ServicePassing)
		net.Partition(f.host(4))
		post(gossip.ServiceDraining)
		net.Heal()
		const step = 10 * time.Millisecond
		var outdated [4]time.Duration
		for range 30 * time.Second / step {
			time.Sleep(step)
			for i, n := range f.nodes[:4] {
				if n.View().Count(membership.Alive) == 5 && n.Services().Of("web")[0].State != gossip.ServiceDraining {
					outdated[i] += step
				}
			}
		}
		f.converge()
		if slices.Max(outdated[:]) > 100*time.Millisecond {
			t.Errorf("the nodes listed the member as alive and not drained for %v", outdated)
		}
	})
}

func TestReturningMemberBringsItsDeadNeighborsState(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 7, nil)
		post := func(name string) {
			if err := f.nodes[6].PostService(gossip.Service{Name: name, Port: 80, State: gossip.ServicePassing}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
		}
		post("web")
		net.Partition(f.host(5), f.host(6))
		time.Sleep(90 * time.Second)
		post("db")
		f.powerOff(6)
		time.Sleep(time.Minute)
		net.Heal()
		f.converge()
		time.Sleep(100 * time.Millisecond)
		for _, n := range f.nodes {
			if n.Services().Of("db") == nil {
				t.Errorf("%s lacks the last state of the dead member", n.Self().Name)
			}
		}
	})
}
