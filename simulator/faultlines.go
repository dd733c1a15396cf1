package simulator

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
	"heartbeat/simulator/scenario"
)

// faultLines says what each fault led to, in the order of time. Steps with the same fault share a line.
func faultLines(sc *scenario.Scenario, runs []oracle.RunResult) (lines []result.Fault) {
	runs = slices.DeleteFunc(slices.Clone(runs), func(r oracle.RunResult) bool { return r.BrokenOff != "" })
	if len(runs) == 0 {
		return nil
	}
	for i, st := range sc.Timeline {
		if st.Start != nil { // the repair of an earlier step
			continue
		}
		name, at := sc.FaultName(i), oracle.Number(st.At.Seconds())
		if o := outcomeOf(runs, i); st.For == 0 && o.repaired {
			name += ", down for " + strings.ReplaceAll(span(o.lasted), " ", "")
		}
		k := slices.IndexFunc(lines, func(l result.Fault) bool { return l.Fault == name })
		if k < 0 {
			k, lines = len(lines), append(lines, result.Fault{Fault: name, At: at})
		}
		lines[k].At, lines[k].Steps = min(lines[k].At, at), append(lines[k].Steps, i)
	}
	slices.SortStableFunc(lines, func(a, b result.Fault) int { return cmp.Compare(a.At, b.At) })
	for i := range lines {
		outcomeOf(runs, lines[i].Steps...).describe(&lines[i], sc)
	}
	rest := result.Fault{Steps: []int{}, Fault: "no fault"}
	if sc.Network.Loss > 0 {
		rest.Fault += ", only the steady " + sc.Network.Loss.String() + " loss"
	}
	o := outcomeOf(runs, oracle.NoFault)
	rest.Result, rest.Running = append(o.collateral(""), o.gaps()...), o.bystanders.running
	if len(lines) == 0 && len(rest.Result) == 0 {
		rest.Result = []string{"no verdict"}
	}
	if len(rest.Result) > 0 {
		lines = append(lines, rest)
	}
	return lines
}

// outcome adds up some steps over all runs.
type outcome struct {
	runs                           int
	happened, repaired             bool
	lasted, watched                oracle.Number
	overlaps                       []int
	victims, reverse, bystanders   sideSum
	leaderless, misrouted, missing oracle.Gap
}

type sideSum struct {
	running, falsePositives, listed, inherited int
	unreachable, failed, left, back            timeSum
	stuck, interrupted, evicting               []int // runs
}

type timeSum struct {
	views   int
	runs    []int
	typical []oracle.Number // of each run and step
	slowest oracle.Number
}

func outcomeOf(runs []oracle.RunResult, steps ...int) *outcome {
	unknown := oracle.Number(math.Inf(1))
	o := &outcome{runs: len(runs), repaired: true, lasted: unknown, watched: unknown}
	longer := func(a, b oracle.Gap) oracle.Gap {
		return oracle.Gap{Longest: max(a.Longest, b.Longest), Open: a.Open || b.Open}
	}
	for run := range runs {
		for _, f := range runs[run].Faults {
			if !slices.Contains(steps, f.Step) {
				continue
			}
			o.happened, o.repaired = true, o.repaired && f.Repaired
			o.lasted, o.watched = min(o.lasted, f.Lasted), min(o.watched, f.Watched)
			o.overlaps = append(o.overlaps, f.Overlaps...)
			o.victims.add(run, f.Victims)
			o.reverse.add(run, f.Reverse)
			o.bystanders.add(run, f.Bystanders)
			o.leaderless = longer(o.leaderless, f.Leaderless)
			o.misrouted, o.missing = longer(o.misrouted, f.Misrouted), longer(o.missing, f.Missing)
		}
	}
	o.repaired = o.repaired && o.happened
	return o
}

func (s *sideSum) add(run int, side oracle.Side) {
	s.running += side.Running
	s.falsePositives += side.False
	s.listed += side.Listed
	s.unreachable.add(run, side.Unreachable)
	s.failed.add(run, side.Failed)
	s.left.add(run, side.Left)
	side.Back.Median = side.Back.Max // a node is back when the last view lists it
	s.back.add(run, side.Back)
	s.inherited += side.Inherited
	if side.Running > side.Inherited {
		s.evicting = slices.Compact(append(s.evicting, run))
	}
	if side.Interrupted > 0 {
		s.interrupted = slices.Compact(append(s.interrupted, run))
	}
	if side.Stuck > 0 {
		s.stuck = slices.Compact(append(s.stuck, run))
	}
}

