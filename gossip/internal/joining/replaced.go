package joining

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/wire"
)

// A host that was declared failed may wake up after its replacement has joined. Both have been members, so the members
// that they share decide. Both ask the same ones, so that only one of them gives up.
const (
	maxArbiters = 7
	// replacedAfter is how many polls in a row a node must lose. A clone yields to its owner in less time.
	replacedAfter = 4
)

// outvoted reports whether the members that this node knew before it met the rival have its name at the rival's
// address. The first by name breaks a tie.
func (w *Watcher) outvoted(r refusal, met time.Time) bool {
	var arbiters []netip.AddrPort
	for m := range w.host.View().All() {
		old := !m.Local && met.Sub(m.FirstSeen) > claimProbes*w.cfg.ProbeInterval
		if old && len(arbiters) < maxArbiters && slices.Contains(r.members, m.Addr) {
			arbiters = append(arbiters, m.Addr)
		}
	}
	var lead, first int
	for _, addr := range arbiters {
		listed, _ := w.detector.List(addr, w.cfg.ProbeTimeout)
		vote := -1 // also without a response
		if slices.ContainsFunc(listed, func(m wire.Listed) bool {
			return m.Live && m.Name == w.host.Name() && m.Addr == r.rival
		}) {
			vote = 1
		}
		lead, first = lead+vote, cmp.Or(first, vote)
	}
	return cmp.Or(lead, first) > 0
}
