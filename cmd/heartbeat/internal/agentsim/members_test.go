//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"time"

	"heartbeat/membership"
)

// members checks each agent's member list. It is part of every run.
type members struct {
	*world
	gone        map[sighting]float64 // when an agent last listed a host as failed or left
	upToDate    map[sighting]float64 // and as alive, at its current incarnation
	lastReached [][]float64          // when one host last had a path to another, by their indexes
}

type sighting struct {
	by *process
	of *host
}

func newMembers(w *world) members {
	m := members{world: w, gone: map[sighting]float64{}, upToDate: map[sighting]float64{}}
	for range w.hosts {
		m.lastReached = append(m.lastReached, make([]float64, len(w.hosts)))
	}
	return m
}

func (p *process) member(h *host) (m membership.Member, known bool) {
	p.do(func() { m, known = p.node.View().Member(h.name) })
	return m, known
}

func (members) attach(context.Context, *process) {}

func (w members) observe() {
	const detectionLimit = 45
	w.notePaths()
	for _, p := range w.running() {
		w.noteStrangers(p)
		w.checkCondition(p)
		for _, h := range w.hosts {
			w.checkRevival(p, h)
			if w.now()-h.lastAlive > detectionLimit && p.host.steady(detectionLimit) {
				m, known := p.member(h)
				gone := !known || m.State == membership.Failed || m.State == membership.Left
				// A node that was alone can first hear of the member from a host that slept through the crash.
				justHeardOf := time.Since(m.FirstSeen).Seconds() < detectionLimit
				w.expect(crashSeen, gone || justHeardOf,
					"%s lists %s as %v, which stopped at %.1f", p.host, h, m.State, h.lastAlive)
			}
		}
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
		for _, peer := range h.side() {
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
	} else if peers > 0 && veterans == 0 {
		p.host.amongStrangers = true
	}
}

// checkCondition compares the agent's side of the network with the first hosts, which all count when the faults begin.
func (w members) checkCondition(p *process) {
	const limit = 45
	h, reached, lost := p.host, 0, 0
	for _, other := range w.hosts {
		switch {
		case w.now()-w.lastReached[h.index][other.index] <= limit: // each loss takes time to notice
			reached++
		case other.index < w.Hosts && !other.hasLeft:
			lost++
		}
	}
	// A node without its disk, or one that left, may know nobody.
	remembers := h.index < w.Hosts && h.wipes == 0 && !h.amongStrangers && (w.Rejoin || !h.hasLeft)
	if remembers && reached < lost && w.now()-h.lastDown > limit {
		var c membership.Condition
		p.do(func() { c = p.node.View().Condition() })
		w.expect(minorityKnown, c == membership.Minority || c == membership.Isolated, "%s is %v among %v", h, c, h.side())
	}
}

func (w members) checkRevival(p *process, h *host) {
	const inFlight = 10 // for the last messages of its process
	key := sighting{p, h}
	m, _ := p.member(h)
	if subject := h.running(); subject != nil {
		own, _ := subject.member(h)
		if m.State == membership.Alive && m.Incarnation == own.Incarnation && w.now()-h.lastDown > 2 {
			w.upToDate[key] = w.now()
		}
	}
	if w.now()-h.lastAlive <= inFlight {
		return
	}
	if w.gone[key] > h.lastAlive {
		w.expect(staysGone, m.State != membership.Alive, "%s revived %s, which stopped at %.1f", p.host, h, h.lastAlive)
	}
	// An earlier verdict may be about an earlier process or incarnation.
	if w.upToDate[key] > max(0, h.lastAlive-1) && (m.State == membership.Failed || m.State == membership.Left) {
		w.gone[key] = w.now()
	}
}

func (w members) recovered(expect expectation) {
	for _, h := range w.present() {
		expect(agentRuns, h.running() != nil, "%s does not serve", h)
	}
	for _, p := range w.running() {
		for _, h := range w.hosts {
			m, known := p.member(h)
			right := known && m.State == membership.Alive && m.Addr == h.addr(gossipPort)
			if h.absent {
				right = !known || m.State == membership.Left
			}
			expect(viewsConverge, right || m.Probation, "%s lists %s as %v at %v", p.host, h, m.State, m.Addr)
		}
	}
}
