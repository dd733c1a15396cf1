package gossip

import (
	"context"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// readmissionRounds of gossip suffice to send a change of the metadata.
const readmissionRounds = 8

// Stayed stands for a member that may have kept running in the result of LeavesAround.
const Stayed = joining.Stayed

// LeavesAround returns when other members left, relative to a node's own leave, given its views just before and after
// Leave. Save the result for ExpectLeaves.
func LeavesAround(before, after *membership.View) map[string]time.Duration {
	return joining.LeavesAround(before, after)
}

// ExpectLeaves precedes ExpectReadmission with the result of LeavesAround. Without it, nodes that have stopped together
// are readmitted only when all of them have returned, instead of most.
func (n *Node) ExpectLeaves(leaves map[string]time.Duration) {
	if last := n.expected.Load(); last != nil {
		last.leaves.Store(new(joining.Leaves(maps.Clone(leaves))))
	}
}

// ExpectReadmission follows ExpectStableView if the last run has left the cluster, or still awaited its readmission.
// Call it before the node joins. The node then counts toward no majority until it reaches most of the members that
// stayed, or all that can know of its leave. unaware names the members that had failed before that leave. Save the
// members just before Leave, or nodes that leave together each take the others for gone.
//
// Without it, nodes that leave and start again beyond a partition form a second majority.
func (n *Node) ExpectReadmission(unaware []string) {
	last := n.expected.Load()
	if last == nil || n.outdated(last) {
		return
	}
	unaware = slices.Clone(unaware)
	stable := slices.Clone(n.savedStableView(last))
	for _, m := range last.members {
		wasRunning := m.State == membership.Alive || m.State == membership.Suspect
		if wasRunning || last.nearbyLeaves().Together(m) { // it may have stayed, however new it was
			stable = append(stable, membership.StableHash(m.Name))
		}
	}
	last.stable.Store(&stable)
	n.advertiseReadmission(membership.MissesStayers)
	n.detector.Go(func(ctx context.Context) {
		for pause := n.cfg.GossipInterval; n.AwaitsReadmission() && wait.For(ctx, pause); {
			if !last.leavesFinal.Load() && n.mostReturned(last) && n.viewIsCurrent() {
				last.leavesFinal.Store(true)
			}
			n.correctRecords(last)
			earned := n.earnedReadmission(last, unaware)
			if earned == membership.MissesStayers || n.viewIsCurrent() {
				n.advertiseReadmission(earned)
			}
			if time.Since(n.detector.Started()) > aloneProbes*n.cfg.ProbeInterval {
				pause = n.cfg.ProbeInterval
			}
		}
		if !n.AwaitsReadmission() {
			last.leavesFinal.Store(true)
			n.correctRecords(last)
		}
	})
}

func (n *Node) mostReturned(last *lastRun) (most bool) {
	view := n.View()
	n.detector.Read(func(c *membership.Core) {
		most = last.nearbyLeaves().MostReturned(last.members, view, c.AwaitsReadmission)
	})
	return most
}

// correctRecords overrides restored records of the members that stopped together with this node: a failure once their
// leaves are final, and until then an older leave. Members without a record still get the usual time to return,
// unless this node keeps waiting: another one may have exited too early to hear of their leaves.
func (n *Node) correctRecords(last *lastRun) {
	overdue := n.AwaitsReadmission() && time.Since(n.detector.Started()) > aloneProbes*n.cfg.ProbeInterval/2
	early := overdue && last.leavesFinal.Load() && !last.restored.Load()
	corrections := slices.DeleteFunc(n.lacking(last), func(r membership.Record) bool {
		_, listed := n.View().Member(r.Name)
		return !listed && !early || !last.nearbyLeaves().Together(membership.Member{Name: r.Name})
	})
	if n.restore(corrections) {
		n.shareRecords()
	}
}

// AwaitsReadmission reports whether the next run needs ExpectReadmission even if this one does not leave.
func (n *Node) AwaitsReadmission() bool { return n.tags.Load().returning != membership.Readmitted }

func (n *Node) earnedReadmission(last *lastRun, unaware []string) (earned membership.Readmission) {
	absent := n.awaited(last, n.absent())
	n.inherit(last)
	n.detector.Sequence(func(c *membership.Core) { earned = c.Readmission(absent, unaware) })
	return earned
}

// advertiseReadmission does nothing once the node leaves, so that its next run finds the step that the others know.
func (n *Node) advertiseReadmission(step membership.Readmission) {
	n.turn.Lock()
	defer n.turn.Unlock()
	before := n.tags.Load()
	if before.returning == step || n.detector.Left() {
		return
	}
	tags, _ := n.encodeTags(before.tags, step) // they have been encoded before
	n.tags.Store(tags)
	_ = n.detector.Announce(readmissionRounds * n.cfg.GossipInterval) // gossip goes on after the timeout
	n.detector.Drain()
}

// encodeTags adds the step of a readmission to the metadata, unless the tags leave no room for it.
func (n *Node) encodeTags(tags map[string]string, returning membership.Readmission) (*localTags, error) {
	meta, err := wire.EncodeMeta(tags, n.life)
	if err != nil {
		return nil, err
	}
	if returning != membership.Readmitted {
		marked := map[string]string{membership.TagReturning: returning.Tag()}
		maps.Copy(marked, tags)
		fuller, _ := wire.EncodeMeta(marked, n.life)
		if _, life, _ := wire.DecodeMeta(fuller); life == n.life {
			meta = fuller
		}
	}
	return &localTags{tags: tags, meta: meta, returning: returning}, nil
}
