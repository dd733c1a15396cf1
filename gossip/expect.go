package gossip

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/joining"
	"heartbeat/membership"
)

const (
	// returnProbes is how many probe intervals the members of the last run get to come back.
	returnProbes = 30
	// aloneProbes is how many probe intervals a restarted node may need to find its running peers.
	aloneProbes = 10
	// sharePeers is how many members a node exchanges state with after it has restored records.
	sharePeers = 8
	// saveLag exceeds the time by which a saved member list trails the cluster.
	saveLag = 10 * time.Second
	// savedPrecision is that of its times. A member that some node listed any later than its leave may have returned,
	// and must count as failed: as left, it could be a second majority that nobody looks for.
	savedPrecision = time.Second
)

type lastRun struct {
	members  []membership.Member
	asOf     time.Time
	stable   atomic.Pointer[[]uint32]
	seeds    atomic.Pointer[[]string] // of this run
	met      atomic.Bool              // this run has found its cluster; see awaitRest
	restored atomic.Bool
	// leaves are final once most members have returned.
	leaves      atomic.Pointer[joining.Leaves]
	leavesFinal atomic.Bool

	hasBoards atomic.Bool // of departed members, whose instances take a moment to appear
}

// Expect gives the node the member list of its last run, which was current at asOf. Without it, a cluster whose nodes
// all restart forgets the hosts that stay down.
//
// The node reports absent members as the problem member_missing until about 30 probe intervals after it has met
// another member. Then it records them as failed, or as left if they had left, and closes the returned channel. It
// ignores the list if the others may have forgotten a leave since asOf, or if it has joined a cluster with none of its
// members, unless the seeds given to Rejoin still have the address of one.
func (n *Node) Expect(members []membership.Member, asOf time.Time) (done <-chan struct{}) {
	last := &lastRun{members: slices.Clone(members), asOf: asOf}
	n.expected.Store(last)
	finished := make(chan struct{})
	n.detector.Go(func(ctx context.Context) {
		if !n.awaitPeer(ctx, last) {
			return
		}
		n.boards.Met()
		n.detector.Go(func(ctx context.Context) { n.awaitRest(ctx, last) })
		// The jitter lets most nodes of a large cluster get the records from a few.
		pause := n.cfg.ProbeInterval + rand.N(3*n.cfg.ProbeInterval)/returnProbes
		n.inherit(last)
		for range returnProbes {
			if !wait.For(ctx, pause) {
				return
			}
			absent := n.absent() // not before the first pause, in which the first peer's list is merged
			n.inherit(last)
			n.await(last, absent)
		}
		if n.restore(n.absent()) {
			n.shareRecords()
		}
		n.inherit(last)
		n.await(last, nil)
		last.restored.Store(true)
		close(finished)
	})
	return finished
}

// awaitPeer reports whether another member is alive before ctx ends. A node that stays alone counts as isolated.
func (n *Node) awaitPeer(ctx context.Context, last *lastRun) bool {
	period := aloneProbes * n.cfg.ProbeInterval
	due := time.Now().Add(period)
	for events := n.Watch(0); n.View().Count(membership.Alive) < 2; {
		until, cancel := context.WithDeadline(ctx, due)
		_, err := events.Next(until)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			n.restoreBoardOwners()
			n.inherit(last)
			n.await(last, n.absent())
			due = time.Now().Add(period)
		} else if err != nil {
			return false
		}
	}
	return true
}

// awaitRest waits briefly for news of each member that was running. The first peer may have just restarted too, and
// know as little as this node.
func (n *Node) awaitRest(ctx context.Context, last *lastRun) {
	defer last.met.Store(true)
	if !wait.For(ctx, n.cfg.GossipInterval/2) { // for the first peer's list to be merged
		return
	}
	late, deadline := n.unheardOf(last), n.detector.Started().Add(aloneProbes*n.cfg.ProbeInterval)
	for len(n.unheardOf(last)) > 0 && time.Now().Before(deadline) {
		if !wait.For(ctx, n.cfg.GossipInterval) {
			return
		}
	}
	if n.restoreBoardOwners() {
		n.inherit(last)
		n.shareRecords()
	}
	for _, name := range random.Some(late, len(late)) {
		if m, _ := n.View().Member(name); m.State == membership.Alive {
			n.boards.AskAgain(m.Addr)
			return
		}
	}
}

// unheardOf names the members that were running at the end of the last run, and that the view lacks.
func (n *Node) unheardOf(last *lastRun) (names []string) {
	absent, view := map[string]bool{}, n.View()
	for _, r := range n.absent() {
		absent[r.Name] = true
	}
	for _, m := range last.members {
		if _, known := view.Member(m.Name); !known && absent[m.Name] && m.State == membership.Alive {
			names = append(names, m.Name)
		}
	}
	return names
}

// StableView identifies the members among which this node counts its majority. Save it with the list for Expect.
func (n *Node) StableView() (view []uint32) {
	if last := n.expected.Load(); last != nil && (!last.restored.Load() || n.AwaitsReadmission()) {
		view = slices.Clone(n.savedStableView(last))
	}
	n.detector.Read(func(c *membership.Core) { view = append(view, c.Stable()...) })
	slices.Sort(view)
	return slices.Compact(view)
}

