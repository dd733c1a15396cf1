package gossip_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// withZone runs a stable cluster of 24, and passes the hosts of the last 8.
func withZone(t *testing.T, edit func(*gossip.Config), run func(t *testing.T, f *fleet, zone []*gossiptest.Host)) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 24, edit)
		f.converge()
		time.Sleep(40 * time.Second)
		var zone []*gossiptest.Host
		for i := 16; i < 24; i++ {
			zone = append(zone, f.host(i))
		}
		run(t, f, zone)
	})
}

func (f *fleet) awaitFailed(nodes []*gossip.Node, want int, within time.Duration) {
	f.t.Helper()
	differs := func(n *gossip.Node) bool { return n.View().Count(membership.Failed) != want }
	if _, ok := f.net.Await(within, func() bool { return !slices.ContainsFunc(nodes, differs) }); !ok {
		n := nodes[slices.IndexFunc(nodes, differs)]
		f.t.Fatalf("after %v, %s has %v, want %d failed", within, n.Self().Name, n.Info().Members, want)
	}
}

// memberlist still has its dead members after the short split, and has dropped them after the long one.
func TestSplitHealsWithoutRefutations(t *testing.T) {
	testtier.System(t)
	for _, lasts := range []time.Duration{10 * time.Second, 3 * time.Minute} {
		t.Run(fmt.Sprint(lasts), func(t *testing.T) {
			withZone(t, nil, func(t *testing.T, f *fleet, zone []*gossiptest.Host) {
				f.net.Partition(zone...)
				f.awaitFailed(f.nodes[:16], 8, 20*time.Second)
				f.awaitFailed(f.nodes[16:], 16, 40*time.Second) // rule 10 allows the longest suspicion timeout
				time.Sleep(lasts)
				f.net.Heal()
				f.awaitFailed(f.nodes, 0, 20*time.Second)
				refuted := slices.DeleteFunc(f.nodes[0].View().Members(), func(m membership.Member) bool { return m.Incarnation <= 1 })
				if len(refuted) > len(f.nodes)/2 {
					t.Errorf("%d members had to refute", len(refuted))
				}
				time.Sleep(10 * time.Second)
				f.powerOff(23) // memberlist probes a restored member again
				f.awaitFailed(f.nodes, 1, 20*time.Second)
			})
		})
	}
}

func TestHealingRevivesNoDeadMember(t *testing.T) {
	testtier.System(t)
	withZone(t, nil, func(t *testing.T, f *fleet, zone []*gossiptest.Host) {
		f.net.Partition(zone...)
		time.Sleep(30 * time.Second)
		f.add(false) // the sides' rosters now differ
		f.powerOff(23)
		time.Sleep(time.Minute)
		f.net.Heal()
		_, revived := f.net.Await(time.Minute, func() bool {
			m, _ := f.nodes[0].View().Member("n24")
			return m.State != membership.Failed
		})
		if revived {
			t.Error("n24 came back")
		}
		f.converge()
	})
}

func TestMemberThatTakesNoPartLearnsOfAMassFailure(t *testing.T) {
	edit := func(c *gossip.Config) {
		if c.Name == "n2" {
			c.Detector = gossip.DetectorMemberlist
		}
	}
	withZone(t, edit, func(t *testing.T, f *fleet, _ []*gossiptest.Host) {
		for range 8 {
			f.powerOff(16)
		}
		f.awaitFailed(f.nodes, 8, 45*time.Second)
	})
}

func TestChangedTagAtMostDoublesTheCostOfHealing(t *testing.T) {
	testtier.System(t)
	healingBytes := func(changed ...int) (sent uint64) {
		withZone(t, nil, func(t *testing.T, f *fleet, zone []*gossiptest.Host) {
			f.net.Partition(zone...)
			time.Sleep(15 * time.Second)
			for _, i := range changed {
				if _, err := f.nodes[i].UpdateTags(t.Context(), map[string]string{"role": "primary"}, nil); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(45 * time.Second)
			before := f.net.BytesSent()
			f.net.Heal()
			time.Sleep(15 * time.Second)
			sent = f.net.BytesSent() - before
			f.awaitFailed(f.nodes, 0, time.Second)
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
			f := newFleet(t, net, 0, nil)
			var hosts []*gossiptest.Host
			for i := range size {
				f.nodes = append(f.nodes, f.start(fmt.Sprint("n", i+1), hostAddr(i), false))
				hosts = append(hosts, f.host(i))
			}
			if err := gossip.Converge(t.Context(), f.nodes); err != nil {
				t.Fatal(err)
			}
			net.SetLoss(0.005)
			time.Sleep(42 * time.Second)
			for _, n := range f.nodes[:survivors] {
				go func() { _, _ = n.UpdateTags(t.Context(), map[string]string{"v": "new"}, nil) }() // the cut may fail it
			}
			time.Sleep(3 * time.Second)
			for _, host := range hosts[survivors:] {
				host.PowerOff()
			}
			net.Partition(hosts[:survivors/2]...)
			time.AfterFunc(3*time.Second, net.Heal)
			f.awaitFailed(f.nodes[:survivors], size-survivors, 45*time.Second)
		})
	}
}
