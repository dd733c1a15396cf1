package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"heartbeat/gossip/usertext"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

var seedsFlag = usertext.Pattern(` --seeds ('[^']*'|\S+)`)

// engineFlag matches the flag of run that tune and sweep lack: they run in virtual time.
var engineFlag = usertext.Pattern(` --engine \S+`)

// repeatCommand returns the command that runs only that seed, or "" if the result has no command.
func repeatCommand(r *result.Result, seed uint64) string {
	if r.Command == "" {
		return ""
	}
	return fmt.Sprintf("%s --seeds %d", seedsFlag().ReplaceAllString(r.Command, ""), seed)
}

// repeatFailing returns the command that repeats the first failing seed of any arm, or "".
func repeatFailing(arms []result.Arm) string {
	for _, arm := range arms {
		if seed, ok := arm.Result.FailingSeed(); ok {
			return repeatCommand(arm.Result, seed)
		}
	}
	return ""
}

// advice names the command that looks for settings which meet a failed expectation.
func advice(r *result.Result, c oracle.Outcome) []step {
	rest, isRun := strings.CutPrefix(r.Command, "heartbeat simulate run ")
	if c.Vary == "" || !isRun {
		return nil
	}
	rest = engineFlag().ReplaceAllString(rest, "")
	if strings.HasPrefix(c.Vary, "verdict.") || strings.HasPrefix(c.Vary, "suspicion.") {
		return []step{{"Search for timeouts that meet it:", "heartbeat simulate tune " + rest}}
	}
	return []step{{"Try other values of the setting behind it:", "heartbeat simulate sweep " + rest + " --vary " + c.Vary}}
}

// step is a command with its purpose.
type step struct{ Text, Command string }

// typeRows returns each message type's mean bytes per node and second and its share, the largest first.
func typeRows(runs []oracle.RunResult) (rows [][]string) {
	var rates []oracle.TypeRate
	var total, n oracle.Number
	for i := range runs {
		if runs[i].BrokenOff != "" {
			continue
		}
		n++
		for _, rate := range runs[i].SentByType {
			k := slices.IndexFunc(rates, func(r oracle.TypeRate) bool { return r.Type == rate.Type })
			if k < 0 {
				k, rates = len(rates), append(rates, oracle.TypeRate{Type: rate.Type})
			}
			rates[k].BytesOut += rate.BytesOut
			total += rate.BytesOut
		}
	}
	slices.SortStableFunc(rates, func(a, b oracle.TypeRate) int { return cmp.Compare(b.BytesOut, a.BytesOut) })
	for _, rate := range rates {
		rows = append(rows, []string{rate.Type, figure(rate.BytesOut / n), percent(rate.BytesOut / total)})
	}
	return rows
}

const typeTitle = "UDP bytes sent per node per second, by message type"

// declaredRun returns the run whose verdicts are shown pair by pair: the one with the most unwanted ones.
func declaredRun(r *result.Result) (shown *oracle.RunResult) {
	unwanted := func(run *oracle.RunResult) int { return run.Verdicts.False() + run.Verdicts.Brief }
	for i := range r.Runs {
		if run := &r.Runs[i]; len(run.Declared) > 0 && (shown == nil || unwanted(run) > unwanted(shown)) {
			shown = run
		}
	}
	return shown
}

var verdictCells = map[byte]linkCell{
	't': {"T", "true", "true"}, 'j': {"J", "true", "justified"}, 'b': {"B", "warn", "brief outage"}, 'f': {"F", "bad", "false positive"},
}

func nodeNames(n int) (names []string) {
	for i := range n {
		names = append(names, scenario.NodeName(i))
	}
	return names
}

func (p *page) declared(r *result.Result) {
	if run := declaredRun(r); run != nil {
		p.Sections = append(p.Sections, section{ID: "declared", Title: "Who declared whom failed", Parts: []part{
			{Text: "Rows are observers and columns are the nodes that they declared failed. T is a true verdict, J is " +
				"justified because there was no path, B concerns a brief outage, and F is a false positive."},
			{Matrix: matrixOf(fmt.Sprintf("Seed %d", run.Seed), nodeNames(len(run.Declared)), run.Declared, verdictCells, "%s declared %s failed: %s")},
		}})
	}
}

// declared lists the same, with one line for all observers that agree.
func (s *sheet) declared(r *result.Result) {
	run := declaredRun(r)
	if run == nil {
		return
	}
	s.heading(fmt.Sprintf("Who declared whom failed, in seed %d", run.Seed))
	lines := 0
	for _, mark := range []byte("fbjt") {
		var order []string
		observers := map[string][]string{}
		for observer, row := range run.Declared {
			var subjects []string
			for subject := range len(row) {
				if row[subject] == mark {
					subjects = append(subjects, scenario.NodeName(subject))
				}
			}
			if key := strings.Join(subjects, ", "); key != "" {
				if observers[key] == nil {
					order = append(order, key)
				}
				observers[key] = append(observers[key], scenario.NodeName(observer))
			}
		}
		for _, subjects := range order {
			if lines++; lines > maxDeclaredLines {
				s.words(2, &styleDim, "and more: see report.html")
				return
			}
			s.words(2, nil, fmt.Sprintf("%s declared %s failed: %s", strings.Join(observers[subjects], ", "), subjects, verdictCells[mark].Title))
		}
	}
}

const maxDeclaredLines = 6

// withoutIntervals removes the columns of confidence intervals, which say nothing about a single run.
func (p *page) withoutIntervals() {
	for _, s := range p.Sections {
		for _, part := range s.Parts {
			for t := part.Table; t != nil && slices.Contains(t.Head, intervals); {
				i := slices.Index(t.Head, intervals)
				t.Head = slices.Delete(t.Head, i, i+1)
				for k := range t.Rows {
					t.Rows[k].Cells = slices.Delete(t.Rows[k].Cells, i, i+1)
				}
			}
		}
	}
}
