package sessions

import (
	"maps"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// Failure detection finds a cut link only when it probes that member, which takes minutes in a large cluster. Until
// then, messages to a member that owes an answer also go through a few possible relays, and so do its answers.

const (
	// answerTime is longer than collect, and shorter than the time until a message is repeated.
	answerTime = 900 * time.Millisecond
	// detourTime is how long relays are tried after that.
	detourTime = 5 * time.Second
)

// detours has the state of the link to each member that is up.
type detours map[string]detour

type detour struct {
	asked time.Time // the oldest unanswered request; zero if there is none
	until time.Time
}

// sending reports whether to search for a relay, and marks the message if the recipient should do so too.
func (all detours) sending(now time.Time, o *session.Out) (search bool) {
	d := all[o.To]
	switch {
	case !o.Letter.WantsAnswer():
	case d.asked.IsZero():
		d.asked = now
	case now.Sub(d.asked) > answerTime:
		d.until = now.Add(detourTime)
		o.Letter.Flags |= session.FlagUnanswered
	}
	all[o.To] = d
	return now.Before(d.until)
}

func (all detours) received(now time.Time, from string, l *session.Letter) {
	d := all[from]
	if !l.WantsAnswer() || len(l.Taken) > 0 { // requests also arrive over a link that is cut one way
		d.asked = time.Time{}
	}
	if l.Flags&session.FlagUnanswered != 0 {
		d.until = now.Add(detourTime)
	}
	all[from] = d
}

func (all detours) prune(members *session.Placement) {
	maps.DeleteFunc(all, func(name string, _ detour) bool { return !members.Up(name) })
}
