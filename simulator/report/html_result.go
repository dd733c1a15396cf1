package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// maxRows bounds tables that have a row for each run.
const maxRows = 500

// HTML writes a result as one self-contained page: it loads nothing, and its
// security policy forbids it to.
func HTML(w io.Writer, r *result.Result) error {
	p := &page{
		Title: r.Scenario.Name, Description: description(result.Arm{Result: r}), Banner: resultBanner(r), About: about(r), Command: r.Command, AgainNote: againNote(r), Seconds: secondsOf(r.Engine),
		Data: data{Heat: heatOf(r.Runs)}, Caveat: unplannedText(r),
	}
	if seed, ok := r.FailingSeed(); ok {
		p.Failing = repeatCommand(r, seed)
	}
	if finishedRuns(r) > 0 {
		p.pictures(r)
	}
	if len(r.Checks) > 0 {
		checks := []part{{Checks: checksOf(r)}}
		p.Sections = append(p.Sections, section{ID: "expectations", Title: "Expectations", Parts: checks, Open: !r.Holds()})
	}
	p.faults(result.Arm{Result: r})
	if finishedRuns(r) > 0 {
		p.About = append(p.About, "load per node: "+loadText(r), figure(oracle.NodeHours(r.Runs))+" node-hours in all")
		p.declared(r)
		p.links(r)
		p.statistics(r)
		p.examples(r)
	}
	p.runs(r)
	p.setup("Configuration", r)
	return p.write(w)
}

// pictures adds the timeline of the verdicts, and one suspicion. A timeline without verdicts is blank, so it appears
// only if there is no suspicion either.
func (p *page) pictures(r *result.Result) {
	blank := !slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return len(run.Heat.Rows) > 0 })
	switch {
	case !blank:
		p.heat("Nodes declared failed over time")
	case toldRun(r) == nil:
		p.heat("No node was declared failed at any time")
	default:
		p.Data.Heat = nil
	}
	p.suspicion(r)
}

// untested says that nothing was there to hold expectations against.
func untested(r *result.Result) bool { return r.Partial && len(r.Runs) == 0 }

func expectedText(c oracle.Outcome) string { return cmp.Or(c.Brief, c.Expected) }

func checksOf(r *result.Result) []check {
	var list []check
	for _, c := range r.Checks {
		k := check{
			Holds: c.Holds, Expected: expectedText(c), Text: c.Text, Measured: c.Measured,
			Untested: c.Untested || untested(r), Steps: advice(r, c),
		}
		if untested(r) {
			k.Text = "Not tested: no run finished."
		} else if len(c.Seeds) > 1 || len(r.Runs) > 1 && len(c.Seeds) > 0 {
			k.Seeds = seedList(c.Seeds)
		}
		list = append(list, k)
	}
	return list
}

// heat adds the heatmap, when there is one.
func (p *page) heat(title string) {
	if p.Data.Heat == nil {
		return
	}
	parts := []part{{Heat: true}, {Text: "The color shows the share of the other running nodes that list a node as failed. " +
		"Faults are shown above the grid. A line at the bottom of a row marks a fault on that node."}}
	if n := p.Data.Heat.LeftOut; n > 0 {
		parts = append(parts, part{Text: fmt.Sprintf("To keep this page small, the %s with the fewest false positives can be seen only in the mean.", many(n, "run"))})
	}
	p.Sections = append(p.Sections, section{ID: "heat", Title: title, Parts: parts})
}

// chart adds a chart to the data and returns its part.
func (p *page) chart(name string, c chart) part {
	if p.Data.Charts == nil {
		p.Data.Charts = map[string]chart{}
	}
	p.Data.Charts[name] = c
	return part{Chart: name}
}

