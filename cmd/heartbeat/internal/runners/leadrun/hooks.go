//go:build unix

package leadrun

import (
	"time"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/supervisor"
	"heartbeat/gossip"
)

const (
	hookTimeout = 30 * time.Second
	maxHooks    = 64 // that wait for their turn
	// noDeadline is the timeout of the standby command. It fits the kernel's timers on 32-bit systems.
	noDeadline = 20 * 365 * 24 * time.Hour
)

type hook struct {
	name, command string
	lease         Lease
}

// Notify implements Effects.
func (r *run) Notify(gained bool, l Lease) {
	h := hook{"the --on-loss hook", r.OnLoss, l}
	if gained {
		h = hook{"the --on-gain hook", r.OnGain, l}
	}
	if h.command == "" {
		return
	}
	select {
	case r.hooks <- h:
	default:
		r.Say("warning: skipped " + h.name + ": too many earlier hooks are still waiting")
	}
}

// runHooks runs the hooks in order, apart from the course, so that a slow one cannot delay a failover.
func (r *run) runHooks() {
	for h := range r.hooks {
		limits := supervisor.Lease{Until: gossip.Clock() + hookTimeout + time.Second, Notice: time.Second, Grace: time.Second}
		program, err := supervisor.Start(limits, shell(h.command), r.env(h.lease), nil, r.Stdout, r.Stderr)
		switch result := await(program, err, func() {}); {
		case result.Asked || result.TooLate:
			r.Say("warning: stopped " + h.name + " after " + hookTimeout.String())
		case result.Code != 0 || result.Problem != "":
			r.Say("warning: " + failure(h.name, result).Error())
		}
	}
}

// Standby implements Effects.
func (r *run) Standby(start bool) {
	if !start {
		if r.standby != nil {
			r.standby.Stop()
		}
		return
	}
	limits := supervisor.Lease{Until: gossip.Clock() + noDeadline, Grace: r.Grace}
	program, err := supervisor.Start(limits, shell(r.Rules.Standby), r.env(Lease{}), nil, r.Stdout, r.Stderr)
	r.standby = program
	go func() {
		result := await(program, err, func() {})
		_ = r.later(r.calls, func(now time.Duration) { r.standby = nil; r.course.StandbyEnded(now, result) })
	}()
}
