package httpapi

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
)

// noted reads a journal of lines "SECONDS KIND INCARNATION BY VIA [EVIDENCE [EXTENSION]]", - for none. An entry of the
// kind condition has the new condition in place of the evidence.
func noted(t *testing.T, lines string) (entries []membership.Entry) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		f := append(strings.Fields(line), "", "")
		e := membership.Entry{Subject: "n7", By: strings.Trim(f[3], "-"), Evidence: f[5], Extension: f[6]}
		var seconds float64
		_, err := fmt.Sscan(f[0]+" "+f[2], &seconds, &e.Incarnation)
		if err = errors.Join(err, e.Kind.UnmarshalText([]byte(f[1])), e.Via.UnmarshalText([]byte(f[4]))); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if e.Kind == membership.EntryCondition && e.Condition.UnmarshalText([]byte(f[5])) != nil {
			t.Fatalf("%q has no condition", line)
		}
		e.At = t0.UTC().Truncate(time.Hour).Add(time.Duration(seconds * float64(time.Second)))
		entries = append(entries, e)
	}
	return entries
}

// TestStories tells hand-made journals; the golden file is to be read by people.
func TestStories(t *testing.T) {
	const verdict = `
		1 joined 3 - engine
		60 accused 3 n3 inbound
		60.6 testified 3 n1 rule
		60.9 testified 3 n9 inbound
		61 accused 3 n5 inbound
		61.1 testified 3 n12 inbound
		61.2 testified 3 n20 inbound
		61.2 testified 3 n31 inbound
		63.22 verdict 3 - rule silent
		63.4 testified 3 n44 inbound
		64 accused 3 n8 inbound`
	const failed = `
		1 joined 3 - engine
		60 accused 3 n1 outbound
		60.3 accused 3 n5 inbound
		64.001 failed 3 - engine`
	const silence = `
		1 joined 3 - engine
		60 accused 3 n1 rule`
	var b strings.Builder
	for _, tc := range []struct {
		what, journal, state string
		change               func(*Why)
	}{
		{"failed by a verdict", verdict, "failed", nil},
		{"failed by a verdict that waited for nothing: its machine refused packets", `
			60 accused 3 n3 inbound
			60 heard 3 - rule
			60.01 heard 3 n4 inbound
			60.05 testified 3 n9 inbound
			60.05 testified 3 n12 inbound
			60.1 verdict 3 - rule refused`, "failed", nil},
		{"suspect and stalled", `
			60 accused 3 n3 inbound
			60.3 accepted 3 n1 rule`, "suspect", nil},
		{"alive after a split, whose accusations arrive late", verdict + `
			70 joined 3 - engine same_process
			70.2 accused 3 n8 inbound
			70.3 refuted 4 n7 inbound
			70.5 refuted 5 n7 inbound`, "alive", nil},
		{"alive, suspected long after a failure", verdict + `
			70 joined 4 - engine new_process
			170 accused 4 n8 inbound
			170.3 refuted 5 n7 inbound`, "alive", nil},
		{"alive, suspected only elsewhere", `
			1 joined 3 - engine
			70 refuted 4 n7 inbound`, "alive", nil},
		{"alive, with new tags", `
			1 joined 3 - engine
			70 refuted 4 n7 inbound
			70 updated 4 - engine`, "alive", nil},
		{"alive, with new tags that arrive before their incarnation", `
			1 joined 3 - engine
			70 updated 3 - engine
			70.08 refuted 4 n7 inbound`, "alive", nil},
		{"alive, of itself, with a higher incarnation", `
			1 joined 3 - engine
			70 refuted 4 n7 inbound`, "alive", func(w *Why) { w.Node, w.Member.Local = "n7", true }},
		{"failed in a mass failure, known only from the roll", `
			60 accused 3 - rule
			60 unreachable 3 - rule
			63.7 verdict 3 - rule mass_failure`, "failed", nil},
		{"failed by refusals, seen by a node in the minority", `
			60 accused 3 n1 outbound
			60.5 verdict 3 - rule refused`, "failed", func(w *Why) { w.Condition = "isolated" }},
		{"left after it had failed and returned", verdict + `
			70 joined 4 - engine new_process
			75 left 4 - engine`, "left", nil},
		{"failed during its probation", verdict + `
			80 probation 5 - rule
			90 accused 5 n2 inbound`, "failed", nil},
		{"failed by a verdict that waited: it had been heard just before", `
			60 accused 3 n3 inbound
			60 heard 3 - rule
			60.1 heard 3 - inbound
			60.5 testified 3 n9 inbound
			60.6 testified 3 n12 inbound
			62.59 verdict 3 - rule silent
			62.6 heard 3 - inbound`, "failed", nil},
		{"failed by a verdict that waited: it was heard after the accusation", `
			60 accused 3 n3 inbound
			60.1 heard 3 n1 rule
			60.4 heard 3 n4 inbound
			60.5 testified 3 n9 inbound
			65.2 verdict 3 - rule silent still_sending
			65.3 heard 3 n5 inbound`, "failed", nil},
		{"failed by a verdict that waited: it had stalled before", `
			60 accused 3 n3 inbound
			60 stalled 3 - rule
			60.5 testified 3 n9 inbound
			60.6 testified 3 n12 inbound
			67.63 verdict 3 - rule silent earlier_silence`, "failed", nil},
		{"failed by a verdict that waited: this node was congested", `
			60 accused 3 n3 inbound
			60.3 accepted 3 n1 rule
			60.5 testified 3 n9 inbound
			75 verdict 3 - rule stalled congestion`, "failed", nil},
		{"alive, of itself, after a long isolation and a momentary one", `
			1 joined 3 - engine
			30 condition 3 - rule minority
			35 condition 3 - rule isolated
			55 condition 3 - rule connected
			56 condition 3 - rule isolated
			56.2 condition 3 - rule connected`, "alive", func(w *Why) { w.Node, w.Member.Local = "n7", true }},
		{"failed, with everything that a story can add", verdict + `
			70 joined 4 - engine new_process
			100 accused 4 n2 inbound
			100.1 refuted 5 n7 inbound
			120 accused 5 n2 inbound
			120.1 verdict 5 - rule refused
			125 joined 6 - engine new_process
			150 accused 6 n2 inbound
			150.4 testified 6 n9 inbound
			155 verdict 6 - rule stalled
			160 probation 7 - rule`, "failed", func(w *Why) { w.Condition = "degraded" }},
		{"failed, from this node's saved list", `64 failed 0 n1 memory`, "failed", nil},
		{"failed, from another node's saved list", `64 failed 0 n2 memory`, "failed", nil},
		{"alive, heard once more after it had refuted", `
			60 accused 3 n2 inbound
			60.52 refuted 4 n7 inbound
			60.6 heard 3 - inbound`, "alive", nil},
		{"failed for the second time and back", verdict + `
			80 probation 5 - rule`,
			"failed", func(w *Why) { w.Member.Probation = true }},
		{"failed though it refutes, for it answers too few probes", `
			60 accused 3 n2 inbound
			60.52 refuted 4 n7 inbound
			70 accused 4 n3 inbound
			71 refuted 5 n7 inbound
			77 unreliable 5 - rule unreliable
			77 probation 5 - rule`,
			"failed", func(w *Why) { w.Member.Probation = true }},
		{"failed by a verdict, seen by a node in the minority", verdict, "failed", func(w *Why) { w.Condition = "minority" }},
		{"failed by the engine", failed, "failed", func(w *Why) { w.Detector = "memberlist" }},
		{"failed by the engine though there are witnesses", failed, "failed", nil},
		{"failed, for the node hears nobody", `
			60 accused 3 n1 rule
			75.5 failed 3 n1 rule cut_off`, "failed", func(w *Why) { w.Condition = "isolated" }},
		{"failed, held back first", `
			60 held-back 3 - engine
			60.5 abstained 3 n1 rule
			61.7 answered 3 n1 rule
			64 accused 3 n5 inbound
			66 failed 3 - engine`, "failed", nil},
		{"failed, nobody accused it here", `
			1 joined 3 - engine
			64 failed 3 - engine`, "failed", nil},
		{"failed, known by another's memory", `64 failed 3 n2 memory`, "failed", nil},
		{"failed, and the journal does not reach back", `64 updated 3 - engine`, "failed", func(w *Why) { w.JournalSince = w.Member.Since }},
		{"failed a second time", failed + `
			80 joined 4 - engine
			90 accused 4 n2 inbound
			94 failed 4 - engine`, "failed", nil},
		{"failed again after a partition, at the same incarnation", verdict + `
			240 joined 0 - engine
			300 accused 3 n2 inbound
			300.06 testified 3 n9 inbound
			300.06 testified 3 n12 inbound
			300.15 verdict 3 - rule refused`, "failed", nil},
		{"suspect again after a partition, at the same incarnation", verdict + `
			240 joined 0 - engine
			300 accused 3 n2 inbound`, "suspect", nil},
		{"failed again after a verdict was overturned", verdict + `
			70 overturned 3 n7 rule
			90 accused 3 n2 inbound
			94 failed 3 - engine`, "failed", nil},
		{"alive after a second partition, at the same incarnation", failed + `
			240 joined 0 - engine
			300 accused 3 n2 inbound
			304 failed 3 - engine
			500 joined 0 - engine`, "alive", nil},
		{"suspect, by the engine's rules", `60 accused 3 n2 inbound`, "suspect", func(w *Why) { w.Rules = &Rules{} }},
		{"suspect, two of five have spoken", `
			60 accused 3 n2 inbound
			60.5 testified 3 n9 inbound
			60.6 testified 3 n12 inbound
			60.7 abstained 3 n1 rule
			60.9 abstained 3 n1 rule`, "suspect", nil},
		{"suspect, heard just before", `
			60 accused 3 n2 inbound
			60 heard 3 - rule`, "suspect", func(w *Why) { w.Rules.PatienceMS = 2980 }},
		{"suspect, heard of long ago", `
			60 accused 3 n3 inbound
			60.3 testified 3 n9 inbound`, "suspect", func(w *Why) { w.Rules.PatienceMS = 0 }},
		{"suspect, by a testimony alone", `60 testified 3 n2 inbound`, "suspect", nil},
		{"alive, never accused", `1 joined 3 - engine`, "alive", nil},
		{"alive, refuted", `
			1 joined 3 - engine
			60 accused 3 n2 inbound
			60.52 refuted 4 n7 inbound`, "alive", nil},
		{"alive, accused three times", `
			60 accused 3 n2 inbound
			60.52 refuted 4 n7 inbound
			160 accused 4 n2 inbound
			160.52 refuted 5 n7 inbound
			260 accused 5 n3 inbound
			320 lapsed 5 - rule`, "alive", nil},
		{"alive, a verdict was wrong", verdict + `
			70 overturned 4 n7 inbound`, "alive", nil},
		{"alive, back after a failure", failed + `
			70 joined 4 - engine`, "alive", nil},
		{"alive, what was refuted was held back", `
			60 held-back 3 - engine
			60.7 refuted 4 n7 engine`, "alive", nil},
		{"alive, of itself", `
			60 accused 3 n2 inbound
			60 refuted 4 n7 inbound`, "alive", func(w *Why) {
			w.Node, w.Member.Local = "n7", true
		}},
		{"suspect, as most others", silence, "suspect", nil},
		{"failed, as most others", silence + `
			85.9 failed 3 n1 rule cut_off`, "failed", nil},
		{"alive again, as most others", silence + `
			66 lapsed 3 - rule`, "alive", nil},
		{"left by itself", `64 left 3 - engine`, "left", nil},
		{"left, known by another's memory", `64 left 3 n2 memory`, "left", func(w *Why) {
			w.Member.Since = w.Member.Since.Add(-time.Minute)
		}},
		{"alive, back after a leave that a restarted node restored", `
			64 left 3 n1 memory
			90 joined 4 - engine`, "alive", nil},
		{"alive, back after a failure that is known by another's memory", `
			64 failed 3 n2 memory
			90 joined 4 - engine`, "alive", nil},
		{"forced out", failed + `
			90 forced-out 3 n2 operator`, "left", func(w *Why) { w.Member.ForcedOut = true }},
		{"pruned", failed + `
			90 forced-out 3 n2 operator
			99 removed 3 n2 operator`, "", nil},
	} {
		entries := noted(t, tc.journal)
		why := Why{Node: "n1", Condition: "connected", Name: "n7", Detector: "verdicts", JournalSince: t0.UTC().Truncate(time.Hour),
			At:    entries[len(entries)-1].At.Add(8 * time.Second),
			Rules: &Rules{Witnesses: []string{"n1", "n9"}, Quorum: 5, PatienceMS: 1200, Majority: true}}
		if tc.state != "" {
			last := entries[len(entries)-1]
			why.Member = &Member{Name: "n7", State: tc.state, Incarnation: last.Incarnation, Since: last.At, FirstSeen: why.JournalSince}
		}
		if tc.change != nil {
			tc.change(&why)
		}
		fmt.Fprintf(&b, "# %s\n", tc.what)
		newStory(&why, entries).tell()
		if lines := len(why.Story) + len(why.Steps); lines > 12 {
			t.Errorf("the story %q has %d lines", tc.what, lines)
		}
		b.WriteString(strings.Join(why.Story, "\n") + "\n")
		for _, step := range why.Steps {
			fmt.Fprintf(&b, "  %s  %s\n", step.At.Format("04:05.000"), step.Text)
		}
		b.WriteString("\n")
	}
	golden(t, "stories", b.String())
}

