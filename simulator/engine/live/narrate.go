package live

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/scenario"
)

// Narrated is a Cluster whose run Play describes to Out as it happens, with one line per write. Out may be nil.
type Narrated struct {
	Cluster
	Out io.Writer
}

// narrator collects events between flushes, so that one line can name all the nodes that saw the same change.
type narrator struct {
	out io.Writer

	mu      sync.Mutex
	pending []remark
}

type remark struct {
	at         time.Time
	kind, text string
	observers  []int
}

func (n *narrator) add(r remark) {
	if n.out == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, earlier := range slices.Backward(n.pending) {
		if len(r.observers) == 0 || len(earlier.observers) == 0 {
			break // nothing moves ahead of a fault
		}
		if earlier.text == r.text && !slices.Contains(earlier.observers, r.observers[0]) {
			n.pending[i].observers = append(earlier.observers, r.observers[0])
			return
		}
	}
	n.pending = append(n.pending, r)
}

func (n *narrator) acted(at time.Time, a scenario.Action) {
	r := remark{at: at, kind: "fault", text: a.What()}
	switch a.Verb {
	case scenario.On:
		r.text = a.Fault.String()
	case scenario.Off:
		r.kind, r.text = "repair", "end of "+a.Fault.String()
	case scenario.Start:
		r.kind = "repair"
	}
	n.add(r)
}

func (n *narrator) observed(observer int, c membership.Change) {
	if c.Member.Local || c.Before == 0 || c.Before == c.Member.State {
		return
	}
	r := remark{at: c.At, text: c.Member.Name, observers: []int{observer}}
	switch c.Member.State {
	case membership.Suspect:
		r.kind, r.text = "suspicion", r.text+" is suspected by"
	case membership.Failed:
		r.kind, r.text = "verdict", r.text+" is declared failed by"
	case membership.Left:
		r.kind, r.text = "leave", r.text+" has left, as seen by"
	case membership.Alive:
		r.kind, r.text = "healing", r.text+" is alive again for"
	default:
		return
	}
	n.add(r)
}

// flush writes the pending events that happened after time 0. A failed write does not stop the run.
func (n *narrator) flush(zero time.Time) {
	n.mu.Lock()
	pending := n.pending
	n.pending = nil
	n.mu.Unlock()
	slices.SortStableFunc(pending, func(a, b remark) int { return cmp.Compare(a.at.UnixNano(), b.at.UnixNano()) })
	for _, r := range pending {
		if zero.IsZero() || r.at.Before(zero) {
			continue
		}
		words := []string{r.text}
		for _, i := range slices.Sorted(slices.Values(r.observers)) {
			words = append(words, scenario.NodeName(i))
		}
		_, _ = fmt.Fprintf(n.out, "%6.1fs  %-9s  %s\n", r.at.Sub(zero).Seconds(), r.kind, strings.Join(words, " "))
	}
}
