package report

import (
	"math"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// measure is a figure by which the arms of a comparison or the points of a sweep can differ. Less is better.
type measure struct {
	// title breaks where the header of its column does.
	title string
	// value is false if the runs have none.
	value func(*result.Result) (oracle.Number, bool)
	// remark, unless nil, returns what the value alone would hide.
	remark func(*result.Result) string
	// seconds marks a time. The others are rates, or counts over all runs.
	seconds bool
	// tests name the rows of an [oracle.Comparison] that can show a change to be significant.
	tests []string
	// always shows the measure even if it is the same in all arms.
	always bool
	// added takes it from the runs with the added faults.
	added bool
	// unless lists the titles of measures that make this one redundant if they move in the same way.
	unless []string
}

// The titles that other measures or rules refer to.
const (
	runningTitle = "running nodes\ndeclared failed"
	falseTitle   = "false\npositives"
	hostTitle    = "dead host\nfailed after"
	processTitle = "killed process\nfailed after"
	healedTitle  = "recovery\nafter repair"
	missedTitle  = "crashes that\na node missed"
	joinedTitle  = "all joined\nafter"
	packetsTitle = "packets/s\nper node"

	extraFalseTitle    = "false positives\nwith crashes"
	frozenFalseTitle   = "false positives\nwith frozen hosts"
	disseminationTitle = "all know a\nsuspicion after"
)

// measures returns all measures, the most important first.
func measures() []measure {
	falseTests := []string{"false_alarms", "runs_with_false_death"}
	missedTests := []string{"undetected", "runs_with_undetected_crash"}
	detection := func(title, name string, added bool) measure {
		return measure{title: title, value: median(name), remark: tail(name), seconds: true, tests: []string{name + "_p50"},
			added: added, always: !added || title == hostTitle}
	}
	verdicts, crashes := []string{runningTitle, falseTitle}, []string{hostTitle, processTitle}
	return []measure{
		{title: runningTitle, value: total("false_alarms", "justified"), always: true,
			tests: slices.Concat(falseTests, []string{"brief_outage_verdicts", "justified"})},
		{title: falseTitle, value: total("false_alarms"), remark: falseRuns, tests: falseTests, always: true},
		{title: "no leader\nfor up to", seconds: true, always: true,
			value: longestGap(hasLeads, func(f result.Fault) oracle.Gap { return f.Leaderless })},
		{title: "bad instance\nlisted up to", seconds: true, always: true,
			value: longestGap(hasServices, func(f result.Fault) oracle.Gap { return f.Misrouted })},
		{title: "good instance\nmissing up to", seconds: true,
			value: longestGap(hasServices, func(f result.Fault) oracle.Gap { return f.Missing })},
		{title: "sessions\nreleased within", value: slowestRelease, seconds: true, always: true},
		{title: "live clients\nreleased", value: liveReleases},
		detection(hostTitle, "host_detection", false),
		detection(processTitle, "process_detection", false),
		{title: healedTitle, value: slowestRecovery, seconds: true, tests: []string{"recovery_max"}, always: true},
		{title: "cut-off node\nfailed after", value: partitionDetection, seconds: true, always: true},
		detection(hostTitle, "host_detection", true),
		detection(processTitle, "process_detection", true),
		{title: extraFalseTitle, value: total("false_alarms"), tests: falseTests, added: true},
		{title: packetsTitle, value: level("packets_out"), tests: []string{"packets_out"}, always: true},
		{title: disseminationTitle, value: median("dissemination"), remark: reachedAll, seconds: true, always: true,
			tests: []string{"dissemination_p50"}},
		{title: "dead host\nunreachable after", value: median("host_unreachable"), seconds: true,
			tests: []string{"host_unreachable_p50"}, unless: []string{hostTitle}},
		{title: missedTitle, value: total("undetected"), tests: missedTests, unless: crashes},
		{title: missedTitle, value: total("undetected"), tests: missedTests, unless: crashes, added: true},
		{title: "runs that end\nin wrong views", value: runsWith("runs_not_settled"), tests: []string{"runs_not_settled"},
			unless: slices.Concat(verdicts, crashes, []string{healedTitle, missedTitle})},
		{title: "wrongly taken\nfor unreachable", value: total("needless_withdrawals"), tests: []string{"needless_withdrawals"}, unless: verdicts},
		// False suspicions fall to 0 under heavy loss, and refutations do not. But only the former are better or worse.
		{title: "suspicions\nrefuted", value: total("refutations"), tests: []string{"false_suspicions"}, unless: verdicts},
		{title: "bytes/s\nper node", value: level("wire_bytes_out"), tests: []string{"wire_bytes_out"}, unless: []string{packetsTitle}},
		{title: joinedTitle, value: joinTime, seconds: true},
	}
}

// heading is the title, marked if the figure is not of the scenario's own runs.
func (m *measure) heading() string {
	if m.added {
		return "extra: " + m.title
	}
	return m.title
}

func (m *measure) name() string { return strings.ReplaceAll(m.heading(), "\n", " ") }

func total(names ...string) func(*result.Result) (oracle.Number, bool) {
	return func(r *result.Result) (n oracle.Number, ok bool) {
		for _, name := range names {
			c, _ := countOf(&r.Summary, name)
			n += oracle.Number(c.Total)
		}
		return n, true
	}
}

func runsWith(name string) func(*result.Result) (oracle.Number, bool) {
	return func(r *result.Result) (oracle.Number, bool) {
		s, ok := find(r.Summary.Shares, name, func(s *oracle.ShareSummary) string { return s.Name })
		return oracle.Number(s.Count), ok
	}
}

// timesOf falls back on the slowest crash in the table of faults if every observer was excused, as under heavy loss.
func timesOf(r *result.Result, name string) oracle.TimeSummary {
	t, _ := timeOf(&r.Summary, name)
	kind, isCrash := map[string]string{"host_detection": result.DeadHost, "process_detection": result.KilledProcess}[name]
	if t.Values > 0 || !isCrash {
		return t
	}
	t = oracle.TimeSummary{}
	for _, f := range r.Faults {
		for _, row := range f.Rows {
			if after := row.Failed.After; row.Excused && f.Kind == kind {
				t.Values += after.Count
				t.P50.Value, t.Max = max(t.P50.Value, after.Median), max(t.Max, after.Max)
			}
		}
	}
	return t
}

func median(name string) func(*result.Result) (oracle.Number, bool) {
	return func(r *result.Result) (oracle.Number, bool) {
		t := timesOf(r, name)
		return t.P50.Value, t.Values > 0
	}
}

func falseRuns(r *result.Result) string { return inRuns(r, "runs_with_false_death") }

func inRuns(r *result.Result, share string) string {
	runs, _ := runsWith(share)(r)
	if runs == 0 || len(r.Runs) == 1 {
		return ""
	}
	return " in " + figure(runs) + "/" + many(finishedRuns(r), "run")
}

// tail gives the largest time if it is far from the median.
func tail(name string) func(*result.Result) string {
	return func(r *result.Result) string {
		if t := timesOf(r, name); t.Max > 2*t.P50.Value+1 {
			return ", slowest " + span(t.Max)
		}
		return ""
	}
}

func level(name string) func(*result.Result) (oracle.Number, bool) {
	return func(r *result.Result) (oracle.Number, bool) {
		l, ok := levelOf(&r.Summary, name)
		return l.Median.Value, ok
	}
}

func longestGap(measured func(*result.Result) bool, of func(result.Fault) oracle.Gap) func(*result.Result) (oracle.Number, bool) {
	return func(r *result.Result) (longest oracle.Number, ok bool) {
		for _, f := range r.Faults {
			longest = max(longest, of(f).Longest)
		}
		return longest, measured(r)
	}
}

func slowestRecovery(r *result.Result) (slowest oracle.Number, ok bool) {
	for _, f := range r.Faults {
		for _, row := range f.Rows {
			if !row.StoppedAgain { // or the run has not measured it
				slowest, ok = max(slowest, row.Back.Max), ok || row.Back.Count > 0
			}
		}
	}
	return slowest, ok
}

// partitionDetection leaves out the cuts that most nodes rode out.
func partitionDetection(r *result.Result) (oracle.Number, bool) {
	var times []oracle.Number
	for i := range r.Runs {
		for _, p := range r.Runs[i].Partitions {
			if !p.Median.Never() {
				times = append(times, p.Median)
			}
		}
	}
	if len(times) == 0 {
		return 0, false
	}
	slices.Sort(times)
	return times[len(times)/2], true
}

// joinTime is of interest only where forming the cluster is all that happens.
func joinTime(r *result.Result) (oracle.Number, bool) {
	n, ok := median("joined")(r)
	return n, ok && len(r.Scenario.Bands) == 0
}

// skippedJoin reports whether the nodes were given the member list. Their time to join is then only that of the last
// start. memberlist always joins, so that time would be a false win.
func skippedJoin(r *result.Result) bool {
	joined := slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return run.JoinLoad != nil })
	return r.Engine == virtualEngine && finishedRuns(r) > 0 && !joined
}

func slowestRelease(r *result.Result) (oracle.Number, bool) {
	all, _ := releases(r.Runs)
	if all.Never > 0 {
		return oracle.Number(math.Inf(1)), true
	}
	return all.Slowest, all.Lost > 0
}

func liveReleases(r *result.Result) (oracle.Number, bool) {
	all, runs := releases(r.Runs)
	return oracle.Number(all.Wrong + all.Unavoidable), runs > 0
}
