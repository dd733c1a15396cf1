//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"slices"

	"heartbeat/membership"
)

// members checks each agent's member list. It is part of every run.
type members struct {
	*world
	seen        map[sighting]listing
	lastReached [][]float64 // when one host last had a path to another, by their indexes
}

// listing is how an agent has listed a host.
type listing struct {
	live     bool // as alive or suspect, at the last observation
	lastLive float64
	first    float64 // when it first knew the host
	gone     float64 // when it last listed it as failed or left
	upToDate float64 // and as alive, at its current incarnation

	onProbation float64 // when it last listed it so, and the faults justified that
}

type sighting struct {
	by *process
	of *host
}

func newMembers(w *world) members {
	m := members{world: w, seen: map[sighting]listing{}}
	for range w.hosts {
		m.lastReached = append(m.lastReached, make([]float64, len(w.hosts)))
	}
	return m
}

func (p *process) member(h *host) (m membership.Member, known bool) {
	p.do(func() { m, known = p.node.View().Member(h.name) })
	return m, known
}

func (p *process) ready() (synchronized bool) {
	p.do(func() { synchronized = p.synchronized() })
	return synchronized
}

func (p *process) condition() (c membership.Condition) {
	p.do(func() { c = p.node.View().Condition() })
	return c
}

func (members) attach(context.Context, *process) {}

func (w members) observe() {
	w.notePaths()
	w.noteRemovable()
	w.noteSettled()
	for _, p := range w.running() {
		w.noteStrangers(p)
		w.checkCondition(p)
		w.checkReady(p)
		w.checkReadyAlone(p)
		w.checkReadmitted(p)
		w.checkOneMajority(p)
		w.checkMajorityConnected(p)
		for _, h := range w.hosts {
			m, known := p.member(h)
			seen := w.seen[sighting{p, h}]
			if seen.live {
				w.checkVerdict(p, h, m)
			}
			seen.live = !isGone(m, known)
			if seen.live {
				seen.lastLive = w.now()
			}
			if known && seen.first == 0 {
				seen.first = w.now()
			}
			if w.now() < h.probationEnd(m) {
				seen.onProbation = w.now()
			}
			w.checkRevival(p, h, m, &seen)
			w.seen[sighting{p, h}] = seen
			w.checkDetection(p, h, m, known)
			w.checkListed(p, h, m, known)
			w.checkResumed(p, h, m)
		}
	}
}

// healLimit is the time in which two agents with a perfect link must agree again.
const healLimit = 20

// checkListed requires that an agent lists the hosts that it can talk to.
func (w members) checkListed(p *process, h *host, m membership.Member, known bool) {
	oldLeave := m.State == membership.Left && (w.oldRecordsSpread() || h.hasLeft && w.splitHasJustEnded())
	if h.running() == nil || h == p.host || oldLeave {
		return
	}
	// A suspicion during a probation clears its flag, and the member stays listed as failed.
	probation := max(h.probationEnd(m), w.seen[sighting{p, h}].onProbation)
	d := deadline{h.lastStart, max(p.host.lastApart(h), probation), healLimit}
	if m.State == membership.Suspect && m.Addr != h.addr(gossipPort) { // a node that resumes "refuses the new ones"
		d.disturbed = max(d.disturbed, p.host.lastPaused+10*w.slowness())
	}
	if p.host.mayRefuse(h) || h.mayRefuse(p.host) { // the refused node cannot join either
		d.limit += longestSuspicion
	}
	w.expectBy(viewsConverge, d, !isGone(m, known) && m.Addr == h.addr(gossipPort),
		"%s lists %s as %v at %v", p.host, h, m.State, m.Addr)
}

// longestSuspicion is that timeout in a cluster of up to ten.
const longestSuspicion = 25

// mayRefuse covers a known defect: a node refuses a new address that long "if all its peers have moved or died".
func (h *host) mayRefuse(moved *host) bool {
	stayed := func(peer *host) bool { return peer != h && peer.moves == 0 && peer.agent != nil }
	return moved.moves > 0 && !slices.ContainsFunc(h.w.present(), stayed)
}

// oldRecordsSpread covers a limit: "a host that has just resumed" passes on its old records.
func (w *world) oldRecordsSpread() bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return !h.paused() && w.now()-h.lastPaused < 3 })
}

// splitHasJustEnded covers the same limit for a host that has missed a member's return beyond a partition.
func (w *world) splitHasJustEnded() bool {
	return slices.ContainsFunc(w.Faults, func(f fault) bool {
		ago := w.now() - f.At - f.For
		return (f.Kind == "split" || f.Kind == "isolate") && ago > 0 && ago < 3
	})
}

// probationEnd returns when a probation must end, given when the host last gave anybody a reason to accuse it.
func (h *host) probationEnd(m membership.Member) float64 {
	const longest = 60
	if !m.Probation {
		return 0
	}
	return max(h.lastBadLink, h.lastDown) + longest*h.w.slowness()
}

// checkReady bounds each period in which an agent that reaches its seed marks its answers incomplete.
func (w members) checkReady(p *process) {
	const limit = 45
	disturbed, needsNoSeed := w.now(), w.option(oneSeed) && p.host.index == 0 || w.option(byHand)
	for _, peer := range w.hosts {
		isSeed := slices.Contains(p.seeds, peer.addr(gossipPort).String())
		if peer != p.host && (isSeed || needsNoSeed) {
			disturbed = min(disturbed, p.host.lastApart(peer))
		}
	}
	since := p.host.lastStart
	if p.ready() {
		p.lastReady = w.now()
	} else if since > firstFault { // it may have become ready while its join was still pending
		since = max(since, p.lastReady)
	}
	w.expectBy(readySoon, deadline{since, disturbed, limit}, p.ready(), "%s is not synchronized since %.1f", p.host, since)
}

