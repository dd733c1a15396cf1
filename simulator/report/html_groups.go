package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// HTMLComparison writes a comparison as one self-contained page.
func HTMLComparison(w io.Writer, c *result.Comparison) error {
	p := &page{Title: "Comparison"}
	if len(c.Arms) > 0 {
		first := c.Arms[0].Result
		p.AgainNote, p.Failing = againNote(first), repeatFailing(c.Arms)
		p.Title, p.Description, p.About = first.Scenario.Name+": comparison", description(c.Arms...), []string{briefly(c.Arms)}
		p.Caveat = chanceNote(c)
		p.Seconds = armSeconds(c.Arms)
		p.Banner = comparisonBanner(c)
		p.overview(overviewOf(c))
		p.faults(c.Arms...)
		p.differences(c)
		p.armDetection(c.Arms)
		p.Data.Heat = armHeat(c.Arms)
		p.heat("Nodes declared failed over time: mean of each arm")
		p.setup("Configuration of the first arm", first)
		runs := section{ID: "runs", Title: "Runs"}
		for _, arm := range c.Arms {
			runs.Parts = append(runs.Parts, part{Pre: strings.Join(about(arm.Result), "\n"), Fold: arm.Label})
		}
		p.Sections = append(p.Sections, runs)
	}
	return p.write(w)
}

// overview adds a bar chart for each measure, the one that varies most first, and the expectations.
func (p *page) overview(o *overview) {
	s := section{ID: "arms", Title: "Side by side"}
	var varying, similar []part
	for k := range o.columns {
		c := &o.columns[k]
		t := &grid{Caption: c.name(), Head: []string{"arm", "<share of the largest", "<value"}}
		for i, arm := range o.arms {
			length := gridCell{Bar: &bar{Level: 100 * c.share(i)}}
			t.Rows = append(t.Rows, gridRow{[]gridCell{{Text: withDetector(arm.Label, o.arms, i)}, length, {Text: c.readings[i].cell(), Kind: c.readings[i].kind}}})
		}
		switch chart := (part{Table: t, Half: true}); {
		case c == o.main():
			s.Parts = []part{chart}
		case c.varies():
			varying = append(varying, chart)
		default:
			similar = append(similar, chart)
		}
	}
	notes, checks := part{Text: strings.Join(o.notes(), " ")}, part{Checks: missedExpectations(o.arms)}
	s.Parts = slices.Concat(s.Parts, varying, similar, []part{notes, checks})
	p.Sections = append(p.Sections, s)
}

// differences adds a section for each arm but the first, with all its tested differences.
func (p *page) differences(c *result.Comparison) {
	for i := range min(len(c.Against), len(c.Arms)-1) {
		a, b := c.Arms[0].Label, c.Arms[i+1].Label
		parts := against(a, b, &c.Against[i])
		if i < len(c.FinalViews) {
			parts = append(parts, finalViews(&c.FinalViews[i])...)
		}
		p.Sections = append(p.Sections, section{ID: fmt.Sprintf("against-%d", i), Title: b + " vs. " + a, Parts: parts})
	}
}

func against(a, b string, c *oracle.Comparison) []part {
	t := &grid{Head: []string{"", "<", a, b, "change", intervals, "p"}}
	var same []string
	significant := slices.DeleteFunc(slices.Clone(c.Rows), func(r oracle.Row) bool { return !r.Real })
	others := slices.DeleteFunc(slices.Clone(c.Rows), func(r oracle.Row) bool { return r.Real })
	for _, r := range slices.Concat(significant, others) {
		if r.Test == "none" {
			same = append(same, fullName(r.Name)+" ("+figure(r.A)+")")
			continue
		}
		word, kind := direction(&r)
		line := row(fullName(r.Name), word, figure(r.A), figure(r.B), signed(r.Change), changeInterval(r.Interval), pValue(&r))
		line.Cells[1].Kind = kind
		t.Rows = append(t.Rows, line)
	}
	parts := []part{{Text: againstNote(c)}, {Text: fewNote(c)}, {Table: t}}
	if len(same) > 0 {
		parts = append(parts, part{Text: "Identical in both: " + strings.Join(same, ", ") + "."})
	}
	return parts
}

// finalViews says whether the runs of two arms ended with the same views.
func finalViews(f *oracle.FinalViews) []part {
	switch {
	case f.Compared == 0:
		return []part{{Text: "Final views: not compared"}}
	case f.Equal == f.Compared:
		return []part{{Text: fmt.Sprintf("Final views: equal in all %s: every node lists the same nodes as failed", many(f.Compared, "seed"))}}
	}
	parts := []part{{Text: fmt.Sprintf("Final views: equal in %d of %s", f.Equal, many(f.Compared, "seed"))}}
	for _, d := range f.Differences {
		parts = append(parts, part{Text: d})
	}
	return parts
}