// ExpectStableView follows Expect with the StableView of the last run. Without it, nodes that restart on the smaller
// side of a partition take that side for the whole cluster.
func (n *Node) ExpectStableView(view []uint32) {
	if last := n.expected.Load(); last != nil {
		last.stable.Store(new(slices.Clone(view)))
	}
}

// Departures identifies the process of each member that has left or was pruned. Save it with the list for Expect.
func (n *Node) Departures() map[string]uint32 { return n.detector.Departures() }

// ExpectDepartures follows Expect with the Departures of the last run. Without it, a node that was paused while all
// others restarted revives the members that left, failed or were pruned meanwhile.
func (n *Node) ExpectDepartures(processes map[string]uint32) {
	last := n.expected.Load()
	if last == nil || n.outdated(last) {
		return
	}
	pruned := maps.Clone(processes)
	for _, m := range last.members {
		delete(pruned, m.Name)
		switch m.State {
		case membership.Left:
			n.detector.RestoreDeparture(m, processes[m.Name])
		case membership.Failed: // without its process, because this node may have been the one that was cut off
			n.detector.RestoreDeparture(m, 0)
		}
	}
	for name, process := range pruned {
		if name != n.cfg.Name {
			n.detector.RestoreDeparture(membership.Member{Name: name}, process)
		}
	}
}

func (n *Node) savedStableView(last *lastRun) []uint32 {
	if view := last.stable.Load(); view != nil && !n.outdated(last) {
		return *view
	}
	return nil
}

// inherit applies the saved stable view to the members that are known by now.
func (n *Node) inherit(last *lastRun) {
	inherited := membership.Inherited{Stable: n.savedStableView(last)}
	if len(inherited.Stable) == 0 {
		return
	}
	for _, m := range last.members {
		if m.State == membership.Left && !m.ForcedOut {
			inherited.Stopped = append(inherited.Stopped, m.Name)
		}
	}
	n.detector.Tell(inherited)
	n.detector.Drain()
}

// await counts absent members as unreachable before they are recorded as failed.
func (n *Node) await(last *lastRun, absent []membership.Record) {
	n.detector.Tell(n.awaited(last, absent))
}

func (n *Node) awaited(last *lastRun, absent []membership.Record) membership.Awaited {
	awaited := membership.Awaited{Stable: n.savedStableView(last)}
	for _, r := range absent {
		if r.State == membership.Failed {
			awaited.Names = append(awaited.Names, r.Name)
		}
	}
	return awaited
}

// restore adds records to the view, and reports whether there were any.
func (n *Node) restore(records []membership.Record) bool {
	for _, r := range records {
		n.detector.Tell(r)
	}
	n.detector.Drain()
	return len(records) > 0
}

// restoreBoardOwners restores the records of the absent members whose gossiped state this node has saved. They were
// already gone in the last run, and their instances must not be missing while the others get time to return.
func (n *Node) restoreBoardOwners() bool {
	owners := n.boards.RecalledOwners()
	return n.restore(slices.DeleteFunc(n.absent(), func(r membership.Record) bool { return !owners[r.Name] }))
}

// shareRecords follows a restore. Gossip does not carry records, and nodes that stopped at different times have
// different ones.
func (n *Node) shareRecords() {
	n.detector.Go(func(context.Context) {
		for _, peer := range random.Some(n.detector.Others(), sharePeers) {
			_ = n.detector.Exchange(peer.Addr) // the periodic exchange makes up for a failed one
		}
	})
}

// unseen names the members of the last run that this run has not seen alive, and that may still be running somewhere.
func (n *Node) unseen() (names []string) {
	last := n.expected.Load()
	if last == nil {
		return nil
	}
	absent, view := map[string]bool{}, n.View()
	for _, r := range n.absent() {
		absent[r.Name] = !r.ForcedOut
	}
	for _, m := range last.members {
		known, ok := view.Member(m.Name)
		gone := known.State == membership.Failed || known.State == membership.Left && !known.ForcedOut
		if !ok && absent[m.Name] || gone && !known.Ephemeral() && known.Since.Before(n.detector.Started()) {
			names = append(names, m.Name)
		}
	}
	return names
}

// seeksFormerMembers reports whether the node still waits for members of its last run. Finding some does not end that,
// or the groups that stopped and started together would stay apart.
func (n *Node) seeksFormerMembers() bool { return n.detector.Held() == 1 || len(n.absent()) > 0 }

// RestartWaitIsOver reports whether the node has run for the 30 probe intervals that a restarted one waits for its
// cluster. A former member that is still alone should then serve what it can verify, as an isolated one does.
func (n *Node) RestartWaitIsOver() bool {
	return time.Since(n.detector.Started()) > returnProbes*n.cfg.ProbeInterval
}

// awaitsCluster reports whether the node has just restarted and its running peers have yet to find it. An empty list
// of services would be wrong then.
func (n *Node) awaitsCluster() bool {
	last := n.expected.Load()
	if last == nil || n.RestartWaitIsOver() || last.met.Load() || n.outdated(last) {
		return false
	}
	return last.hadPeers() || last.hasBoards.Load() && time.Since(n.detector.Started()) < n.cfg.ProbeInterval
}

