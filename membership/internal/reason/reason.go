// Package reason turns the findings of package membership into text. The core passes facts, with one type per kind of
// finding, so no rule depends on the wording. Events, the log, the journal, "heartbeat why" and the simulator's traces
// all show these sentences.
//
// In a sentence, "it" is the member concerned and "this node" is the reporting node. A reason and its slices are
// immutable, so it may be kept and shared.
package reason

import (
	"fmt"
	"strings"
)

// Reason says why something has happened.
type Reason interface {
	// String is one plain sentence for people, without a full stop.
	String() string
}

// Plain is a fixed sentence, or one that the core's owner supplied.
type Plain string

func (p Plain) String() string { return string(p) }

// None is for a journal entry whose kind needs no explanation.
const None Plain = ""

// briefly is like List, but shortens more than four names to three and a count.
func briefly(names []string) string {
	if n := len(names); n > 4 {
		return fmt.Sprintf("%s and %d others", strings.Join(names[:3], ", "), n-3)
	}
	return List(names)
}

// List is "a", "a and b", "a, b and c". It repeats words.List because membership imports nothing from gossip.
func List(names []string) string {
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}