// Whatever a journal holds, there is a story, and it is whole and in the order of time.
func TestStoriesOfAnyJournal(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	states := []string{"", "alive", "suspect", "failed", "left"}
	for range 20000 {
		var entries []membership.Entry
		for i := range rnd.IntN(12) {
			entries = append(entries, membership.Entry{
				At: t0.Add(time.Duration(i) * time.Second), Kind: membership.EntryKind(1 + rnd.IntN(int(membership.EntryMoved))),
				Incarnation: uint32(rnd.IntN(4)), By: []string{"", "n1", "n2"}[rnd.IntN(3)], Via: membership.Source(1 + rnd.IntN(6)),
			})
		}
		why := Why{Node: "n1", Condition: "connected", Name: "n7", At: t0.Add(time.Minute), JournalSince: t0}
		if state := states[rnd.IntN(len(states))]; state != "" {
			why.Member = &Member{Name: "n7", State: state, ForcedOut: rnd.IntN(2) == 0}
			why.Rules = &Rules{Quorum: rnd.IntN(2)}
		}
		newStory(&why, entries).tell()
		text := strings.Join(why.Story, "\n")
		for _, step := range why.Steps {
			text += "\n" + step.Text
		}
		broken := strings.Contains(text, "%!") || strings.Contains(text, "  ") || strings.Contains(text, "\n ")
		ordered := slices.IsSortedFunc(why.Steps, func(a, b Step) int { return a.At.Compare(b.At) })
		if !strings.HasPrefix(text, "n7 ") || broken || !ordered {
			t.Fatalf("%+v\n%s", entries, text)
		}
	}
}
