//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"

	"heartbeat/membership"
)

// members checks each agent's member list. It is part of every run.
type members struct{ *world }

func (p *process) member(h *host) (m membership.Member, known bool) {
	p.do(func() { m, known = p.node.View().Member(h.name) })
	return m, known
}

func (members) attach(context.Context, *process) {}

func (w members) observe() {
	const detectionLimit = 45
	for _, p := range w.running() {
		for _, h := range w.hosts {
			if w.now()-h.lastAlive > detectionLimit && p.host.steady(detectionLimit) {
				m, known := p.member(h)
				gone := !known || m.State == membership.Failed || m.State == membership.Left
				w.expect(crashSeen, gone, "%s lists %s as %v, which stopped at %.1f", p.host, h, m.State, h.lastAlive)
			}
		}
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
