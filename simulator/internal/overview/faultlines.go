package overview

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

var never = oracle.Number(math.Inf(1))

func finished(runs []oracle.RunResult) []oracle.RunResult {
	return slices.DeleteFunc(slices.Clone(runs), func(r oracle.RunResult) bool { return r.BrokenOff != "" })
}

// FaultLines says what each fault led to, in the order of time. Steps with the same fault share a line.
func FaultLines(sc *scenario.Scenario, runs []oracle.RunResult) (lines []result.Fault, err error) {
	if runs = finished(runs); len(runs) == 0 {
		return nil, nil
	}
	for i, st := range sc.Timeline {
		if st.Start != nil { // the repair of an earlier step
			continue
		}
		name, at := faultName(sc, i, accountsOf(runs, i)), oracle.Number(st.At.Seconds())
		k := slices.IndexFunc(lines, func(l result.Fault) bool { return l.Fault == name })
		if k < 0 {
			k, lines = len(lines), append(lines, result.Fault{Fault: name, Kind: faultKind(&st), At: at})
		}
		lines[k].At, lines[k].Steps = min(lines[k].At, at), append(lines[k].Steps, i)
	}
	slices.SortStableFunc(lines, func(a, b result.Fault) int { return cmp.Compare(a.At, b.At) })
	nodes, err := rolesOf(sc, runs, lines)
	if err != nil {
		return nil, err
	}
	for i := range lines {
		line, times := &lines[i], 0
		for _, step := range line.Steps {
			times += max(1, sc.Timeline[step].Times)
		}
		if times > 1 {
			line.Fault += fmt.Sprintf(", %d times", times)
		}
		line.Label = label(i)
		fill(sc, line, runs, nodes[i])
	}
	rest := result.Fault{Steps: []int{}, Fault: "no fault"}
	if sc.Network.Loss > 0 {
		rest.Fault += ", only " + sc.Network.Loss.String() + " loss"
		if sc.Network.Burst > 0 {
			rest.Fault += " in bursts"
		}
	}
	fill(sc, &rest, runs, roles{})
	if len(lines) == 0 || len(rest.Rows) > 0 || rest.Leaderless.Longest+rest.Misrouted.Longest+rest.Missing.Longest > 0 {
		lines = append(lines, rest)
	}
	return lines, nil
}

func faultKind(st *scenario.Step) string {
	switch {
	case st.Kill != nil && st.Kill.Machine:
		return result.DeadHost
	case st.Kill != nil, st.Restart != nil && !st.Restart.Graceful:
		return result.KilledProcess
	case st.Pause != nil && st.Pause.Machine:
		return result.FrozenHost
	case st.Pause != nil:
		return result.PausedProcess
	}
	return ""
}

func label(line int) string {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz*"
	return string(letters[min(line, len(letters)-1)])
}

func faultName(sc *scenario.Scenario, step int, accounts []oracle.FaultResult) string {
	name, down := sc.FaultName(step), never
	for _, a := range accounts {
		if !a.Repaired {
			return name
		}
		down = min(down, a.Lasted)
	}
	if sc.Timeline[step].For.Max > 0 || down.Never() {
		return name
	}
	return name + ", down for " + strings.ReplaceAll(down.String(), " ", "")
}

// accountsOf returns what the steps led to in each run.
func accountsOf(runs []oracle.RunResult, steps ...int) (accounts []oracle.FaultResult) {
	for i := range runs {
		for _, f := range runs[i].Faults {
			if slices.Contains(steps, f.Step) {
				accounts = append(accounts, f)
			}
		}
	}
	return accounts
}

// longestGap returns the longest gap of one kind that the steps led to, and the number of runs with any.
func longestGap(runs []oracle.RunResult, steps []int, of func(oracle.FaultResult) oracle.Gap) (gap oracle.Gap, in int) {
	for i := range runs {
		var longest oracle.Number
		for _, a := range accountsOf(runs[i:i+1], steps...) {
			longest, gap.Open = max(longest, of(a).Longest), gap.Open || of(a).Open
		}
		if longest > 0 {
			gap.Longest, in = max(gap.Longest, longest), in+1
		}
	}
	return gap, in
}

