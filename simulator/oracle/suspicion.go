package oracle

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Dissemination sums up how a run's suspicions spread. All accusations of one incarnation of a member are one
// suspicion.
type Dissemination struct {
	// Suspicions counts them all. Failed counts those that led to a verdict, and Refuted those refuted without one.
	Suspicions int `json:"suspicions"`
	Refuted    int `json:"refuted"`
	Failed     int `json:"failed"`
	// Times has the time from the first node to the last, for each suspicion that reached all running, unpaused nodes
	// with no repair of a fault in between.
	Times []Number `json:"times_s,omitempty"`
}

func (r *RunResult) disseminationTimes() (times []float64) {
	for _, t := range r.Dissemination.Times {
		times = append(times, float64(t))
	}
	return times
}

// Suspicion is the course of one suspicion. Its size does not grow with the cluster.
type Suspicion struct {
	// Subject is the suspected member.
	Subject string `json:"subject"`
	// Steps tell what happened, in the order of time.
	Steps []SuspicionStep `json:"steps"`
	// Views has the states in which each other node listed the subject. Clusters of over 20 nodes have Shares instead.
	Views []SuspicionView `json:"views,omitempty"`
	// Shares has a curve for each state.
	Shares []SuspicionShare `json:"shares,omitempty"`
}

// SuspicionStep is one line of a suspicion's story.
type SuspicionStep struct {
	// At is when the first node took the step.
	At Number `json:"at_s"`
	// Kind is fault, repair, accusation, testimony, verdict, refutation, late, return, lapse or leave. Earlier results
	// also have group.
	Kind string `json:"kind"`
	// Text says what happened, and Spread how it reached the other nodes.
	Text   string `json:"text"`
	Spread string `json:"spread,omitempty"`
}

// SuspicionView is one node's view of the subject.
type SuspicionView struct {
	Observer string        `json:"observer"`
	Changes  []StateChange `json:"changes,omitempty"`
}

// StateChange begins a state in a view.
type StateChange struct {
	At Number `json:"at_s"`
	// State is suspect, unreachable, failed, alive again, left, or stopped if the observer no longer runs.
	State string `json:"state"`
}

// SuspicionShare is the share of the running nodes that have reached a state.
type SuspicionShare struct {
	State string `json:"state"`
	// Points are pairs of a time and a share.
	Points [][2]Number `json:"points"`
}

// String returns the steps as aligned lines.
func (s *Suspicion) String() string {
	var clock, text int
	for _, step := range s.Steps {
		clock = max(clock, len(fmt.Sprintf("%.2f", float64(step.At))))
		if step.Spread != "" {
			text = max(text, utf8.RuneCountInString(step.Text))
		}
	}
	var b strings.Builder
	for _, step := range s.Steps {
		line := fmt.Sprintf("%*.2fs  %-*s  %s", clock, float64(step.At), text, step.Text, step.Spread)
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}
