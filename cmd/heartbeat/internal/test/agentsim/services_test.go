//go:build linux && (amd64 || arm64)

package agentsim

import (
	"slices"
	"time"

	"heartbeat/membership"
)

// The workload "state" also checks which instances get traffic.

// checkTime is allowed for a health check to notice that a server has stopped, or that it runs for the first time.
const checkTime = 10

func (s *state) checkTraffic(p *process, h *host, a answer, mayFailOpen bool) {
	observer, i, drain := p.host, a.instance, s.of[h.index].values[drained]
	listed := i.Serving && !(i.FailOpen && mayFailOpen)
	// Bad news that has had time to arrive must hold through any later fault.
	badNews := func(since float64) deadline {
		if since < s.informed[sighting{p, h}] {
			return deadline{since: since, limit: spreadLimit}
		}
		return deadline{since, observer.lastBehind(h), spreadLimit}
	}
	if drain.is("true") {
		key, d := sighting{p, h}, badNews(drain.since)
		current := i.Since.Sub(s.began).Seconds() > drain.since-1 // an earlier drain may still be followed by its undrain
		if a.values[drained] == "true" && current && s.now()-max(drain.since, observer.lastApart(h)) > 1 {
			s.drainSeen[key] = s.now()
		}
		if s.drainSeen[key] > drain.since {
			d.disturbed = 0
		}
		s.expectBy(drainedUnlisted, d, !i.Serving, "%s lists %s, which is drained since %.1f", observer, h, drain.since)
	}
	switch {
	case !h.on && h.boots > 0:
		d := deadline{h.lastOn, max(observer.lastDown, observer.lastImpaired), 30}
		if h.hitByLoneFault(observer) && len(s.lone.Hosts) == 1 {
			d.limit = 6
		}
		s.expectBy(deadUnlisted, d, !listed, "%s lists %s, which is off since %.1f", observer, h, h.lastOn)
	case h.web == nil && h.on:
		s.expectBy(unhealthyUnlisted, badNews(max(h.webSince, h.lastDown)+checkTime), !listed,
			"%s lists %s as %v, whose server stopped at %.1f", observer, h, i.State, h.webSince)
	case s.onlyAgentsRestarted(h, a):
		s.expect(restartUnseen, i.Serving, "%s omits %s: %v %s", observer, h, i.State, i.Reason)
	}
	if d, healthy := s.healthy(p, h, a); healthy {
		s.expectBy(healthyListed, d, i.Serving && !i.FailOpen, "%s omits %s: %v %s", observer, h, i.State, i.Reason)
	}
}

// healthy reports whether an instance deserves traffic, and by when the agent must list it.
func (s *state) healthy(p *process, h *host, a answer) (deadline, bool) {
	const recheck, maxPasses = 2, 64
	values := &s.of[h.index].values
	passes := min(2<<min(h.webStops, 6), maxPasses) // flap damping
	since := max(h.webSince, h.lastDown, values[registered].since) + checkTime + float64(recheck*passes)
	d := deadline{max(since, values[drained].since), max(p.host.lastBehind(h), h.probationEnd(a.member)), spreadLimit}
	undrained := values[drained].is("false") || values[drained].since == 0
	return d, h.web != nil && h.running() != nil && values[registered].is("true") && undrained
}

// mustServe reports whether the agent must list the instance as healthy, which rules out fail-open.
func (s *state) mustServe(p *process, h *host, a answer) bool {
	d, healthy := s.healthy(p, h, a)
	return healthy && s.now()-max(d.since, d.disturbed) > d.limit*s.slowness()
}

// checkInformed covers the instances of the members that an agent has long listed as alive, on any network.
func (s *state) checkInformed(p *process, h *host, a answer) {
	key, r := sighting{p, h}, s.of[h.index].values[registered]
	if a.member.State != membership.Alive || s.alive[key] == 0 {
		s.alive[key] = s.now()
	}
	if r.is("true") && r.since < firstFault {
		d := deadline{max(r.since, s.alive[key]), max(h.lastDown, p.host.lastDown), 45}
		s.expectBy(readyInformed, d, a.instance.Node != "", "%s does not know the instance of %s", p.host, h)
	}
}

// onlyAgentsRestarted reports whether nothing else has happened to an instance since all agents listed it.
func (s *state) onlyAgentsRestarted(h *host, a answer) bool {
	own := &s.of[h.index]
	unchanged := h.web != nil && own.values[drained].is("false") && max(h.webSince, own.values[drained].since)+5 < own.agreed
	// Some agent must have kept running, unless the others have had time to save the instance of a stopped agent.
	remembered := slices.ContainsFunc(s.hosts, func(other *host) bool { return other.lastDown < own.agreed }) ||
		s.savedByOthers(h)
	disturbed := slices.ContainsFunc(s.hosts, func(other *host) bool { return other.lastBadLink > max(0, own.agreed-60) })
	listedAsGone := a.member.State == membership.Failed || a.member.State == membership.Left
	looksFrozen := listedAsGone && h.lastPaused > own.agreed                           // see reference/services.md
	unchecked := listedAsGone && time.Since(a.member.Since) >= time.Minute-time.Second // longer than a restart takes
	// The only seed starts a new cluster if it remembers no peer.
	refounded := s.option(oneSeed) && s.hosts[0].wipes > 0 && s.hosts[0].lastDown > own.agreed
	return unchanged && remembered && !disturbed && !looksFrozen && !unchecked && !refounded
}
