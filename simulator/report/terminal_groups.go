package report

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"charm.land/lipgloss/v2"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// TerminalComparison writes what differs between the arms, and whether the
// differences are real.
func TerminalComparison(w io.Writer, c *result.Comparison, opts Options) error {
	s := newSheet(opts)
	if len(c.Arms) == 0 {
		s.line("There is nothing to compare.")
		return s.flush(w)
	}
	about := append(aboutArms(c.Arms), description(c.Arms...))
	if !opts.Details {
		about = about[:1]
	}
	s.headline(comparisonBanner(c))
	s.identityOf(c.Arms[0].Result, about...)
	if tooFew(c) && !opts.Details && len(c.FinalViews) == 0 {
		s.words(0, &styleWarn, fewNote(&c.Against[0]))
	}
	s.timelines(c.Arms...)
	s.faults(opts.Details, c.Arms...)
	s.differences(c)
	s.arms(c.Arms, opts)
	for i, against := range c.Against {
		if i+1 >= len(c.Arms) {
			break
		}
		if opts.Details || len(c.FinalViews) > 0 {
			s.against(c.Arms[0].Label, c.Arms[i+1].Label, &against)
		}
		if i < len(c.FinalViews) {
			text, differences, style := finalViews(&c.FinalViews[i])
			s.line("  ", s.paint(*style, text))
			for _, d := range differences {
				s.words(4, &styleDim, d)
			}
		}
	}
	return s.flush(w)
}

// differences writes the figures behind the headline.
func (s *sheet) differences(c *result.Comparison) {
	suspicions := false
	for i := range min(len(c.Against), len(c.Arms)-1) {
		t := newTable("", c.Arms[0].Label, c.Arms[i+1].Label, "<")
		for _, d := range armDifferences(c, i) {
			t.add(d.title, d.was, d.is, d.word)
			suspicions = suspicions || d.title == suspicionsTitle
			if d.kind != "" {
				t.last()[3].style = new(bannerStyle(d.kind))
			}
		}
		if len(t.rows) > 0 {
			s.line()
			t.write(s)
		}
	}
	if suspicions {
		s.words(2, &styleDim, "false suspicion: a node that ran and had a path was suspected; not a verdict.")
	}
}

// enginesOf names the engines of the arms, each once.
func enginesOf(arms []result.Arm) []string {
	var engines []string
	for _, arm := range arms {
		if !slices.Contains(engines, arm.Result.Engine) {
			engines = append(engines, arm.Result.Engine)
		}
	}
	return engines
}

// virtualEngine is the engine whose time is not real.
const virtualEngine = "virtual"

// secondsOf says what kind of seconds an engine's times are given in.
func secondsOf(engine string) string {
	if engine == virtualEngine {
		return "virtual seconds"
	}
	return "wall-clock seconds"
}

// againNote says how much another run is alike.
func againNote(r *result.Result) string {
	if len(r.Runs) > 0 && r.Runs[0].Exact {
		return "Each seed replays exactly with this build: " + r.Machine.Build + "."
	}
	if r.Engine == virtualEngine {
		return "These runs are statistical: the same seeds produce the same faults, but times and counts vary. " +
			"Exact replay needs heartbeat-simulator, which make build provides, and fewer than 2000 nodes."
	}
	return "The same seeds produce the same faults, but results vary between runs with real processes and clocks."
}

// armSeconds is secondsOf for arms that different engines may have played.
func armSeconds(arms []result.Arm) string {
	engines := enginesOf(arms)
	if len(engines) == 1 {
		return secondsOf(engines[0])
	}
	for i, e := range engines {
		engines[i] = secondsOf(e) + " on the engine " + e
	}
	return strings.Join(engines, " and ")
}

// finalViews says whether the runs ended with the same views.
func finalViews(f *oracle.FinalViews) (text string, differences []string, style *lipgloss.Style) {
	switch {
	case f.Compared == 0:
		return "Final views: not compared", nil, &styleWarn
	case f.Equal == f.Compared:
		return fmt.Sprintf("Final views: equal in all %s: every node lists the same nodes as failed", many(f.Compared, "seed")), nil, &styleGood
	}
	return fmt.Sprintf("Final views: equal in %d of %s", f.Equal, many(f.Compared, "seed")), f.Differences, &styleBad
}

