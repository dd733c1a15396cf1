package swim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// firstIncarnation is the incarnation of a node that has just started on a caller's Transport.
const firstIncarnation = 1

// Converge makes new detectors one cluster without sending a packet. They must not run on Config.Sockets.
func Converge(ctx context.Context, nodes []*Detector) error {
	members := make([]memberlist.Node, len(nodes))
	for i, d := range nodes {
		if d.cfg.Sockets != nil || d.table.Size() != 1 {
			return fmt.Errorf("cannot converge %s: it must be a new node on a Config.Transport; use Join", d.cfg.Name)
		}
		members[i] = *d.list.LocalNode()
	}
	// The tables are sorted by name, and appending to them is cheapest.
	slices.SortFunc(members, func(a, b memberlist.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, d := range nodes {
		if err := d.preload(members); err != nil {
			return fmt.Errorf("cannot converge %s: %w", d.cfg.Name, err)
		}
		d.ReleaseInbound()
		if !wait.For(ctx, time.Nanosecond) { // a simulation collects garbage only when virtual time advances
			return context.Cause(ctx)
		}
	}
	return nil
}

// preload adds the members to this node's tables and discards the node's own announcement.
func (d *Detector) preload(members []memberlist.Node) error {
	for batch := range slices.Chunk(members, 256) { // the inbox keeps the capacity of its largest batch
		if err := peers.Preload(d.list, batch, firstIncarnation); err != nil {
			return err
		}
		for i := range batch { // memberlist reports no incarnations; the tap would have read them from gossip
			m := &batch[i]
			d.table.Alive(m.Name, firstIncarnation, peers.AddrOf(m))
			d.inbox.Put(membership.Refuted{Subject: m.Name, Incarnation: firstIncarnation})
		}
		d.Drain()
	}
	return peers.DropBroadcasts(d.list)
}
