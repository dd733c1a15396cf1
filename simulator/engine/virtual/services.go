package virtual

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/fabric"
)

// firstPort is that of the first service; the others follow by name.
const firstPort = 8000

// servers are the programs beside a node, which run on when it is stopped.
type servers []*fabric.Endpoint

// serve starts those that do not run, and has the node tell of all.
func (n *node) serve(ctx context.Context, g *gossip.Node) error {
	if n.servers == nil {
		for k, name := range slices.Sorted(maps.Keys(n.play.plan.Services)) {
			if !slices.Contains(n.play.plan.Services[name], n.index) {
				continue
			}
			server, err := n.play.net.Listen(n.index, netip.AddrPortFrom(address(n.index).Addr(), uint16(firstPort+k)))
			if err != nil {
				return fmt.Errorf("start %s beside %s: %w", name, n.name(), err)
			}
			n.servers = append(n.servers, server)
			n.play.running.Go(func() { accept(ctx, server) })
		}
	}
	return n.tell(g)
}

// accept takes connections and ends them.
func accept(ctx context.Context, server *fabric.Endpoint) {
	for {
		select {
		case conn := <-server.StreamCh():
			_ = conn.Close()
		case <-ctx.Done():
			return
		}
	}
}

// tell has the node say how its services are.
func (n *node) tell(g *gossip.Node) error {
	for k, name := range slices.Sorted(maps.Keys(n.play.plan.Services)) {
		if !slices.Contains(n.play.plan.Services[name], n.index) {
			continue
		}
		s := gossip.Service{Name: name, Port: uint16(firstPort + k), Weight: 100, State: gossip.ServicePassing}
		n.play.truthMu.RLock()
		if !n.play.truth.Well(name, n.index) {
			s.State = gossip.ServiceFailing
		}
		n.play.truthMu.RUnlock()
		if err := g.PostService(s); err != nil {
			return fmt.Errorf("%s reports on %s: %w", n.name(), name, err)
		}
	}
	return nil
}

// powerOff ends the programs beside the node as well.
func (n *node) powerOff() {
	for _, server := range n.servers {
		server.Crash()
	}
	n.servers = nil
	if n.clientsGone != nil {
		n.clientsGone()
	}
}

// lists tells whom the node's lists have at this moment.
func (n *node) lists() {
	g := n.current()
	if g == nil || len(n.play.plan.Services) == 0 {
		return
	}
	n.play.record(func(rec engine.Recorder, at time.Duration) {
		for _, instances := range g.Services().All() {
			for _, i := range instances {
				n.routed(rec, at, i, i.Serving)
			}
		}
	})
}

func (n *node) routed(rec engine.Recorder, at time.Duration, i gossip.Instance, serving bool) {
	if node := slices.Index(n.play.plan.Nodes, i.Node); node >= 0 {
		rec.Routed(at, n.index, i.Name, node, serving)
	}
}
