package joining

import (
	"net/netip"
	"slices"

	"heartbeat/membership"
)

// A restarted node may meet only members that its last run did not know. If they are newcomers to its cluster, it must
// keep waiting for its former members, or the smaller side of a partition would become a majority by a restart. If they
// are another cluster, or have replaced the former members, it must not wait.

// amongNewcomers reports whether the strangers in the view have joined the cluster of the last run.
func (j *Joiner) amongNewcomers(last *lastRun, view *membership.View) bool {
	switch {
	case last.addressTaken(view):
		return false
	case last.hasSeed():
		return true
	case last.ended, j.metAnotherCluster(last):
		return false
	}
	return j.othersMayRun(last, view)
}

// addressTaken reports whether a stranger has the address of a member of the last run.
func (last *lastRun) addressTaken(view *membership.View) bool {
	taken := map[netip.AddrPort]bool{}
	for m := range view.All() {
		taken[m.Addr] = true
	}
	return slices.ContainsFunc(last.members, func(m membership.Member) bool { return taken[m.Addr] })
}

// hasSeed reports whether a member of the last run is still a seed.
func (last *lastRun) hasSeed() bool {
	seeds := last.seeds.Load()
	return seeds != nil && slices.ContainsFunc(last.members, func(m membership.Member) bool {
		return slices.Contains(*seeds, m.Addr.String()) || slices.Contains(*seeds, m.Addr.Addr().String())
	})
}

// metAnotherCluster reports whether the strangers have a stable view of their own. Newcomers have none, or this node's.
func (j *Joiner) metAnotherCluster(last *lastRun) bool {
	theirs := slices.Sorted(slices.Values(j.detector.PeerView()))
	return len(theirs) > 1 && !slices.ContainsFunc(last.members, func(m membership.Member) bool {
		_, found := slices.BinarySearch(theirs, membership.StableHash(m.Name))
		return found
	})
}

// othersMayRun reports whether the former members may be running beyond a partition. After a clean stop, new hosts that
// appear at once are taken for their replacements, as after docker compose down and up, whose stops have any order.
func (j *Joiner) othersMayRun(last *lastRun, view *membership.View) bool {
	if len(j.savedStableView(last)) < 2 {
		return false
	}
	crashed := last.leaves.Load() == nil
	if crashed || last.missedHalf {
		return true
	}
	if last.nearbyLeaves().anyTogether() {
		return false
	}
	atOnce := j.detector.Started().Add(returnProbes * j.cfg.ProbeInterval)
	for m := range view.All() {
		if !m.Local && m.FirstSeen.Before(atOnce) {
			return false
		}
	}
	return true
}

// missedHalf reports whether the run that saved c lacked at least half of the permanent members that counted.
func (c checkpoint) missedHalf() bool {
	stable := slices.Sorted(slices.Values(c.Stable))
	missed, reached := 0, 1
	for _, m := range c.Members {
		_, counted := slices.BinarySearch(stable, membership.StableHash(m.Name))
		switch {
		case !counted, m.Ephemeral:
		case c.Returning != nil && c.Returning.Leaves.Together(m.member()):
		case m.State == membership.Alive.String() && m.Since == 0: // otherwise only an earlier run has listed it
			reached++
		default:
			missed++
		}
	}
	return missed >= reached
}
