package probe

import (
	"context"
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// PatientPings is the number of pings in an extended probe, half a probe interval apart. The FirstPings must suffice to
// recognize a slow member, so the rest wait until their late acks would have arrived. All nodes probe a slow member,
// and their pings queue in its buffer.
const (
	PatientPings = 8
	FirstPings   = 3
)

// All nodes notice at about the same time that a member is widely accused. Each waits for a random delay, so that their
// extended probes are lookApart apart on average.
const (
	lookApart    = 50 * time.Millisecond
	maxLookDelay = 50 * time.Second
)

// LookPatiently runs an extended probe. It pings the subject many times, and reports how many of those pings and of
// memberlist's own were answered. It waits for verdict.silence after the last ping, unless enough acks, or mostly late
// ones, have already arrived. memberlist does not wait that long, so the tap counts the acks. Each control gets one
// ping, alongside those after the FirstPings.
func (e *Prober) LookPatiently(ctx context.Context, p membership.PatientProbe) {
	if !wait.For(ctx, rand.N(min(time.Duration(max(e.cfg.PeerTable.Held(), 1))*lookApart, maxLookDelay))) {
		return
	}
	const enough = PatientPings/2 + 1 // a majority is all that the core needs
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
