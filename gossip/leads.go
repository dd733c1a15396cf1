package gossip

import (
	"cmp"
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/election"
	"heartbeat/gossip/internal/election/lead"
	"heartbeat/membership"
)

// LeadHolder is a member that has announced that it holds a lead. Term is its fencing token.
type LeadHolder struct {
	Lead, Node string
	Term       uint64
}

// LeadHolders returns the leaders according to gossip, sorted by lead and then by term, newest first. The result may be
// stale: use it for display, never for mutual exclusion.
func (n *Node) LeadHolders() []LeadHolder {
	var holders []LeadHolder
	for owner, slots := range n.Boards().All() {
		for _, s := range slots {
			if s.Kind != SlotLead {
				continue
			}
			if name, term, ok := election.ReadHolding(s.Body); ok {
				holders = append(holders, LeadHolder{name, owner, term})
			}
		}
	}
	slices.SortFunc(holders, func(a, b LeadHolder) int { return cmp.Or(cmp.Compare(a.Lead, b.Lead), cmp.Compare(b.Term, a.Term)) })
	return holders
}

// leaders maps each lead to its newest announced holder, unless that member has failed or left.
func (n *Node) leaders() map[string]string {
	leaders, view := map[string]string{}, n.View()
	for _, h := range slices.Backward(n.LeadHolders()) {
		if m, _ := view.Member(h.Node); m.State == membership.Alive || m.State == membership.Suspect {
			leaders[h.Lead] = h.Node
		}
	}
	return leaders
}

// HandOverLeads prepares the node to stop: it withdraws its candidates, acquires no more leads, and asks its leaders to
// hand over wherever another candidate can take over. A Raft leader then passes that role on. It returns the leads that
// were not released before ctx ended.
func (n *Node) HandOverLeads(ctx context.Context) (unreleased []string) {
	return n.election().HandOver(ctx)
}

// OpenVoter lets this node be a Raft voter for leader election, with its state in file. The directory must exist, and
// no other process may use the file. A node that was a voter resumes that role. If you call RecallBoard, call it first.
// After an error the node cannot vote; the error says what to do.
func (n *Node) OpenVoter(file string) error { return n.election().Open(election.File(file)) }

// VoteSetAside returns the name of another node whose voter OpenVoter has found and not used. It is empty if there is
// none, or if that vote is not missed: its node is alive, or is no longer a voter.
func (n *Node) VoteSetAside() string { return n.election().SetAside() }

func (n *Node) election() *election.Manager { return n.Component(election.Name).(*election.Manager) }

// BootstrapVoters creates the Raft group for leader election and waits until it is ready. Call it once per cluster,
// with 1, 3 or 5 members that have called OpenVoter. A zero lease selects the default of 10 s.
func (n *Node) BootstrapVoters(ctx context.Context, lease time.Duration, names ...string) error {
	return n.arrange(ctx, lead.Reconfiguration{Names: names, New: true, Lease: lease})
}

// SetVoters reconfigures the Raft voters. A majority of the current voters must be reachable.
func (n *Node) SetVoters(ctx context.Context, names ...string) error {
	return n.arrange(ctx, lead.Reconfiguration{Names: names})
}

func (n *Node) arrange(ctx context.Context, wish lead.Reconfiguration) error {
	ctx, end, err := n.detector.During(ctx)
	if err != nil {
		return err
	}
	defer end()
	wish.Names = slices.Clone(wish.Names)
	return n.election().Arrange(ctx, wish)
}
