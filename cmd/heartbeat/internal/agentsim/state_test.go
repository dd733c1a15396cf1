//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// state changes each host's tag, announcement and service through the HTTP API.
type state struct {
	*world
	of    []hostState
	stale map[[2]int]staleAnswer // by the indexes of observer and subject
}

// The values that a host publishes.
const (
	tag = iota
	announcement
	registered
	drained
	valueCount
)

type hostState struct {
	disk   int // the host's count of wipes
	values [valueCount]register
	agreed float64 // when all agents last ran and listed its instance
}

// register is a value that a client writes. After an error, several are possible.
type register struct {
	possible []string // nil allows any
	since    float64
}

func (r register) allows(v string) bool { return r.possible == nil || slices.Contains(r.possible, v) }
func (r register) is(v string) bool     { return len(r.possible) == 1 && r.possible[0] == v }

type staleAnswer struct {
	values [valueCount]string
	since  float64
}

func newState(w *world) *state {
	s := &state{world: w, of: make([]hostState, len(w.hosts)), stale: map[[2]int]staleAnswer{}}
	for _, h := range w.hosts {
		go func() {
			random := h.random(2)
			for sleep(4); ; sleep(random.ExpFloat64() * 6) {
				action, rare := random.IntN(4), random.IntN(3) == 0
				if p := h.running(); p != nil && !w.quiet {
					s.change(p, action, rare)
				}
			}
		}()
	}
	return s
}

func (s *state) attach(_ context.Context, p *process) {
	if h := p.host; s.of[h.index].disk != h.wipes {
		s.of[h.index] = hostState{disk: h.wipes}
	}
}

func (s *state) change(p *process, action int, rare bool) {
	ctx, h, text := context.Background(), p.host, fmt.Sprintf("%.2f", s.now())
	write := func(which int, value string, call func() (any, error)) {
		r := &s.of[h.index].values[which]
		if r.possible != nil {
			r.possible = append(r.possible, value)
		}
		_, err := call()
		s.logf("== %s sets value %d to %s: %v", h, which, value, err)
		r.since = s.now()
		if err == nil && !p.dead {
			r.possible = []string{value}
		}
	}
	switch {
	case !s.of[h.index].values[registered].is("true"):
		web := httpapi.ServiceRegistration{Name: "web", Port: webPort, Checks: []httpapi.ServiceCheck{{TCP: "127.0.0.1:80"}}}
		write(registered, "true", func() (any, error) { return nil, p.api.RegisterService(ctx, web) })
	case action == tag:
		write(tag, text, func() (any, error) { return p.api.UpdateTags(ctx, map[string]string{"v": text}, nil) })
	case action == announcement:
		write(announcement, text, func() (any, error) { return nil, p.api.Announce(ctx, "v", text) })
	case action == drained && rare:
		write(drained, "true", func() (any, error) { return p.api.Drain(ctx, "web", httpapi.Drain{}) })
	case action == drained:
		write(drained, "false", func() (any, error) { return p.api.Undrain(ctx, "web") })
	case rare || h.web == nil:
		h.setWeb(h.web == nil)
	}
}

func (p *process) instance(h *host) (found gossip.Instance) {
	p.do(func() {
		for _, i := range p.node.Services().Of("web") {
			if i.Node == h.name {
				found = i
			}
		}
	})
	return found
}

// read returns the agent's answers about a host.
func (p *process) read(h *host) (values [valueCount]string) {
	m, _ := p.member(h)
	i := p.instance(h)
	values[tag] = m.Tags["v"]
	values[registered], values[drained] = strconv.FormatBool(i.Node != ""), strconv.FormatBool(i.State.String() == "draining")
	p.do(func() {
		for _, a := range p.node.Announcements() {
			if a.Node == h.name {
				values[announcement] = a.Text
			}
		}
	})
	return values
}

func (s *state) observe() {
	agents := slices.DeleteFunc(s.running(), func(p *process) (waiting bool) {
		p.do(func() { waiting = !p.synchronized() })
		return waiting
	})
	for _, h := range s.hosts {
		listing := 0
		for _, p := range agents {
			i := p.instance(h)
			s.checkTraffic(p.host, h, i)
			s.checkInformed(p, h, i)
			if i.Serving && !i.FailOpen {
				listing++
			}
			if int(2*s.now())%10 == 0 {
				s.checkStatus(p, h)
			}
		}
		if listing == len(s.present()) {
			s.of[h.index].agreed = s.now()
		}
	}
}

