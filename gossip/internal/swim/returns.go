package swim

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// A member that has left does not count toward the majority, so no node may keep listing it as left once it has
// returned. Gossip normally sees to that. This file covers the nodes that gossip does not reach.

// returnFetches are the probe intervals before each exchange of fetchReturns. The peer may not suspect anybody yet.
var returnFetches = []time.Duration{1, 2, 3, 4, 8}

// confirmReturn follows a join whose peer lists this node as gone. memberlist refutes that by UDP alone, so without UDP
// it takes a second exchange. It does not block.
func (d *Detector) confirmReturn(others []*memberlist.Node) {
	listedAsGone := slices.ContainsFunc(others, func(m *memberlist.Node) bool {
		_, up := UpAt(m)
		return m.Name == d.cfg.Name && !up
	})
	if !listedAsGone || !d.Joining() || d.cfg.Verdicts == nil {
		return
	}
	d.Go(func(ctx context.Context) {
		if !wait.For(ctx, d.cfg.GossipInterval) { // memberlist merges the list meanwhile
			return
		}
		for _, m := range random.Some(d.Others(), 1) {
			if _, answered := d.Ping(ctx, m, d.cfg.ProbeTimeout); !answered && !d.Left() {
				d.reconcile(membership.Target{Name: m.Name, Addr: m.Addr})
			}
		}
	})
}

// undoOldLeaves handles members that have restarted together, and met each other before any node that knows of their
// leaves. Their incarnations are still low, so memberlist applies a peer's old leave to the new process, and tells that
// process nothing. An exchange makes it refute. It does not block.
func (d *Detector) undoOldLeaves(others []*memberlist.Node) {
	var restarted []membership.Target
	for _, m := range others {
		if m.State != memberlist.StateLeft || m.Name == d.cfg.Name {
			continue
		}
		if addr, held := d.table.AddressOf(m.Name); held && d.lifeOf(m.Name) != d.hooks.Identify(m).Life {
			restarted = append(restarted, membership.Target{Name: m.Name, Addr: addr})
		}
	}
	if len(restarted) == 0 || !d.newcomer() || d.cfg.Verdicts == nil {
		return
	}
	d.Go(func(ctx context.Context) {
		wait.For(ctx, d.cfg.GossipInterval) // memberlist merges the list meanwhile
		for _, t := range restarted {
			if !d.Holds(t.Name) && !d.Left() {
				_ = pacedExchanges{d}.Exchange(t.Addr) // if it fails, the member has probably stopped again
			}
		}
	})
}

// fetchReturns runs when this node is no longer cut off. Members may have returned meanwhile, and be out of reach now.
// No digest shows that difference, so the node exchanges state if its majority depends on it. It does not block.
func (d *Detector) fetchReturns() {
	if d.cfg.Verdicts == nil || !d.fetching.CompareAndSwap(false, true) {
		return
	}
	d.Go(func(ctx context.Context) {
		defer d.fetching.Store(false)
		for _, intervals := range returnFetches {
			if !wait.For(ctx, intervals*d.cfg.ProbeInterval) || d.Left() {
				return
			}
			if !dependsOnLeaves(d.View()) {
				continue
			}
			alive := slices.DeleteFunc(d.Others(), func(m membership.Member) bool { return m.State != membership.Alive })
			for _, m := range random.Some(alive, 1) {
				_ = pacedExchanges{d}.Exchange(m.Addr) // the next one makes up for a failure
			}
		}
	})
}

// dependsOnLeaves reports whether the alive members would be no majority if those that have stopped still counted.
func dependsOnLeaves(view *membership.View) bool {
	count := make(map[membership.State]int)
	for m := range view.All() {
		if !m.Ephemeral() && !m.ForcedOut {
			count[m.State]++
		}
	}
	stopped, lost := count[membership.Left], count[membership.Suspect]+count[membership.Failed]
	return stopped > 0 && count[membership.Alive] <= stopped+lost
}

// noteMissedReturn takes a peer's suspect for failed if it is a later process of a member that has left. The peer's
// verdict would come too late, because a minority is slow to reach one.
func (d *Detector) noteMissedReturn(view *membership.View, entry *memberlist.Node, incarnation uint32) {
	m, _ := view.Member(entry.Name)
	later := incarnation > m.Incarnation && d.otherProcess(entry)
	if m.State == membership.Left && later {
		d.inbox.Offer(membership.Record{Name: m.Name, Incarnation: incarnation, State: membership.Failed})
	}
}
