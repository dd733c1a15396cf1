package lifecycle

import (
	"flag"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
	"heartbeat/simulator/testtier/racefree"
)

var (
	autoscalingFor    = flag.Duration("autoscaling", 0, "run TestAutoscaling with 50 members for this long; 24h has 5,000 replacements")
	autoscalingEvents = flag.Int("autoscaling.events", 16, "events.buffer in TestAutoscaling; churn fills a buffer of any size")
)

func noProbation(c *gossip.Config) { c.VerdictProbation = 0 } // repeated partitions are flapping

func TestAutoscaling(t *testing.T) {
	testtier.System(t)
	if testing.Short() {
		t.Skip("slow: simulates an hour")
	}
	const permanent = 3
	size, replacements, every, partitions := 10, 100, 24*time.Hour/5000, 0
	if *autoscalingFor > 0 {
		size, replacements, partitions = 50, int(*autoscalingFor/every), 10
	}
	measure := func(replacements int) (cost map[string]float64) {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			f := harness.NewFleet(t, net, permanent, func(c *gossip.Config) {
				noProbation(c)
				c.EventBuffer = *autoscalingEvents
			})
			for len(f.Nodes) < size {
				f.Add(true)
			}
			f.Converge()
			for range replacements {
				f.PowerOff(permanent)
				f.Add(true)
				time.Sleep(every)
			}
			time.Sleep(time.Minute)
			if found := f.Problems(); found != nil {
				t.Errorf("status: %q", found)
			}
			before := net.BytesSent()
			time.Sleep(10 * time.Minute)
			cost = map[string]float64{"idle bytes per node and second": float64(net.BytesSent()-before) / 600 / float64(size)}
			if listed := f.Nodes[0].View().Len(); listed != size {
				t.Errorf("%d members are listed, want %d", listed, size)
			}
			if partitions > 0 { // too noisy for a short run; see TestHealingIgnoresDeadNames
				cost["seconds to heal"] = f.HealingTime(partitions).Seconds()
			}
			first := f.Nodes[0] // it has seen all of the churn
			f.Close()
			time.Sleep(time.Minute)
			if racefree.Detector { // the walk takes no locks
				return
			}
			total, byPackage := footprintOf(first)
			cost["bytes of memory"] = float64(total)
			t.Log("memory by package:", byPackage)
		})
		return cost
	}
	stable, scaled := measure(0), measure(replacements)
	for what, base := range stable {
		t.Logf("%s: %.1f stable, %.1f after %d replacements", what, base, scaled[what], replacements)
		if scaled[what] > 1.2*base {
			t.Errorf("%s grew %.2f times", what, scaled[what]/base)
		}
	}
}

func TestHealingIgnoresDeadNames(t *testing.T) {
	testtier.System(t)
	if testing.Short() {
		t.Skip("slow: 2,000 names on every node")
	}
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 6, noProbation)
		var dead []membership.Record
		for i := range 2000 {
			dead = append(dead, membership.Record{
				Name: fmt.Sprint("spot-", i), State: membership.Failed, Age: time.Duration(600+30*i) * time.Second, By: "n1",
				Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 77, byte(i / 250), byte(i%250 + 1)}), 7946),
			})
		}
		time.Sleep(35 * time.Second)
		harness.RestoreRecords(f.Nodes[0], dead)
		time.Sleep(10 * time.Second)
		for _, n := range f.Nodes {
			n.SetSeeds(nil)
			if got := n.View().Count(membership.Failed); got != 2000 {
				t.Fatalf("%s knows %d dead names", n.Self().Name, got)
			}
		}
		took := f.HealingTime(4)
		if t.Log("healed in", took); took > 3*time.Second {
			t.Error("want 3s at most")
		}

		for _, m := range dead {
			if err := f.Nodes[1].ForceLeave(t.Context(), m.Name, true); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(3 * time.Second)
		for _, n := range f.Nodes {
			if listed := n.View().Len(); listed != len(f.Nodes) {
				t.Errorf("after pruning, %s lists %d members", n.Self().Name, listed)
			}
		}
	})
}

func TestSeedWithoutSeedsIsFetchedAfterARestart(t *testing.T) {
	for _, size := range []int{2, 3, 12} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			if size > 3 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, size, nil)
				for _, down := range []time.Duration{time.Second, 90 * time.Second} {
					time.Sleep(20 * time.Second)
					if err := f.Nodes[0].Leave(t.Context()); err != nil {
						t.Fatal(err)
					}
					f.Nodes[0].Close()
					time.Sleep(down)
					f.Nodes[0] = f.Start("n1", harness.FleetSeed, false)
					if took := f.Converge(); took > 5*time.Second {
						t.Errorf("%d members, down for %v: back after %v", size, down, took)
					}
				}
			})
		})
	}
}

func TestEphemeralMembersVanishWithoutAProblem(t *testing.T) {
	key, err := gossip.GenerateKey(128)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 2, func(c *gossip.Config) {
			if c.Keyring, err = gossip.CreateKeyring(dir+"/"+c.Name, key); err != nil {
				t.Fatal(err)
			}
		})
		for range 5 {
			f.Add(true)
		}
		time.Sleep(time.Minute)
		events := f.Nodes[0].Watch(0)
		for len(f.Nodes) > 2 {
			f.PowerOff(2)
		}
		for failed := 0; failed < 5; {
			if e, _ := events.Next(t.Context()); e.Change.Kind == membership.ChangeFailed {
				failed++
			}
		}
		time.Sleep(time.Minute)
		if found := f.Problems(); found != nil {
			t.Errorf("status: %q", found)
		}
		if got := f.Nodes[0].Info().Vanished; got != 5 {
			t.Errorf("%d members count as vanished, want 5", got)
		}
		time.Sleep(membership.EphemeralRetention)
		if listed, journal := f.Nodes[0].View().Len(), f.Nodes[0].Journal("n3"); listed != 2 || len(journal) > 0 {
			t.Errorf("%d members are listed, and the journal has %v", listed, journal)
		}
		if result := f.Rotate(); result.Step != rotation.Done {
			t.Errorf("the rotation waits for members that are forgotten: %+v", result)
		}
	})
}

func TestSeedThatAJoinMissedIsTriedAgainSoon(t *testing.T) {
	for seed := range uint64(4) {
		gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
			const other = "10.0.0.3:7946"
			f := harness.NewFleet(t, net, 1, nil)
			f.Nodes = append(f.Nodes, f.Start("n2", "10.0.0.2:7946", false), f.Start("n3", other, false))
			net.Partition(f.Host(2))
			if _, err := f.Nodes[1].Join(t.Context(), []string{harness.FleetSeed, other}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Second)
			net.Heal()
			took, ok := net.Await(10*time.Second, func() bool { return f.Nodes[1].View().Count(membership.Alive) == 3 })
			if !ok {
				t.Errorf("the second seed is no member after %v", took)
			}
		})
	}
}
