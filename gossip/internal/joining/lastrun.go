package joining

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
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
	leaves      atomic.Pointer[Leaves]
	leavesFinal atomic.Bool

	hasBoards atomic.Bool // of departed members, whose instances take a moment to appear
}

// Remember stores the members of the last run, without waiting for them.
func (j *Joiner) Remember(members []membership.Member, asOf time.Time) {
	j.expected.Store(&lastRun{members: slices.Clone(members), asOf: asOf})
}

// Expect is gossip.Node.Expect.
func (j *Joiner) Expect(members []membership.Member, asOf time.Time) (done <-chan struct{}) {
	j.Remember(members, asOf)
	last := j.expected.Load()
	finished := make(chan struct{})
	j.detector.Go(func(ctx context.Context) {
		if !j.awaitPeer(ctx, last) {
			return
		}
		j.boards.Met()
		j.detector.Go(func(ctx context.Context) { j.awaitRest(ctx, last) })
		// The jitter lets most nodes of a large cluster get the records from a few.
		pause := j.cfg.ProbeInterval + rand.N(3*j.cfg.ProbeInterval)/returnProbes
		j.inherit(last)
		for range returnProbes {
			if !wait.For(ctx, pause) {
				return
			}
			absent := j.Absent() // not before the first pause, in which the first peer's list is merged
			j.inherit(last)
			j.await(last, absent)
		}
		if j.Restore(j.Absent()) {
			j.ShareRecords()
		}
		j.inherit(last)
		j.await(last, nil)
		last.restored.Store(true)
		close(finished)
	})
	return finished
}

