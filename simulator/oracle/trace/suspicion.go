package trace

import (
	"math"
	"slices"

	"heartbeat/simulator/oracle"
)

// suspicion has the events about one incarnation of a member, from the first accusation until each node lists the
// member as alive again. A node takes part once: if it suspects that incarnation again, a new suspicion begins.
type suspicion struct {
	subject node
	events  []event // never empty
	// doubts has the nodes that took part, and whether each still lists the subject as suspect or failed.
	doubts   map[node]bool
	doubters int
	refuted  bool
}

// admits reports whether the first event of an observer belongs to the suspicion. An accusation can still arrive after
// all others have its refutation.
func (s *suspicion) admits(e event) bool {
	_, tookPart := s.doubts[e.observer]
	circulates := s.doubters > 0 || s.refuted
	// Upstream memberlist shows no incarnation for a member that the observer has not gossiped about.
	sameIncarnation := e.incarnation == s.events[0].incarnation || e.incarnation == 0
	return circulates && sameIncarnation && !tookPart
}

func (s *suspicion) add(e event) {
	s.events = append(s.events, e)
	s.refuted = s.refuted || e.kind == refuted
	switch e.kind {
	case refuted, joined, lapsed, left, stopped:
		s.doubts[e.observer] = false
		s.doubters--
	default:
		if !s.doubts[e.observer] {
			s.doubts[e.observer] = true
			s.doubters++
		}
	}
}

func (s *suspicion) start() float64 { return s.events[0].at }

func (s *suspicion) end() float64 {
	if s.doubters > 0 {
		return math.Inf(1)
	}
	return s.events[len(s.events)-1].at
}

// firsts returns each observer's first event of any of the kinds, in the order of time.
func (s *suspicion) firsts(kinds ...eventKind) (firsts []event) {
	seen := map[node]bool{}
	for _, e := range s.events {
		if slices.Contains(kinds, e.kind) && !seen[e.observer] {
			seen[e.observer] = true
			firsts = append(firsts, e)
		}
	}
	return firsts
}

// verdict returns the first false positive, or else the first verdict.
func (s *suspicion) verdict() (e event, found bool) {
	i := slices.IndexFunc(s.events, func(e event) bool { return e.falsePositive })
	if i < 0 {
		i = slices.IndexFunc(s.events, func(e event) bool { return e.kind == failed })
	}
	if i < 0 {
		return event{}, false
	}
	return s.events[i], true
}

// suspicions divides the events into suspicions, in the order of their start.
func (g *Log) suspicions() (all []*suspicion) {
	held := make([]map[node]*suspicion, len(g.names)) // by observer and subject
	for i := range held {
		held[i] = map[node]*suspicion{}
	}
	// A node that stops or pauses is suspected for a new reason, even if a cut-off observer has long had it as failed.
	sinceFault := make([][]*suspicion, len(g.names))
	for _, e := range g.events {
		if e.kind == stopped {
			for _, s := range held[e.observer] {
				s.add(e)
			}
			clear(held[e.observer])
		}
		if e.kind == stopped || e.kind == paused {
			sinceFault[e.observer] = nil
			continue
		}
		s := held[e.observer][e.subject]
		if s == nil {
			if e.kind != suspected && e.kind != failed {
				continue
			}
			s = admitting(sinceFault[e.subject], e)
			// A starting node copies old verdicts, which says nothing about how fast they spread.
			if s != nil && e.kind == failed && g.restarted(e.observer, s.start(), e.at) {
				s = nil
			}
		}
		if s == nil {
			s = &suspicion{subject: e.subject, doubts: map[node]bool{}}
			all = append(all, s)
			sinceFault[e.subject] = append(sinceFault[e.subject], s)
		}
		s.add(e)
		held[e.observer][e.subject] = s
		if !s.doubts[e.observer] {
			delete(held[e.observer], e.subject)
		}
	}
	return all
}

