package swim

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// memberlist skips the suspects in a seed's list, and no record names them. A node that joins beside a paused member
// would not know of it or its services. So the seed adds their incarnations, and the newcomer starts with its suspicions.

// maxAdopted bounds the suspicions that a node takes on if it joins during a mass failure.
const maxAdopted = 16

func nameHash(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// newcomer reports whether this node is joining, or has just restarted and may be found by its cluster.
func (d *Detector) newcomer() bool { return d.Joining() || time.Since(d.started) < bootTime }

// suspects returns wire.StateSync.Suspects.
func (d *Detector) suspects() map[uint32]uint32 {
	view, suspects := d.View(), map[uint32]uint32{}
	if view.Count(membership.Suspect) == 0 {
		return nil
	}
	for m := range view.All() {
		if m.State == membership.Suspect && len(suspects) < maxAdopted {
			suspects[nameHash(m.Name)] = max(m.Incarnation, firstIncarnation)
		}
	}
	return suspects
}

// noteSkipped keeps the entries that memberlist is about to skip, until the rest of the exchange is merged.
func (d *Detector) noteSkipped(others []*memberlist.Node) {
	fetching := d.fetching.Load()
	if !d.newcomer() && !fetching {
		return
	}
	var skipped []*memberlist.Node
	for _, m := range others {
		// The peer's core may hold a failure back, or suspect a member that its memberlist still has as alive.
		accused := m.State == memberlist.StateSuspect || m.State == memberlist.StateDead
		if accused || fetching && d.otherProcess(m) {
			skipped = append(skipped, m)
		}
	}
	if len(skipped) > 0 {
		d.skipped.Store(&skipped)
	}
}

// adoptSuspects adds the peer's suspects that this node has never heard of.
func (d *Detector) adoptSuspects(suspects map[uint32]uint32) {
	if len(suspects) == 0 || !d.running.Load() {
		return
	}
	skipped, view := d.skipped.Swap(nil), d.View()
	if skipped == nil {
		return
	}
	if d.fetching.Load() {
		for _, m := range *skipped {
			d.noteMissedReturn(view, m, suspects[nameHash(m.Name)])
		}
	}
	unknown := slices.DeleteFunc(*skipped, func(m *memberlist.Node) bool {
		_, known := view.Member(m.Name)
		return known || d.table.Holds(m.Name) || suspects[nameHash(m.Name)] == 0
	})
	for _, m := range unknown[:min(len(unknown), maxAdopted)] {
		if !d.restoreFailure(m.Name) {
			d.adoptSuspect(m, suspects[nameHash(m.Name)])
		}
	}
}

func (d *Detector) adoptSuspect(m *memberlist.Node, incarnation uint32) {
	alive, err := peers.EncodeAlive(m, incarnation)
	if err != nil {
		return
	}
	// The suspicion replaces the alive message in memberlist's gossip queue.
	d.tap.TellEngine(wire.EncodeCompound([][]byte{alive, wire.EncodeSuspect(m.Name, d.cfg.Name, incarnation)}))
	for pause := time.Millisecond; !d.table.Holds(m.Name); pause *= 2 {
		if pause > d.cfg.GossipInterval || !wait.For(d.ctx, pause) {
			return // it was not admitted
		}
	}
	d.list.NumMembers() // takes memberlist's lock, so the join has been reported
	d.table.Suspect(m.Name, incarnation)
	d.inbox.Put(membership.Accused{
		Subject: m.Name, Incarnation: incarnation, Accuser: d.cfg.Name, Source: membership.SourceOutbound,
	})
}
