package gossip

import (
	"maps"
	"sync"
	"time"
)

// Failure detection finds a cut link only when it probes that member, which takes minutes in a large cluster. Until
// then, messages to a member that owes an answer also go through a few possible relays, and so do its answers.

const (
	// answerTime is shorter than the time after which components repeat a request.
	answerTime = 900 * time.Millisecond
	// detourTime is how long relays are tried after that.
	detourTime = 5 * time.Second
	// maxSearched is the size of the largest message that is sent through several relays. Bulk transfers need a known one.
	maxSearched = 16 << 10
)

// detours has the state of the links to other members. Its zero value is ready.
type detours struct {
	mu sync.Mutex
	to map[string]linkWait
}

type linkWait struct {
	asked time.Time // the oldest unanswered request; zero if there is none
	until time.Time
}

func (all *detours) searches(member string, size int) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return size <= maxSearched && time.Now().Before(all.to[member].until)
}

func (h componentHost) editDetour(member string, edit func(*linkWait)) {
	all, known := &h.n.detours, h.Known()
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.to == nil {
		all.to = map[string]linkWait{}
	}
	if len(all.to) > 2*known {
		maps.DeleteFunc(all.to, func(name string, _ linkWait) bool { return !h.Holds(name) })
	}
	d := all.to[member]
	edit(&d)
	all.to[member] = d
}

func (h componentHost) Deliver(to string, topic uint8, body []byte) {
	h.Unicast(to, topic, body)
	m, _ := h.View().Member(to)
	h.UnicastViaRelay(to, topic, body, m.Via == "" && h.n.detours.searches(to, len(body)))
}

func (h componentHost) ExpectAnswer(member string) (overdue bool) {
	h.editDetour(member, func(d *linkWait) {
		if d.asked.IsZero() {
			d.asked = time.Now()
		} else if time.Since(d.asked) > answerTime {
			d.until, overdue = time.Now().Add(detourTime), true
		}
	})
	return overdue
}

func (h componentHost) Received(member string, answer, overdue bool) {
	h.editDetour(member, func(d *linkWait) {
		if answer {
			d.asked = time.Time{}
		}
		if overdue {
			d.until = time.Now().Add(detourTime)
		}
	})
}
