package lead

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// startNamed starts a run as the Raft leader and the log would, and returns its outcome.
func startNamed(table *Table, lead, id string) Outcome {
	table.Rows[lead] = Row{Node: "n1", Number: 1, Term: 1}
	c := Claim{Lead: lead, Term: 1, Write: &Write{Op: StartRun, After: table.Writes + 1, Run: Run{ID: id}}}
	if refusal := table.repeated(c); refusal != nil {
		return refusal.Outcome
	}
	outcome := table.Write(c).Outcome
	c.Write = &Write{Op: FinishRun, After: table.Writes + 1, Run: Run{State: Succeeded}}
	table.Write(c)
	return outcome
}

func TestFullTableForgetsNoNamedRun(t *testing.T) {
	table := &Table{Rows: map[string]Row{}}
	want := func(lead, id string, outcome Outcome) {
		t.Helper()
		if got := startNamed(table, lead, id); got != outcome {
			t.Fatalf("run %s of %s has the outcome %d, want %d", id, lead, got, outcome)
		}
	}
	const runs = MaxRunRanges + 50
	date := func(n int) string { return time.Date(2026, 1, 1+n, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) }
	word := func(n int) string { return strings.Map(func(c rune) rune { return c - '0' + 'a' }, fmt.Sprint(n)) }
	want("daily", "manual", Done)
	for n := range runs {
		want("daily", date(n), Done)
	}
	accepted := 0
	for accepted < runs && startNamed(table, "deploy", word(accepted)) == Done {
		accepted++
	}
	if accepted < MaxRunRanges-ownPatterns || accepted == runs {
		t.Fatalf("%d IDs without digits were accepted, want about %d", accepted, MaxRunRanges)
	}
	want("deploy", word(accepted), NoRoom)
	want("daily", date(runs), Done)
	want("other", "build-1", Done)
	want("other", "build-2", Done)

	want("daily", "manual", Covered)
	for n := range runs {
		want("daily", date(n), Covered)
	}
	for n := range accepted {
		want("deploy", word(n), Covered)
	}
	if ranges := len(table.Records["daily"].Named) + len(table.Records["deploy"].Named); ranges > MaxRunRanges+ownPatterns {
		t.Errorf("the table has %d ranges", ranges)
	}
}