// admitting returns the suspicion that an observer's first event belongs to, or nil. Only the latest one of an
// incarnation can take it.
func admitting(suspicions []*suspicion, e event) *suspicion {
	for _, s := range slices.Backward(suspicions) {
		if s.admits(e) {
			return s
		}
		if s.events[0].incarnation <= e.incarnation {
			break
		}
	}
	return nil
}

// spread is how far one step of a suspicion came.
type spread struct {
	// events has one event for each node that took the step, in the order of time. It is never empty.
	events []event
	// of adds to those the nodes that could have taken it. It is 0 if that is unknown.
	of int
	// afterRepair counts the nodes that beforeRepair has removed from events.
	afterRepair int
}

func (p spread) first() float64   { return p.events[0].at }
func (p spread) last() float64    { return p.events[len(p.events)-1].at }
func (p spread) reachedAll() bool { return len(p.events) == p.of }

// among expects the step of every node that has been running and unpaused since the suspicion began.
func (g *Log) among(s *suspicion, events []event) spread {
	p := spread{events: events}
	if !g.complete {
		return p
	}
	took := make([]bool, len(g.names))
	for _, e := range events {
		took[e.observer] = true
	}
	for n := range node(len(g.names)) {
		if took[n] || (n != s.subject && !g.absent(n, s.start(), p.last())) {
			p.of++
		}
	}
	return p
}

// dissemination is the spread of the suspicion itself. A node that skips to the verdict knows from then on. One that
// was absent meanwhile is left out, because its time would measure its absence.
func (g *Log) dissemination(s *suspicion) spread {
	return g.among(s, slices.DeleteFunc(s.firsts(suspected, failed), func(e event) bool {
		return e != s.events[0] && g.absent(e.observer, s.start(), e.at)
	}))
}

// beforeRepair ends a spread at the first repair during it. Later nodes may have waited for that repair, as on the far
// side of a split, and their time would be the fault's length. The subject's own return opens no path between others.
func (g *Log) beforeRepair(s *suspicion, p spread) spread {
	for _, l := range g.actions {
		if l.T <= p.first() || l.T > p.last() {
			continue
		}
		returns := l.Action == "start" || l.Action == "resume"
		relayReturns := returns && !slices.Equal(l.Nodes, []string{g.names[s.subject]})
		if l.Action == "off" || relayReturns {
			early := slices.IndexFunc(p.events, func(e event) bool { return e.at >= l.T })
			return spread{events: p.events[:early], of: p.of, afterRepair: len(p.events) - early}
		}
	}
	return p
}

// ranked orders suspicions by interest: false positives and then other verdicts by their time, and the rest by reach.
func ranked(all []*suspicion) []*suspicion {
	ranks := map[*suspicion][]float64{}
	for _, s := range all {
		switch verdict, found := s.verdict(); {
		case verdict.falsePositive:
			ranks[s] = []float64{0, verdict.at}
		case found:
			ranks[s] = []float64{1, verdict.at}
		default:
			ranks[s] = []float64{2, -float64(len(s.firsts(unreachable))), -float64(len(s.doubts))}
		}
	}
	return slices.SortedStableFunc(slices.Values(all), func(a, b *suspicion) int { return slices.Compare(ranks[a], ranks[b]) })
}

// Result sums up all suspicions, and describes the one that Tell would choose. That is nil if there is none.
func (g *Log) Result() (oracle.Dissemination, *oracle.Suspicion) {
	var d oracle.Dissemination
	all := g.suspicions()
	if len(all) == 0 {
		return d, nil
	}
	for _, s := range all {
		if s.events[0].kind != suspected { // such as an old verdict that a starting node has copied
			continue
		}
		d.Suspicions++
		if _, found := s.verdict(); found {
			d.Failed++
		} else if s.refuted {
			d.Refuted++
		}
		if p := g.beforeRepair(s, g.dissemination(s)); p.reachedAll() && p.of > 1 {
			d.Times = append(d.Times, rounded(p.last()-p.first()))
		}
	}
	return d, g.describe(ranked(all)[0])
}

// rounded keeps six decimals, as all times of a result do.
func rounded(v float64) oracle.Number { return oracle.Number(math.Round(v*1e6) / 1e6) }
