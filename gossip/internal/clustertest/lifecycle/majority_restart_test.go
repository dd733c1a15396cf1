package lifecycle

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func TestRestartedNodesKnowTheMajority(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 5, nil)
		time.Sleep(time.Minute)
		f.PowerOff(4)
		f.PowerOff(3)
		f.Started = 3
		f.Add(false)
		f.Add(false)
		time.Sleep(10 * time.Second)
		net.Partition(f.Host(3), f.Host(4))
		time.Sleep(time.Minute)
		for i, n := range f.Nodes {
			if got := n.View().Condition(); (got == membership.Minority) != (i >= 3) {
				t.Errorf("%s is %v", n.Self().Name, got)
			}
		}
	})
}

func TestMinorityOfAYoungClusterSaysSo(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 5, nil)
		f.Converge()
		net.Partition(f.Host(0), f.Host(1))
		for _, pause := range []time.Duration{20 * time.Second, time.Minute} {
			time.Sleep(pause)
			for i, n := range f.Nodes {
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
			f := harness.NewFleet(t, net, 4, func(c *gossip.Config) { c.AllowedNetworks = allowed })
			time.Sleep(10 * time.Second)
			f.PowerOff(3)
			f.AwaitState(10*time.Second, "n4", membership.Suspect)
			f.Add(false)
			if m, known := f.Nodes[3].View().Member("n4"); !known || m.State == membership.Alive {
				t.Errorf("with the networks %v, the newcomer has n4 as %v", allowed, m.State)
			}
			f.AwaitState(30*time.Second, "n4", membership.Failed)
		})
	}
}

func TestRestartedNodeThatMeetsNobodyIsIsolated(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, nil)
		time.Sleep(time.Minute)
		net.Partition(f.Host(0))
		f.RestartFirst(1)
		await := func(want membership.Condition) {
			if _, ok := net.Await(15*time.Second, func() bool { return f.Nodes[0].View().Condition() == want }); !ok {
				t.Fatalf("n1 is %v, want %v", f.Nodes[0].View().Condition(), want)
			}
		}
		await(membership.Isolated)
		net.Heal()
		await(membership.Connected)
	})
}

func TestRestartedNodesThatMeetOnlyEachOtherAreIncomplete(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 5, nil)
		post := func(nodes []*gossip.Node) {
			for _, n := range nodes {
				if err := n.PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
					t.Fatal(err)
				}
			}
		}
		post(f.Nodes)
		time.Sleep(time.Minute)
		net.Partition(f.Host(0), f.Host(1))
		f.RestartFirst(2)
		post(f.Nodes[:2])
		f.Join(f.Nodes[1])
		heal := time.AfterFunc(2*time.Second, func() {
			net.Heal()
			f.Join(f.Nodes[4])
		})
		defer heal.Stop()
		_, complete := net.Await(8*time.Second, func() bool { return !f.Nodes[1].Services().Incomplete() })
		if got := len(f.Nodes[1].Services().Of("web")); !complete || got != 5 {
			t.Errorf("n2 lists %d of 5 instances; complete: %t", got, complete)
		}
	})
}

func TestCleanlyRestartedMembersStillCount(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 5, nil)
		time.Sleep(time.Minute)
		f.Retire()
		f.Retire()
		f.Started = 3
		f.Add(false)
		f.Add(false)
		f.Converge()
		net.Partition(f.Host(1), f.Host(2))
		if _, wrong := net.Await(time.Minute, func() bool { return f.Nodes[0].View().Condition() == membership.Minority }); wrong {
			t.Error("n1 calls three of five members a minority")
		}
	})
}

func TestReleasesWaitWhileTheMajorityDependsOnASuspect(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 5, func(c *gossip.Config) { c.VerdictStall = time.Minute })
		time.Sleep(time.Minute)
		f.PowerOff(4)
		const sessions = 30
		for i := range sessions {
			if _, err := f.Nodes[3].OpenSession(gossip.Session{ID: fmt.Sprint(i), TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(20 * time.Second) // n5 still counts
		f.PowerOff(3)
		f.AwaitState(time.Minute, "n4", membership.Failed)
		pending := func(nodes []*gossip.Node) (count int) {
			for _, n := range nodes {
				count += n.Sessions().Stats().Pending
			}
			return count
		}
		f.Host(2).Pause()
		time.Sleep(15 * time.Second)
		if got := pending(f.Nodes[:2]); got != 0 {
			t.Errorf("two of five members have released %d sessions", got)
		}
		f.Host(2).Resume()
		if _, ok := net.Await(2*time.Minute, func() bool { return pending(f.Nodes) >= sessions }); !ok {
			t.Errorf("the majority has released %d of %d sessions", pending(f.Nodes), sessions)
		}
	})
}

func TestMembersThatStoppedFirstCountAfterARestart(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, nil)
		time.Sleep(time.Minute)
		f.Retire()
		f.Retire()
		f.RestartFirst(1)
		f.Started = 1
		f.Add(false)
		f.Add(false)
		if _, ok := net.Await(3*time.Second, func() bool { return len(harness.Joiner(f.Nodes[0]).StableView()) == 3 }); !ok {
			t.Errorf("%d of 3 members count", len(harness.Joiner(f.Nodes[0]).StableView()))
		}
	})
}

func TestChangeDuringAPartitionSpreadsInABusyCluster(t *testing.T) {
	testtier.System(t)
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 5, nil)
		post := func(node int, name string, port uint16) {
			if err := f.Nodes[node].PostService(gossip.Service{Name: name, Port: port, State: gossip.ServicePassing}); err != nil {
				t.Fatal(err)
			}
		}
		post(4, "web", 80)
		time.Sleep(time.Minute)
		net.Partition(f.Host(4))
		for second := range uint16(66) {
			switch second {
			case 10:
				post(4, "web", 81)
			case 60:
				net.Heal()
				f.Converge()
			}
			post(int(second%4), "busy", 1+second)
			time.Sleep(time.Second)
		}
		current := 0
		for _, n := range f.Nodes[:4] {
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
		f := harness.NewFleet(t, net, 5, nil)
		post := func(state gossip.ServiceState) {
			if err := f.Nodes[4].PostService(gossip.Service{Name: "web", Port: 80, State: state}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		post(gossip.ServicePassing)
		net.Partition(f.Host(4))
		post(gossip.ServiceDraining)
		net.Heal()
		const step = 10 * time.Millisecond
		var outdated [4]time.Duration
		for range 30 * time.Second / step {
			time.Sleep(step)
			for i, n := range f.Nodes[:4] {
				if n.View().Count(membership.Alive) == 5 && n.Services().Of("web")[0].State != gossip.ServiceDraining {
					outdated[i] += step
				}
			}
		}
		f.Converge()
		if slices.Max(outdated[:]) > 100*time.Millisecond {
			t.Errorf("the nodes listed the member as alive and not drained for %v", outdated)
		}
	})
}

func TestReturningMemberBringsItsDeadNeighborsState(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 7, nil)
		post := func(name string) {
			if err := f.Nodes[6].PostService(gossip.Service{Name: name, Port: 80, State: gossip.ServicePassing}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
		}
		post("web")
		net.Partition(f.Host(5), f.Host(6))
		time.Sleep(90 * time.Second)
		post("db")
		f.PowerOff(6)
		time.Sleep(time.Minute)
		net.Heal()
		f.Converge()
		time.Sleep(100 * time.Millisecond)
		for _, n := range f.Nodes {
			if n.Services().Of("db") == nil {
				t.Errorf("%s lacks the last state of the dead member", n.Self().Name)
			}
		}
	})
}
