package probe

import (
	"context"
	"math/rand/v2"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// extendedPings is the number of pings in an extended probe, half a probe interval apart. The firstPings must suffice
// to recognize a slow member, so the rest wait until their late acks would have arrived. Other witnesses probe the
// member too, and their pings queue in its buffer.
const (
	extendedPings = 8
	firstPings    = 3
)

// ProbeExtended counts how many pings the subject answers (rule 11). It waits for verdict.silence after the last one,
// unless enough acks, or mostly late ones, have already arrived. A subject that some relay reaches every time counts as
// answering all. It returns false if the node is closing.
func (e *Prober) ProbeExtended(ctx context.Context, r membership.PatientProbe) (membership.PatientlyProbed, bool) {
	wait.For(ctx, rand.N(e.cfg.ProbeInterval)) // all witnesses begin at the same refutation
	p := e.start(ctx, r.Subject, plan{relaysAt: never})
	defer p.close()
	conclusive := func() bool { return p.direct > extendedPings/2 || p.late > 1 && 2*p.late > p.direct }
	patience := max(e.cfg.Silence, e.cfg.ProbeTimeout)
	for i := 1; i <= extendedPings && !conclusive(); i++ {
		p.ping()
		pause := e.cfg.ProbeInterval / 2
		if i == firstPings || i == extendedPings {
			pause = max(pause, patience)
		}
		p.await(p.elapsed()+pause, conclusive)
	}
	result := membership.PatientlyProbed{Subject: r.Subject.Name, Pings: p.sent, Answers: p.direct, Late: p.late}
	switch {
	case conclusive():
	case p.incomplete():
		result.Pings, result.Answers, result.Late = 0, 0, 0
	case e.relayReaches(ctx, r.Subject):
		result.Answers, result.Late = result.Pings, 0
	default:
		for _, control := range r.Controls {
			if result.ControlsAsked++; e.Answers(ctx, membership.Member{Name: control.Name, Addr: control.Addr}, e.cfg.ProbeTimeout) {
				result.ControlsAnswered++
			}
		}
	}
	return result, ctx.Err() == nil
}

// reliableRelay is how many of a relay's pings the subject must answer, of one more. A member that loses four packets
// in five does so once in a hundred and fifty tries.
const reliableRelay = 4

// relayReaches reports whether the subject's loss may be confined to some links.
func (e *Prober) relayReaches(ctx context.Context, subject membership.Target) bool {
	search := e.start(ctx, subject, plan{relays: 4 * e.cfg.IndirectProbes})
	defer search.close()
	if !search.await(2*e.cfg.ProbeTimeout, search.isAnswered) {
		return search.incomplete()
	}
	answers := 0
	for range reliableRelay + 1 {
		p := e.start(ctx, subject, plan{relaysAt: never})
		p.askRelay(search.via)
		if p.await(2*e.cfg.ProbeTimeout, p.isAnswered) || p.incomplete() {
			answers++
		}
		p.close()
	}
	return answers >= reliableRelay
}
