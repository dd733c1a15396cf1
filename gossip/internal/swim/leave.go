package swim

import (
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// thinGossip is the largest cluster in which memberlist repeats a message only RetransmitMult times.
const thinGossip = 9

// RepeatLeave follows Leave, and sends it to each member of a small cluster. Gossip misses one too often there, which
// would then learn of a stop later than of a crash.
func (d *Detector) RepeatLeave() {
	if others := d.Others(); len(others) <= thinGossip {
		d.sendLeave(others)
	}
}

// TellLeavers sends this node's leave to members that have just left. Gossip skips them, but they may still be running,
// and would wait for this node after their restart.
func (d *Detector) TellLeavers() {
	var leavers []membership.Member
	view := d.View()
	for m := range view.All() {
		if m.State == membership.Left && !m.Local && time.Since(m.Since) < time.Second {
			leavers = append(leavers, m)
		}
	}
	if view.Self().State != membership.Left { // memberlist would refute it
		return
	}
	d.sendLeave(random.Some(leavers, thinGossip))
	if view.Count(membership.Left) == view.Len() {
		_ = peers.DropBroadcasts(d.list) // or Leave waits until its timeout for a member to gossip to
	}
}

func (d *Detector) sendLeave(to []membership.Member) {
	incarnation := d.View().Self().Incarnation // the peer table forgets it with the leave
	leave := wire.EncodeDead(d.cfg.Name, d.cfg.Name, max(incarnation, firstIncarnation))
	for _, m := range to {
		d.Send(m.Addr, leave)
	}
}
