//go:build linux && (amd64 || arm64)

package agentsim

import (
	"slices"

	"heartbeat/simulator/engine/virtual/fabric"
)

// timeline is the ground truth for sentences, which speak of the past: each period in which a condition held.
type timeline map[fact][]span

// fact is a condition of a host, or of the link from it to a peer.
type fact struct {
	condition  condition
	host, peer *host
}

// condition is one bit. A set of them means any.
type condition uint32

const (
	starting  condition = 1 << iota // its agent
	leaving                         // its agent has just begun to
	noProcess                       // or one that has just started
	refusing                        // the host is on, and nothing listens
	off                             // or asleep
	stopped                         // its process is paused
	starved                         // of CPU
	down                            // its agent does not serve, for any of these reasons
	alone                           // it reaches nobody, while at least two others run

	noUDP
	noTCP
	rejected
	lossy
	delayed
	narrowed

	// unreliable are the conditions of a link that can keep a probe from its answer.
	unreliable = noUDP | lossy | delayed
)

type span struct{ from, to float64 }

func (s span) overlaps(other span) bool { return s.from <= other.to && s.to >= other.from }

// record samples the world. It runs once in a tick.
func (t timeline) record(w *world) {
	now := w.now()
	recent := func(at float64) bool { return now-at < 1.5*tick }
	note := func(c condition, h, peer *host, holds bool) {
		f := fact{c, h, peer}
		switch spans := t[f]; {
		case !holds:
		case len(spans) > 0 && recent(spans[len(spans)-1].to):
			spans[len(spans)-1].to = now
		default:
			t[f] = append(spans, span{now - tick, now})
		}
	}
	for _, h := range w.hosts {
		started := recent(h.lastStart) // a restart can be over between two samples
		note(starting, h, nil, started)
		note(leaving, h, nil, h.lastStop > 0 && recent(h.lastStop))
		note(noProcess, h, nil, started || h.agent == nil || h.agent.node == nil || h.agent.closing)
		note(refusing, h, nil, started || (h.on && (h.agent == nil || h.agent.closing)))
		note(off, h, nil, !h.on || h.asleep)
		note(stopped, h, nil, h.paused())
		note(starved, h, nil, h.slowCPU > 0 || h.cpuShare > 0)
		note(down, h, nil, started || h.running() == nil)
		note(alone, h, nil, h.running() != nil && len(h.side) == 1 && len(w.running()) > 2)
		for _, peer := range w.hosts {
			if h.linked(peer) {
				continue
			}
			udp, tcp := w.faultyLink(h.index, peer.index, fabric.UDP), w.faultyLink(h.index, peer.index, fabric.TCP)
			note(noUDP, h, peer, udp.Cut)
			note(noTCP, h, peer, tcp.Cut)
			note(rejected, h, peer, udp.Reject)
			note(lossy, h, peer, udp.Loss > 0)
			note(delayed, h, peer, udp.Delay != perfectLink.Delay)
			note(narrowed, h, peer, udp.MaxPayload > 0)
		}
	}
}

// periods returns those of each of the conditions. With a peer, it covers both directions of the link.
func (t timeline) periods(conditions condition, h, peer *host) (all []span) {
	for c := condition(1); c <= conditions; c <<= 1 {
		if c&conditions == 0 {
			continue
		}
		all = append(all, t[fact{c, h, peer}]...)
		if peer != nil {
			all = append(all, t[fact{c, peer, h}]...)
		}
	}
	return all
}

// was reports whether the host was in one of the conditions at some time of the period.
func (t timeline) was(conditions condition, h *host, when span) bool {
	return t.linkWas(conditions, h, nil, when)
}

func (t timeline) linkWas(conditions condition, h, peer *host, when span) bool {
	return slices.ContainsFunc(t.periods(conditions, h, peer), when.overlaps)
}

// stayed reports whether the host was in one of the conditions for the whole period, up to the latest samples.
func (t timeline) stayed(conditions condition, h *host, when span) bool {
	return t.linkStayed(conditions, h, nil, when)
}

func (t timeline) linkStayed(conditions condition, h, peer *host, when span) bool {
	covers := func(s span) bool { return s.from <= when.from && s.to >= when.to-4*tick }
	return slices.ContainsFunc(t.periods(conditions, h, peer), covers)
}

// troubled reports whether any fault could keep one host's probe of the other from its answer.
func (t timeline) troubled(h, peer *host, when span) bool {
	return t.was(down|starved, h, when) || t.was(down|starved, peer, when) || t.linkWas(unreliable, h, peer, when)
}
