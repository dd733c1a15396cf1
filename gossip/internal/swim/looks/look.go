package looks

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// The pings of one look at the subject, spread over half of probe.timeout: a single one is lost too easily. Controls get one.
const (
	pingsAsWitness = 2
	pingsAtLast    = 3
)

// earlyReport is the part of probe.timeout, in tenths, after which a look reports what it has found so far: the last ping was sent
// a fifteenth of it ago at least.
const earlyReport = 4

// Look probes the subject and the controls at the same time and reports the outcome. The core bounds how many looks are under way.
func (e *Eye) Look(ctx context.Context, p membership.Probe) {
	outcome, ok := e.LookAt(ctx, p, func(early membership.Probed) { e.node.Tell(early) })
	if !ok {
		return
	}
	if !outcome.Answered && outcome.Deaf() {
		e.cfg.Contact.Doubt()
	}
	e.node.Tell(outcome)
}

// LookAt returns the outcome of a look after probe.timeout and p.Wait or, when the subject answers, at once; false when
// the node is being closed. If the subject has not answered early on, it tells so, and sooner when the subject's machine refuses the pings.
// While most controls are silent, too, it waits as long as the engine does for an ack: round trips may take longer than probe.timeout.
func (e *Eye) LookAt(ctx context.Context, p membership.Probe, tellEarly func(membership.Probed)) (membership.Probed, bool) {
	pings := pingsAsWitness
	if p.Last {
		pings = pingsAtLast
	}
	over := make(chan struct{})
	defer close(over)
	subject, began := make(chan bool, pings), time.Now()
	for i := range pings {
		e.pingPatiently(time.Duration(i)*e.cfg.ProbeTimeout/time.Duration(2*pings), p.Subject, subject, over)
	}
	controls := make(chan bool, len(p.Controls))
	for _, target := range p.Controls {
		e.pingPatiently(0, target, controls, over)
	}
	outcome := membership.Probed{Subject: p.Subject.Name, Incarnation: p.Incarnation, Last: p.Last, ControlsAsked: len(p.Controls)}
	end := time.NewTimer(e.cfg.ProbeTimeout + p.Wait)
	defer end.Stop()
	early := time.NewTimer(e.cfg.ProbeTimeout / 10 * earlyReport)
	defer early.Stop()
	heed := time.NewTimer(e.cfg.ProbeTimeout / heedRefusals)
	defer heed.Stop()
	longer := e.cfg.ProbeInterval - e.cfg.ProbeTimeout - p.Wait
	for waiting := true; waiting && !outcome.Answered; {
		select {
		case outcome.Answered = <-subject:
		case answered := <-controls:
			if answered {
				outcome.ControlsAnswered++
			}
		case <-heed.C:
			if outcome.Refused = e.cfg.Tap.RefusedBy(p.Subject.Addr, began); outcome.Refused {
				tellEarly(soFar(outcome))
			}
		case <-early.C:
			outcome.Refused = e.cfg.Tap.RefusedBy(p.Subject.Addr, began)
			tellEarly(soFar(outcome))
		case <-end.C:
			if waiting = longer > 0 && outcome.Deaf(); waiting {
				end.Reset(longer)
				longer = 0
			}
		case <-ctx.Done():
			return outcome, false
		}
	}
	outcome.Refused = outcome.Refused || e.cfg.Tap.RefusedBy(p.Subject.Addr, began)
	select {
	case outcome.Answered = <-subject: // it came while this process stood still, like the end of the look
	default:
	}
	return outcome, true
}

func soFar(outcome membership.Probed) membership.Probed {
	outcome.Early = true
	return outcome
}

// ping has the engine ping a member, and sends whether it was answered to the channel, which must have room.
func (e *Eye) ping(t membership.Target, answered chan<- bool) {
	e.node.Look(func(context.Context) { answered <- e.node.Ping(t) == nil })
}

// pingPatiently is ping after a delay, for an answer that may be as late as it likes, until over is closed: the engine waits no longer than probe.timeout.
func (e *Eye) pingPatiently(delay time.Duration, t membership.Target, answered chan<- bool, over <-chan struct{}) {
	e.node.Look(func(ctx context.Context) {
		if !wait.Unless(ctx, over, delay) {
			return
		}
		w := e.cfg.Tap.Pings.Watch(t.Name, 1, e.cfg.ProbeTimeout)
		defer e.cfg.Tap.Pings.Forget(w)
		if e.node.Ping(t) == nil {
			answered <- true
			return
		}
		select {
		case <-w.Enough:
			answered <- true
		case <-over:
		case <-ctx.Done():
		}
	})
}
