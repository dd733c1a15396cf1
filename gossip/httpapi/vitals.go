package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"
)

// Bounds of the vitals in a stream of events.
const (
	vitalsMost    = time.Minute            // the longest time between two looks that a client may ask for
	vitalsMembers = 1000                   // round trips in one event; further ones wait for the next
	vitalsLeast   = 500 * time.Microsecond // smaller changes of a round trip are noise
)

// vitals puts an event about the node's health and the round trips between the
// changes of a stream, whenever there is something to tell.
type vitals struct {
	node    Node
	filter  memberFilter
	now     func() time.Time
	every   time.Duration
	due     time.Time // of the next look
	changes func(context.Context) (*sseEvent, error)

	condition string
	health    int
	rtt       map[string]time.Duration // as the client has them
}

// next waits for a change or for vitals worth telling. Changes that are there
// go first, so the client knows the members that vitals speak of.
func (v *vitals) next(ctx context.Context) (*sseEvent, error) {
	for {
		wait, cancel := context.WithDeadline(ctx, v.due)
		ev, err := v.changes(wait)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return ev, err
		}
		v.due = time.Now().Add(v.every)
		if ev := v.look(); ev != nil {
			return ev, nil
		}
	}
}

// look returns nil when all is about as the client knows it.
func (v *vitals) look() *sseEvent {
	info, view := v.node.Info(), v.node.View()
	out := Vitals{Kind: EventVitals, At: v.now().UTC(), Condition: view.Condition().String(), HealthScore: info.HealthScore, RTTMS: map[string]*float64{}}
	for m := range view.All() {
		rtt, _ := v.node.RTT(m.Name)
		if !noticeable(v.rtt[m.Name], rtt) || !v.filter.match(m) {
			continue
		}
		if len(out.RTTMS) == vitalsMembers {
			break
		}
		v.rtt[m.Name], out.RTTMS[m.Name] = rtt, nil
		if rtt != 0 {
			out.RTTMS[m.Name] = new(millis(rtt))
		}
	}
	// Clients forget who is removed, and so does the stream: who comes back is told anew.
	maps.DeleteFunc(v.rtt, func(name string, _ time.Duration) bool { _, ok := view.Member(name); return !ok })
	if len(out.RTTMS) == 0 && out.Condition == v.condition && out.HealthScore == v.health {
		return nil
	}
	v.condition, v.health = out.Condition, out.HealthScore
	data, err := json.Marshal(out)
	if err != nil {
		panic(err) // Vitals can be encoded; the recovery ends the stream
	}
	return &sseEvent{name: EventVitals, data: data}
}

// noticeable tells whether a round trip has changed by more than a quarter, and
// by more than noise; zero is none.
func noticeable(known, rtt time.Duration) bool {
	if known == 0 || rtt == 0 {
		return known != rtt
	}
	return (rtt - known).Abs() > max(known/4, vitalsLeast)
}
