package probe

import (
	"context"
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// PatientPings are the pings of one patient look, half a probe interval apart. The first of them must be enough to tell one that is late:
// the others wait until their answers would have come. All members look at one that is late, and what they send waits in its buffer.
const (
	PatientPings = 8
	FirstPings   = 3
)

// The members notice at about the same moment that one of them is accused by many. So that they do not all look at it
// together, each waits for a random time, as long as makes them lookApart apart on average.
const (
	lookApart    = 50 * time.Millisecond
	maxLookDelay = 50 * time.Second
)

// LookPatiently pings the subject many times and reports how many of the pings, and of the engine's own meanwhile, were
// answered, which it knows verdict.silence after the last one or, when enough of them were or most of them late, at once. The engine waits for no
// answer as long as that: the tap counts them. Controls get one ping each, beside those that follow the first ones.
func (e *Prober) LookPatiently(ctx context.Context, p membership.PatientProbe) {
	if !wait.For(ctx, rand.N(min(time.Duration(max(e.cfg.PeerTable.Held(), 1))*lookApart, maxLookDelay))) {
		return
	}
	const enough = PatientPings/2 + 1 // of all: the core needs to know no more
	w := e.cfg.Tap.Pings.Watch(p.Subject.Name, enough, e.cfg.ProbeTimeout)
	defer e.cfg.Tap.Pings.Forget(w)
	done, controls, asked := make(chan bool, PatientPings), make(chan bool, len(p.Controls)), 0
	patience := max(e.cfg.Silence, e.cfg.ProbeTimeout)
	for i := range PatientPings {
		e.ping(p.Subject, done)
		if i >= FirstPings && asked < len(p.Controls) {
			e.ping(p.Controls[asked], controls)
			asked++
		}
		pause := e.cfg.ProbeInterval / 2
		if i+1 == FirstPings {
			pause = max(pause, patience)
		}
		if !wait.Unless(ctx, w.Enough, pause) {
			break
		}
	}
	e.cfg.Tap.Pings.NoMore(w)
	wait.Unless(ctx, w.Enough, patience)
	outcome := membership.PatientlyProbed{Subject: p.Subject.Name, ControlsAsked: asked}
	outcome.Pings, outcome.Answers, outcome.Late = e.cfg.Tap.Pings.Counts(w)
	for range asked {
		select {
		case answered := <-controls:
			if answered {
				outcome.ControlsAnswered++
			}
		case <-ctx.Done():
			return
		}
	}
	e.node.Tell(outcome)
}