func (last *lastRun) nearbyLeaves() joining.Leaves {
	return *cmp.Or(last.leaves.Load(), new(joining.Leaves))
}

func (last *lastRun) hadPeers() bool {
	return slices.ContainsFunc(last.members, func(m membership.Member) bool { return m.State == membership.Alive })
}

// missesNobody reports whether a restarted node knows that each former member runs or has left.
func (n *Node) missesNobody() bool {
	last := n.expected.Load()
	if last == nil || n.outdated(last) || !n.RestartWaitIsOver() || n.AwaitsReadmission() {
		return false
	}
	failed := func(r membership.Record) bool { return r.State == membership.Failed }
	return !slices.ContainsFunc(n.absent(), failed) && n.View().Count(membership.Failed) == 0
}

// mayReturn is unseen with the ephemeral members of the last run that a running node would still remember.
func (n *Node) mayReturn() []string {
	names, last := n.unseen(), n.expected.Load()
	if last == nil {
		return names
	}
	for _, m := range last.members {
		since := last.asOf
		if !m.Since.IsZero() && (m.State == membership.Failed || m.State == membership.Left) {
			since = m.Since
		}
		_, listed := n.View().Member(m.Name)
		if m.Ephemeral() && !listed && !m.ForcedOut && time.Since(since) < membership.EphemeralRetention {
			names = append(names, m.Name)
		}
	}
	return names
}

// outdated leaves a margin, because nodes stop sharing a record a little before they forget it.
func (n *Node) outdated(last *lastRun) bool {
	return time.Since(last.asOf) > min(n.cfg.ForgetFailed, n.cfg.ForgetLeft)*7/8
}

// absent returns the records that the cluster lacks about the members of the last run.
func (n *Node) absent() []membership.Record {
	last := n.expected.Load()
	if last == nil || last.restored.Load() || n.outdated(last) {
		return nil
	}
	return n.lacking(last)
}

// lacking is absent that also works after the records have been restored.
func (n *Node) lacking(last *lastRun) (absent []membership.Record) {
	view := n.View()
	sameCluster := view.Count(membership.Alive) == 1
	pruned := map[string]bool{}
	for _, r := range n.detector.Records() {
		pruned[r.Name] = r.Pruned
	}
	for _, m := range last.members {
		known, ok := view.Member(m.Name)
		sameCluster = sameCluster || ok && !known.Local
		if m.Ephemeral() {
			continue
		}
		if last.nearbyLeaves().Together(m) {
			m.State = membership.Failed
			if last.leavesFinal.Load() {
				m.State = membership.Left
			}
		}
		// Incarnations start again with the cluster, so the record has none.
		r := membership.Record{Name: m.Name, Addr: m.Addr, State: membership.Failed, By: n.cfg.Name}
		since, retention := last.asOf, n.cfg.ForgetFailed
		if m.State == membership.Left {
			r.State, r.ForcedOut, retention = membership.Left, m.ForcedOut, n.cfg.ForgetLeft
		}
		listedLater := m.Since.After(since) // asOf is that of the list's oldest entry
		if m.State == r.State && !m.Since.IsZero() || listedLater {
			since = m.Since
		}
		// Another node may have restored an older state. Left overrides failed, except at a higher incarnation.
		switch restored := known.Incarnation == 0; {
		case !ok:
		case (restored || r.ForcedOut) && known.State == membership.Failed && r.State == membership.Left:
			if outlastsLeave(known.Since, since, r.ForcedOut) {
				continue
			}
			r.Incarnation = known.Incarnation // this node may have crashed before its order reached anyone
		case restored && known.State == membership.Left && r.State != known.State:
			if !outlastsLeave(since, known.Since, known.ForcedOut) {
				continue
			}
			r.Incarnation = 1
		default:
			continue
		}
		if r.Age = time.Since(since); r.Age < retention*7/8 && !pruned[m.Name] {
			absent = append(absent, r)
		}
	}
	if !sameCluster && !last.amongSeeds(view) {
		return nil
	}
	return absent
}

// outlastsLeave reports whether a member that one node listed until that time may have returned from the leave that
// another node saved. An operator's order is not doubted so soon.
func outlastsLeave(listed, left time.Time, forced bool) bool {
	if forced {
		return listed.Sub(left) > saveLag
	}
	return listed.Sub(left) > savedPrecision
}

// amongSeeds reports whether a member of the last run is still a seed, and no stranger has taken the place of one. The
// strangers in the view are then newcomers to the same cluster.
func (last *lastRun) amongSeeds(view *membership.View) (found bool) {
	seeds := last.seeds.Load()
	if seeds == nil {
		return false
	}
	taken := map[netip.AddrPort]bool{}
	for m := range view.All() {
		taken[m.Addr] = true
	}
	for _, m := range last.members {
		if taken[m.Addr] {
			return false
		}
		found = found || slices.Contains(*seeds, m.Addr.String()) || slices.Contains(*seeds, m.Addr.Addr().String())
	}
	return found
}