// fill adds up the accounts of a line.
func fill(sc *scenario.Scenario, line *result.Fault, runs []oracle.RunResult, nodes roles) {
	var st *scenario.Step // nil for what no fault accounts for
	steps := []int{oracle.NoFault}
	if len(line.Steps) > 0 {
		st, steps = &sc.Timeline[line.Steps[0]], line.Steps
	}
	line.Leaderless, line.LeaderlessIn = longestGap(runs, steps, func(a oracle.FaultResult) oracle.Gap { return a.Leaderless })
	line.Misrouted, line.MisroutedIn = longestGap(runs, steps, func(a oracle.FaultResult) oracle.Gap { return a.Misrouted })
	line.Missing, line.MissingIn = longestGap(runs, steps, func(a oracle.FaultResult) oracle.Gap { return a.Missing })
	var victims, reverse, bystanders, excused sideSum
	for _, a := range accountsOf(runs, steps...) {
		line.Occurrences += a.Occurrences - a.Unobserved
		victims.add(a.Victims, a.Repaired)
		reverse.add(a.Reverse, a.Repaired)
		excused.add(a.Excused, a.Repaired)
		bystanders.add(a.Bystanders, a.Repaired)
	}
	line.Running = victims.Running + reverse.Running + bystanders.Running
	victims.ViewOf, victims.SeenBy = nodes.names(sc, victims.subjects, victims.observers)
	excused.ViewOf, excused.SeenBy = nodes.names(sc, excused.subjects, excused.observers)
	reverse.SeenBy, reverse.ViewOf = nodes.names(sc, reverse.observers, reverse.subjects)
	if nodes.drawn != "" {
		victims.SeenBy, reverse.ViewOf = theRest, theRest
	}
	bystanders.ViewOf = cmp.Or(ShortName(sc, bystanders.subjects), theBystanders)
	bystanders.SeenBy = cmp.Or(ShortName(sc, bystanders.observers), theBystanders)
	bystanders.size = len(bystanders.subjects)
	if bystanders.ViewOf == theBystanders {
		bystanders.size = sc.Cluster.Nodes
		if len(bystanders.SeenBy) > len(theBystanders) {
			bystanders.SeenBy = theBystanders
		}
	}
	if bystanders.stuck == 0 { // otherwise an inherited verdict may never have been corrected
		line.Running -= bystanders.inherited
		if bystanders.inherited > 0 && bystanders.inherited == bystanders.Running {
			bystanders.SeenBy += " at start"
			bystanders.Inherited = bystanders.inherited >= bystanders.verdicts
		}
	}
	if victims.changed() {
		line.Rows = append(line.Rows, victims.row())
	}
	if len(excused.observers) > 0 {
		excused.Excused = true
		line.Rows = append(line.Rows, excused.row())
	}
	// That one side of a cut declares the other failed, but not the reverse, is worth a row.
	network := st != nil && (st.Partition != nil || st.Link != nil)
	if reverse.changed() || network && victims.Failed.In > 0 && reverse.listed > 0 {
		line.Rows = append(line.Rows, reverse.row())
	}
	if bystanders.changed() {
		row := bystanders.row()
		row.FailedBy = 0
		if st == nil { // there is no start to count from
			row.Unreachable.After, row.Failed.After, row.Left, row.Back = result.Times{}, result.Times{}, result.Times{}, result.Times{}
			row.StoppedAgain = false
		}
		line.Rows = append(line.Rows, row)
	}
	line.Unobserved = st != nil && line.Occurrences == 0
	line.Result = phrases(line)
}

// sideSum adds up one side over runs and steps. Its Row has only the names and counts.
type sideSum struct {
	result.Row
	observers, subjects                                                  []int
	unreachableAfter, unreachableFor, failedAfter, failedFor, left, back timeSum
	// views counts those that saw a failure or a leave, and verdicts the former.
	views, verdicts, listed, spared, inherited, stuck int
	// size is the number of nodes that ViewOf stands for in one run.
	size int
	// Some view did not list a node again before its next stop (interrupted), or before the end (unrecovered).
	interrupted, unrecovered bool
}