func (t *timeSum) add(run int, d oracle.Delays) {
	if d.Count > 0 {
		t.views += d.Count
		t.runs = slices.Compact(append(t.runs, run))
		t.typical, t.slowest = append(t.typical, d.Median), max(t.slowest, d.Max)
	}
}

func (t *timeSum) median() oracle.Number {
	if t.views == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(t.typical))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// String gives the median, and the slowest time if that is far from it.
func (t *timeSum) String() string {
	if near(t.median(), t.slowest) {
		return span(t.median())
	}
	return fmt.Sprintf("%s (slowest %s)", span(t.median()), span(t.slowest))
}

func near(a, b oracle.Number) bool { return max(a, b) <= 1.25*min(a, b)+0.5 }

// span writes seconds with one decimal, or with three if they would round to zero.
func span(n oracle.Number) string {
	if n < 0.05 {
		return n.String()
	}
	return strings.TrimSuffix(strconv.FormatFloat(float64(n), 'f', 1, 64), ".0") + " s"
}

func (o *outcome) describe(line *result.Fault, sc *scenario.Scenario) {
	times := 0
	for _, step := range line.Steps {
		times += max(1, sc.Timeline[step].Times)
	}
	if times > 1 {
		line.Fault += fmt.Sprintf(", %d times", times)
	}
	line.Running = o.victims.running + o.reverse.running + o.bystanders.running - o.bystanders.oldNews()
	switch st := &sc.Timeline[line.Steps[0]]; {
	case !o.happened:
		line.Result = []string{"did not happen: there was no node to pick"}
	case st.For == 0:
		line.Result = []string{o.stop()}
	case st.Unwell == nil:
		line.Result = o.lasting(st.Partition != nil || st.Link != nil)
	}
	line.Result = slices.Concat(line.Result, o.collateral("elsewhere, "), o.gaps())
	if len(line.Result) == 0 {
		line.Result = []string{"no effect"}
	}
	var others []string
	for i, st := range sc.Timeline {
		if slices.Contains(o.overlaps, i) && !slices.Contains(line.Steps, i) {
			others = append(others, strings.ReplaceAll(oracle.Number(st.At.Seconds()).String(), " ", ""))
		}
	}
	switch {
	case len(others) == 1:
		line.Result = append(line.Result, "overlaps the fault at "+others[0])
	case len(others) > 1:
		line.Result = append(line.Result, "overlaps the faults at "+words.List(slices.Compact(others)))
	}
}

// stop describes nodes that were down.
func (o *outcome) stop() string {
	s := &o.victims
	var parts []string
	if s.unreachable.views > 0 {
		parts = append(parts, "unreachable after "+span(s.unreachable.median()))
	}
	if s.left.views > 0 {
		parts = append(parts, "seen as left after "+s.left.String())
	}
	noticed := s.failed.views + s.left.views
	switch {
	case s.failed.views > 0 && s.left.views > 0:
		parts = append(parts, fmt.Sprintf("failed after %s in %d of %d views", &s.failed, s.failed.views, noticed+s.listed))
	case s.failed.views > 0:
		parts = append(parts, "failed after "+s.failed.String())
	}
	switch {
	case noticed+s.listed == 0:
		parts = append(parts, "no verdict: no running node still listed it")
	case noticed == 0:
		parts = append(parts, "not declared failed within "+span(o.lasted))
	case s.listed > 0:
		parts = append(parts, fmt.Sprintf("but not within %s in %d of %d views", span(o.lasted), s.listed, noticed+s.listed))
	}
	if s.running > 0 {
		parts = append(parts, counted(s.running, "verdict")+" after the restart")
	}
	if o.watched == 0 {
		return strings.Join(parts, ", ")
	}
	return strings.Join(parts, ", ") + o.recovery(s, "restart")
}

// lasting describes a fault during which the nodes keep running.
func (o *outcome) lasting(network bool) []string {
	v, r := o.victims, o.reverse
	switch {
	case v.failed.views+r.failed.views == 0:
		text := "no verdict"
		if u := v.unreachable; u.views > 0 {
			text += "; unreachable after " + span(u.median()) + o.inRuns(u.runs)
		} else if u := r.unreachable; u.views > 0 {
			text += "; it sees others as unreachable after " + span(u.median()) + o.inRuns(u.runs)
		}
		return []string{text}
	case r.failed.views == 0 && (!network || r.listed == 0):
		return []string{o.verdicts(&v)}
	case alike(&v, &r):
		v.running += r.running
		v.falsePositives += r.falsePositives
		v.failed.views += r.failed.views
		v.listed += r.listed
		v.failed.slowest, v.back.slowest = max(v.failed.slowest, r.failed.slowest), max(v.back.slowest, r.back.slowest)
		return []string{"both sides " + o.verdicts(&v)}
	}
	return []string{"seen by the rest: " + o.verdicts(&v), "its view of the rest: " + o.verdicts(&r)}
}

