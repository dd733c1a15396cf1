package gossip

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// told returns why the node's subscribers were told that two clusters have become one. It waits for the first time unless now is set.
func told(t *testing.T, n *Node, now bool) string {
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

// When an address passes from one cluster to another that cannot be told from it, they become one, and everybody on both sides hears of it. A part
// of the own cluster in which the member was replaced is no other one.
func TestWhenTwoClustersBecomeOneAllAreTold(t *testing.T) {
	for _, tc := range []struct {
		name   string
		others []string // who the one that is found has joined; n2 is a member that failed as well
		want   string   // nothing for no word of it
	}{
		{"somebody alone", nil, "n1 looked for the failed member n4 and found m1 at its address, which was alone and is a member now"},
		{"another cluster", []string{"m2", "m3"}, "n1 looked for the failed member n4 and found m1 at its address, of another cluster with 3 members"},
		{"the other half", []string{"n2"}, ""},
	} {
		runVirtual(t, tc.name, func(t *testing.T) {
			still := func(c *Config) {
				c.HealInterval, c.GossipToTheDead = 0, 0
				c.RetransmitMult = LAN().RetransmitMult // the local profile misses a member in about 1 of 15,000 runs
			}
			nodes := cluster(t, 4, still)
			port := int(nodes[3].Self().Addr.Port())
			nodes[1].Close()
			nodes[3].Close()
			eventually(t, func() error { return wantCounts(nodes[0], 2, 2, 0) })
			eventually(t, func() error { return wantCounts(nodes[2], 2, 2, 0) })

			c := quick("m1")
			still(&c)
			c.Port = port
			all := []*Node{nodes[0], nodes[2], start(t, c)}
			for _, name := range tc.others {
				c := quick(name)
				still(&c)
				n := start(t, c)
				if _, err := n.Join(t.Context(), seedOf(all[2])); err != nil {
					t.Fatal(err)
				}
				all = append(all, n)
			}
			for _, n := range all[2:] {
				eventually(t, func() error { return wantCounts(n, 1+len(tc.others), 0, 0) })
			}

			failed, _ := nodes[0].View().Member("n4")
			if reached, _ := nodes[0].parts().Healer.TryMember(heal.Target{Name: failed.Name, Addr: failed.Addr}); !reached {
				t.Fatal("nobody was reached")
			}
			if tc.want == "" {
				if why := told(t, nodes[0], true); why != "" {
					t.Errorf("n1 was told: %s", why)
				}
				return
			}
			for _, n := range all {
				if why := told(t, n, false); !strings.HasPrefix(why, tc.want) {
					t.Errorf("%s was told: %s", n.Self().Name, why)
				}
			}
			found, _ := nodes[0].View().Member("m1")
			if _, _, at := nodes[0].detector.LastMerge(); at.Sub(found.FirstSeen) < heal.SettleRounds*c.GossipInterval {
				t.Errorf("the notice went out after %v, before the two sides could know each other", at.Sub(found.FirstSeen))
			}
		})
	}
}

func TestMergeOutlastsARestart(t *testing.T) {
	intended := wire.Merged{Sought: "a", Found: "b", Size: 3, By: "c", Via: wire.ViaCommand}
	accident := wire.Merged{Sought: "a", Found: "b", Size: 3, By: "b", Via: wire.ViaSeed, ID: 1}
	hear := func(n *Node, notice wire.Merged) {
		message, _ := wire.Encode(&notice)
		n.detector.Receive(message)
	}
	for name, c := range map[string]struct {
		down  time.Duration
		opts  ResumeOptions
		then  *wire.Merged // is still being gossiped
		shown bool
	}{
		"after a minute":          {down: time.Minute, shown: true},
		"the same notice":         {down: time.Minute, then: &intended, shown: true},
		"the other side's notice": {then: &accident, shown: true},
		"after an hour":           {down: time.Hour},
		"in a new cluster":        {opts: ResumeOptions{NewCluster: true}},
	} {
		runVirtual(t, name, func(t *testing.T) {
			first := start(t, quick("n1"))
			hear(first, intended)
			before, saved := fmt.Sprint(first.Problems()), first.Checkpoint()
			first.Close()
			time.Sleep(c.down)
			second := start(t, quick("n1"))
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
	runVirtual(t, "it has missed the first notice", func(t *testing.T) {
		nodes := cluster(t, 2, nil)
		nodes[0].detector.RestoreMerge(intended, time.Now())
		nodes[0].detector.AnnounceMerge(accident)
		if why := told(t, nodes[1], false); !strings.Contains(why, "by a join command") {
			t.Errorf("n2 was told: %s", why)
		}
	})
}
