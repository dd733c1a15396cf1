package detection

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// withZone runs a stable cluster of 24, and passes the hosts of the last 8.
func withZone(t *testing.T, edit func(*gossip.Config), run func(t *testing.T, f *harness.Fleet, zone []*gossiptest.Host)) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 24, edit)
		f.Converge()
		time.Sleep(40 * time.Second)
		var zone []*gossiptest.Host
		for i := 16; i < 24; i++ {
			zone = append(zone, f.Host(i))
		}
		run(t, f, zone)
	})
}

// memberlist still has its dead members after the short split, and has dropped them after the long one.
func TestSplitHealsWithoutRefutations(t *testing.T) {
	testtier.System(t)
	for _, lasts := range []time.Duration{10 * time.Second, 3 * time.Minute} {
		t.Run(fmt.Sprint(lasts), func(t *testing.T) {
			withZone(t, nil, func(t *testing.T, f *harness.Fleet, zone []*gossiptest.Host) {
				f.Net.Partition(zone...)
				f.AwaitFailed(f.Nodes[:16], 8, 20*time.Second)
				f.AwaitFailed(f.Nodes[16:], 16, 40*time.Second) // rule 10 allows the longest suspicion timeout
				time.Sleep(lasts)
				f.Net.Heal()
				f.AwaitFailed(f.Nodes, 0, 20*time.Second)
				refuted := slices.DeleteFunc(f.Nodes[0].View().Members(), func(m membership.Member) bool { return m.Incarnation <= 1 })
				if len(refuted) > len(f.Nodes)/2 {
					t.Errorf("%d members had to refute", len(refuted))
				}
				time.Sleep(10 * time.Second)
				f.PowerOff(23) // memberlist probes a restored member again
				f.AwaitFailed(f.Nodes, 1, 20*time.Second)
			})
		})
	}
}

func TestHealingRevivesNoDeadMember(t *testing.T) {
	testtier.System(t)
	withZone(t, nil, func(t *testing.T, f *harness.Fleet, zone []*gossiptest.Host) {
		f.Net.Partition(zone...)
		time.Sleep(30 * time.Second)
		f.Add(false) // the sides' rosters now differ
		f.PowerOff(23)
		time.Sleep(time.Minute)
		f.Net.Heal()
		_, revived := f.Net.Await(time.Minute, func() bool {
			m, _ := f.Nodes[0].View().Member("n24")
			return m.State != membership.Failed
		})
		if revived {
			t.Error("n24 came back")
		}
		f.Converge()
	})
}

func TestMemberThatTakesNoPartLearnsOfAMassFailure(t *testing.T) {
	testtier.System(t)
	edit := func(c *gossip.Config) {
		if c.Name == "n2" {
			c.Detector = gossip.DetectorMemberlist
		}
	}
	withZone(t, edit, func(t *testing.T, f *harness.Fleet, _ []*gossiptest.Host) {
		for range 8 {
			f.PowerOff(16)
		}
		f.AwaitFailed(f.Nodes, 8, 45*time.Second)
	})
}

func TestChangedTagAtMostDoublesTheCostOfHealing(t *testing.T) {
	testtier.System(t)
	healingBytes := func(changed ...int) (sent uint64) {
		withZone(t, nil, func(t *testing.T, f *harness.Fleet, zone []*gossiptest.Host) {
			f.Net.Partition(zone...)
			time.Sleep(15 * time.Second)
			for _, i := range changed {
				if _, err := f.Nodes[i].UpdateTags(t.Context(), map[string]string{"role": "primary"}, nil); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(45 * time.Second)
			before := f.Net.BytesSent()
			f.Net.Heal()
			time.Sleep(15 * time.Second)
			sent = f.Net.BytesSent() - before
			f.AwaitFailed(f.Nodes, 0, time.Second)
		})
		return sent
	}
	unchanged := healingBytes()
	for _, changed := range []int{1, 20} {
		if sent := healingBytes(changed); sent > 2*unchanged {
			t.Errorf("healing took %d bytes after a change of n%d, and %d without one", sent, changed+1, unchanged)
		}
	}
}

// The survivors have just changed their tags and lose each other briefly, so they withhold their marks at first.
func TestZoneDiesAfterManyTagChanges(t *testing.T) {
	testtier.System(t)
	const size, survivors = 45, 30
	for seed := range uint64(20) {
		gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
			f := harness.NewFleet(t, net, 0, nil)
			var hosts []*gossiptest.Host
			for i := range size {
				f.Nodes = append(f.Nodes, f.Start(fmt.Sprint("n", i+1), harness.HostAddr(i), false))
				hosts = append(hosts, f.Host(i))
			}
			if err := gossip.Converge(t.Context(), f.Nodes); err != nil {
				t.Fatal(err)
			}
			net.SetLoss(0.005)
			time.Sleep(42 * time.Second)
			for _, n := range f.Nodes[:survivors] {
				go func() { _, _ = n.UpdateTags(t.Context(), map[string]string{"v": "new"}, nil) }() // the cut may fail it
			}
			time.Sleep(3 * time.Second)
			for _, host := range hosts[survivors:] {
				host.PowerOff()
			}
			net.Partition(hosts[:survivors/2]...)
			time.AfterFunc(3*time.Second, net.Heal)
			f.AwaitFailed(f.Nodes[:survivors], size-survivors, 45*time.Second)
		})
	}
}

func TestListFromBeforeARollIsNotMerged(t *testing.T) {
	harness.InFilteredCluster(t, "8 nodes", 8, nil, func(t *testing.T, c *harness.Filtered) {
		parts := harness.Parts(c.Nodes[0])
		var stale []*memberlist.Node
		for _, n := range c.Nodes[1:] {
			stale = append(stale, &memberlist.Node{Name: harness.Name(n), State: memberlist.StateDead})
		}
		merge := parts.Delegate.(memberlist.MergeDelegate).NotifyMerge
		parts.Lock.Lock()
		parts.Apply(membership.Restore{Subject: "n2"})
		parts.Lock.Unlock()
		if merge(stale) == nil {
			t.Error("a list that has seven live members as dead was merged just after a roll")
		}
		c.Must(merge(stale[:2]))
		time.Sleep(5 * time.Second)
		c.Must(merge(stale))
	})
}
