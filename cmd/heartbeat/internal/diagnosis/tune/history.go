// Package tune derives advice on timeouts from what a cluster recorded. It has no I/O and no clock. The rules are
// stated in docs/reference/diagnosis.md.
//
// A failure counts as a false positive only with proof that the same process returned. Without proof it may have been
// a crash, and a longer timeout would only have delayed its detection.
package tune

import (
	"slices"
	"time"
)

// Input is what one node, the observer, knows. All times are by its clock.
type Input struct {
	Node      string
	Started   time.Time // of the observer's process, and so of Settings
	From, Now time.Time // the period that Events cover
	MinData   time.Duration
	Settings  Settings
	Size      int // members that are alive or suspect
	Events    []Event
	Members   []Member // those that reported measurements
	Unknown   []string // those that did not
	Pauses    []Pause  // may list one twice
	Probation []string // members that run, but stay failed for now
}

// Settings are those of the observer.
type Settings struct {
	Verdicts                    bool // rather than memberlist's detector
	ProbeInterval, ProbeTimeout time.Duration
	SuspicionMult               int
	Silence, Stall              time.Duration
}

// Event is a change of a member's state, a change of the observer's condition, or a gap in the history.
type Event struct {
	At            time.Time
	Member, State string
	// Cause and Args are those of membership.Change. Reason is read only for records up to d3755a3, which lack
	// them.
	Cause, Reason string
	Args          map[string]string
	Condition     string
	Gap           bool
}

// Member has the measurements of a member's current process.
type Member struct {
	Name         string
	Since        time.Time
	Probes, Lost int
	P50, P90     time.Duration // round trips
}

// Pause is a time in which a member's process did not run.
type Pause struct {
	Member string
	At     time.Time
	For    time.Duration
}

// cause is why a member was declared failed.
type cause int

const (
	silent   cause = iota // it ran, and its host did not respond
	paused                // it did not run, and its host responded
	crashed               // it restarted
	pending               // the absence has no known length yet
	missing               // it has not returned, and no longer can in time to count
	noQuorum              // memberlist's timeout decided
	unproven              // it may have restarted
	rejected              // it ran, and its host refused packets
	lossy                 // it ran, and answered few probes
	cutOff                // the observer was at fault
	outage                // it was away for too long to wait for
)

// failure is one verdict of the observer.
type failure struct {
	member                string
	accused, failed, back time.Time // back is zero if it has not returned
	code, evidence        string    // of the event's cause
	broken                bool      // the history has a gap before its return
	observerCutOff        bool
	ongoing               bool // the member is still failed, and may yet turn out to have been away briefly

	cause cause
	away  time.Duration
}

// slack is how far a pause may be from the verdict that it explains.
const slack = time.Second

func (p Pause) explains(f *failure) bool {
	return p.Member == f.member && f.failed.After(p.At) && f.failed.Before(p.At.Add(p.For+slack))
}

// failures pairs each verdict with the accusation before it and the return after it.
func (in Input) failures() []*failure {
	var all []*failure
	accused, open := map[string]time.Time{}, map[string]*failure{}
	isCutOff := false
	for _, ev := range in.Events {
		f, ev := open[ev.Member], withCause(ev)
		switch {
		case ev.Gap:
			for _, f := range open {
				f.broken = true
			}
			clear(accused)
			isCutOff = false
		case ev.Member == "":
			isCutOff = ev.Condition == "isolated" || ev.Condition == "minority"
			for _, f := range open {
				// The condition lags the verdicts that lead to it. A member that failed long before is another matter.
				f.observerCutOff = f.observerCutOff || isCutOff && ev.At.Sub(f.failed) < in.longestWait()
			}
		case ev.State == "suspect":
			if accused[ev.Member].IsZero() {
				accused[ev.Member] = ev.At
			}
		case ev.State == "failed" && f == nil:
			f = &failure{member: ev.Member, accused: accused[ev.Member], failed: ev.At, observerCutOff: isCutOff}
			f.code, f.evidence = ev.Cause, ev.Args["evidence"]
			all, open[ev.Member] = append(all, f), f
		case ev.State != "failed":
			if f != nil && ev.State == "alive" {
				f.back = ev.At
				if took, err := time.ParseDuration(ev.Args["duration"]); err == nil && ev.Cause == "probation_passed" {
					f.back = ev.At.Add(-took)
				}
			}
			delete(open, ev.Member)
			delete(accused, ev.Member)
		}
	}
	for name, f := range open {
		f.ongoing = slices.Contains(in.Probation, name) || in.Now.Sub(f.failed) < in.longestWait()
	}
	for _, f := range all {
		f.cause, f.away = in.explain(f)
	}
	return all
}

// longestWait separates a hiccup, which a timeout should cover, from an outage, which should be detected.
func (in Input) longestWait() time.Duration { return 20 * max(in.Settings.ProbeInterval, time.Second) }

func (in Input) explain(f *failure) (cause, time.Duration) {
	var pause time.Duration
	for _, p := range in.Pauses {
		if p.explains(f) {
			pause = max(pause, p.For)
		}
	}
	i := slices.IndexFunc(in.Members, func(m Member) bool { return m.Name == f.member })
	// A replacement at another address can start before its predecessor is accused, so allow a few probes for that.
	sameProcess := i >= 0 && in.Members[i].Since.Before(f.accused.Add(-4*in.Settings.ProbeInterval))
	refused := f.evidence == "refused"
	switch {
	case f.observerCutOff || f.code == "cut_off":
		return cutOff, 0
	case pause > 0: // proof even if the process has restarted since
	case f.code == "unreliable":
		return lossy, 0
	case f.ongoing:
		return pending, 0
	case f.back.IsZero():
		return missing, 0
	case f.broken || f.accused.IsZero():
		return unproven, 0
	case !sameProcess && (refused || i >= 0 && in.Members[i].Since.Before(f.back.Add(slack))):
		return crashed, 0
	case !sameProcess:
		return unproven, 0
	case refused:
		return rejected, 0
	}
	c, away := silent, pause
	if f.evidence == "stalled" {
		c = paused
	}
	byTimeout := f.code == "suspicion_timeout"
	if away == 0 {
		// An accusation takes a probe interval, and a verdict waits for the timeout after the last packet.
		began := f.accused.Add(-in.Settings.ProbeInterval)
		if latest := f.failed.Add(-in.Settings.Silence); !byTimeout && f.failed.After(in.Started) && latest.Before(began) {
			began = latest
		}
		away = f.back.Sub(began)
	}
	if away > in.longestWait() {
		return outage, away
	}
	// Without a quorum, verdict.silence is ignored if the host refused packets, which the reason does not record. A
	// frozen machine refuses nothing.
	if c == silent && byTimeout && pause == 0 {
		return noQuorum, away
	}
	return c, away
}
