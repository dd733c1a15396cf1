package gossip

import (
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// returnProbes is how many probe intervals the members of the last run get to come back.
const returnProbes = 30

type lastRun struct {
	members []membership.Member
	asOf    time.Time
}

// Expect gives the node the member list of its last run, which was current at asOf. Without it, a cluster whose nodes
// all restart forgets the hosts that stay down.
//
// Once the node has met another member, it waits 30 probe intervals and reports the absent ones as the problem
// member_missing. Then it records them as failed, or as left if they had left, and closes the returned channel. It
// records nothing if it finds no member of the list, or if the others may have forgotten a leave since asOf.
func (n *Node) Expect(members []membership.Member, asOf time.Time) (done <-chan struct{}) {
	n.expected.Store(&lastRun{slices.Clone(members), asOf})
	finished := make(chan struct{})
	n.goOn(func(ctx context.Context) {
		for events := n.Watch(0); n.View().Count(membership.Alive) < 2; {
			if _, err := events.Next(ctx); err != nil {
				return
			}
		}
		if wait.For(ctx, returnProbes*n.cfg.ProbeInterval); ctx.Err() != nil {
			return
		}
		for _, r := range n.absent() {
			n.inbox.Put(r)
		}
		n.drain()
		n.expected.Store(nil)
		close(finished)
	})
	return finished
}

// missing names the absent members that may still return.
func (n *Node) missing() (names []string) {
	for _, r := range n.absent() {
		if !r.ForcedOut {
			names = append(names, r.Name)
		}
	}
	return names
}

// absent returns records for the members of the last run that the cluster knows nothing about.
func (n *Node) absent() (absent []membership.Record) {
	last := n.expected.Load()
	// Nodes stop sharing a record a little before they forget it.
	if last == nil || time.Since(last.asOf) > min(n.cfg.ForgetFailed, n.cfg.ForgetLeft)*7/8 {
		return nil
	}
	view, sameCluster := n.View(), false
	pruned := map[string]bool{}
	n.mu.Lock()
	for _, r := range n.core.Records(time.Now()) {
		pruned[r.Name] = r.Pruned
	}
	n.mu.Unlock()
	for _, m := range last.members {
		known, ok := view.Member(m.Name)
		sameCluster = sameCluster || ok && !known.Local
		// A node that stopped before the member left has recorded it as failed.
		corrects := m.State == membership.Left && known.State == membership.Failed && known.Incarnation == 0
		if ok && !corrects || pruned[m.Name] {
			continue
		}
		// Incarnations start again with the cluster, so the record has none.
		r := membership.Record{Name: m.Name, Addr: m.Addr, State: membership.Failed, By: n.cfg.Name}
		r.Age = time.Since(last.asOf)
		retention := n.cfg.ForgetFailed
		if m.State == membership.Left {
			r.State, r.ForcedOut, retention = membership.Left, m.ForcedOut, n.cfg.ForgetLeft
		}
		if m.State == r.State && !m.Since.IsZero() {
			r.Age = time.Since(m.Since)
		}
		if r.Age < retention*7/8 {
			absent = append(absent, r)
		}
	}
	if !sameCluster {
		return nil
	}
	return absent
}