// checkResumed covers the first seconds after a pause, if all other agents have noticed a death during it.
func (w members) checkResumed(p *process, h *host, m membership.Member) {
	const longPause, period = 11, 5
	observer := p.host
	missed := p.pausedAt > 0 && p.pausedAt < h.lastAlive && observer.lastPaused-h.lastAlive > longPause*w.slowness()
	if !missed || w.now()-observer.lastPaused > period {
		return
	}
	mayConfirm := func(other *host) bool {
		return other != observer && other != h && w.seen[sighting{other.agent, h}].lastLive > observer.lastPaused-1
	}
	disturbed := func(other *host) bool { return other != observer && other != h && other.lastDown > h.lastAlive }
	if !slices.ContainsFunc(w.present(), mayConfirm) && !slices.ContainsFunc(w.present(), disturbed) {
		w.expect(resumeInformed, m.State != membership.Alive || !p.ready(), "%s is ready and lists the dead %s", observer, h)
	}
}

// notePaths updates lastReached. A host also learns of those that its side has reached without it. A paused
// agent's knowledge does not age: it needs the usual time once it runs again.
func (w members) notePaths() {
	for _, h := range w.present() {
		reached := w.lastReached[h.index]
		if elapsed := w.now() - reached[h.index]; h.lastPaused > reached[h.index] {
			for i := range reached {
				reached[i] = min(reached[i]+elapsed, w.now())
			}
		}
		reached[h.index] = w.now()
	}
	for _, h := range w.present() {
		for _, peer := range h.side {
			for i, at := range w.lastReached[peer.index] {
				w.lastReached[h.index][i] = max(w.lastReached[h.index][i], at)
			}
		}
	}
}

// noteStrangers sets amongStrangers if the agent knows only new hosts, and clears it once the agent knows all.
func (w members) noteStrangers(p *process) {
	peers, veterans := 0, 0
	hosts := w.present()
	for _, h := range hosts {
		if _, known := p.member(h); known && h != p.host {
			peers++
			if h.index < w.Hosts && h.wipes == 0 && !h.amongStrangers {
				veterans++
			}
		}
	}
	if peers == len(hosts)-1 {
		p.host.amongStrangers = false
	} else if peers > 0 && veterans == 0 && !p.host.amongStrangers {
		p.host.amongStrangers, p.host.strangersSince = true, w.now()
	}
	const foundingTime = 29 // membership's StableAfter, less a sample
	if p.host.amongStrangers && veterans == 0 && w.now()-p.host.strangersSince > foundingTime {
		p.host.foundedApart = true
	}
}

// checkCondition compares the agent's side of the network with the first hosts, which all count when the faults begin.
func (w members) checkCondition(p *process) {
	limit := 45 * w.slowness()
	h, reached, lost := p.host, 0, 0
	for _, other := range permanent(w.hosts) {
		switch {
		case w.now()-w.lastReached[h.index][other.index] <= limit: // each loss takes time to notice
			reached++
		case other.mustCount():
			lost++
		}
	}
	stayers := slices.DeleteFunc(permanent(w.hosts), func(other *host) bool { return other.hasLeft })
	if len(stayers) < firstEphemeral { // ephemeral members count beside fewer than three permanent ones
		reached += len(h.side) - len(permanent(h.side))
	}
	informed := h.remembers() || !h.admitted() && w.secondMajority(p) == ""
	if informed && reached < lost && w.now()-max(h.lastDown, h.lastStarved) > limit {
		c := p.condition()
		w.expect(minorityKnown, c == membership.Minority || c == membership.Isolated, "%s is %v among %v", h, c, h.side)
	}
}

func (w members) checkRevival(p *process, h *host, m membership.Member, seen *listing) {
	const inFlight = 10 // for the last messages of its process
	if subject := h.running(); subject != nil {
		own, _ := subject.member(h)
		if m.State == membership.Alive && m.Incarnation == own.Incarnation && w.now()-h.lastDown > 2 {
			seen.upToDate, p.met[h.index] = w.now(), subject
		}
	}
	if w.now()-h.lastAlive <= inFlight {
		return
	}
	if seen.gone > h.lastAlive {
		w.expect(staysGone, m.State != membership.Alive, "%s revived %s, which stopped at %.1f", p.host, h, h.lastAlive)
	}
	// An earlier verdict may be about an earlier process or incarnation.
	if seen.upToDate > max(0, h.lastAlive-1) && (m.State == membership.Failed || m.State == membership.Left) {
		seen.gone = w.now()
	}
}

func (w members) recovered(expect expectation) {
	for _, h := range w.present() {
		expect(agentRuns, h.running() != nil, "%s does not serve", h)
	}
	for _, p := range w.running() {
		expect(viewsConverge, p.condition() == membership.Connected, "%s is %v", p.host, p.condition())
		for _, h := range w.hosts {
			m, known := p.member(h)
			right := known && m.State == membership.Alive && m.Addr == h.addr(gossipPort)
			if h.absent {
				right = !known || m.State == membership.Left || m.State == membership.Failed && w.option(unattended)
			}
			expect(viewsConverge, right, "%s lists %s as %v at %v", p.host, h, m.State, m.Addr)
		}
	}
}
