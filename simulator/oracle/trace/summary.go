package trace

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// ErrNoVerdict is returned by Summary when the trace has no verdict to explain.
var ErrNoVerdict = errors.New("the trace has no such verdict")

// A summary fits one screen.
const maxFaults, maxEvidence = 4, 10

// Summary explains one verdict about a node: the first false positive, or else the first verdict. With an empty node,
// it explains the first false positive about any node. It returns the verdict's line.
func Summary(w io.Writer, r io.Reader, node string) (Line, error) {
	var lines []Line
	if err := Read(r, func(l Line) error { lines = append(lines, l); return nil }); err != nil {
		return Line{}, err
	}
	at := slices.IndexFunc(lines, func(l Line) bool { return l.FalsePositive && (node == "" || l.Subject == node) })
	if at < 0 {
		at = slices.IndexFunc(lines, func(l Line) bool { return l.Kind == "failed" && l.Subject == node })
	}
	if at < 0 {
		return Line{}, ErrNoVerdict
	}
	verdict := lines[at]
	var b strings.Builder
	say := func(indent, format string, args ...any) {
		b.WriteString(indent + oneLine(fmt.Sprintf(format, args...)) + "\n")
	}
	b.WriteString(verdictText(verdict, lines))

	faults, evidence := leadingTo(verdict, lines)
	if len(faults) > 0 {
		b.WriteString("\nLatest faults:\n")
	}
	for _, l := range faults[max(0, len(faults)-maxFaults):] {
		say("  ", "%s %s", clock(l.T), l.Text)
	}
	var steps []string
	for _, l := range append(evidence, Line{T: verdict.T, Kind: verdict.Kind}) {
		step := fmt.Sprintf("%-9s %-15s %-4s %s", clock(l.T), oneLine(l.Kind), oneLine(enumerate(l.By)), oneLine(l.Text))
		steps = append(steps, strings.TrimSpace(step)+"\n")
	}
	if extra := len(steps) - maxEvidence; extra > 1 {
		steps = slices.Replace(steps, maxEvidence/2, maxEvidence/2+extra, fmt.Sprintf("(%d more)\n", extra))
	}
	b.WriteString("\n")
	say("", "What %s recorded about %s, and who reported it:", verdict.Observer, verdict.Subject)
	b.WriteString("  " + strings.Join(steps, "  "))
	_, err := io.WriteString(w, b.String())
	return verdict, err
}

// verdictText says who reached a verdict, and why.
func verdictText(verdict Line, lines []Line) (text string) {
	say := func(format string, args ...any) { text += oneLine(fmt.Sprintf(format, args...)) + "\n" }
	say("%s declared %s failed at %s.", verdict.Observer, verdict.Subject, clock(verdict.T))
	if verdict.FalsePositive {
		say("This is a false positive: %s was running, and the network had a path to it.", verdict.Subject)
	}
	say("Reason: %s.", reasonText(verdict, lines))
	if verdict.Timeout != "" {
		say("The setting %s says how long such a verdict waits.", verdict.Timeout)
	}
	return text
}

// reasonText gives the recorded reason, or for a mass failure the number of members that the observer lost in it.
func reasonText(verdict Line, lines []Line) string {
	if verdict.Cause != "mass_failure" {
		return cmp.Or(verdict.Text, "none was recorded")
	}
	lost := map[string]bool{}
	for _, l := range lines {
		together := l.Cause == verdict.Cause && math.Abs(l.T-verdict.T) <= aftermath
		if together && l.Observer == verdict.Observer {
			lost[l.Subject] = true
		}
	}
	if len(lost) == 1 { // the others returned in time
		return "one of several members that went silent together"
	}
	return fmt.Sprintf("one of %d members that went silent together", len(lost))
}

// oneLine keeps recorded text from looking like another line.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// leadingTo returns the earlier actions that concern a verdict's nodes, and what its observer recorded about the
// subject since it last began to suspect it.
func leadingTo(verdict Line, lines []Line) (faults, evidence []Line) {
	for _, l := range lines {
		switch {
		case l.T > verdict.T:
		case l.Kind == KindAction:
			if len(l.Nodes) == 0 || slices.Contains(l.Nodes, verdict.Subject) || slices.Contains(l.Nodes, verdict.Observer) {
				faults = append(faults, l)
			}
		case l.Observer != verdict.Observer || l.Subject != verdict.Subject || l.Kind == verdict.Kind:
		case l.Kind == "suspected":
			evidence = []Line{l}
		default:
			evidence = append(evidence, l)
		}
	}
	return faults, evidence
}
