package gossip

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/engine/virtual/fabric"
)

func TestOutageBesideAnOldFailureHasItsOwnEvents(t *testing.T) {
	inFilteredCluster(t, "one is killed, and another cut off", 5, nil, func(t *testing.T, c *filtered) {
		w := c.nodes[0].Watch(0).Include(EventIncident)
		c.endpoints[4].Kill()
		c.nodes[4].Close()
		time.Sleep(time.Minute)
		c.filter(func(from, to int, _ fabric.Proto) fabric.Link { return fabric.Link{Cut: from == 3 || to == 3} })
		time.Sleep(time.Minute)
		c.filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{} })

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var got []string
		for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
			if ev.Detail != nil {
				got = append(got, ev.Detail.Fields["state"]+" "+ev.Detail.Fields["from"])
			}
		}
		if want := []string{"started n5", "started n4", "ended n4"}; !slices.Equal(got, want) {
			t.Errorf("got the events %q, want %q", got, want)
		}
	})
}

// A node that has just restarted lists nobody as failed. That must not count as the return of the lost members.
func TestRestartDoesNotEndAnIncident(t *testing.T) {
	states := func(n *Node, watchFor time.Duration) (states []string) {
		ctx, cancel := context.WithTimeout(context.Background(), watchFor)
		defer cancel()
		w := n.Watch(0).Include(EventIncident)
		for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
			if ev.Detail != nil {
				states = append(states, ev.Detail.Fields["state"])
			}
		}
		return states
	}
	inFilteredCluster(t, "three hosts stay down", 8, nil, func(t *testing.T, c *filtered) {
		kill := func(i int) {
			c.endpoints[i].Kill()
			c.nodes[i].Close()
		}
		for i := 5; i < 8; i++ {
			kill(i)
		}
		before := c.nodes[1]
		if got := states(before, time.Minute); !slices.Contains(got, "started") {
			t.Fatalf("the loss of three hosts has the events %q", got)
		}
		store := slices.IndexFunc(before.Stores(), func(s Store) bool { return s.Name == "incidents" })
		saved, checkpoint := before.Stores()[store].Save(), before.Checkpoint()
		kill(1)

		endpoint, err := c.network.Listen(1, netip.MustParseAddrPort("10.0.0.2:7946"))
		c.must(err)
		cfg := LAN()
		cfg.Name, cfg.Transport = "n2", endpoint
		// The host's network comes up after the agent.
		c.filter(func(from, to int, _ fabric.Proto) fabric.Link { return fabric.Link{Cut: from == 1 || to == 1} })
		after := start(t, cfg)
		c.must(after.Stores()[store].Restore(saved))
		MustResume(t, after, checkpoint)
		got := states(after, 15*time.Second)
		c.filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{} })
		_, err = after.Join(t.Context(), seedOf(c.nodes[0]))
		c.must(err)
		got = append(got, states(after, time.Minute)...)
		if slices.Contains(got, "ended") || slices.Contains(got, "started") {
			t.Errorf("the hosts are still down, but the restart caused the events %q", got)
		}
	})
}
