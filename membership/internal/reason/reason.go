// Package reason has the words for what the core of package membership finds. The core hands over facts, a type for each kind
// of finding, and no rule depends on how they are worded. Events, the log, the journal, "heartbeat why" and the simulator's
// traces all show these sentences.
//
// "It" is the member concerned, "this node" the one that speaks. A reason is never changed, nor are the names in it, so it may be
// kept and shared.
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

// Plain is a reason that has no facts beside its kind, or that the core's owner has worded.
type Plain string

func (p Plain) String() string { return string(p) }

// None is for a journal entry whose kind says all.
const None Plain = ""

// briefly writes names as people do, and no more than three of many.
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
