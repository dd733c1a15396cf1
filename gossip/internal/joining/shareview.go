package joining

import (
	"cmp"
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// Gossip does not carry the stable view; only state exchanges do. Without them, a node that is outvoted would miss the
// admissions and removals of the majority, and could take its old view's majority for the cluster's. A newcomer that
// has joined through another newcomer would not learn that it is on the smaller side.

const (
	// viewPeers is how many members a node exchanges its view with at a time.
	viewPeers = 3
	// The pause between such exchanges begins at firstViewPause probe intervals, and doubles up to lastViewPause.
	firstViewPause, lastViewPause = 3, 96
)

// FollowMajority starts shareView if this node is outvoted. It does not block.
func (j *Joiner) FollowMajority() {
	j.viewChanges.Add(1)
	if j.sharing.CompareAndSwap(false, true) {
		j.detector.Go(j.shareView)
	}
}

// shareView runs while this node is outvoted, and once more afterward if members are still missing.
func (j *Joiner) shareView(ctx context.Context) {
	wasOutvoted, seen := false, uint64(0)
	pause, waited := firstViewPause, 0
	for {
		changes := j.viewChanges.Load()
		outvoted := j.outvoted()
		if wasOutvoted && !outvoted {
			arrivals := j.latestArrivals()
			j.detector.AwaitRound() // an exchange in the midst of a healing would make most members refute
			if j.detector.View().Count(membership.Failed) > 0 {
				j.exchangeViews(arrivals)
			}
		}
		if !outvoted {
			j.sharing.Store(false)
			if j.viewChanges.Load() == changes || !j.sharing.CompareAndSwap(false, true) {
				return
			}
			wasOutvoted = false
			continue
		}
		if changes != seen {
			seen, pause = changes, firstViewPause
		}
		if waited >= pause {
			j.exchangeViews(j.viewSeekers())
			waited, pause = 0, min(2*pause, lastViewPause)
		}
		if !wait.For(ctx, firstViewPause*j.cfg.ProbeInterval) {
			return
		}
		wasOutvoted, waited = true, waited+firstViewPause
	}
}

func (j *Joiner) outvoted() (outvoted bool) {
	j.detector.Read(func(c *membership.Core) { _, outvoted = c.ViewPeers() })
	return outvoted
}

// viewSeekers returns the core's ViewPeers in random order.
func (j *Joiner) viewSeekers() (peers []membership.Member) {
	var names []string
	j.detector.Read(func(c *membership.Core) { names, _ = c.ViewPeers() })
	view := j.detector.View()
	for _, name := range random.Shuffled(names) {
		if m, listed := view.Member(name); listed {
			peers = append(peers, m)
		}
	}
	return peers
}

// latestArrivals returns the members that have just become alive, latest first. They have come from another side.
func (j *Joiner) latestArrivals() []membership.Member {
	arrivals := slices.DeleteFunc(j.detector.Others(), func(m membership.Member) bool {
		return m.State != membership.Alive || time.Since(m.Since) > aloneProbes*j.cfg.ProbeInterval
	})
	slices.SortStableFunc(arrivals, func(a, b membership.Member) int { return b.Since.Compare(a.Since) })
	return arrivals
}

// exchangeViews contacts fewer of the peers in a large cluster, where each exchange is large and many nodes make one.
func (j *Joiner) exchangeViews(peers []membership.Member) {
	count := cmp.Or(min(viewPeers, fewTargets*viewPeers/j.detector.View().Len()), 1)
	for _, peer := range peers[:min(len(peers), count)] {
		_ = j.detector.Exchange(peer.Addr) // another node's exchange, or the next one, makes up for a failed one
	}
}