// arms shows what the runs of each arm came to.
func (s *sheet) arms(arms []result.Arm, opts Options) {
	s.line()
	t := newTable(armHeader...)
	for _, arm := range arms {
		t.add(armCells(arm)...)
		t.last()[1].style = new(bannerStyle(resultBanner(arm.Result).Kind))
	}
	t.write(s)
	s.missed(arms)
	for i := range arms {
		s.brokenRuns(arms[i].Label+", aborted: ", arms[i].Result)
	}
	for _, arm := range arms {
		i := slices.IndexFunc(arm.Result.Runs, func(run oracle.RunResult) bool { return len(run.Examples) > 0 })
		if i >= 0 && opts.Explain != nil {
			s.line("\nNext: ", clean(opts.Explain(arm.Result.Runs[i].Seed, arm.Result.Runs[i].Examples[0].Subject)))
			break
		}
	}
	if !opts.Details {
		s.more(opts)
		return
	}
	if command := repeatFailing(arms); command != "" {
		s.words(2, nil, "Repeat a failing seed:")
		s.line("    ", clean(command))
	}
	s.words(2, &styleDim, againNote(arms[0].Result))
}

// missed names each expectation that any arm misses, with the measurement of the first such arm.
func (s *sheet) missed(arms []result.Arm) {
	seen := map[string]bool{}
	for _, arm := range arms {
		for _, c := range arm.Result.Checks {
			if c.Holds || seen[c.Expected] || arm.Result.Summary.BrokenOff > 0 || arm.Result.Partial {
				continue
			}
			seen[c.Expected] = true
			s.words(0, nil, "✗ "+c.Expected)
			s.words(2, &styleDim, arm.Label+": "+c.Text)
		}
	}
}

var armHeader = []string{"", "<", "<false positives", "<load per node"}

func armCells(a result.Arm) []string {
	return []string{a.Label, resultBanner(a.Result).Word, exposureText(a.Result), loadText(a.Result)}
}

// against shows how two arms differ, what is real first.
func (s *sheet) against(a, b string, c *oracle.Comparison) {
	s.heading(fmt.Sprintf("%s vs. %s", clean(b), clean(a)))
	s.words(2, &styleDim, againstNote(c))
	if text := fewNote(c); text != "" {
		s.words(2, &styleWarn, text)
	}
	t := newTable("", "<", a, b, "change", intervals, "p")
	var same []string
	for _, row := range ranked(c.Rows) {
		if row.Test == "none" {
			same = append(same, fullName(row.Name)+" ("+figure(row.A)+")")
			continue
		}
		word, kind := direction(&row)
		t.add(fullName(row.Name), word, figure(row.A), figure(row.B), signed(row.Change), changeInterval(row.Interval), pValue(&row))
		if t.last()[1].style = &styleDim; row.Real {
			t.last()[1].style = new(bannerStyle(kind))
		}
	}
	t.write(s)
	if len(same) > 0 {
		s.words(2, &styleDim, "Identical in both: "+strings.Join(same, ", "))
	}
}

// ranked puts the real differences first and those that are none last.
func ranked(rows []oracle.Row) []oracle.Row {
	rank := func(r oracle.Row) int {
		switch {
		case r.Real:
			return 0
		case r.Test != "none":
			return 1
		}
		return 2
	}
	rows = slices.Clone(rows)
	slices.SortStableFunc(rows, func(x, y oracle.Row) int { return rank(x) - rank(y) })
	return rows
}

func signed(n oracle.Number) string {
	if n > 0 && !n.Never() {
		return "+" + figure(n)
	}
	return figure(n)
}

func changeInterval(i *oracle.ChangeInterval) string {
	switch {
	case i == nil:
		return ""
	case i.Low == nil && i.High == nil:
		return "-"
	}
	end := func(v *float64) string {
		if v == nil {
			return unbounded
		}
		return figure(oracle.Number(*v))
	}
	return "[" + end(i.Low) + ", " + end(i.High) + "]"
}

