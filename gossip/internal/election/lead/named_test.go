package lead

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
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
	testtier.System(t)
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

func TestRecurringRunIDIsRefusedWithItsDate(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	began := time.Date(2026, 3, 2, 2, 0, 0, 0, time.UTC).UnixMilli()
	for _, c := range []struct {
		name      string
		later     int   // runs since
		after     int64 // hours
		write     Write
		undated   bool // as stored by 0.13.0
		refused   bool
		wantStart int64
	}{
		{name: "a late host", after: 23},
		{name: "a late host, after other runs", later: MaxPastRuns, after: 23},
		{name: "the last run", after: 25, refused: true, wantStart: began},
		{name: "a week later", later: 6, after: 7 * 24, refused: true, wantStart: began},
		{name: "beyond the last runs", later: MaxPastRuns + 1, refused: true, wantStart: began},
		{name: "a host that has waited for the result", after: 30, write: Write{Age: 29 * time.Hour}},
		{name: "a longer keep", after: 30, write: Write{Run: Run{Keep: 48 * time.Hour}}},
		{name: "without a date", later: 2, after: 7 * 24, undated: true, refused: true},
	} {
		table := &Table{Rows: map[string]Row{"job": {Node: "n1", Number: 1, Term: 1}}}
		for n := range 1 + c.later {
			for _, w := range []Write{{Op: StartRun, Run: Run{ID: fmt.Sprint("week-", n)}}, {Op: FinishRun, Run: Run{State: Succeeded}}} {
				w.After = table.Writes + 1
				table.Write(Claim{Lead: "job", Term: 1, Wall: began + int64(n)*1000, Write: &w})
			}
		}
		if c.undated {
			table.Records["job"].Named[0].Started = 0
		}
		c.write.Op, c.write.Run.ID = StartRun, "week-0"
		got := table.repeated(Claim{Lead: "job", Wall: began + c.after*hour, Write: &c.write})
		if (got != nil) != c.refused || c.refused && (!got.TooOld || got.Run.Started != c.wantStart) {
			t.Errorf("%s: got %+v", c.name, got)
		}
	}
}