// examples shows how the false alarms of the worst runs began.
func (p *page) examples(r *result.Result) {
	worst := worstRuns(r.Runs, 10)
	if len(worst) == 0 {
		return
	}
	t := &grid{Caption: "First examples from the worst runs", Head: []string{"run", "in all", "first at", "suspected since", "<observer", "<subject", "<class", "<reason"}}
	for _, run := range worst {
		line := row("", count(run.Verdicts.False()))
		line.Cells[0] = seedCell(run.Seed)
		if len(run.Examples) > 0 {
			e := &run.Examples[0]
			line.Cells = append(line.Cells, row(e.At.String(), e.Suspected.String(), e.Observer, e.Subject, classText(e)).Cells...)
			line.Cells = append(line.Cells, gridCell{Text: reasonText(e), Kind: "words"})
		}
		t.Rows = append(t.Rows, line)
	}
	parts := []part{{Table: t}, {Text: "heartbeat simulate explain DIR --seed N --node NODE tells how a verdict came about."}}
	p.Sections = append(p.Sections, section{ID: "examples", Title: "False positives", Parts: parts})
}

// seedCell links to the heatmap of a seed.
func seedCell(seed uint64) gridCell {
	text := strconv.FormatUint(seed, 10)
	return gridCell{Text: "seed " + text, Seed: text}
}

func (p *page) runs(r *result.Result) {
	if len(r.Runs) == 0 {
		return
	}
	t := &grid{Caption: "Results per run", Head: []string{"run", "joined", "false positives", "justified", "suspicions", "refutations", "slowest detection", "views right after", "UDP B/s", "TCP B/s", "CPU s"}}
	for i := range r.Runs[:min(maxRows, len(r.Runs))] {
		run := &r.Runs[i]
		if run.BrokenOff != "" {
			line := row("", "aborted: "+run.BrokenOff)
			line.Cells[0], line.Cells[1].Kind = gridCell{Text: "seed " + strconv.FormatUint(run.Seed, 10)}, "bad"
			t.Rows = append(t.Rows, line)
			continue
		}
		slowest := "-"
		if times := crashTimes(r.Runs[i:i+1], everyTime); len(times) > 0 {
			slowest = figure(oracle.Number(slices.Max(times)))
		}
		cpu := "-"
		if run.CPU > 0 { // not every engine can tell
			cpu = figure(run.CPU)
		}
		joined := "-"
		if !skippedJoin(r) {
			joined = figure(run.Joined)
		}
		line := row("", joined, count(run.Verdicts.False()), count(run.Verdicts.Justified.Sum()), count(run.Accusations.Sum()), count(run.Refutations),
			slowest, figure(run.Convergence.Settled), figure(run.Load.UDP.BytesOut), figure(run.Load.TCP.BytesOut), cpu)
		line.Cells[0] = seedCell(run.Seed)
		if p.Data.Heat == nil {
			line.Cells[0].Seed = ""
		}
		if run.Verdicts.False() > 0 {
			line.Cells[2].Kind = "bad"
		}
		t.Rows = append(t.Rows, line)
	}
	fold := many(len(r.Runs), "run")
	if more := len(r.Runs) - maxRows; more > 0 {
		fold += fmt.Sprintf(", of which %d are shown", maxRows)
	}
	p.Sections = append(p.Sections, section{ID: "runs", Title: "Runs", Parts: []part{{Table: t, Fold: fold}}})
}

// setup says what was run, and with which settings.
func (p *page) setup(title string, r *result.Result) {
	s := section{ID: "setup", Title: title}
	if r.Scenario.Words != "" {
		s.Parts = append(s.Parts, part{Pre: r.Scenario.Words})
	}
	if r.Scenario.Source != "" {
		s.Parts = append(s.Parts, part{Pre: r.Scenario.Source, Fold: "Scenario file, before overrides"})
	}
	if len(r.Settings) > 0 {
		t := &grid{Caption: "All node settings", Head: []string{"setting", "<value", "<"}}
		for _, key := range slices.Sorted(maps.Keys(r.Settings)) {
			line := row(key, r.Settings[key], "")
			if _, changed := r.Scenario.Changed[key]; changed {
				line.Cells[2].Text = "overridden"
			}
			t.Rows = append(t.Rows, line)
		}
		s.Parts = append(s.Parts, part{Table: t, Fold: many(len(r.Settings), "setting")})
	}
	p.Sections = append(p.Sections, s)
}
