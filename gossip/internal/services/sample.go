package services

import (
	"net/netip"
	"slices"

	"heartbeat/gossip/internal/services/service"
)

// If every node probed every instance during a large fault, the connections would overload the cluster. So a node with
// many hosts in doubt waits for the failure detector, probes within its budget, and lets a sample speak for the rest.

const (
	// hostsAhead is the number of hosts in doubt above which no instance is probed ahead of the failure detector.
	hostsAhead = 16
	// hostsUnpaced is the number of hosts to probe above which the probes count against the detector's budget.
	hostsUnpaced = 8
	// pacedAtOnce bounds those probes in progress. Each has up to two sockets.
	pacedAtOnce = 10
	// sampleHosts absent hosts must be down in a row before the instances of the others are presumed to be.
	sampleHosts = 4
)

// scale is the extent of the current fault. asks.mu guards it.
type scale struct {
	wide, paced bool
	relayed     int              // targets behind cut links that have been probed
	down        []netip.AddrPort // the absent hosts that were found down since one last accepted; at most sampleHosts
}

// measure counts the hosts of the targets.
func (s *scale) measure(targets []service.Target) {
	doubted, needed := make(map[netip.AddrPort]bool), make(map[netip.AddrPort]bool)
	for _, t := range targets {
		if !t.Optional && len(doubted) <= hostsAhead {
			doubted[t.Agent] = true
		}
		if !t.Ahead && len(needed) <= hostsUnpaced {
			needed[t.Agent] = true
		}
	}
	s.wide, s.paced = len(doubted) > hostsAhead, len(needed) > hostsUnpaced
	if len(needed) == 0 {
		s.down, s.relayed = nil, 0
	}
}

// startsSample reports whether the target is among the first behind cut links. Like the targets of a small fault, they
// do not wait for the budget, which the sweep may be using up.
func (s *scale) startsSample(t *tries) bool {
	return t.Relayed && t.last.IsZero() && s.relayed < hostsUnpaced
}

// skips reports whether the target is left to the failure detector.
func (s *scale) skips(t *tries) bool { return s.wide && t.Ahead && !t.answer.Down() }

// sampleLocked takes the result of a probe of an absent host, and reports whether it changed other targets' answers.
// Only the first probes of a target count, so that hosts that died long ago say nothing about a new fault.
func (a *asks) sampleLocked(t *tries, result service.Answer) (changed bool) {
	s := &a.scale
	switch {
	case !t.Absent || t.answer.Down() && !t.presumed:
		return false
	case result == service.Accepts:
		s.down = nil
	case len(s.down) < sampleHosts && !slices.Contains(s.down, t.Agent):
		s.down = append(s.down, t.Agent)
	}
	if !s.paced || len(s.down) < sampleHosts {
		return false
	}
	presumption := service.Silent
	if result == service.Mute {
		presumption = result
	}
	for _, other := range a.of {
		untested := other.answer == service.NotKnown
		if result == service.Mute { // such hosts have accepted every probe until their verdict
			untested = other.Gone && !other.answer.Down()
		}
		if other.Absent && other.urgent && untested {
			other.answer, other.presumed, other.urgent = presumption, true, false
			a.turned++
			changed = true
		}
	}
	return changed
}

// presumeCutLocked marks the untested instances behind cut links as down, if a sample of them is and none accepts.
// One that accepts shows that only gossip is blocked.
func (a *asks) presumeCutLocked() {
	if !a.scale.paced {
		return
	}
	down := 0
	var untested []*tries
	for _, t := range a.of {
		switch {
		case !t.Relayed || t.presumed:
		case t.answer == service.Accepts && !t.urgent && !t.running:
			return
		case t.answer.Down():
			down++
		case t.urgent:
			untested = append(untested, t)
		}
	}
	if down < sampleHosts {
		return
	}
	for _, t := range untested {
		t.answer, t.presumed, t.urgent = service.Silent, true, false
		a.turned++
	}
}
