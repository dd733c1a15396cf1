package report

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// TerminalComparison writes what differs between the arms, and whether the
// differences are real.
func TerminalComparison(w io.Writer, c *result.Comparison, opts Options) error {
	s := newSheet(opts)
	if len(c.Arms) == 0 {
		s.line("There is nothing to compare.")
		return s.flush(w)
	}
	first := c.Arms[0].Result
	about := []string{briefly(c.Arms), pauseText(first)}
	zones := zonesOf(first)
	if !slices.ContainsFunc(c.Arms, func(a result.Arm) bool { return !slices.Equal(zonesOf(a.Result), zones) }) {
		about = append(about, zones.String())
	}
	s.headline(comparisonBanner(c))
	s.words(0, &styleWarn, chanceNote(c))
	s.identityOf(first, about...)
	s.overview(overviewOf(c), nil, opts.Details)
	s.armTimelines(c.Arms)
	s.arms(c.Arms, missedExpectations(c.Arms), opts)
	if opts.Details || len(c.FinalViews) > 0 {
		var p page
		p.differences(c)
		s.sections(&p)
	}
	return s.flush(w)
}

// barWidth is the number of cells of a sweep's longest bar.
const barWidth = 12

// overview writes a row for each arm, with a bar in one column unless that is nil. Columns that do not fit become text
// below the table, first those that do not vary.
func (s *sheet) overview(o *overview, bar *armColumn, details bool) {
	columns := slices.DeleteFunc(o.all(), func(c *armColumn) bool { return !details && c != o.main() && c.partial() })
	shown := overview{arms: o.arms}
	for _, c := range columns {
		shown.columns = append(shown.columns, *c)
	}
	var moved []armColumn
	fits := func() bool {
		_, _, total := o.table(columns, bar).layOut()
		return total <= s.tableWidth() || len(columns) == 1
	}
	for _, varies := range []bool{false, true} {
		for i := len(columns) - 1; i >= 0 && !fits(); i-- {
			if c := columns[i]; c.varies() == varies && c != bar {
				columns, moved = slices.Delete(columns, i, i+1), slices.Insert(moved, 0, *c)
			}
		}
	}
	s.line()
	s.table(o.table(columns, bar))
	for _, c := range moved {
		var cells []string
		for _, r := range c.readings {
			cells = append(cells, r.cell())
		}
		if !c.similar() {
			s.words(2, nil, c.name()+", by row: "+strings.Join(cells, " | "))
		}
	}
	s.words(2, nil, similarText(moved))
	for _, note := range shown.notes() {
		s.words(0, &styleDim, note)
	}
}

func (o *overview) all() (columns []*armColumn) {
	for i := range o.columns {
		columns = append(columns, &o.columns[i])
	}
	return columns
}