func pValue(r *oracle.Row) string {
	switch {
	case r.Test == "none":
		return ""
	case r.PAdjusted < 0.0001:
		return "< 0.0001"
	}
	return strconv.FormatFloat(r.PAdjusted, 'g', 2, 64)
}

// TerminalSweep says which values hold and what they cost.
func TerminalSweep(w io.Writer, sw *result.Sweep, opts Options) error {
	s := newSheet(opts)
	if len(sw.Points) == 0 {
		s.line("The sweep has no points.")
		return s.flush(w)
	}
	r := sw.Points[0].Result
	s.headline(sweepBanner(sw))
	s.identityOf(r, sweepText(sw), pauseText(r))
	s.faults(opts.Details, sw.Points...)
	s.arms(sw.Points, opts)
	for _, p := range sw.Points {
		if opts.Details && len(p.Result.Checks) > 0 {
			s.heading(clean(p.Label))
			s.checks(p.Result)
		}
	}
	return s.flush(w)
}

func parameterName(key string) string {
	if key == "for" {
		return "the fault's duration"
	}
	return key
}

// sweepText says what was varied.
func sweepText(s *result.Sweep) string {
	var varied []string
	for _, p := range s.Parameters {
		varied = append(varied, parameterName(p.Key)+" over "+strings.Join(p.Values, ", "))
	}
	first := s.Points[0].Result
	return fmt.Sprintf("%s engine; %s; %s per point", first.Engine, strings.Join(varied, "; "), many(len(first.Runs), "run"))
}

// TerminalLoadCurve writes what a node of an idle cluster costs, by the size of
// the cluster, beside the baselines.
func TerminalLoadCurve(w io.Writer, c *result.LoadCurve, opts Options) error {
	s := newSheet(opts)
	s.line(s.paint(styleTitle, "Load per node in an idle cluster, by cluster size"))
	s.line()
	s.headline(loadBanner(c))
	s.line()
	t := newTable("nodes", "packets\nper s", "bytes per s,\nwith headers", "all-to-all\npackets per s")
	for _, p := range c.Points {
		t.add(strconv.Itoa(p.Nodes), figure(p.MessagesPerNode), figure(oracle.WireBytes(p.UDP, p.TCP)), figure(p.AllToAll))
	}
	t.write(s)
	s.words(2, &styleDim, accuracyText(c))
	if opts.Details {
		s.idleDetails(c)
	}
	s.faultLoad(c.Faults)
	return s.flush(w)
}

func (s *sheet) idleDetails(c *result.LoadCurve) {
	s.heading("Sent per node per second")
	t := newTable("nodes", "runs", "UDP packets", "UDP payload", "TCP packets", "TCP payload", "peak bytes (p99)", "CPU s")
	for _, p := range c.Points {
		t.add(strconv.Itoa(p.Nodes), strconv.Itoa(p.Seeds), figure(p.UDP.PacketsOut), figure(p.UDP.BytesOut),
			figure(p.TCP.PacketsOut), figure(p.TCP.BytesOut), figure(p.PeakOut.P99), figure(p.CPU))
	}
	t.write(s)
	s.heading("Messages per node per second")
	t = newTable("nodes", "measured", "all-to-all", "central", "central, busiest", "theoretical minimum")
	for _, p := range c.Points {
		t.add(strconv.Itoa(p.Nodes), figure(p.MessagesPerNode), figure(p.AllToAll), figure(p.CentralPerNode), figure(p.CentralBusiest), figure(p.OptimalPerNode))
	}
	t.write(s)
}

// accuracyText says what the baselines achieve.
func accuracyText(c *result.LoadCurve) string {
	return fmt.Sprintf("The baselines are periodic heartbeats that detect a crash within %s, with %s message loss and a false-positive probability of %.2g.",
		c.DetectionTime, percent(oracle.Number(c.Loss)), c.Mistake)
}
