package agent

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip"
	"heartbeat/membership"
)

const (
	// Between a change of the view and what follows from it.
	settleTime   = time.Second
	settleJitter = 2 * time.Second
	// Until something that failed is tried again.
	retryTime = 15 * time.Second
	// Until it is looked whether what was done is still there.
	checkTime = time.Minute
)

// observe calls follow with the view, and again whenever it has changed, at most
// once in a few seconds; without a change after a while, which is shorter when
// follow says that it has failed.
func (a *agent) observe(ctx context.Context, follow func(*membership.View) bool) {
	for {
		events := a.node.Watch(0).Include(gossip.EventIncident) // the view below includes what was before
		pause := checkTime
		if !follow(a.node.View()) {
			pause = jitter(retryTime, retryTime)
		}
		waiting, cancel := context.WithTimeout(ctx, pause)
		_, _ = events.Next(waiting) // whatever it is, or that the time is over: look again
		cancel()
		if !wait.For(ctx, jitter(settleTime, settleJitter)) {
			return
		}
	}
}

// tell keeps the service manager up to date.
func (a *agent) tell(ctx context.Context) {
	told := ""
	a.observe(ctx, func(view *membership.View) bool {
		status := statusOf(view)
		if status == told {
			return true
		}
		if !a.notify.ready(status) {
			return false
		}
		told = status
		return true
	})
}

// record keeps the history up to date.
func (a *agent) record(ctx context.Context) {
	for events := a.node.Watch(a.history.newest + 1); ; {
		ev, err := events.Next(ctx)
		switch {
		case err != nil:
			return
		case ev.Lost > 0:
			view := a.node.View()
			a.history.begin(view)
			events = a.node.Watch(view.Changes() + 1)
		default:
			a.history.note(ev)
		}
	}
}

func statusOf(view *membership.View) string {
	return fmt.Sprintf("%d members: %d alive, %d suspect, %d failed; %s", view.Len()-view.Count(membership.Left),
		view.Count(membership.Alive), view.Count(membership.Suspect), view.Count(membership.Failed), view.Condition())
}

// jitter returns a time from [base, base+extra).
func jitter(base, extra time.Duration) time.Duration { return base + rand.N(extra) }
