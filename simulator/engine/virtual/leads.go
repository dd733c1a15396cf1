package virtual

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/internal/wait"
)

// machineClock is that of a node's machine. No two show the same time, for nobody may compare them.
func machineClock(node int) func() time.Duration {
	on := time.Now().Add(-time.Duration(node+1) * time.Hour)
	return func() time.Duration { return time.Since(on) }
}

// disk is where a node's voter keeps what it has promised. It outlives the node, but not the run.
type disk struct{ state []byte }

// Written implements leading.Disk, as all methods do.
func (d *disk) Written() bool { return d.state != nil }

func (d *disk) Open() (saved []byte, err error) { return d.state, nil }

func (d *disk) Save(state []byte) error {
	d.state = bytes.Clone(state)
	return nil
}

func (d *disk) Close() error { return nil }

func (d *disk) Remove() error {
	d.state = nil
	return nil
}

func (d *disk) String() string { return "the simulated disk" }

// leads are those of one life of a node.
type leads struct {
	node *gossip.Node
	held map[string]*gossip.Lead // the last one of each name
}

// takePart lets a new life of the node vote, and want the leads that it wants until ctx ends. It is called under mu.
func (n *node) takePart(ctx context.Context, g *gossip.Node) {
	before, killed := n.leads.node, &n.endpoint.killed
	n.leads = leads{g, map[string]*gossip.Lead{}}
	if slices.Contains(n.play.plan.Voters, n.index) {
		n.play.running.Go(func() {
			if before != nil {
				_ = before.Close() // it may still be saying goodbye, and has the disk
			}
			if err := g.Leading().Open(&n.disk); err != nil && n.current() == g {
				n.play.fail(fmt.Errorf("%s: %w", n.name(), err))
			}
		})
	}
	for _, name := range slices.Sorted(maps.Keys(n.play.plan.Candidates)) {
		nodes := n.play.plan.Candidates[name]
		if slices.Contains(nodes, n.index) {
			n.play.running.Go(func() { n.want(ctx, g, killed, name) })
		}
	}
}

// want takes a lead whenever it can be had.
func (n *node) want(ctx context.Context, g *gossip.Node, killed *atomic.Bool, name string) {
	believe := func(holds bool) {
		if !killed.Load() { // else there is nobody who could
			n.play.record(func(rec engine.Recorder, at time.Duration) { rec.Held(at, n.index, name, holds) })
		}
	}
	for {
		// With the shortest grace, a node acts until its lease ends, which is the hardest case for the oracle's checks.
		lead, err := g.Campaign(ctx, name, gossip.CampaignOptions{Grace: time.Nanosecond})
		if err != nil {
			return // the node has been stopped
		}
		n.mu.Lock()
		if n.leads.node == g {
			n.leads.held[name] = lead
		}
		n.mu.Unlock()
		believe(true)
		<-lead.Context().Done()
		believe(false)
	}
}

// holds says whether the node believes that it has a lead.
func (n *node) holds(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	lead := n.leads.held[name]
	return n.gossip != nil && lead != nil && lead.Context().Err() == nil
}

// holdings tells which leads the node has at time 0.
func (n *node) holdings() {
	n.play.record(func(rec engine.Recorder, at time.Duration) {
		for _, name := range slices.Sorted(maps.Keys(n.play.plan.Candidates)) {
			if n.holds(name) {
				rec.Held(at, n.index, name, true)
			}
		}
	})
}

// giveBack gives the node's leads back, as who stops in order does.
func (n *node) giveBack(ctx context.Context, g *gossip.Node) {
	n.mu.Lock()
	var held []*gossip.Lead
	if n.leads.node == g {
		held = slices.Collect(maps.Values(n.leads.held))
	}
	n.mu.Unlock()
	for _, lead := range held {
		if lead.Context().Err() == nil {
			_ = lead.Release(ctx) // else it runs out
		}
	}
}

// appoint has the nodes found the voters, by the API as people do, and waits until each lead has a holder.
func (p *play) appoint(ctx context.Context) error {
	if len(p.plan.Voters) == 0 {
		return nil
	}
	voters := make([]string, len(p.plan.Voters))
	for i, node := range p.plan.Voters {
		voters[i] = p.plan.Nodes[node]
	}
	first := p.nodes[p.plan.Voters[0]]
	var answer httpapi.LeadsAnswer
	if err := first.ask(ctx, http.MethodPost, "/v1/leads/voters", httpapi.VotersRequest{Names: voters, New: true, Lease: p.plan.Lease.String()}, &answer); err != nil {
		return fmt.Errorf("%w on the Raft voters: %w", engine.ErrNoAgreement, err)
	}
	began, patience := time.Now(), 5*p.plan.Lease // the first lease must pass before anybody has a lead
	for _, name := range slices.Sorted(maps.Keys(p.plan.Candidates)) {
		for !slices.ContainsFunc(p.nodes, func(n *node) bool { return n.holds(name) }) {
			if time.Since(began) > patience {
				return fmt.Errorf("%w on the leader of %s within %v: %s", engine.ErrNoAgreement, name, patience, first.trouble(ctx))
			}
			if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}

// trouble says what keeps the voters from deciding, as far as the node knows.
func (n *node) trouble(ctx context.Context) string {
	var answer httpapi.LeadsAnswer
	if err := n.ask(ctx, http.MethodGet, "/v1/leads", nil, &answer); err != nil {
		return err.Error()
	}
	var reasons []string
	for _, v := range answer.Voters {
		if v.Reason != "" {
			reasons = append(reasons, v.Name+": "+v.Reason)
		}
	}
	return cmp.Or(strings.Join(reasons, "; "), "all voters respond, but too slowly to grant a lease")
}
