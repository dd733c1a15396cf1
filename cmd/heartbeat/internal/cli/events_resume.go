package cli

import (
	"encoding/json"
	"time"

	"heartbeat/cmd/heartbeat/internal/runners/eventhook"
)

// A declared hook resumes where it stopped. Its runner stores the position after each event that the program has got,
// so a crash repeats at most the latest ones.

// hookPosition is a stored format: add only optional fields.
type hookPosition struct {
	Event    string          `json:"event"` // the ID of the last event that was handled or held
	At       time.Time       `json:"at"`    // its time
	Failures eventhook.State `json:"failures,omitzero"`
}

// routineSave is how often the position is saved if only filtered events have moved it. Reading them again is harmless.
const routineSave = time.Minute

// resume continues from the position that the runner has stored, and reports whether there is one.
func (f *following) resume(now time.Time) bool {
	if len(f.task.state) == 0 {
		return false
	}
	var p hookPosition
	if err := json.Unmarshal(f.task.state, &p); err != nil || !p.valid() {
		f.note("the hook's saved position is damaged, so it misses the events since it stopped")
		return false
	}
	f.position, f.opts.Since = p, p.Event
	if f.failures != nil {
		f.failures.Resume(p.Failures, now)
	}
	return true
}

func (p hookPosition) valid() bool {
	for _, held := range p.Failures.Held {
		if held.Event.Member == nil {
			return false
		}
	}
	return eventIDPattern().MatchString(p.Event)
}

func (f *following) save() {
	if f.task.saveState == nil {
		return
	}
	if f.failures != nil {
		f.position.Failures = f.failures.State
	}
	if data, err := json.Marshal(f.position); err == nil { // only a year above 9999 fails
		f.task.saveState(data)
	}
	f.saved = time.Now()
}

func (f *following) saveRoutinely() {
	if time.Since(f.saved) >= routineSave {
		f.save()
	}
}
