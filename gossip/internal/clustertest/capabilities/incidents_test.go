package capabilities

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func TestOutageBesideAnOldFailureHasItsOwnEvents(t *testing.T) {
	harness.InFilteredCluster(t, "one is killed, and another cut off", 5, nil, func(t *testing.T, c *harness.Filtered) {
		w := c.Nodes[0].Watch(0).Include(gossip.EventIncident)
		c.Endpoints[4].Kill()
		c.Nodes[4].Close()
		time.Sleep(time.Minute)
		c.Filter(func(from, to int, _ fabric.Proto) fabric.Link { return fabric.Link{Cut: from == 3 || to == 3} })
		time.Sleep(time.Minute)
		c.Filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{} })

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
	states := func(n *gossip.Node, watchFor time.Duration) (states []string) {
		ctx, cancel := context.WithTimeout(context.Background(), watchFor)
		defer cancel()
		w := n.Watch(0).Include(gossip.EventIncident)
		for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
			if ev.Detail != nil {
				states = append(states, ev.Detail.Fields["state"])
			}
		}
		return states
	}
	harness.InFilteredCluster(t, "three hosts stay down", 8, nil, func(t *testing.T, c *harness.Filtered) {
		kill := func(i int) {
			c.Endpoints[i].Kill()
			c.Nodes[i].Close()
		}
		for i := 5; i < 8; i++ {
			kill(i)
		}
		before := c.Nodes[1]
		if got := states(before, time.Minute); !slices.Contains(got, "started") {
			t.Fatalf("the loss of three hosts has the events %q", got)
		}
		store := slices.IndexFunc(before.Stores(), func(s gossip.Store) bool { return s.Name == "incidents" })
		saved, checkpoint := before.Stores()[store].Save(), before.Checkpoint()
		kill(1)

		endpoint, err := c.Network.Listen(1, netip.MustParseAddrPort("10.0.0.2:7946"))
		c.Must(err)
		cfg := gossip.LAN()
		cfg.Name, cfg.Transport = "n2", endpoint
		// The host's network comes up after the agent.
		c.Filter(func(from, to int, _ fabric.Proto) fabric.Link { return fabric.Link{Cut: from == 1 || to == 1} })
		after := harness.Start(t, cfg)
		c.Must(after.Stores()[store].Restore(saved))
		harness.MustResume(t, after, checkpoint)
		got := states(after, 15*time.Second)
		c.Filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{} })
		_, err = after.Join(t.Context(), harness.SeedOf(c.Nodes[0]))
		c.Must(err)
		got = append(got, states(after, time.Minute)...)
		if slices.Contains(got, "ended") || slices.Contains(got, "started") {
			t.Errorf("the hosts are still down, but the restart caused the events %q", got)
		}
	})
}

func incidentStore(n *gossip.Node) gossip.Store {
	stores := n.Stores()
	return stores[slices.IndexFunc(stores, func(s gossip.Store) bool { return s.Name == "incidents" })]
}

// incidentsOf returns the state and the members of each event of the next two minutes.
func incidentsOf(n *gossip.Node) (events []string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	w := n.Watch(0).Include(gossip.EventIncident)
	for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
		if ev.Detail != nil && ev.Detail.Fields["state"] != "changed" {
			events = append(events, ev.Detail.Fields["state"]+" "+ev.Detail.Fields["from"])
		}
	}
	return events
}

// n5 is killed, and n4 loses power some seconds later. These are two outages, and n1 then restarts.
func TestRestartEndsOnlyTheOutagesThatAreOver(t *testing.T) {
	for i, c := range []struct {
		name       string
		stop, back []int
		want       []string
	}{
		{"both stay down", []int{0}, []int{0}, nil},
		{"all agents restart", []int{0, 1, 2}, []int{0, 1, 2}, nil},
		{"it finds no peer", []int{0, 1, 2}, []int{0}, nil},
		{"one has returned", []int{0}, []int{3, 0}, []string{"ended n4"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, 5, harness.Settled)
				r.Host(4).Kill()
				r.All[4].Close()
				time.Sleep(8 * time.Second)
				r.Crash(3)
				time.Sleep(25 * time.Second)
				saved := incidentStore(r.All[0]).Save()
				r.Stop(c.stop...)
				r.Run(c.back...)
				if err := incidentStore(r.All[0]).Restore(saved); err != nil {
					t.Fatal(err)
				}
				if got := incidentsOf(r.All[0]); !slices.Equal(got, c.want) {
					t.Errorf("got the events %q, want %q", got, c.want)
				}
			})
		})
	}
}
