package swim

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// memberlist soon forgets a member that is gone, and then believes any node that still lists it, such as a resumed
// virtual machine. A tombstone names the process that left, or was forced out or pruned. Only another process, a newer
// incarnation or a direct answer revives the member. Records name that process too.

const (
	answerLasts      = 5 * time.Minute
	maxSpreadRecords = 8 // waiting to be gossiped; state exchanges carry the rest
)

// UpdateTombstone follows an operator's orders, and the end of a member's retention. Call it in Hooks.OnChange.
func (d *Detector) UpdateTombstone(c membership.Change) {
	m, retention := c.Member, d.cfg.ForgetFailed
	if m.State == membership.Left {
		retention = d.cfg.ForgetLeft
	}
	if m.Ephemeral() {
		retention = min(retention, membership.EphemeralRetention)
	}
	switch removed := c.Kind == membership.ChangeRemoved; {
	case removed && c.At.Sub(m.Since) >= retention:
		d.table.Departed.Remove(m.Name)
	case removed, m.ForcedOut:
		d.table.Departed.Add(m.Name, peers.Tombstone{Life: d.lifeOf(m.Name), Addr: m.Addr})
	}
}

func (d *Detector) lifeOf(name string) uint32 { return d.table.Lives([]string{name})[name] }

var errDeparted = errors.New("that process has left or was forced out, and has not answered since")

// checkRevival rejects an alive message that a tombstone contradicts, and asks the member itself. It does not block.
func (d *Detector) checkRevival(m *memberlist.Node) error {
	stone, member := d.table.Departed.Get(m.Name), membership.Member{Name: m.Name, Addr: peers.PeerAddr(m)}
	switch {
	case stone.Life == 0, stone.Life != d.hooks.Identify(m).Life, time.Since(stone.Answered) < answerLasts:
		return nil
	case stone.Addr.IsValid() && stone.Addr != member.Addr, !d.table.Unguarded(m.Name, d.cfg.GossipToTheDeadTime):
		return nil
	case d.table.Departed.BeginPing(m.Name):
		d.Go(func(ctx context.Context) {
			defer d.table.Departed.EndPing(member.Name)
			_, answers := d.Ping(ctx, member, d.cfg.ProbeTimeout)
			if answers || d.PingTCP(ctx, member, d.cfg.ProbeTimeout) {
				d.table.Departed.Revive(member.Name)
				d.reconcile(membership.Target{Name: member.Name, Addr: member.Addr})
			}
		})
	}
	return errDeparted
}

// noteDeparture takes another node's record of a process that has left, or was forced out or pruned.
func (d *Detector) noteDeparture(r wire.Record) {
	addr, held := d.table.AddressOf(r.Name)
	switch {
	case r.Name == d.cfg.Name:
	case !held:
		d.table.Departed.Add(r.Name, peers.Tombstone{Life: r.Life, Addr: r.Addr})
	case r.ForcedOut, r.Pruned: // it may be running, so it has to fail here first
	case addr == r.Addr && r.Life == d.lifeOf(r.Name): // this node has missed the leave
		d.tap.TellEngine(wire.EncodeDead(r.Name, r.Name, max(r.Incarnation, 1)))
	}
}

// missedDeparture reports whether this node has the process of such a record as failed. Its side of a partition then
// has too, and no digest shows that difference.
func (d *Detector) missedDeparture(view *membership.View, r wire.Record) bool {
	m, _ := view.Member(r.Name)
	return m.State == membership.Failed && m.Incarnation <= r.Incarnation && r.Life == d.lifeOf(r.Name)
}

// spreadRecord gossips a record once. Earlier releases ignore it.
func (d *Detector) spreadRecord(r wire.Record) {
	id := fnv.New64a()
	fmt.Fprintln(id, r.Name, r.Life, r.Incarnation, r.Pruned)
	if d.outbox.Knows(id.Sum64()) || d.PendingOrders() >= maxSpreadRecords {
		return
	}
	message, err := wire.Encode(&wire.StateSync{Records: []wire.Record{r}})
	if err == nil && len(message) <= d.cfg.UDPBufferSize/2 {
		d.outbox.Relay(id.Sum64(), message)
	}
}
