package report

import (
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// headlineText names the missed expectations, and says which running nodes were declared failed.
func headlineText(r *result.Result) string {
	size := fmt.Sprintf(" (%s of %s)", many(len(r.Runs), "run"), many(r.Scenario.Nodes, "node"))
	switch {
	case finishedRuns(r) == 0:
		return "nothing was measured" + size
	case r.Partial || r.Summary.BrokenOff > 0: // these fail every expectation
		return verdictsText(r) + size
	}
	return missedText(r) + capitalized(verdictsText(r)) + size
}

// missedText quotes the first missed expectation, as a sentence. It is empty if all hold.
func missedText(r *result.Result) string {
	missed := slices.DeleteFunc(slices.Clone(r.Checks), func(c oracle.Outcome) bool { return c.Holds })
	if len(missed) == 0 {
		return ""
	}
	text := `Missed "` + expectedText(missed[0]) + `"`
	if len(missed) > 1 {
		text += " and " + many(len(missed)-1, "more expectation")
	}
	return text + ". "
}

// verdictsText also tells of justified verdicts, because a fault that is bad enough has no false positives.
func verdictsText(r *result.Result) string {
	text := reachableText(r)
	switch {
	case justified(r) == 0 && detectedAllCrashes(r):
		return "every crash was detected, and " + text
	case justified(r) == 0:
		return text
	case !r.Scenario.Lossy && !slices.ContainsFunc(r.Runs, misjudgedSplit):
		return "the split was detected, and " + text
	}
	return "some nodes were declared failed while " + cutOffText(result.Arm{Result: r}) + "; " + text
}

// reachableText tells of the verdicts on nodes that could be reached at that moment.
func reachableText(r *result.Result) string {
	var all, wrong, healthy int
	for i := range r.Runs {
		if v := &r.Runs[i].Verdicts; r.Runs[i].BrokenOff == "" {
			all += v.Sum()
			wrong += v.False()
			healthy += v.FalseHealthy.Sum()
		}
	}
	late := lateVerdicts(r)
	switch {
	case healthy > 0:
		return "running nodes were declared failed: " + many(wrong, "false positive")
	case wrong > 0:
		return "frozen, paused or slow nodes were declared failed: " + many(wrong, "false positive")
	case late > 0:
		return many(late, "verdict") + " came after the fault had ended"
	case all == 0:
		return "no node was declared failed"
	}
	return "no reachable node was declared failed"
}

// lateVerdicts counts those after a repair, without the old ones that a starting node has copied.
func lateVerdicts(r *result.Result) (n int) {
	for _, f := range r.Faults {
		for _, row := range f.Rows {
			if !row.Inherited {
				n += row.Late
			}
		}
	}
	return n
}

// detectedAllCrashes is false without any crash.
func detectedAllCrashes(r *result.Result) bool {
	var crashes []oracle.Crash
	for i := range r.Runs {
		crashes = append(crashes, r.Runs[i].Crashes...)
	}
	missed := func(c oracle.Crash) bool { return c.Undetected > 0 || len(c.Times) == 0 }
	return len(crashes) > 0 && !slices.ContainsFunc(crashes, missed)
}

// misjudgedSplit reports whether a run detected no split, only part of one, or one that was too brief for a verdict.
// A fifth of the verdicts may be missing, as the table then says: a minority is slow to reach its last ones.
func misjudgedSplit(run oracle.RunResult) bool {
	detected := slices.DeleteFunc(slices.Clone(run.Partitions), func(p oracle.Partition) bool { return p.Detected == 0 })
	inPart := slices.ContainsFunc(detected, func(p oracle.Partition) bool { return 4*p.Undetected > p.Detected })
	return len(detected) == 0 || inPart || run.Verdicts.Brief > 0
}

// unplannedText names the longest pause that the scenario did not order. It is empty without one.
func unplannedText(r *result.Result) string {
	var longest oracle.UnplannedPause
	var seed uint64
	pauses := 0
	for i := range r.Runs {
		for _, p := range r.Runs[i].UnplannedPauses {
			pauses++
			if p.For > longest.For {
				longest, seed = p, r.Runs[i].Seed
			}
		}
	}
	if pauses == 0 {
		return ""
	}
	text := fmt.Sprintf("Unplanned pause: in seed %d, %s was paused for %s at %s, which the scenario did not order.",
		seed, longest.Node, span(longest.For), span(max(0, longest.At)))
	if pauses > 1 {
		text += " The agents noticed " + many(pauses-1, "shorter one") + "."
	}
	return text
}

// capitalized takes a text of this package, which begins with an ASCII letter.
func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