// share is the part of the views that had a verdict.
func (s *sideSum) share() float64 { return float64(s.failed.views) / float64(s.failed.views+s.listed) }

func alike(a, b *sideSum) bool {
	sameRuns := slices.Equal(a.failed.runs, b.failed.runs) && slices.Equal(a.stuck, b.stuck)
	sameTimes := near(a.failed.median(), b.failed.median()) && near(a.back.median(), b.back.median())
	sameRuns = sameRuns && slices.Equal(a.interrupted, b.interrupted)
	return sameRuns && sameTimes && math.Abs(a.share()-b.share()) < 0.1
}

func (o *outcome) verdicts(s *sideSum) string {
	if s.failed.views == 0 {
		return "no verdict"
	}
	text := "declared failed after " + s.failed.String() + o.inRuns(s.failed.runs) + " (" + s.count()
	if s.listed > 0 {
		text += fmt.Sprintf(", in %d of %d views", s.failed.views, s.failed.views+s.listed)
	}
	return text + ")" + o.recovery(s, "repair")
}

func (s *sideSum) count() string {
	switch s.falsePositives {
	case 0:
		return counted(s.running, "verdict")
	case s.running:
		return counted(s.running, "false positive")
	}
	return counted(s.running, "verdict") + " with " + counted(s.falsePositives, "false positive")
}

func (o *outcome) recovery(s *sideSum, repair string) string {
	switch {
	case len(s.stuck) > 0 && !o.repaired && repair == "repair":
		return "; the run ends before the repair"
	case len(s.stuck) > 0:
		return fmt.Sprintf("; not back within %s of the %s%s", span(o.watched), repair, o.inRuns(s.stuck))
	case len(s.interrupted) > 0:
		return fmt.Sprintf("; not back between the %s and its next stop%s", repair, o.inRuns(s.interrupted))
	case s.back.views == 0:
		return ""
	case s.back.slowest == 0:
		return "; back no later than the " + repair
	case s.back.median() == 0:
		return fmt.Sprintf("; back at most %s after the %s", span(s.back.slowest), repair)
	}
	return fmt.Sprintf("; back %s after the %s", &s.back, repair)
}

// oldNews counts the inherited verdicts, unless one may never have been corrected.
func (s *sideSum) oldNews() int {
	if len(s.stuck) > 0 {
		return 0
	}
	return s.inherited
}

// collateral describes what happened between nodes that the fault did not touch.
func (o *outcome) collateral(prefix string) (texts []string) {
	s := o.bystanders
	if old := s.oldNews(); old > 0 {
		texts = append(texts, fmt.Sprintf("restarted nodes list others as failed from old records (%s), for up to %s",
			counted(old, "verdict"), span(s.back.slowest)))
		s.running, s.failed.runs = s.running-old, s.evicting
	}
	switch {
	case s.running > 0:
		text := fmt.Sprintf("%srunning nodes declared failed%s (%s)", prefix, o.inRuns(s.failed.runs), s.count())
		if len(s.stuck) > 0 {
			text += "; not all back by the end" + o.inRuns(s.stuck)
		}
		return append(texts, text)
	case s.unreachable.views > 0:
		return append(texts, prefix+"running nodes marked unreachable but not failed"+o.inRuns(s.unreachable.runs))
	}
	return texts
}

func (o *outcome) gaps() (texts []string) {
	add := func(what string, g oracle.Gap) {
		switch {
		case g.Open:
			texts = append(texts, fmt.Sprintf("%s for up to %s, and still at the end of the run", what, span(g.Longest)))
		case g.Longest > 0:
			texts = append(texts, what+" for up to "+span(g.Longest))
		}
	}
	add("the majority has no leader", o.leaderless)
	add("a bad instance stays listed", o.misrouted)
	add("a healthy instance is not listed", o.missing)
	return texts
}

func (o *outcome) inRuns(runs []int) string {
	if o.runs == 1 {
		return ""
	}
	return fmt.Sprintf(", in %d of %d runs", len(runs), o.runs)
}

func counted(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