func (s *sideSum) add(side oracle.Side, repaired bool) {
	s.observers, s.subjects = union(s.observers, side.Observers.Nodes()), union(s.subjects, side.Subjects.Nodes())
	s.Running, s.FalsePositives = s.Running+side.Running, s.FalsePositives+side.False
	s.Unreachable.In, s.Failed.In = s.Unreachable.In+side.UnreachableIn, s.Failed.In+side.FailedIn
	s.Late, s.Needless = s.Late+side.Late, s.Needless+side.Needless
	s.size = max(s.size, len(side.Subjects.Nodes()))
	s.Unreachable.Nodes = max(s.Unreachable.Nodes, len(side.UnreachableNodes.Nodes()))
	s.Failed.Nodes = max(s.Failed.Nodes, len(side.FailedNodes.Nodes()))
	s.views, s.verdicts = s.views+side.Failed.Count+side.Left.Count, s.verdicts+side.Failed.Count
	s.listed, s.spared = s.listed+side.Listed, s.spared+side.Spared
	s.inherited, s.stuck = s.inherited+side.Inherited, s.stuck+side.Stuck
	s.unreachableAfter.add(side.Unreachable)
	s.unreachableFor.addSpells(side.UnreachableFor)
	s.failedAfter.add(side.Failed)
	s.failedFor.addSpells(side.FailedFor)
	s.left.add(side.Left)
	// A node is back when the last view lists it.
	stuck := repaired && side.Stuck > 0
	s.interrupted = s.interrupted || side.Interrupted > 0
	s.unrecovered = s.unrecovered || stuck
	if side.Interrupted > 0 || stuck {
		s.back.add(oracle.Delays{Count: 1, Median: never, Max: never})
	} else {
		s.back.add(oracle.Delays{Count: side.Back.Count, Median: side.Back.Max, Max: side.Back.Max})
	}
}

func (s *sideSum) changed() bool { return s.Unreachable.In+s.views+s.Running > 0 }

func (s *sideSum) row() result.Row {
	row := s.Row
	row.Left, row.Back = s.left.times(), s.back.times()
	row.StoppedAgain = s.interrupted && !s.unrecovered
	row.Unreachable.After, row.Unreachable.For = s.unreachableAfter.times(), s.unreachableFor.times()
	row.Failed.After, row.Failed.For = s.failedAfter.times(), s.failedFor.times()
	for _, state := range []*result.State{&row.Unreachable, &row.Failed} {
		if state.Nodes == s.size {
			state.Nodes = 0
		}
	}
	if s.verdicts > 0 {
		row.FailedBy = float64(s.verdicts) / float64(s.views+s.spared)
	}
	return row
}

type timeSum struct {
	medians []oracle.Number // of each run and step
	slowest oracle.Number
}

func (t *timeSum) add(d oracle.Delays) {
	if d.Count > 0 {
		t.medians, t.slowest = append(t.medians, d.Median), max(t.slowest, d.Max)
	}
}

func (t *timeSum) addSpells(s oracle.Spells) {
	if s.Open > 0 {
		s.Delays.Max = never
	}
	if 2*s.Open > s.Delays.Count {
		s.Delays.Median = never
	}
	t.add(s.Delays)
}

func (t *timeSum) times() result.Times {
	n := len(t.medians)
	if n == 0 {
		return result.Times{}
	}
	slices.Sort(t.medians)
	return result.Times{Count: n, Median: (t.medians[(n-1)/2] + t.medians[n/2]) / 2, Max: t.slowest}
}

// phrases returns Fault.Result.
func phrases(line *result.Fault) (texts []string) {
	for _, row := range line.Rows {
		var parts []string
		add := func(format string, t result.Times) {
			if t.Count > 0 {
				parts = append(parts, fmt.Sprintf(format, t.Median))
			}
		}
		add("unreachable after %s", row.Unreachable.After)
		add("failed after %s", row.Failed.After)
		add("seen as left after %s", row.Left)
		if row.StoppedAgain && row.Back.Median.Never() {
			parts = append(parts, "stopped again before it was back")
		} else {
			add("back after the repair: %s", row.Back)
		}
		parts = append(parts, fmt.Sprintf("failed in %d of %d occurrences", row.Failed.In, line.Occurrences))
		texts = append(texts, row.ViewOf+" seen by "+row.SeenBy+": "+strings.Join(parts, ", "))
	}
	if len(texts) == 0 {
		texts = []string{"no verdict"}
	}
	add := func(what string, g oracle.Gap) {
		if g.Longest > 0 {
			texts = append(texts, what+" for up to "+g.Longest.String())
		}
	}
	add("the majority has no leader", line.Leaderless)
	add("a bad instance stays listed", line.Misrouted)
	add("a healthy instance is not listed", line.Missing)
	return texts
}
