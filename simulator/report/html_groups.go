package report

import (
	"fmt"
	"io"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// HTMLComparison writes a comparison as one self-contained page.
func HTMLComparison(w io.Writer, c *result.Comparison) error {
	p := &page{Title: "Comparison", Data: data{Charts: map[string]chart{}}}
	if len(c.Arms) > 0 {
		first := c.Arms[0].Result
		p.AgainNote, p.Failing = againNote(first), repeatFailing(c.Arms)
		p.Title, p.Description, p.About = first.Scenario.Name+": comparison", description(c.Arms...), aboutArms(c.Arms)
		p.Seconds = armSeconds(c.Arms)
		p.Banner = comparisonBanner(c)
		p.differences(c)
		p.armTable(c.Arms)
		for i := range min(len(c.Against), len(c.Arms)-1) {
			p.against(i, c.Arms[0].Label, c.Arms[i+1].Label, &c.Against[i])
			if i < len(c.FinalViews) {
				p.finalViews(&c.FinalViews[i])
			}
		}
		p.armDetection(c.Arms)
		p.Data.Heat = armHeat(c.Arms)
		p.heat("Nodes declared failed over time: mean of each arm")
		p.setup("Configuration of the first arm", first)
	}
	return p.write(w)
}

// differences adds the figures behind the banner.
func (p *page) differences(c *result.Comparison) {
	s := section{ID: "differences", Title: "Differences"}
	for i := range min(len(c.Against), len(c.Arms)-1) {
		t := &grid{Head: []string{"", c.Arms[0].Label, c.Arms[i+1].Label, "<"}}
		for _, d := range armDifferences(c, i) {
			line := row(d.title, d.was, d.is, d.word)
			line.Cells[3].Kind = d.kind
			t.Rows = append(t.Rows, line)
		}
		if len(t.Rows) > 0 {
			s.Parts = append(s.Parts, part{Table: t})
		}
	}
	if len(s.Parts) > 0 {
		p.Sections = append(p.Sections, s)
	}
}

// against adds the differences between two arms.
func (p *page) against(number int, a, b string, c *oracle.Comparison) {
	t := &grid{
		Caption: againstNote(c),
		Head:    []string{"", "<", a, b, "change", "95 %", "p"},
	}
	var same []string
	for _, r := range ranked(c.Rows) {
		if r.Test == "none" {
			same = append(same, fullName(r.Name)+" ("+figure(r.A)+")")
			continue
		}
		word, kind := direction(&r)
		line := row(fullName(r.Name), word, figure(r.A), figure(r.B), signed(r.Change), changeInterval(r.Interval), pValue(&r))
		line.Cells[1].Kind = kind
		t.Rows = append(t.Rows, line)
	}
	var parts []part
	if text := fewNote(c); text != "" {
		parts = append(parts, part{Text: text})
	}
	parts = append(parts, part{Table: t})
	if len(same) > 0 {
		parts = append(parts, part{Text: "Identical in both: " + strings.Join(same, ", ") + "."})
	}
	p.Sections = append(p.Sections, section{ID: fmt.Sprintf("against-%d", number), Title: b + " vs. " + a, Parts: parts})
}

// finalViews adds to the section of two arms whether they ended with the same
// views.
func (p *page) finalViews(f *oracle.FinalViews) {
	text, differences, _ := finalViews(f)
	last := &p.Sections[len(p.Sections)-1]
	last.Parts = append(last.Parts, part{Text: text + "."})
	if len(differences) > 0 {
		last.Parts = append(last.Parts, part{Pre: strings.Join(differences, "\n")})
	}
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

// armTable puts the arms' faults and totals beside each other.
func (p *page) armTable(arms []result.Arm) {
	p.faults(arms...)
	t := &grid{Caption: "Totals of the scenario's own runs", Head: armHeader}
	for _, arm := range arms {
		line := row(armCells(arm)...)
		line.Cells[1].Kind = resultBanner(arm.Result).Kind
		t.Rows = append(t.Rows, line)
	}
	p.Sections = append(p.Sections, section{ID: "arms", Title: "Side by side", Parts: []part{{Table: t}}})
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
	p := &page{Title: "Sweep", Data: data{Charts: map[string]chart{}}}
	if len(s.Points) > 0 && len(s.Parameters) > 0 {
		first := s.Points[0].Result
		p.AgainNote, p.Failing = againNote(first), repeatFailing(s.Points)
		var varied []string
		for _, v := range s.Parameters {
			varied = append(varied, parameterName(v.Key))
		}
		p.Title, p.Description = first.Scenario.Name+": sweep of "+strings.Join(varied, " and "), description(s.Points...)
		p.About = []string{sweepText(s)}
		p.Banner = sweepBanner(s)
		p.armTable(s.Points)
		if c := tradeOff(s); len(c.Lines) > 0 {
			p.Sections = append(p.Sections, section{ID: "trade-off", Title: "Trade-off", Parts: []part{p.chart("trade-off", c)}})
		}
		p.Data.Heat = armHeat(s.Points)
		p.heat("Nodes declared failed over time: mean of each point")
		p.setup("Configuration of the first point", first)
	}
	return p.write(w)
}

// tradeOff draws the figures that vary over the points of a sweep. Their units differ, so each is a share of its worst
// finite value.
func tradeOff(s *result.Sweep) chart {
	c := chart{Title: "Each figure as a share of its worst value; lower is better", Y: axis{Label: "share of the worst value", Percent: true}}
	var keys []string
	for _, p := range s.Parameters {
		keys = append(keys, p.Key)
	}
	c.X.Label = strings.Join(keys, ", ")
	for _, p := range s.Points {
		var values []string
		for _, kv := range p.Set {
			_, value, _ := strings.Cut(kv, "=")
			values = append(values, value)
		}
		label := strings.Join(values, ", ")
		if !p.Result.Holds() {
			label += " ✗"
		}
		c.X.Categories = append(c.X.Categories, label)
	}
	for _, k := range varying(s.Points) {
		var worst oracle.Number
		line := series{Points: []point{}}
		for x, p := range s.Points {
			if n, ok := k.value(p); ok && !n.Never() {
				line.Points, worst = append(line.Points, point{oracle.Number(x), n}), max(worst, n)
			}
		}
		if worst > 0 {
			for _, p := range line.Points {
				p[1] /= worst
			}
			line.Name = fmt.Sprintf("%s (100%% = %s%s)", k.long, figure(worst), k.unit)
			c.Lines = append(c.Lines, line)
		}
	}
	return c
}

// HTMLLoadCurve writes a load curve as one self-contained page.
func HTMLLoadCurve(w io.Writer, c *result.LoadCurve) error {
	p := &page{
		Title: "Load per node in an idle cluster, by cluster size", About: []string{accuracyText(c)}, Data: data{Charts: map[string]chart{}},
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
			Lines: []series{ours, all},
		})}},
		{ID: "table", Title: "Figures", Parts: []part{{Table: t}}},
	}
	p.faultLoad(c.Faults)
	return p.write(w)
}
