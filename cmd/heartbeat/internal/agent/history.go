package agent

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

const (
	historyName    = "members.history"
	historyKind    = "history"
	historyVersion = "1"
	// historyTime is how long a change is remembered, unless there are more than
	// maxChanges.
	historyTime = time.Hour
	maxChanges  = 16384
	// historyPace bounds the bytes written in a second, on average: where thousands
	// of members come and go, the file is large and changes all the time.
	historyPace = 64 << 10
)

// unknown is the state of a member that is not on the list. As the condition of the
// node itself it says that nothing is known from then on: the agent did not run, or
// was too slow to read its own events.
const unknown = "unknown"

// itself stands for the node in place of a name: its condition is its state.
const itself = ""

// past is what happened in some stretch of time.
type past struct {
	// Cluster says whose past it is.
	Cluster string `json:"cluster"`
	// Since is when it begins, Until the last moment of which it tells.
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
	// States are those at Since, by name.
	States map[string]string `json:"states"`
	// Changes are what came after that, oldest first.
	Changes []change `json:"changes"`
}

// change tells that somebody came into a state.
type change struct {
	At    time.Time `json:"at"`
	Name  string    `json:"name"`
	State string    `json:"state"`
}

// forget lets the past begin later: at since, and with at most maxChanges.
func (p *past) forget(since time.Time) {
	n := max(0, len(p.Changes)-maxChanges)
	if n > 0 {
		p.Since = p.Changes[n-1].At
	}
	for n < len(p.Changes) && !p.Changes[n].At.After(since) {
		n++
	}
	if since.After(p.Since) {
		p.Since = since
	}
	for _, c := range p.Changes[:n] {
		switch {
		case c.State != unknown:
			p.States[c.Name] = c.State
		case c.Name == itself:
			clear(p.States)
		default:
			delete(p.States, c.Name)
		}
	}
	p.Changes = p.Changes[n:]
	if len(p.States) == 0 && len(p.Changes) > 0 { // nobody was there at first
		p.Since = p.Changes[0].At
	}
}

// add appends a change. It keeps the order when the clock was set back: then
// whatever seems to be later happened just now.
func (p *past) add(c change) {
	for i := len(p.Changes) - 1; i >= 0 && p.Changes[i].At.After(c.At); i-- {
		p.Changes[i].At = c.At
	}
	if p.Since.After(c.At) {
		p.Since = c.At
	}
	p.Until = c.At
	p.Changes = append(p.Changes, c)
	p.forget(c.At.Add(-historyTime))
}

func decodePast(data []byte) (past, error) {
	var p past
	if err := unseal(historyKind, historyVersion, data, &p); err != nil {
		return past{}, err
	}
	ordered := slices.IsSortedFunc(p.Changes, func(a, b change) int { return a.At.Compare(b.At) })
	if p.States == nil || !ordered || len(p.Changes) > 0 && p.Changes[0].At.Before(p.Since) {
		return past{}, errors.New("its changes are not in order")
	}
	return p, nil
}

// history remembers what became of the members in the last hour. It follows the
// node's events like any other watcher, so that it can hold up neither the node nor
// be held up by the disk.
type history struct {
	file  stateFile // used by one goroutine at a time
	saved time.Time
	size  int // of what was saved then

	mu     sync.Mutex
	past   past   // guarded by mu
	newest uint64 // guarded by mu; the last event of this run that is in it
}

func newHistory(file stateFile, cluster string) *history {
	file.name, file.content = historyName, "the membership changes of the last hour"
	file.ofLastRun, file.without = "the changes before this start", "the history starts empty"
	return &history{file: file, past: past{Cluster: cluster, States: map[string]string{}}}
}

// load reads what the last run has left.
func (h *history) load() {
	h.file.load(func(data []byte) error {
		p, err := decodePast(data)
		if l := h.file.lineage; err == nil && l != nil && l.owns(l.self.Node, p.Cluster) {
			p.Cluster = h.past.Cluster
		}
		if err == nil && p.Cluster != h.past.Cluster {
			err = fmt.Errorf("it belongs to cluster %q", p.Cluster)
		}
		if err == nil {
			h.past = p
		}
		return err
	})
}

// begin goes on with what the view shows. Of the time since the last change before
// that, or since the last run was saved, nothing is known.
func (h *history) begin(view *membership.View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at := wallClock(view.At())
	if len(h.past.States)+len(h.past.Changes) > 0 {
		h.past.add(change{earlier(h.past.Until, at), itself, unknown})
	}
	h.past.add(change{at, itself, view.Condition().String()})
	for m := range view.All() {
		h.past.add(change{at, m.Name, m.State.String()})
	}
	h.newest = view.Changes()
}

// note takes in an event of the node.
func (h *history) note(ev gossip.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.newest = ev.ID
	h.past.Until = wallClock(ev.Change.At)
	if !ev.AboutMembers() {
		return
	}
	c := change{h.past.Until, ev.Change.Member.Name, ev.Change.Member.State.String()}
	switch {
	case ev.Change.Kind == membership.ChangeCondition:
		c.Name, c.State = itself, ev.Change.Condition.String()
	case ev.Change.Kind == membership.ChangeRemoved:
		c.State = unknown
	case ev.Change.Before == ev.Change.Member.State:
		return // its address or its tags changed
	}
	h.past.add(c)
}

// save writes the file, unless it is too early for that, and reports whether it is up
// to date. Without any change it is still written now and then: that is how the next
// run learns until when this one has lived. At the end it is never too early.
func (h *history) save(atEnd bool) bool {
	if pause := time.Duration(h.size) * time.Second / historyPace; !atEnd && time.Since(h.saved) < pause {
		return false
	}
	if !h.file.save(h.encode(wallClock(time.Now()))) {
		return false
	}
	h.saved = time.Now()
	return true
}

func (h *history) encode(now time.Time) ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.past.Until = now
	h.past.forget(now.Add(-historyTime))
	data, err := seal(historyKind, historyVersion, h.past)
	h.size = len(data)
	return data, err
}

// wallClock drops the reading that only this process can compare.
func wallClock(t time.Time) time.Time { return t.UTC().Round(0) }

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// History implements httpapi.HistorySource.
func (h *history) History(since time.Time) (answer httpapi.History, newest uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.past
	p.States = maps.Clone(p.States)
	p.forget(since)
	answer = httpapi.History{Since: p.Since, Conditions: []httpapi.StateAt{}, Members: map[string][]httpapi.StateAt{}}
	for name, state := range p.States {
		tell(&answer, change{p.Since, name, state})
	}
	for _, c := range p.Changes {
		if c.Name == itself && c.State == unknown {
			for name, states := range answer.Members {
				if states[len(states)-1].State != unknown {
					tell(&answer, change{c.At, name, unknown})
				}
			}
		}
		tell(&answer, c)
	}
	return answer, h.newest
}

func tell(answer *httpapi.History, c change) {
	at := httpapi.StateAt{At: c.At, State: c.State}
	if c.Name == itself {
		answer.Conditions = append(answer.Conditions, at)
		return
	}
	answer.Members[c.Name] = append(answer.Members[c.Name], at)
}