// awaitPeer reports whether another member is alive before ctx ends. A node that stays alone counts as isolated.
func (j *Joiner) awaitPeer(ctx context.Context, last *lastRun) bool {
	period := aloneProbes * j.cfg.ProbeInterval
	due := time.Now().Add(period)
	for j.detector.View().Count(membership.Alive) < 2 {
		select {
		case <-j.changed:
		case <-time.After(time.Until(due)):
			j.restoreBoardOwners()
			j.inherit(last)
			j.await(last, j.Absent())
			due = time.Now().Add(period)
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// awaitRest waits briefly for news of each member that was running. The first peer may have just restarted too, and
// know as little as this node.
func (j *Joiner) awaitRest(ctx context.Context, last *lastRun) {
	defer last.met.Store(true)
	if !wait.For(ctx, j.cfg.GossipInterval/2) { // for the first peer's list to be merged
		return
	}
	late, deadline := j.unheardOf(last), j.detector.Started().Add(aloneProbes*j.cfg.ProbeInterval)
	for len(j.unheardOf(last)) > 0 && time.Now().Before(deadline) {
		if !wait.For(ctx, j.cfg.GossipInterval) {
			return
		}
	}
	if j.restoreBoardOwners() {
		j.inherit(last)
		j.ShareRecords()
	}
	for _, name := range random.Some(late, len(late)) {
		if m, _ := j.detector.View().Member(name); m.State == membership.Alive {
			j.boards.AskAgain(m.Addr)
			return
		}
	}
}

// unheardOf names the members that were running at the end of the last run, and that the view lacks.
func (j *Joiner) unheardOf(last *lastRun) (names []string) {
	absent, view := map[string]bool{}, j.detector.View()
	for _, r := range j.Absent() {
		absent[r.Name] = true
	}
	for _, m := range last.members {
		if _, known := view.Member(m.Name); !known && absent[m.Name] && m.State == membership.Alive {
			names = append(names, m.Name)
		}
	}
	return names
}

// StableView is gossip.Node.StableView.
func (j *Joiner) StableView() (view []uint32) {
	if last := j.expected.Load(); last != nil && (!last.restored.Load() || j.cfg.AwaitsReadmission()) {
		view = slices.Clone(j.savedStableView(last))
	}
	j.detector.Read(func(c *membership.Core) { view = append(view, c.Stable()...) })
	slices.Sort(view)
	return slices.Compact(view)
}

// ExpectStableView is gossip.Node.ExpectStableView.
func (j *Joiner) ExpectStableView(view []uint32) {
	if last := j.expected.Load(); last != nil {
		last.stable.Store(new(slices.Clone(view)))
	}
}

// ExpectDepartures is gossip.Node.ExpectDepartures.
func (j *Joiner) ExpectDepartures(processes map[string]uint32) {
	last := j.expected.Load()
	if last == nil || j.outdated(last) {
		return
	}
	pruned := maps.Clone(processes)
	for _, m := range last.members {
		delete(pruned, m.Name)
		switch m.State {
		case membership.Left:
			j.detector.RestoreDeparture(m, processes[m.Name])
		case membership.Failed: // without its process, because this node may have been the one that was cut off
			j.detector.RestoreDeparture(m, 0)
		}
	}
	for name, process := range pruned {
		if name != j.cfg.Name {
			j.detector.RestoreDeparture(membership.Member{Name: name}, process)
		}
	}
}

func (j *Joiner) savedStableView(last *lastRun) []uint32 {
	if view := last.stable.Load(); view != nil && !j.outdated(last) {
		return *view
	}
	return nil
}

// inherit applies the saved stable view to the members that are known by now.
func (j *Joiner) inherit(last *lastRun) {
	inherited := membership.Inherited{Stable: j.savedStableView(last)}
	if len(inherited.Stable) == 0 {
		return
	}
	for _, m := range last.members {
		if m.State == membership.Left && !m.ForcedOut {
			inherited.Stopped = append(inherited.Stopped, m.Name)
		}
	}
	j.detector.Tell(inherited)
	j.detector.Drain()
}

// await counts absent members as unreachable before they are recorded as failed.
func (j *Joiner) await(last *lastRun, absent []membership.Record) {
	j.detector.Tell(j.awaited(last, absent))
}

func (j *Joiner) awaited(last *lastRun, absent []membership.Record) membership.Awaited {
	awaited := membership.Awaited{Stable: j.savedStableView(last)}
	for _, r := range absent {
		if r.State == membership.Failed {
			awaited.Names = append(awaited.Names, r.Name)
		}
	}
	return awaited
}

// Restore adds records to the view, and reports whether there were any.
func (j *Joiner) Restore(records []membership.Record) bool {
	for _, r := range records {
		j.detector.Tell(r)
	}
	j.detector.Drain()
	return len(records) > 0
}

// restoreBoardOwners restores the records of the absent members whose gossiped state this node has saved. They were
// already gone in the last run, and their instances must not be missing while the others get time to return.
func (j *Joiner) restoreBoardOwners() bool {
	owners := j.boards.RecalledOwners()
	return j.Restore(slices.DeleteFunc(j.Absent(), func(r membership.Record) bool { return !owners[r.Name] }))
}

// RecalledBoards follows the restoration of departed members' gossiped state.
func (j *Joiner) RecalledBoards() {
	if last := j.expected.Load(); last != nil && !last.hadPeers() { // it waits for nobody, and serves at once
		last.hasBoards.Store(true)
		j.restoreBoardOwners()
	}
}

// RanWithin reports whether the last run ended at most that long ago.
func (j *Joiner) RanWithin(d time.Duration) bool {
	last := j.expected.Load()
	return last != nil && time.Since(last.asOf) <= d
}

// ShareRecords follows a restore. Gossip does not carry records, and nodes that stopped at different times have
// different ones.
func (j *Joiner) ShareRecords() {
	j.detector.Go(func(context.Context) {
		for _, peer := range random.Some(j.detector.Others(), sharePeers) {
			_ = j.detector.Exchange(peer.Addr) // the periodic exchange makes up for a failed one
		}
	})
}

// Unseen names the members of the last run that this run has not seen alive, and that may still be running somewhere.
func (j *Joiner) Unseen() (names []string) {
	last := j.expected.Load()
	if last == nil {
		return nil
	}
	absent, view := map[string]bool{}, j.detector.View()
	for _, r := range j.Absent() {
		absent[r.Name] = !r.ForcedOut
	}
	for _, m := range last.members {
		known, ok := view.Member(m.Name)
		gone := known.State == membership.Failed || known.State == membership.Left && !known.ForcedOut
		if !ok && absent[m.Name] || gone && !known.Ephemeral() && known.Since.Before(j.detector.Started()) {
			names = append(names, m.Name)
		}
	}
	return names
}

// Sought is wire.StateSync.Sought while the node waits for members of its last run. Finding some does not end that,
// or the groups that stopped and started together would stay apart.
func (j *Joiner) Sought() []uint32 {
	if sought := j.sought.Load(); sought != nil && (j.detector.Held() == 1 || len(j.Absent()) > 0) {
		return *sought
	}
	return nil
}

// RestartWaitIsOver is gossip.Node.RestartWaitIsOver.
func (j *Joiner) RestartWaitIsOver() bool {
	return time.Since(j.detector.Started()) > returnProbes*j.cfg.ProbeInterval
}

// AwaitsCluster reports whether the node has just restarted and its running peers have yet to find it. An empty list
// of services would be wrong then.
func (j *Joiner) AwaitsCluster() bool {
	last := j.expected.Load()
	if last == nil || j.RestartWaitIsOver() || last.met.Load() || j.outdated(last) {
		return false
	}
	return last.hadPeers() || last.hasBoards.Load() && time.Since(j.detector.Started()) < j.cfg.ProbeInterval
}

func (last *lastRun) nearbyLeaves() Leaves {
	return *cmp.Or(last.leaves.Load(), new(Leaves))
}

func (last *lastRun) hadPeers() bool {
	return slices.ContainsFunc(last.members, func(m membership.Member) bool { return m.State == membership.Alive })
}

// MissesNobody reports whether a restarted node knows that each former member runs or has left.
func (j *Joiner) MissesNobody() bool {
	last := j.expected.Load()
	if last == nil || j.outdated(last) || !j.RestartWaitIsOver() || j.cfg.AwaitsReadmission() {
		return false
	}
	failed := func(r membership.Record) bool { return r.State == membership.Failed }
	return !slices.ContainsFunc(j.Absent(), failed) && j.detector.View().Count(membership.Failed) == 0
}

// MayReturn is Unseen with the ephemeral members of the last run that a running node would still remember.
func (j *Joiner) MayReturn() []string {
	names, last := j.Unseen(), j.expected.Load()
	if last == nil {
		return names
	}
	for _, m := range last.members {
		since := last.asOf
		if !m.Since.IsZero() && (m.State == membership.Failed || m.State == membership.Left) {
			since = m.Since
		}
		_, listed := j.detector.View().Member(m.Name)
		if m.Ephemeral() && !listed && !m.ForcedOut && time.Since(since) < membership.EphemeralRetention {
			names = append(names, m.Name)
		}
	}
	return names
}

// outdated leaves a margin, because nodes stop sharing a record a little before they forget it.
func (j *Joiner) outdated(last *lastRun) bool {
	return time.Since(last.asOf) > min(j.cfg.ForgetFailed, j.cfg.ForgetLeft)*7/8
}

// Absent returns the records that the cluster lacks about the members of the last run.
func (j *Joiner) Absent() []membership.Record {
	last := j.expected.Load()
	if last == nil || last.restored.Load() || j.outdated(last) {
		return nil
	}
	return j.lacking(last)
}

// lacking is Absent that also works after the records have been restored.
func (j *Joiner) lacking(last *lastRun) (absent []membership.Record) {
	view := j.detector.View()
	sameCluster := view.Count(membership.Alive) == 1
	pruned := map[string]bool{}
	for _, r := range j.detector.Records() {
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
		r := membership.Record{Name: m.Name, Addr: m.Addr, State: membership.Failed, By: j.cfg.Name}
		since, retention := last.asOf, j.cfg.ForgetFailed
		if m.State == membership.Left {
			r.State, r.ForcedOut, retention = membership.Left, m.ForcedOut, j.cfg.ForgetLeft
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