func (s *state) checkTraffic(observer, h *host, i gossip.Instance) {
	const limit = 30 // for checks, verdicts and gossip
	now, drain, listed := s.now(), s.of[h.index].values[drained], i.Serving && !i.FailOpen
	unhealthy := h.web == nil && now-h.webSince > limit || drain.is("true") && now-drain.since > limit
	m, _ := observer.agent.member(h)
	looksFrozen := m.State == membership.Failed && h.lastPaused > s.of[h.index].agreed // see reference/services.md
	switch {
	case now-max(h.lastOn, observer.lastBadLink, observer.lastPaused) > limit:
		s.expect(deadUnlisted, !listed, "%s lists %s, which is off since %.1f", observer, h, h.lastOn)
	case unhealthy && observer.steady(limit) && h.steady(limit):
		s.expect(unhealthyUnlisted, !listed, "%s lists %s as %v", observer, h, i.State)
	case s.onlyAgentsRestarted(h) && !looksFrozen:
		s.expect(restartUnseen, i.Serving, "%s omits %s: %v %s", observer, h, i.State, i.Reason)
	}
}

// checkInformed covers the instances of the members that an agent has long listed as alive, on any network.
func (s *state) checkInformed(p *process, h *host, i gossip.Instance) {
	const limit = 45
	m, _ := p.member(h)
	r := s.of[h.index].values[registered]
	published := r.is("true") && r.since < firstFault && s.now()-max(r.since, h.lastDown, p.host.lastDown) > limit
	if published && m.State == membership.Alive && time.Since(m.Since).Seconds() > limit {
		s.expect(readyInformed, i.Node != "", "%s does not know the instance of %s", p.host, h)
	}
}

// onlyAgentsRestarted reports whether nothing else has happened to an instance since all agents listed it.
func (s *state) onlyAgentsRestarted(h *host) bool {
	own := &s.of[h.index]
	unchanged := h.web != nil && own.values[drained].is("false") && max(h.webSince, own.values[drained].since)+5 < own.agreed
	// A known defect: it is "forgotten if all other agents restart at once".
	remembered := slices.ContainsFunc(s.hosts, func(other *host) bool { return other.lastDown < own.agreed })
	disturbed := slices.ContainsFunc(s.hosts, func(other *host) bool { return other.lastBadLink > max(0, own.agreed-60) })
	return unchanged && remembered && !disturbed
}

func (s *state) checkStatus(p *process, h *host) {
	const limit = 60
	key, seen := [2]int{p.host.index, h.index}, p.read(h)
	right := func() bool { return h.running() == nil || h.agent.read(h) == p.read(h) || p.cannotKnow(h) }
	last := s.stale[key]
	if right() || seen != last.values || p.host.lastDown > last.since {
		s.stale[key] = staleAnswer{seen, s.now()}
	} else if s.now()-last.since > limit {
		go func() {
			status, err := p.api.Status(context.Background())
			sleep(healTime) // the cause may just have ended, and anti-entropy takes a moment
			if err == nil && p.host.running() == p && !right() && p.read(h) == seen {
				s.expect(statusHonest, !status.OK, "%s says %q of %s since %.1f, and finds no problem", p.host, seen, h, last.since)
			}
		}()
	}
}

// cannotKnow reports whether a host runs beyond a partition, and no agent in this one's place could tell: either the
// host had left, or this agent has found only strangers, which may be a new cluster.
func (p *process) cannotKnow(h *host) bool {
	m, known := p.member(h)
	restarted := h.hasLeft && (!known || m.State == membership.Left)
	return (restarted || !known && p.host.amongStrangers) && !slices.Contains(p.host.side(), h)
}

func (s *state) recovered(expect expectation) {
	for _, owner := range s.running() {
		h := owner.host
		own := owner.read(h)
		for which, r := range s.of[h.index].values {
			expect(writesSurvive, r.allows(own[which]), "value %d of %s is %q, want one of %q", which, h, own[which], r.possible)
		}
		for _, p := range s.running() {
			seen := p.read(h)
			expect(stateConverges, seen == own, "%s says %q of %s, which says %q", p.host, seen, h, own)
		}
	}
}
