package report

import (
	"fmt"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// statistics adds the sections that the HTML report shares with --details.
func (p *page) statistics(r *result.Result) {
	p.detection(r)
	p.verdicts(r)
	p.agreement(r)
	p.load(r)
	p.growth(r)
	if len(r.Runs) == 1 {
		p.withoutIntervals()
	}
}

func (p *page) detection(r *result.Result) {
	s := section{ID: "detection", Title: "Detection"}
	t := &grid{Caption: "Seconds from a crash to the unreachable signal, and to the verdict", Head: []string{"", "median", "95 %", "p99", "95 %", "slowest", "times", "missed"}}
	for _, name := range []string{"process_detection", "host_detection", "unreachable", "first_detection", "detection", "full_detection", "spread"} {
		if d, ok := timeOf(&r.Summary, name); ok && d.Values > 0 {
			t.Rows = append(t.Rows, metricRow(name, figure(d.P50.Value), interval(d.P50), figure(d.P99.Value), interval(d.P99), figure(d.Max), count(d.Values), count(d.Never)))
		}
	}
	if len(t.Rows) == 0 {
		return
	}
	if c, ok := detectionChart(r.Runs, &r.Summary); ok {
		s.Parts = []part{p.chart("detection", c)}
	}
	s.Parts = append(s.Parts, part{Table: t})
	p.Sections = append(p.Sections, s)
}

func (p *page) verdicts(r *result.Result) {
	rows, late := classRows(r.Runs)
	t := &grid{Caption: "Verdicts of all runs, by class and observer state", Head: []string{"", "all", "healthy", "paused", "cut off"}}
	for _, c := range rows {
		line := row(c.Name, count(c.Sum()), count(c.Healthy), count(c.Frozen), count(c.CutOff))
		if c.False && c.Sum() > 0 {
			line.Cells[1].Kind = "bad"
		}
		t.Rows = append(t.Rows, line)
	}
	events := &grid{Caption: "Events per run", Head: []string{"", "mean", "95 %", "most", "in all"}}
	for _, name := range eventNames {
		if c, ok := countOf(&r.Summary, name); ok {
			events.Rows = append(events.Rows, metricRow(name, figure(c.PerRun.Value), interval(c.PerRun), count(c.Most), count(c.Total)))
		}
	}
	parts := []part{{Table: t, Half: true}, {Table: events, Half: true}}
	if late > 0 {
		parts = append(parts, part{Text: fmt.Sprintf("%s of the true and justified verdicts came after their cause had ended.", count(late))})
	}
	p.Sections = append(p.Sections, section{ID: "verdicts", Title: "Verdicts", Parts: parts})
}

// classRow is one class of verdicts over all runs.
type classRow struct {
	Name string
	oracle.ByStanding
	False bool
}

// classRows adds the verdicts of all finished runs up.
func classRows(runs []oracle.RunResult) (rows []classRow, late int) {
	rows = []classRow{
		{Name: "true"}, {Name: "justified: no path"}, {Name: "false, paused or frozen node", False: true}, {Name: "false, healthy node", False: true},
	}
	for i := range runs {
		v := &runs[i].Verdicts
		if runs[i].BrokenOff != "" {
			continue
		}
		late += v.Late
		for k, b := range []oracle.ByStanding{v.True, v.Justified, v.FalseFrozen, v.FalseHealthy} {
			rows[k].Healthy += b.Healthy
			rows[k].Frozen += b.Frozen
			rows[k].CutOff += b.CutOff
		}
	}
	return rows, late
}

// eventNames are the counts shown, in order.
var eventNames = []string{
	"false_alarms", "false_alarms_about_healthy", "false_alarms_about_healthy_by_healthy", "false_alarms_about_frozen", "false_subjects",
	"brief_outage_verdicts", "needless_withdrawals", "justified", "undetected", "suspicions", "false_suspicions", "refutations", "view_changes", "list_changes",
}

func (p *page) agreement(r *result.Result) {
	t := &grid{Caption: "Seconds since the first start (joined) or the last action (views)", Head: []string{"", "median", "95 %", "slowest", "missed"}}
	for _, name := range []string{"joined", "converged", "settled"} {
		if name == "joined" && skippedJoin(r) {
			continue
		}
		if a, ok := timeOf(&r.Summary, name); ok && a.Values > 0 {
			t.Rows = append(t.Rows, metricRow(name, figure(a.P50.Value), interval(a.P50), figure(a.Max), count(a.Never)))
		}
	}
	s := section{ID: "agreement", Title: "Convergence"}
	if r.Summary.Runs-r.Summary.BrokenOff > 2 {
		c := p.chart("agreement", agreementChart(r.Runs, !skippedJoin(r)))
		c.Half = true
		s.Parts = append(s.Parts, c)
	}
	s.Parts = append(s.Parts, part{Table: t, Half: true})
	p.Sections = append(p.Sections, s)
}

func (p *page) load(r *result.Result) {
	sum := &r.Summary
	if len(sum.Levels) == 0 {
		return
	}
	t := &grid{Caption: "Per node, over the runs", Head: []string{"", "median", "95 %", "least", "most", "<", "<"}}
	largest := map[string]oracle.Number{}
	for _, l := range sum.Levels {
		if !l.Most.Never() {
			largest[l.Unit] = max(largest[l.Unit], l.Most)
		}
	}
	for _, l := range sum.Levels {
		line := metricRow(l.Name, figure(l.Median.Value), interval(l.Median), figure(l.Least), figure(l.Most), levelUnit(l.Unit), "")
		if top := largest[l.Unit]; top > 0 {
			scale := func(n oracle.Number) float64 { return min(100, float64(100*n/top)) }
			line.Cells[6].Bar = &bar{scale(l.Least), scale(l.Median.Value), scale(l.Most)}
		}
		t.Rows = append(t.Rows, line)
	}
	parts, types := []part{{Table: t}}, &grid{Caption: typeTitle, Head: []string{"", "mean", "share"}}
	for _, cells := range typeRows(r.Runs) {
		types.Rows = append(types.Rows, row(cells...))
	}
	if len(types.Rows) > 0 {
		parts = append(parts, part{Table: types})
	}
	p.Sections = append(p.Sections, section{ID: "load", Title: "Load", Parts: parts})
}
