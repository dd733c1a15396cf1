package gossip

import (
	"context"
	"net/netip"
	"time"
)

// Displaced returns a channel that is closed when the node has left its cluster because the owner of its name has
// returned. That happens only to a node that got ErrNameConflict while the owner ran, and joined in its absence.
// It is also closed when the node finds that it was declared failed and replaced by another host. That node must not
// call Leave, which members would apply to its replacement.
// Info.Refusal then names the owner, and the node can only be closed.
func (n *Node) Displaced() <-chan struct{} { return n.displaced }

// yieldHandOver bounds how long this node's leads keep the owner waiting.
const yieldHandOver = 5 * time.Second

func (n *Node) yieldName(ctx context.Context, owner netip.AddrPort) {
	defer close(n.displaced)
	n.cfg.Logger.Error().Stringer("owner", owner).Msg("the owner of this node's name has returned; leaving the cluster")
	handOver, cancel := context.WithTimeout(ctx, yieldHandOver)
	defer cancel()
	n.HandOverLeads(handOver)
	if err := n.Leave(ctx); err != nil {
		n.cfg.Logger.Warn().Err(err).Msg("other members did not confirm the leave")
	}
	n.joins.Refuse(n.joins.NameConflict(owner))
	// This makes the owner a member before a restart of this node could take the name. Only the owner's half succeeds.
	_ = n.detector.Join(owner.String())
}

func (n *Node) replacedBy(successor netip.AddrPort) {
	n.cfg.Logger.Error().Stringer("successor", successor).Msg("another host has replaced this node in the cluster")
	n.joins.Refuse(n.joins.NameConflict(successor))
	close(n.displaced)
}
