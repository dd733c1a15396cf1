package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// resumeWith has the node resume from a run that ended at that time, and had listed those members.
func resumeWith(t *testing.T, n *gossip.Node, members []membership.Member, ended time.Time) {
	t.Helper()
	var saved []map[string]any
	for _, m := range members {
		one := map[string]any{"name": m.Name, "addr": m.Addr, "state": m.State.String()}
		if m.State != membership.Alive {
			one["since"] = m.Since.Unix()
		}
		saved = append(saved, one)
	}
	body, err := json.Marshal(map[string]any{"node": harness.Name(n), "cluster": harness.ConfigOf(n).Cluster, "saved": ended, "members": saved})
	if err != nil {
		t.Fatal(err)
	}
	harness.MustResume(t, n, wire.SealFile("members", "1", body))
}

func TestRestartRestoresOnlyWhatTheClusterLost(t *testing.T) {
	for name, tt := range map[string]struct {
		outage    time.Duration
		knewPeers bool
		want      []string
	}{
		"a short outage":                      {0, true, []string{"ran failed 0s", "left left 1h0m0s", "failed failed 48h0m0s"}},
		"others may have forgotten a leave":   {23 * time.Hour, true, nil},
		"the node has joined another cluster": {0, false, nil},
	} {
		harness.RunVirtual(t, name, func(t *testing.T) {
			nodes := harness.Cluster(t, 3, nil)
			a, peer, pruned := nodes[0], nodes[1].Self(), nodes[2].Self()
			_ = nodes[2].Close()
			harness.Eventually(t, func() error { return a.ForceLeave(t.Context(), pruned.Name, true) })
			now := time.Now()
			member := func(name string, state membership.State, age time.Duration) membership.Member {
				addr := netip.MustParseAddrPort("127.0.0.1:1")
				return membership.Member{Name: name, Addr: addr, State: state, Since: now.Add(-age)}
			}
			all := []membership.Member{
				peer, pruned, member("ran", membership.Alive, 1000*time.Hour), member("left", membership.Left, time.Hour),
				member("failed", membership.Failed, 48*time.Hour), member("expired", membership.Failed, 71*time.Hour),
			}
			if !tt.knewPeers {
				all = all[2:]
			}
			resumeWith(t, a, all, now.Add(-tt.outage))
			var got []string
			for _, r := range harness.Joiner(a).Absent() {
				got = append(got, fmt.Sprint(r.Name, " ", r.State, " ", r.Age.Truncate(time.Hour)))
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("restores %q, want %q", got, tt.want)
			}
		})
	}
}

// Two nodes stopped at different times. The later state of each absent member wins, whichever node restores first.
func TestRestoredRecordsConverge(t *testing.T) {
	for _, gap := range []time.Duration{2 * time.Second, time.Hour} {
		t.Run(gap.String(), func(t *testing.T) { testRestoredRecords(t, gap) })
	}
}

func testRestoredRecords(t *testing.T, gap time.Duration) {
	harness.InVirtualTime(t, func(t *testing.T) {
		for first := range 2 {
			nodes, now := harness.Cluster(t, 2, func(c *gossip.Config) { c.SyncInterval = time.Hour }), time.Now()
			addr, before := netip.MustParseAddrPort("127.0.0.1:1"), now.Add(-gap)
			resumeWith(t, nodes[0], []membership.Member{
				nodes[1].Self(), {Name: "retired", Addr: addr, State: membership.Alive},
				{Name: "crashed", Addr: addr, State: membership.Left, Since: before},
			}, before)
			resumeWith(t, nodes[1], []membership.Member{
				nodes[0].Self(), {Name: "retired", Addr: addr, State: membership.Left, Since: now},
				{Name: "crashed", Addr: addr, State: membership.Alive},
			}, now)
			a, b := nodes[first], nodes[1-first]
			harness.Joiner(a).Restore(harness.Joiner(a).Absent())
			harness.Joiner(a).ShareRecords()
			harness.Eventually(t, func() error { return harness.WantCounts(b, 2, 1, 1) })
			harness.Joiner(b).Restore(harness.Joiner(b).Absent())
			harness.Joiner(b).ShareRecords()
			for _, n := range nodes {
				harness.Eventually(t, func() error {
					return errors.Join(harness.WantState(n, "retired", membership.Left), harness.WantState(n, "crashed", membership.Failed))
				})
			}
		}
	})
}

func TestForceLeaveOfAMissingMemberReachesTheCluster(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 2, func(c *gossip.Config) { c.SyncInterval = time.Hour })
		missing := membership.Member{Name: "missing", Addr: netip.MustParseAddrPort("127.0.0.1:1"), State: membership.Alive}
		resumeWith(t, nodes[0], []membership.Member{nodes[1].Self(), missing}, time.Now())
		if err := nodes[0].ForceLeave(t.Context(), missing.Name, false); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { return harness.WantState(nodes[1], missing.Name, membership.Left) })
	})
}

func TestResumeSharesWhatItRestores(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		before := harness.Cluster(t, 3, nil)
		saved := before[0].Checkpoint()
		for _, n := range before {
			_ = n.Close()
		}
		nodes := harness.Cluster(t, 2, func(c *gossip.Config) { c.SyncInterval, c.HealInterval, c.SyncDigest = time.Hour, 0, false })
		harness.MustResume(t, nodes[0], saved)
		harness.Eventually(t, func() error { return harness.WantState(nodes[1], "n3", membership.Failed) })
	})
}

func TestForceLeaveSurvivesACrashOfItsSender(t *testing.T) {
	for name, lost := range map[string]bool{"the order arrives": false, "the order is lost": true} {
		harness.RunVirtual(t, name, func(t *testing.T) {
			nodes := harness.Cluster(t, 4, nil)
			sender, peer := nodes[0], nodes[1]
			time.Sleep(5 * time.Second)
			_ = nodes[3].Close()
			time.Sleep(10 * time.Second)
			network := harness.NetworkOf(t)
			if lost {
				network.Partition(network.HostOf(sender))
			}
			if err := sender.ForceLeave(t.Context(), "n4", false); err != nil {
				t.Fatal(err)
			}
			saved := sender.Checkpoint()
			_ = sender.Close()
			time.Sleep(50 * time.Millisecond)
			network.Heal()
			if lost {
				harness.Eventually(t, func() error { return harness.WantCounts(peer, 2, 2, 0) })
				time.Sleep(10 * time.Second)
				c := harness.Quick("n1")
				restarted := harness.Start(t, c)
				harness.MustResume(t, restarted, saved)
				if _, err := restarted.Join(t.Context(), harness.SeedOf(peer)); err != nil {
					t.Fatal(err)
				}
			}
			harness.Eventually(t, func() error { return harness.WantState(peer, "n4", membership.Left) })
		})
	}
}

func TestRestartedMinoritySaysSoAtOnce(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 5, nil)
		time.Sleep(time.Minute)
		saved := nodes[0].Checkpoint()
		for _, n := range nodes {
			_ = n.Close()
		}
		first := harness.Start(t, harness.Quick("n1"))
		harness.MustResume(t, first, saved)
		for i, want := range []membership.Condition{membership.Minority, membership.Connected} {
			if _, err := harness.Start(t, harness.Quick(nodes[i+1].Self().Name)).Join(t.Context(), harness.SeedOf(first)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * harness.ConfigOf(first).ProbeInterval)
			if got := first.View().Condition(); got != want {
				t.Errorf("with %d of 5 members the node is %v, want %v", i+2, got, want)
			}
		}
	})
}
