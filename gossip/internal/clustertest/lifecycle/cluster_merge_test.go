package lifecycle

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// told returns why the node's subscribers were told that two clusters have become one. It waits for the first time unless now is set.
func told(t *testing.T, n *gossip.Node, now bool) string {
	t.Helper()
	events, last := n.Watch(1), n.View().Changes()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for id := uint64(1); !now || id <= last; id++ {
		ev, err := events.Next(ctx)
		if err != nil {
			t.Fatalf("%s was not told: %v", n.Self().Name, err)
		}
		if ev.Change.Kind == membership.ChangeMerged {
			return ev.Change.Reason
		}
	}
	return ""
}

// A part of the own cluster in which the member was replaced is no other cluster.
func TestReusedAddressMergesNothing(t *testing.T) {
	for _, tc := range []struct {
		name    string
		cluster string
		others  []string // that have joined the node at the address; n2 is a member that failed as well
		ours    bool
	}{
		{"a lone node", "", nil, false},
		{"another cluster", "", []string{"m2", "m3"}, false},
		{"another cluster of the same name", "shop", []string{"m2"}, false},
		{"the other half", "", []string{"n2"}, true},
	} {
		harness.RunVirtual(t, tc.name, func(t *testing.T) {
			still := func(c *gossip.Config) {
				c.Cluster = tc.cluster
				c.HealInterval, c.GossipToTheDead = 0, 0
				c.RetransmitMult = gossip.LAN().RetransmitMult // the local profile misses a member in about 1 of 15,000 runs
			}
			nodes := harness.Cluster(t, 4, still)
			port := int(nodes[3].Self().Addr.Port())
			nodes[1].Close()
			nodes[3].Close()
			harness.Eventually(t, func() error { return harness.WantCounts(nodes[0], 2, 2, 0) })
			harness.Eventually(t, func() error { return harness.WantCounts(nodes[2], 2, 2, 0) })

			c := harness.Quick("m1")
			still(&c)
			c.Port = port
			all := []*gossip.Node{nodes[0], nodes[2], harness.Start(t, c)}
			for _, name := range tc.others {
				c := harness.Quick(name)
				still(&c)
				n := harness.Start(t, c)
				if _, err := n.Join(t.Context(), harness.SeedOf(all[2])); err != nil {
					t.Fatal(err)
				}
				all = append(all, n)
			}
			for _, n := range all[2:] {
				harness.Eventually(t, func() error { return harness.WantCounts(n, 1+len(tc.others), 0, 0) })
			}

			failed, _ := nodes[0].View().Member("n4")
			reached, _ := harness.Parts(nodes[0]).Healer.TryMember(heal.Target{Name: failed.Name, Addr: failed.Addr})
			if _, listed := nodes[0].View().Member("m1"); reached != tc.ours || listed != tc.ours {
				t.Errorf("n1 has exchanged state: %t; it lists m1: %t", reached, listed)
			}
			if why := told(t, nodes[0], true); why != "" {
				t.Errorf("n1 was told: %s", why)
			}
		})
	}
}

func TestMergeWithPlainMemberlistIsReported(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) { c.Cluster = "" })
		time.Sleep(10 * time.Second)
		var plain []*memberlist.Memberlist
		for _, name := range []string{"p1", "p2"} {
			c := memberlist.DefaultLANConfig()
			c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, "127.0.0.1", 0, io.Discard
			plain = append(plain, harness.StartPlain(t, c))
		}
		for _, seeds := range [][]string{{plain[1].LocalNode().Address()}, harness.SeedOf(nodes[2])} {
			if _, err := plain[0].Join(seeds); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range nodes {
			if why := told(t, n, false); !strings.Contains(why, "have merged") {
				t.Errorf("%s was told: %s", n.Self().Name, why)
			}
		}
	})
}

func TestMergeOutlastsARestart(t *testing.T) {
	intended := wire.Merged{Sought: "a", Found: "b", Size: 3, By: "c", Via: wire.ViaCommand}
	accident := wire.Merged{Sought: "a", Found: "b", Size: 3, By: "b", Via: wire.ViaSeed, ID: 1}
	hear := func(n *gossip.Node, notice wire.Merged) {
		message, _ := wire.Encode(&notice)
		harness.Detector(n).Receive(message)
	}
	for name, c := range map[string]struct {
		down  time.Duration
		opts  gossip.ResumeOptions
		then  *wire.Merged // is still being gossiped
		shown bool
	}{
		"after a minute":          {down: time.Minute, shown: true},
		"the same notice":         {down: time.Minute, then: &intended, shown: true},
		"the other side's notice": {then: &accident, shown: true},
		"after an hour":           {down: time.Hour},
		"in a new cluster":        {opts: gossip.ResumeOptions{NewCluster: true}},
	} {
		harness.RunVirtual(t, name, func(t *testing.T) {
			first := harness.Start(t, harness.Quick("n1"))
			hear(first, intended)
			before, saved := fmt.Sprint(first.Problems()), first.Checkpoint()
			first.Close()
			time.Sleep(c.down)
			second := harness.Start(t, harness.Quick("n1"))
			if _, err := second.Resume(saved, c.opts); err != nil {
				t.Fatal(err)
			}
			if c.then != nil {
				hear(second, *c.then)
			}
			after := fmt.Sprint(second.Problems())
			if strings.Contains(after, "clusters_joined") != c.shown || (c.shown && after != before) {
				t.Errorf("the problems were %s, and are %s", before, after)
			}
			if why := told(t, second, true); why != "" {
				t.Errorf("a second event: %s", why)
			}
		})
	}
	harness.RunVirtual(t, "it has missed the first notice", func(t *testing.T) {
		nodes := harness.Cluster(t, 2, nil)
		harness.Detector(nodes[0]).RestoreMerge(intended, time.Now())
		harness.Detector(nodes[0]).AnnounceMerge(accident)
		if why := told(t, nodes[1], false); !strings.Contains(why, "by a join command") {
			t.Errorf("n2 was told: %s", why)
		}
	})
}