func (o *overview) table(columns []*armColumn, bar *armColumn) *grid {
	t := &grid{Head: []string{""}}
	for _, c := range columns {
		t.Head = append(t.Head, "<"+strings.ToUpper(c.heading()))
	}
	for i, arm := range o.arms {
		row := []gridCell{{Text: withDetector(arm.Label, o.arms, i)}}
		for _, c := range columns {
			field := gridCell{Text: c.readings[i].cell(), Kind: c.readings[i].kind}
			if c == bar {
				field.Text = strings.TrimSpace(strings.Repeat("█", int(math.Ceil(barWidth*c.share(i)))) + " " + field.Text)
			}
			row = append(row, field)
		}
		t.Rows = append(t.Rows, gridRow{row})
	}
	return t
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

// arms shows the expectations and the next command, and with details each arm's faults.
func (s *sheet) arms(arms []result.Arm, expectations []check, opts Options) {
	for _, c := range expectations {
		if c.Holds {
			s.words(0, nil, "✓ "+c.Expected+" "+c.Text)
		} else {
			s.words(0, nil, "✗ "+c.Expected+": "+c.Text)
		}
	}
	for i := range arms {
		s.brokenRuns(arms[i].Label+", aborted: ", arms[i].Result)
		if text := unplannedText(arms[i].Result); text != "" {
			s.words(0, &styleWarn, arms[i].Label+": "+text)
		}
	}
	for _, arm := range arms {
		i := slices.IndexFunc(arm.Result.Runs, func(run oracle.RunResult) bool { return len(run.Examples) > 0 })
		if i >= 0 && opts.Explain != nil {
			s.line("Next: ", clean(opts.Explain(arm.Result.Runs[i].Seed, arm.Result.Runs[i].Examples[0].Subject)))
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
	for _, arm := range withAdded(arms) {
		s.heading(clean(arm.Label))
		s.headline(resultBanner(arm.Result))
		s.identityOf(arm.Result, append(about(arm.Result), "per node "+loadText(arm.Result))...)
		s.timeline(arm.Result)
		s.faults(arm.Result, true)
		s.checks(arm.Result)
	}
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
	if r.PAdjusted < 0.0001 {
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
	c := asComparison(sw)
	r, o := sw.Points[0].Result, overviewOf(c)
	s.headline(sweepBanner(sw, o))
	s.words(0, &styleWarn, chanceNote(c))
	s.identityOf(r, briefly(sw.Points), pauseText(r))
	twoWay := len(sw.Parameters) == 2 && len(planeOf(sw).curves) > 1
	expectations := missedExpectations(sw.Points)
	switch {
	case !twoWay:
		s.overview(o, o.main(), opts.Details)
	case opts.Details:
		s.line()
		s.table(o.table(o.all(), nil))
		s.words(0, &styleDim, strings.Join(o.notes(), " "))
	default:
		s.grid(planeOf(sw), o)
	}
	if outgrowsExpectations(sw) && !opts.Details {
		expectations = nil
		s.words(0, &styleDim, "The expectations of idle assume no loss, so only --details shows them.")
	}
	s.arms(sw.Points, expectations, opts)
	return s.flush(w)
}

func parameterName(key string) string {
	if key == "for" {
		return "the fault's duration"
	}
	return key
}

// TerminalLoadCurve writes what a node of an idle cluster costs, by the size of
// the cluster, beside the baselines.
func TerminalLoadCurve(w io.Writer, c *result.LoadCurve, opts Options) error {
	s := newSheet(opts)
	s.line(s.paint(styleTitle, "Load per node in an idle cluster, by cluster size"))
	s.line()
	s.headline(loadBanner(c))
	s.line()
	t := &grid{Head: []string{"nodes", "packets\nper s", "bytes per s,\nwith headers", "all-to-all\npackets per s"}}
	for _, p := range c.Points {
		t.add(strconv.Itoa(p.Nodes), figure(p.MessagesPerNode), figure(oracle.WireBytes(p.UDP, p.TCP)), figure(p.AllToAll))
	}
	s.table(t)
	s.words(2, &styleDim, accuracyText(c))
	if opts.Details {
		s.idleDetails(c)
	}
	var p page
	p.faultLoad(c.Faults)
	s.sections(&p)
	return s.flush(w)
}

// LoadRow gives one size of a load curve as a line that needs no header.
func LoadRow(p result.LoadPoint) string {
	return fmt.Sprintf("%4d nodes: %s packets/s per node; all-to-all heartbeats need %s", p.Nodes, figure(p.MessagesPerNode), figure(p.AllToAll))
}

func (s *sheet) idleDetails(c *result.LoadCurve) {
	s.heading("Sent per node per second")
	t := &grid{Head: []string{"nodes", "runs", "UDP packets", "UDP payload", "TCP packets", "TCP payload", "peak bytes (p99)", "CPU s"}}
	for _, p := range c.Points {
		t.add(strconv.Itoa(p.Nodes), strconv.Itoa(p.Seeds), figure(p.UDP.PacketsOut), figure(p.UDP.BytesOut),
			figure(p.TCP.PacketsOut), figure(p.TCP.BytesOut), figure(p.PeakOut.P99), figure(p.CPU))
	}
	s.table(t)
	s.heading("Messages per node per second")
	t = &grid{Head: []string{"nodes", "measured", "all-to-all", "central", "central, busiest", "theoretical minimum"}}
	for _, p := range c.Points {
		t.add(strconv.Itoa(p.Nodes), figure(p.MessagesPerNode), figure(p.AllToAll), figure(p.CentralPerNode), figure(p.CentralBusiest), figure(p.OptimalPerNode))
	}
	s.table(t)
}

// accuracyText says what the baselines achieve.
func accuracyText(c *result.LoadCurve) string {
	return fmt.Sprintf("All-to-all is computed for heartbeats that detect a crash within %s, "+
		"with %s message loss and a false-positive probability of %.2g.",
		c.DetectionTime, percent(oracle.Number(c.Loss)), c.Mistake)
}
