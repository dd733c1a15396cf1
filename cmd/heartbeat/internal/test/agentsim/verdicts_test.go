//go:build linux && (amd64 || arm64)

package agentsim

import (
	"slices"
	"time"

	"heartbeat/membership"
)

// The workload "members" also checks that verdicts are right and timely.

func isGone(m membership.Member, known bool) bool {
	return !known || m.State == membership.Failed || m.State == membership.Left
}

// checkVerdict requires a cause for each change from alive or suspect to failed. The observer itself must have lost the
// host, but the member may be "still suspect from an earlier fault" that only a peer saw.
func (w members) checkVerdict(p *process, h *host, m membership.Member) {
	// A verdict just before a pause of the observer shows only after that pause.
	declared := max(w.now()-time.Since(m.Since).Seconds(), w.seen[sighting{p, h}].lastLive)
	recent := func(s silence) bool { return declared-s.to < healTime*w.slowness() }
	tooLong := func(peer *host) bool {
		s := peer.contacts[h.index].silence
		return recent(s) && s.to-s.from > s.tolerated-2*tick
	}
	if m.Addr != h.addr(gossipPort) { // the process at the host's former address is dead
		return
	}
	own := p.host.contacts[h.index].silence
	if recent(own) && slices.ContainsFunc(p.host.side, tooLong) {
		return
	}
	w.expect(verdictRight, m.State != membership.Failed, "%s declared %s failed, which was last silent from %.1f to %.1f",
		p.host, h, own.from, own.to)
}

// checkDetection gives every agent a long time to notice a crash, and a short one if nothing else has happened.
func (w members) checkDetection(p *process, h *host, m membership.Member, known bool) {
	observer, gone := p.host, isGone(m, known)
	if h.agent == nil && h.boots > 0 {
		// A node that was alone can first hear of the member from a host that slept through the crash.
		disturbed := max(observer.lastDown, observer.lastImpaired, w.seen[sighting{p, h}].first)
		w.expectBy(crashSeen, deadline{h.lastAlive, disturbed, 45}, gone,
			"%s lists %s as %v, which stopped at %.1f", observer, h, m.State, h.lastAlive)
	}
	if !h.hitByLoneFault(observer) {
		return
	}
	if since, limit := w.detectionTime(observer, h); limit > 0 && !w.probationSince(since) {
		w.expectBy(verdictTimely, deadline{since: since, limit: limit}, gone,
			"%s lists %s as %v after the %s at %.1f", observer, h, m.State, w.lone.Kind, since)
	}
}

// probationSince reports whether any agent has had a member on probation since then, which delays verdicts.
func (w members) probationSince(at float64) bool {
	for _, seen := range w.seen {
		if seen.onProbation >= at {
			return true
		}
	}
	return false
}

// detectionTime returns when a lone fault silenced the host, and the time until its verdict. That is 0 if none is due.
func (w members) detectionTime(observer, h *host) (since, limit float64) {
	f := w.lone
	earlier := func(o outage) bool { return o.from > firstFault/2 && o.from < f.At }
	cutOffEarlier := func(o outage) bool { return earlier(o) && o.silent }
	switch {
	case f.Kind == "bare-boot": // it is a power loss, even after the host has returned
		since, limit = f.At, 8
	case f.Kind == "pause-kill" && h.agent == nil: // a process that was already stalled keeps that timeout
		since, limit = h.lastAlive, 10
	case h.agent == nil && (h.on || f.leaves()):
		since, limit = h.lastAlive, 1
	case h.agent == nil, h.asleep, f.Kind == "isolate", f.Kind == "split":
		since, limit = f.At, 8
	case h.paused() && !slices.ContainsFunc(h.outages, earlier) && !slices.ContainsFunc(observer.outages, cutOffEarlier):
		since, limit = f.At, 10 // an earlier silence would earn it more
	default:
		return 0, 0
	}
	if len(f.Hosts) > 1 {
		limit += 7
	}
	return since, limit
}