// armDetection draws the arms' detection times into one chart.
func (p *page) armDetection(arms []result.Arm) {
	c := chart{
		Title: "Share of verdicts by time since the crash, every observer",
		X:     axis{Label: "seconds since the crash", Toggle: true}, Y: axis{Label: "share", Percent: true},
	}
	for i := range arms {
		if s := distribution(arms[i].Label, crashTimes(arms[i].Result.Runs, everyTime)); len(s.Points) > 0 {
			c.Lines = append(c.Lines, s)
		}
	}
	if len(c.Lines) > 0 {
		p.Sections = append(p.Sections, section{ID: "detection", Title: "Detection", Parts: []part{p.chart("detection", c)}})
	}
}

// armHeat are the means of the arms' heatmaps, as many as fit.
func armHeat(arms []result.Arm) *heatData {
	h := &heatData{}
	left := maxSteps
	for i := range arms {
		views := runViews(arms[i].Result.Runs)
		if len(views) == 0 {
			continue
		}
		mean := meanView(arms[i].Label, views)
		if left -= mean.size(); left < 0 && len(h.Views) > 0 {
			break
		}
		h.Views = append(h.Views, mean)
	}
	if len(h.Views) == 0 {
		return nil
	}
	return h
}

// HTMLSweep writes a sweep as one self-contained page.
func HTMLSweep(w io.Writer, s *result.Sweep) error {
	p := &page{Title: "Sweep"}
	if len(s.Points) > 0 && len(s.Parameters) > 0 {
		first := s.Points[0].Result
		p.AgainNote, p.Failing = againNote(first), repeatFailing(s.Points)
		var varied []string
		for _, v := range s.Parameters {
			varied = append(varied, parameterName(v.Key))
		}
		p.Title, p.Description = first.Scenario.Name+": sweep of "+strings.Join(varied, " and "), description(s.Points...)
		c := asComparison(s)
		o := overviewOf(c)
		p.Banner, p.About = sweepBanner(s, o), []string{briefly(s.Points)}
		p.Caveat = chanceNote(c)
		p.curves(planeOf(s), o)
		p.overview(o)
		p.faults(s.Points...)
		p.Data.Heat = armHeat(s.Points)
		p.heat("Nodes declared failed over time: mean of each point")
		p.setup("Configuration of the first point", first)
	}
	return p.write(w)
}

// HTMLLoadCurve writes a load curve as one self-contained page.
func HTMLLoadCurve(w io.Writer, c *result.LoadCurve) error {
	p := &page{
		Title: "Load per node in an idle cluster, by cluster size", About: []string{accuracyText(c)},
		Description: "Traffic that an idle node sends per second, compared with periodic heartbeats of the same detection time and accuracy.",
	}
	p.Banner = loadBanner(c)
	t := &grid{Caption: "Per node per second", Head: []string{
		"nodes", "packets", "bytes with headers", "all-to-all packets", "central monitor's packets", "theoretical minimum",
	}}
	ours, all := series{Name: "measured", Points: []point{}}, series{Name: "all-to-all heartbeats", Reference: true, Points: []point{}}
	nodes := axis{Label: "nodes", Log: true}
	for _, q := range c.Points {
		t.Rows = append(t.Rows, row(count(q.Nodes), figure(q.MessagesPerNode), figure(oracle.WireBytes(q.UDP, q.TCP)),
			figure(q.AllToAll), figure(q.CentralBusiest), figure(q.OptimalPerNode)))
		ours.Points = append(ours.Points, point{oracle.Number(q.Nodes), q.MessagesPerNode})
		all.Points = append(all.Points, point{oracle.Number(q.Nodes), q.AllToAll})
		if len(c.Points) <= 12 {
			nodes.Ticks = append(nodes.Ticks, float64(q.Nodes))
		}
	}
	p.Sections = []section{
		{ID: "messages", Title: "Load by cluster size", Parts: []part{p.chart("messages", chart{
			Title: "Packets sent per node per second", X: nodes, Y: axis{Label: "packets per second", Log: true, Toggle: true},
			Lines: []series{ours, all}, Values: true,
		})}},
		{ID: "table", Title: "Figures", Parts: []part{{Table: t}}},
	}
	p.faultLoad(c.Faults)
	return p.write(w)
}
