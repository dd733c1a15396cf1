//go:build linux && (amd64 || arm64)

package agentsim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// state changes each host's tag, announcement and service through the HTTP API.
type state struct {
	*world
	of    []hostState
	stale map[[2]int]staleAnswer // by the indexes of observer and subject
	// informed is the time before which an agent must have received all that a host published.
	informed  map[sighting]float64
	drainSeen map[sighting]float64 // when it last showed the host's current drain
	alive     map[sighting]float64 // since when it has listed the host as alive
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
	saved  float64 // when all others last did so, while its agent had long been down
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
	s := &state{world: w, of: make([]hostState, len(w.hosts)), stale: map[[2]int]staleAnswer{},
		informed: map[sighting]float64{}, drainSeen: map[sighting]float64{}, alive: map[sighting]float64{}}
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
		unchanged := r.is(value)
		if r.possible != nil {
			r.possible = append(r.possible, value)
		}
		r.since = cmp.Or(r.since, s.now())
		_, err := call()
		s.logf("== %s sets value %d to %s: %v", h, which, value, err)
		if !unchanged || err != nil {
			r.since = s.now()
		}
		if err == nil && !p.dead {
			r.possible = []string{value}
		}
	}
	switch {
	case !s.of[h.index].values[registered].is("true"):
		web := httpapi.ServiceRegistration{ // with fail-open, so that its rules are checked too
			Name: "web", Port: webPort, None: "all", Checks: []httpapi.ServiceCheck{{TCP: "127.0.0.1:80"}},
		}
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

// answer is what an agent says about a host.
type answer struct {
	member   membership.Member
	instance gossip.Instance
	values   [valueCount]string
}

// answers returns the agent's answers about all hosts, by their indexes.
func (p *process) answers() []answer {
	hosts := p.host.w.hosts
	all := make([]answer, len(hosts))
	about := func(name string) *answer { return &all[must(strconv.Atoi(name[1:]))] }
	p.do(func() {
		for _, i := range p.node.Services().Of("web") {
			about(i.Node).instance = i
		}
		for _, a := range p.node.Announcements() {
			about(a.Node).values[announcement] = a.Text
		}
	})
	for _, h := range hosts {
		a := &all[h.index]
		a.member, _ = p.member(h)
		a.values[tag] = a.member.Tags["v"]
		a.values[registered] = strconv.FormatBool(a.instance.Node != "")
		a.values[drained] = strconv.FormatBool(a.instance.State.String() == "draining")
	}
	return all
}

func (p *process) read(h *host) [valueCount]string { return p.answers()[h.index].values }

// The times in which a change must cross a perfect link: by gossip, and by anti-entropy if gossip can miss a node.
const gossipLimit, spreadLimit = 2, 30

// lastBehind returns when a fault last kept the other host's changes from this one. A link that was only impaired gets
// more time: its repair revives no member, so anti-entropy keeps its idle pace.
func (h *host) lastBehind(other *host) float64 {
	c := h.contacts[other.index]
	return max(c.lastApart, c.lastImpaired+healTime*h.w.slowness())
}

// gossipReachesAll reports whether a change of that time met no fault, in a cluster that one round of gossip covers.
func (s *state) gossipReachesAll(at float64) bool {
	const fanout = 3
	return len(s.hosts) <= 1+fanout && s.inProgress == 0 && at-s.lastFault > calm*s.slowness()
}

func (s *state) observe() {
	listing := make([]int, len(s.hosts))
	for _, p := range s.running() {
		if !p.ready() { // checkReady bounds this
			continue
		}
		answers := p.answers()
		mayFailOpen := !slices.ContainsFunc(s.hosts, func(h *host) bool { return s.mustServe(p, h, answers[h.index]) })
		for _, h := range s.hosts {
			a := answers[h.index]
			if limit := spreadLimit * s.slowness(); s.now()-p.host.lastBehind(h) > limit {
				s.informed[sighting{p, h}] = s.now() - limit
			}
			s.checkValues(p, h, a)
			s.checkTraffic(p, h, a, mayFailOpen)
			s.checkInformed(p, h, a)
			current := s.now()-p.host.lastPaused > healTime // or it may still have older news to read
			if a.instance.Serving && !a.instance.FailOpen && current {
				listing[h.index]++
			}
			if int(2*s.now())%10 == 0 {
				s.checkStatus(p, h, a.values)
			}
		}
	}
	for i, agents := range listing {
		if agents == len(s.present()) {
			s.of[i].agreed = s.now()
		}
		if h := s.hosts[i]; agents == len(s.present())-1 && s.now()-h.lastAlive > saveTime*s.slowness() {
			s.of[i].saved = s.now()
		}
	}
}

// checkValues compares an agent's answers with the acknowledged writes.
func (s *state) checkValues(p *process, h *host, a answer) {
	if h.running() == nil {
		return
	}
	for which, r := range s.of[h.index].values {
		oldTag := which == tag && s.oldRecordsSpread()
		if len(r.possible) == 1 && !oldTag {
			d := deadline{r.since, max(p.host.lastBehind(h), h.probationEnd(a.member)), spreadLimit}
			if s.gossipReachesAll(r.since) {
				d.limit = gossipLimit
			}
			s.expectBy(stateConverges, d, a.values[which] == r.possible[0], "%s says %q of %s, and value %d is %q since %.1f",
				p.host, a.values, h, which, r.possible[0], r.since)
		}
	}
}

func (s *state) checkStatus(p *process, h *host, seen [valueCount]string) {
	limit, key := 60*s.slowness(), [2]int{p.host.index, h.index}
	right := func() bool {
		vanished := h.ephemeral() && !slices.Contains(p.host.side, h) // which is no problem
		if h.running() == nil || h.wipes > 0 && h.backsOff() {        // a new node that has yet to contact anybody
			return true
		}
		return vanished || p.cannotKnow(h) || h.agent.read(h) == p.read(h)
	}
	last := s.stale[key]
	if seen != last.values || p.host.lastDown > last.since || right() {
		s.stale[key] = staleAnswer{seen, s.now()}
	} else if s.now()-last.since > limit {
		go func() {
			status, err := p.api.Status(context.Background())
			sleep(healTime * s.slowness()) // the cause may just have ended, and anti-entropy takes a moment
			if err == nil && p.host.running() == p && !right() && p.read(h) == seen {
				s.expect(statusHonest, !status.OK, "%s says %q of %s since %.1f, and finds no problem", p.host, seen, h, last.since)
			}
		}()
	}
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
