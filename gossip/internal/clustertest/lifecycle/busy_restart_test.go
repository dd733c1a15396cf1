package lifecycle

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestRestartAsksOneSlowMemberAtATime(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 1, nil)
		var saved []membership.Member
		var accepted atomic.Int32
		for i := 1; i <= 30; i++ {
			addr := netip.MustParseAddrPort(harness.HostAddr(i))
			saved = append(saved, membership.Member{Name: fmt.Sprint("n", i+1), Addr: addr, State: membership.Alive})
			ln, err := net.Host(addr.Addr().String() + ":1").Listen(addr.Port())
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			go func() {
				for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
					defer conn.Close()
					accepted.Add(1)
				}
			}()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := f.Nodes[0].Rejoin(ctx, nil, saved, nil); err == nil {
			t.Error("the node has joined members that never respond")
		}
		if got := accepted.Load(); got != 2 {
			t.Errorf("the node has connected to %d members in 5 s, want a second one after 3 s", got)
		}
	})
}

func TestRestartFindsOneRunningMemberAmongSilentHosts(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 1, nil)
		var saved []membership.Member
		for i := 2; i < 32; i++ {
			net.Cut(net.Host(harness.HostAddr(1)), net.Host(harness.HostAddr(i)))
			addr := netip.MustParseAddrPort(harness.HostAddr(i))
			saved = append(saved, membership.Member{Name: fmt.Sprint("n", i+1), Addr: addr, State: membership.Alive})
		}
		saved = append(saved, f.Nodes[0].Self())
		n := f.Start("n2", harness.HostAddr(1), false)
		defer n.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if result, err := n.Rejoin(ctx, nil, saved, nil); err != nil || len(result.Joined) != 1 {
			t.Errorf("the node has joined through %v: %v", result.Joined, err)
		}
	})
}

// n4 has started, but is too starved to respond. n5 stays down.
func TestRestartedClusterWaitsForAMemberThatRuns(t *testing.T) {
	for _, resumes := range []bool{true, false} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := harness.NewRestarts(t, net, 5, harness.Settled)
			r.Crash(0, 1, 2, 3, 4)
			r.Run(3)
			starved := net.Host(harness.HostAddr(3))
			starved.Pause()
			r.Run(0, 1, 2)
			wantFailed := func(after time.Duration, want ...string) {
				t.Helper()
				time.Sleep(after)
				var failed []string
				for m := range r.All[0].View().All() {
					if m.State == membership.Failed {
						failed = append(failed, m.Name)
					}
				}
				if !slices.Equal(failed, want) {
					t.Errorf("the failed members are %v, want %v", failed, want)
				}
			}
			wantFailed(40*time.Second, "n5")
			wantFailed(30*time.Second, "n5")
			if resumes {
				starved.Resume()
				wantFailed(time.Minute, "n5")
			} else {
				wantFailed(time.Minute, "n4", "n5")
			}
		})
	}
}

func TestFormerMembersThatMeetLateReportNoMerge(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, harness.Settled)
		r.Crash(0, 1, 2, 3)
		r.Cut(0, 1)
		r.Run(0, 1, 2, 3)
		time.Sleep(8 * time.Second)
		net.Heal()
		r.AwaitDeciding(time.Minute, 0, 1, 2, 3)
		time.Sleep(10 * time.Second)
		for _, n := range r.All {
			for _, p := range n.Problems() {
				if p.Code == "clusters_merged" {
					t.Errorf("%s reports a merge: %v", n.Self().Name, p.Args)
				}
			}
		}
	})
}

// Each host of a paused agent accepts the connection, and so gets a turn.
func TestRestartFindsOneRunningMemberAmongPausedOnes(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 1, nil)
		var saved []membership.Member
		for i := 2; i < 12; i++ {
			paused := f.Start(fmt.Sprint("n", i+1), harness.HostAddr(i), false)
			defer paused.Close()
			saved = append(saved, paused.Self())
			net.Host(harness.HostAddr(i)).Pause()
			defer net.Host(harness.HostAddr(i)).Resume()
		}
		saved = slices.Insert(saved, len(saved)/2, f.Nodes[0].Self())
		n := f.Start("n2", harness.HostAddr(1), false)
		defer n.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if result, err := n.Rejoin(ctx, nil, saved, nil); err != nil || len(result.Joined) != 1 {
			t.Errorf("the node has joined through %v: %v", result.Joined, err)
		}
	})
}

func TestRestartWithASeedOfAnotherClusterReportsTheMerge(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		for i := 3; i < 5; i++ {
			other := r.Start(fmt.Sprint("other", i), harness.HostAddr(i), false)
			defer other.Close()
			if _, err := other.Join(t.Context(), []string{harness.HostAddr(3)}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(harness.Settled)
		r.Crash(0)
		r.Seeds = []string{harness.HostAddr(3)}
		r.Run(0)
		time.Sleep(20 * time.Second)
		if got := r.All[1].View().Count(membership.Alive); got != 5 {
			t.Fatalf("n2 lists %d members, want those of both clusters", got)
		}
		for _, p := range r.All[1].Problems() {
			if p.Code == "clusters_merged" {
				return
			}
		}
		t.Error("n2 reports no merge")
	})
}
