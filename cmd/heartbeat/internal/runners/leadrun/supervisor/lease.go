// Package supervisor runs a program that must not outlive a lease.
//
// It uses two processes. The lease holder starts a second copy of this binary as the supervisor ("keeper" in
// identifiers), which starts the user's program. If either dies, the other kills the program and its descendants. The
// supervisor has its own timer, so it also stops the program if the holder is paused or hangs. If both die at once, the
// kernel kills the program's process group (see tripwire) and a shell kills its cgroup.
package supervisor

import "time"

// Verb is the hidden subcommand of `heartbeat lead` that is a keeper.
const Verb = "keep"

// Lease is what a program may run under. Times are of gossip.Clock.
type Lease struct {
	Until  time.Duration // when it ends
	Length time.Duration // of a whole lease; 0: Until is only a timeout, and the program does not run under a lead
	Notice time.Duration // how long before that the program is asked to end
	Grace  time.Duration // how long it may take when it is asked
}

// Result is how a program has ended, with all that it had started.
type Result struct {
	// Code is its exit code, as shells count: 128 and the number of the signal that ended it.
	Code int
	// Asked says that the keeper had asked or forced it to end.
	Asked bool
	// Hung is why the holder had it stopped, if it no longer did its work. The holder sets it.
	Hung string
	// Problem is why it could not be run; empty when it was.
	Problem string
	// TooLate says that it was not started because the lease was about to end.
	TooLate bool
	// Lingers is when the state that it failed to clean up, such as a virtual IP, will have expired; 0: there is none.
	Lingers time.Duration
}

// Short reports whether the lease is too short for the usual margins, which then shrink with it.
func (l Lease) Short() bool { return l.Length > 0 && l.Length < 3*time.Second }

// Margin is how long before the lease ends the program is killed: what the kernel and a busy machine may take for it.
func (l Lease) Margin() time.Duration {
	if l.Short() {
		return l.Length / 10
	}
	return 500 * time.Millisecond
}

// sentence is when a program must end. All times are of gossip.Clock.
type sentence struct {
	Lease
	asked time.Duration // when the program was asked to end; 0: it was not
	now   bool          // it is to be killed, whatever the time
}

type measure int

const (
	wait measure = iota // let it run
	ask                 // ask it to end
	kill                // end it
)

// due says what is to be done now, and when to look again unless it is to be killed.
func (s *sentence) due(now time.Duration) (measure, time.Duration) {
	end := s.Until - s.Margin()
	if s.asked > 0 {
		end = min(end, s.asked+s.Grace)
	}
	switch {
	case s.now || now >= end:
		return kill, now
	case s.asked > 0:
		return wait, end
	case now >= s.Until-s.Notice:
		s.asked = now
		return ask, min(end, now+s.Grace)
	}
	return wait, min(end, s.Until-s.Notice)
}
