package gossip

import (
	"context"

	"heartbeat/gossip/internal/swim"
	"heartbeat/membership"
)

// Converge makes the nodes one cluster without sending a packet, as if they had joined and all gossip had died down.
// It is for simulations and tests, in which joining takes most of the CPU time. Every node must have just started on
// a Config.Transport. After an error the nodes may know only some of the others.
func Converge(ctx context.Context, nodes []*Node) error {
	detectors := make([]*swim.Detector, len(nodes))
	for i, n := range nodes {
		detectors[i] = n.detector
	}
	return swim.Converge(ctx, detectors)
}

// DiscardHistory frees the node's buffered events and its journal. A watcher that is behind gets a notice with
// Event.Lost set. After Converge, this history takes more memory than the member tables of a few hundred nodes.
func (n *Node) DiscardHistory() {
	n.detector.Read(func(c *membership.Core) {
		c.ClearJournal()
		n.events.Discard()
		n.optIn.Discard()
	})
}
