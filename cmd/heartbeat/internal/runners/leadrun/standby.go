package leadrun

import (
	"time"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/supervisor"
)

// standby is the state of the command that runs while this host is not the leader. It never runs beside the program.
type standby struct {
	backoff
	running, stopping bool
	done              bool // it has exited 0 since the program last ran
}

// attendStandby starts or stops the standby command. It keeps running during the fence, which may fail for long.
func (c *StateMachine) attendStandby(now time.Duration) {
	s := &c.standby
	leads := c.job == running || c.lease != nil && c.leaving == staying && len(c.unfenced) == 0
	wanted := c.rules.Standby != "" && c.leaving != ending && !leads
	switch {
	case wanted && !s.running && !s.done && now >= s.due:
		s.running, s.began = true, now
		c.say("starting the standby command")
		c.hands.Standby(true)
	case !wanted && s.running && !s.stopping:
		s.stopping = true
		c.hands.Standby(false)
	case !wanted && !s.running:
		*s = standby{}
	}
}

// StandbyEnded takes the end of the standby command.
func (c *StateMachine) StandbyEnded(now time.Duration, r supervisor.Result) {
	s := &c.standby
	switch {
	case s.stopping:
		c.say("stopped the standby command")
	case r.Code == 0 && r.Problem == "":
		s.done = true
		c.say("the standby command exited with code 0")
	default:
		s.failed(now)
		c.say("warning: %s; restarting it in %v", failure("the standby command", r), s.pause)
	}
	s.running, s.stopping = false, false
	c.settle(now)
}
