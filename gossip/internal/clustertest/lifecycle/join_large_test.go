package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/joining"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestNewcomerDoesNotGossipALargeListBack(t *testing.T) {
	const size = 20
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 0, nil)
		for f.Started < size {
			f.Started++
			addr := fmt.Sprintf("10.0.%d.%d:7946", f.Started/256, f.Started%256)
			f.Nodes = append(f.Nodes, f.Start(fmt.Sprint("n", f.Started), addr, false))
		}
		if err := gossip.Converge(t.Context(), f.Nodes); err != nil {
			t.Fatal(err)
		}
		f.Add(false)
		time.Sleep(8 * time.Second)
		newcomer := f.Nodes[size]
		if sent := newcomer.Stats().SentBytes["alive"]; sent > 3000 {
			t.Errorf("the newcomer has gossiped %d bytes of alive messages", sent)
		}
		if m, _ := newcomer.View().Member("n2"); m.Incarnation != 1 || newcomer.Self().Incarnation != 1 {
			t.Errorf("the newcomer is at incarnation %d, and lists n2 at %d", newcomer.Self().Incarnation, m.Incarnation)
		}
		if slices.ContainsFunc(f.Nodes, func(n *gossip.Node) bool { return n.View().Count(membership.Alive) != size+1 }) {
			t.Error("not every member lists the newcomer")
		}
	})
}

func TestRestartSkipsSavedMembersThatItLists(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 20, 0)
		saved := slices.DeleteFunc(r.All[19].View().Members(), func(m membership.Member) bool { return m.Local })
		r.Stop(19)
		n := r.Start("n20", harness.HostAddr(19), false)
		r.Nodes = append(r.Nodes, n)
		if result, err := n.Rejoin(t.Context(), nil, saved, nil); err != nil || len(result.Joined) != 1 {
			t.Errorf("it has exchanged state with %v: %v", result.Joined, err)
		}
		r.Stop(0) // the first that it tries; it lists all others already
		giveUp := func(_ int, _ time.Duration, err error) { t.Fatal(err) }
		if result, err := n.Rejoin(t.Context(), nil, saved, giveUp); err != nil || len(result.Joined) == 0 {
			t.Errorf("it has joined through %v: %v", result.Joined, err)
		}
	})
}

// The seeds and the first saved member have their head start only if no later target takes their slot.
func TestTargetsAreTriedInOrder(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 1, nil)
		seeds := make([]string, 2*joining.MaxDials)
		for i := range seeds {
			seeds[i] = fmt.Sprintf("10.0.1.%d:7946", i+1)
			net.Cut(net.Host(harness.HostAddr(1)), net.Host(seeds[i]))
		}
		seeds[joining.MaxDials-1] = harness.FleetSeed
		n := f.Start("n2", harness.HostAddr(1), false)
		defer n.Close()
		began := time.Now()
		if _, err := n.Join(t.Context(), seeds); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took >= gossip.LAN().ProbeInterval {
			t.Errorf("joining took %v: the live seed waited for the slot of a later one", took)
		}
	})
}

// Above eight members, a newcomer compares digests before it asks for the list.
func TestFullClusterRefusesEveryJoin(t *testing.T) {
	for _, size := range []int{3, 12} {
		for _, firstTry := range []time.Duration{time.Millisecond, 100 * time.Millisecond, time.Second, time.Minute} {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, size, func(c *gossip.Config) { c.MaxMembers = size })
				f.Converge()
				f.Edit = nil
				n := f.Start("late", "10.0.1.1:7946", false)
				defer n.Close()
				ctx, cancel := context.WithTimeout(t.Context(), firstTry)
				defer cancel()
				_, first := n.Join(ctx, []string{harness.FleetSeed})
				time.Sleep(50 * time.Millisecond) // for the exchange that was under way
				serves := n.JoinState().Serves
				_, second := n.Join(t.Context(), []string{harness.FleetSeed})
				if first == nil || serves || !errors.Is(second, gossip.ErrNotAdmitted) {
					t.Errorf("%d members, a first try of %v: %v; serves: %v; second try: %v", size, firstTry, first, serves, second)
				}
			})
		}
	}
}
