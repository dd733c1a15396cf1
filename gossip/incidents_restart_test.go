package gossip_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
)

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
	for _, c := range []struct {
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
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := newRestarts(t, net, 5, settled)
				r.host(4).Kill()
				r.all[4].Close()
				time.Sleep(8 * time.Second)
				r.crash(3)
				time.Sleep(25 * time.Second)
				saved := incidentStore(r.all[0]).Save()
				r.stop(c.stop...)
				r.run(c.back...)
				if err := incidentStore(r.all[0]).Restore(saved); err != nil {
					t.Fatal(err)
				}
				if got := incidentsOf(r.all[0]); !slices.Equal(got, c.want) {
					t.Errorf("got the events %q, want %q", got, c.want)
				}
			})
		})
	}
}
