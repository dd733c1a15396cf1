package oracle

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

// Outcome says whether one expectation holds.
type Outcome struct {
	// Expected describes the expectation.
	Expected string `json:"expected"`
	// Brief is a shorter wording of Expected, if there is one.
	Brief string `json:"brief,omitempty"`
	// Measured has only the figures of Text that the expectation bounds. It can be empty.
	Measured string `json:"measured,omitempty"`
	// Measure names what it bounds, such as "detection time".
	Measure string `json:"measure,omitempty"`
	Holds   bool   `json:"holds"`
	// Untested is true if nothing in the scenario can break the expectation. Holds is then true as well.
	Untested bool `json:"untested,omitempty"`
	// Inconclusive is true if only runs with an unplanned pause miss the expectation. Holds is then false.
	Inconclusive bool `json:"inconclusive,omitempty"`
	// Text describes the measured result in one sentence.
	Text string `json:"text"`
	// Seeds lists the seeds of the runs that violate the expectation. It is empty if the expectation holds, or applies
	// to all runs together.
	Seeds []uint64 `json:"seeds,omitempty"`
	// Vary names a setting that may affect a failed expectation, with values to try, as the argument of sweep's --vary.
	Vary string `json:"vary,omitempty"`
	// Advice reports which other settings were tried after the expectation failed. Only results of 0.13.0 and
	// earlier have it.
	Advice *Advice `json:"advice,omitempty"`
}

// Advice is the result of trying other settings: first on failing seeds, and then on fresh ones.
type Advice struct {
	// Seeds are the failing seeds that were run again.
	Seeds []uint64 `json:"seeds"`
	// Tried lists the overrides that were not shown to help, as key=value.
	Tried []string `json:"tried,omitempty"`
	// Helps is an override with which significantly fewer runs miss the expectation, and no other expectation starts to
	// fail.
	Helps string `json:"helps,omitempty"`
	// Test is the evidence for Helps.
	Test *AdviceTest `json:"test,omitempty"`
	// Untried lists the overrides that were left out because the runs would have taken too long.
	Untried []string `json:"untried,omitempty"`
	// Compare is an override that a longer comparison may show to help.
	Compare string `json:"compare,omitempty"`
}

// AdviceTest compares the scenario with and without an override, on seeds that the result does not have.
type AdviceTest struct {
	Seeds string `json:"seeds"`
	Runs  int    `json:"runs"`
	// Before and After count the runs that miss the expectation, without and with the override.
	Before int `json:"before"`
	After  int `json:"after"`
	// P is the one-sided p-value of the sign test.
	P float64 `json:"p"`
	// Costs lists what the override makes worse, among detection times, false positives and packets.
	Costs []Cost `json:"costs,omitempty"`
}

// Cost is one metric of a comparison, without and with an override.
type Cost struct {
	Name   string `json:"name"`
	Before Number `json:"before"`
	After  Number `json:"after"`
}

// Evaluate holds the results of all runs of a scenario against its expectations, in their order. Counts and loads
// must hold in every run; percentiles are taken over all runs together. Without any run, or with one that was broken
// off, nothing holds.
func Evaluate(expect []scenario.Expectation, runs []RunResult) []Outcome {
	out := make([]Outcome, len(expect))
	for i := range expect {
		if reason, seeds := unusable(runs); reason != "" {
			out[i] = Outcome{Text: reason, Seeds: seeds}
		} else {
			out[i] = evaluate(&expect[i], runs)
		}
		out[i].Expected = expect[i].String()
		out[i].Brief = brief(&expect[i])
	}
	return out
}

// unusable says why the runs allow no statement, if so.
func unusable(runs []RunResult) (reason string, seeds []uint64) {
	if len(runs) == 0 {
		return "No run finished.", nil
	}
	for i := range runs {
		if r := &runs[i]; r.BrokenOff != "" {
			if reason == "" {
				reason = fmt.Sprintf("The run with seed %d was aborted: %s.", r.Seed, r.BrokenOff)
			}
			seeds = append(seeds, r.Seed)
		}
	}
	return reason, seeds
}

func evaluate(e *scenario.Expectation, runs []RunResult) Outcome {
	switch {
	case e.FalseAlarms != nil:
		return inEvery(runs, "false positive", 0, e.FalseAlarms.Max, func(r *RunResult) int { return falseAlarms(e.FalseAlarms, r) })
	case e.Justified != nil:
		most := math.MaxInt
		if e.Justified.Max != nil {
			most = *e.Justified.Max
		}
		return inEvery(runs, "justified verdict", e.Justified.Min, most, func(r *RunResult) int { return r.Verdicts.Justified.Sum() })
	case e.BriefOutages != nil:
		return inEvery(runs, "brief-outage verdict", 0, e.BriefOutages.Max, func(r *RunResult) int { return r.Verdicts.Brief })
	case e.Detected != nil:
		return detected(e.Detected, runs)
	case e.Joined != nil:
		return within(runs, e.Joined.Within, "join", func(r *RunResult) Number { return r.Joined })
	case e.Converged != nil:
		return within(runs, e.Converged.Within, "convergence", func(r *RunResult) Number { return r.Convergence.Settled })
	case e.StateAtEnd != nil:
		return stateAtEnd(e.StateAtEnd, runs)
	case e.ViewChanges != nil:
		return inEvery(runs, "state change", 0, e.ViewChanges.MaxPerNode, func(r *RunResult) int { return r.ViewChanges.MostByObserver })
	case e.Suspicions != nil:
		return inEvery(runs, "suspicion", 0, e.Suspicions.Max, func(r *RunResult) int { return r.Accusations.Sum() })
	case e.Refutations != nil:
		return inEvery(runs, "refutation", 0, e.Refutations.Max, func(r *RunResult) int { return r.Refutations })
	case e.Load != nil:
		return loadWithin(e.Load, runs)
	case e.BusiestSecond != nil:
		const text = "The busiest second had %.1f packets per node"
		return loadAtMost(runs, e.BusiestSecond.Max, text, func(l *Load) Number { return l.BusiestSecond })
	case e.Sockets != nil:
		const text = "The most open sockets on one node were %.0f"
		return loadAtMost(runs, float64(e.Sockets.MaxPerNode), text, func(l *Load) Number { return Number(l.Sockets) })
	case e.FinalOverIdle != nil:
		const text = "The final packet rate was up to %.2f times the idle rate"
		return loadAtMost(runs, e.FinalOverIdle.Max, text, (*Load).finalOverIdle)
	case e.NeedlessWithdrawals != nil:
		needless := func(r *RunResult) int { return r.Withdrawals.Needless }
		return inEvery(runs, "needless withdrawal", 0, e.NeedlessWithdrawals.Max, needless)
	case e.Misrouted != nil:
		return routedWithin(e.Misrouted, runs, func(r *Routed) []Number { return r.Misrouted })
	case e.Missing != nil:
		return routedWithin(e.Missing, runs, func(r *Routed) []Number { return r.Missing })
	case e.Holders != nil:
		return heldByFew(e.Holders, runs)
	case e.Unheld != nil:
		return unheldWithin(e.Unheld, runs)
	case e.Released != nil:
		return releasedWithin(e.Released, runs)
	case e.Growth != nil:
		return grown(e.Growth, runs)
	case e.NoVerdicts:
		return inEvery(runs, "verdict", 0, 0, func(r *RunResult) int { return r.Verdicts.Sum() })
	}
	return Outcome{Text: "This expectation is empty."}
}

func falseAlarms(f *scenario.FalseAlarms, r *RunResult) int {
	count := 0
	for _, about := range []struct {
		health scenario.Health
		by     ByStanding
	}{{scenario.Healthy, r.Verdicts.FalseHealthy}, {scenario.Frozen, r.Verdicts.FalseFrozen}} {
		switch {
		case f.About != about.health && f.About != scenario.Any && f.About != "":
		case f.Observers == scenario.Healthy:
			count += about.by.Healthy
		case f.Observers == scenario.Frozen:
			count += about.by.Frozen
		default:
			count += about.by.Sum()
		}
	}
	return count
}

// inEvery holds when a count lies within bounds in every run. The text names the run that is farthest off, or
// else the one with the largest count.
func inEvery(runs []RunResult, thing string, least, most int, count func(*RunResult) int) Outcome {
	off := func(n int) int { return max(n-most, least-n) }
	var seeds []uint64
	largest, smallest, worst := math.MinInt, math.MaxInt, 0
	for i := range runs {
		n := count(&runs[i])
		largest, smallest = max(largest, n), min(smallest, n)
		if off(n) > 0 {
			seeds = append(seeds, runs[i].Seed)
		}
		if off(n) > off(count(&runs[worst])) {
			worst = i
		}
	}
	if len(seeds) > 0 {
		n := count(&runs[worst])
		text := fmt.Sprintf("%s in the run with seed %d", things(n, thing), runs[worst].Seed) + ofRuns(len(seeds), len(runs))
		return Outcome{Text: text + ".", Seeds: seeds}
	}
	text := things(largest, thing)
	switch {
	case len(runs) > 1 && smallest == largest:
		text += fmt.Sprintf(" in each of %d runs", len(runs))
	case len(runs) > 1:
		text = fmt.Sprintf("%d to %d %ss per run, over %d runs", smallest, largest, thing, len(runs))
	}
	held := Outcome{Holds: true, Text: text + "."}
	switch {
	case smallest < largest:
		held.Measured = fmt.Sprintf("%d to %d", smallest, largest)
	case most > 0:
		held.Measured = strconv.Itoa(largest)
	}
	return held
}

// ofRuns says in how many runs a bound is broken, when that is worth saying.
func ofRuns(broken, runs int) string {
	if runs < 2 || broken == 0 {
		return ""
	}
	return fmt.Sprintf("; %d of %d runs failed", broken, runs)
}

func things(n int, thing string) string {
	switch n {
	case 0:
		return "No " + thing
	case 1:
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// within holds when a time is within a bound in every run.
func within(runs []RunResult, bound time.Duration, what string, value func(*RunResult) Number) Outcome {
	var seeds []uint64
	worst := Number(-1)
	for i := range runs {
		v := value(&runs[i])
		worst = max(worst, v)
		if v > seconds(bound) {
			seeds = append(seeds, runs[i].Seed)
		}
	}
	text := fmt.Sprintf("The slowest %s took %s", what, worst)
	if worst.Never() {
		text = fmt.Sprintf("There was no %s before the end of the run", what)
	}
	if len(seeds) > 0 {
		text += fmt.Sprintf(" (allowed: %s)", seconds(bound)) + ofRuns(len(seeds), len(runs))
	}
	return Outcome{Holds: len(seeds) == 0, Text: text + ".", Measured: worst.String(), Seeds: seeds}
}

// String writes a number of seconds, to the millisecond.
func (n Number) String() string {
	if n.Never() {
		return "never"
	}
	return strconv.FormatFloat(math.Round(float64(n)*1000)/1000, 'f', -1, 64) + " s"
}

// named returns the names meant by targets that leave nothing to the seed; nil means all.
func named(t scenario.Targets) map[string]bool {
	if len(t.Spans) == 0 {
		return nil
	}
	names := map[string]bool{}
	for _, s := range t.Spans {
		for number := s.First; number <= s.Last; number++ {
			names[scenario.NodeName(number-1)] = true
		}
	}
	return names
}

func detected(d *scenario.Detected, runs []RunResult) Outcome {
	names := named(d.Nodes)
	var values []float64
	crashes, watched := 0, never
	for i := range runs {
		for k := range runs[i].Crashes {
			c := &runs[i].Crashes[k]
			if names != nil && !names[c.Node] || !c.witnessed() {
				continue
			}
			crashes++
			if c.Undetected > 0 {
				watched = min(watched, c.Until-c.At)
			}
			switch d.By {
			case scenario.First:
				values = append(values, float64(c.First))
			case scenario.Majority:
				values = append(values, float64(c.Majority))
			default:
				values = append(values, c.values()...)
			}
		}
	}
	if crashes == 0 {
		return Outcome{Text: "Not measured: every observer was stopped, paused or cut off. A link that loses 50% or more counts as cut."}
	}
	slices.Sort(values)
	return judgeTimes(d, values, crashes, watched)
}

// judgeTimes compares percentiles with their bounds.
func judgeTimes(d *scenario.Detected, values []float64, crashes int, watched Number) Outcome {
	text, measured, holds := withinBounds(values, []timeBound{{"the median", 0.5, d.P50}, {"the 99th percentile", 0.99, d.P99}, {"the maximum", 1, d.Max}})
	text = strings.ReplaceAll(text, never.String(), "more than "+watched.String())
	text += fmt.Sprintf("; based on %s from %s", words.Count(len(values), "sample"), words.Count(crashes, "crash"))
	if missing := len(values) - finite(values); missing > 0 {
		text += fmt.Sprintf(", %d undetected", missing)
	}
	return Outcome{Holds: holds, Text: strings.ToUpper(text[:1]) + text[1:] + ".", Measured: measured}
}

// routedWithin holds for times of all runs together.
func routedWithin(r *scenario.Routing, runs []RunResult, times func(*Routed) []Number) Outcome {
	return timesWithin(r.P99, r.Max, runs, func(run *RunResult) []Number {
		if i := slices.IndexFunc(run.Services, func(s Routed) bool { return s.Service == r.Service }); i >= 0 {
			return times(&run.Services[i])
		}
		return nil
	})
}

// timesWithin holds when the times of all runs together are within bounds; 0 is none.
func timesWithin(p99, most time.Duration, runs []RunResult, times func(*RunResult) []Number) Outcome {
	var values []float64
	for i := range runs {
		for _, v := range times(&runs[i]) {
			values = append(values, float64(v))
		}
	}
	if len(values) == 0 {
		return Outcome{Holds: true, Text: "This never happened."}
	}
	slices.Sort(values)
	text, measured, holds := withinBounds(values, []timeBound{{"the 99th percentile", 0.99, p99}, {"the maximum", 1, most}})
	text += fmt.Sprintf("; based on %s from %s", words.Count(len(values), "sample"), words.Count(len(runs), "run"))
	return Outcome{Holds: holds, Text: strings.ToUpper(text[:1]) + text[1:] + ".", Measured: measured}
}

// timeBound is the longest that a percentile of times may be; 0: any.
type timeBound struct {
	name  string
	p     float64
	bound time.Duration
}

// withinBounds compares percentiles of sorted times with their bounds.
func withinBounds(values []float64, bounds []timeBound) (text, measured string, holds bool) {
	holds = true
	var parts, figures []string
	for _, b := range bounds {
		if b.bound == 0 {
			continue
		}
		v := Number(stats.Quantile(values, b.p))
		part := fmt.Sprintf("%s is %s", b.name, v)
		if v > seconds(b.bound) {
			holds = false
			part += fmt.Sprintf(" (allowed: %s)", seconds(b.bound))
		}
		parts = append(parts, part)
		figures = append(figures, v.String())
	}
	return strings.Join(parts, "; "), strings.Join(figures, ", "), holds
}

// finite counts the finite ones of sorted values.
func finite(sorted []float64) int {
	i, _ := slices.BinarySearchFunc(sorted, math.Inf(1), cmp.Compare[float64])
	return i
}

func stateAtEnd(e *scenario.StateAtEnd, runs []RunResult) Outcome {
	names := named(e.Nodes)
	var seeds []uint64
	var text string
	for i := range runs {
		if wrong := runs[i].notSeen(names, e.Is); wrong != "" {
			if text == "" {
				text = fmt.Sprintf("In the run with seed %d, %s", runs[i].Seed, wrong)
			}
			seeds = append(seeds, runs[i].Seed)
		}
	}
	if len(seeds) == 0 {
		return Outcome{Holds: true, Text: "This held in every run."}
	}
	return Outcome{Text: text + ofRuns(len(seeds), len(runs)) + ".", Seeds: seeds}
}

// notSeen says which of the named nodes (nil: all) some running node did not see in the given state in the end.
func (r *RunResult) notSeen(names map[string]bool, is scenario.State) string {
	if r.RunningAtEnd == 0 {
		return "no node was running at the end"
	}
	seen := map[string]*EndState{}
	for i := range r.EndStates {
		seen[r.EndStates[i].Node] = &r.EndStates[i]
	}
	for i := range r.Nodes {
		name := scenario.NodeName(i)
		s := seen[name]
		if names != nil && !names[name] || s == nil && is == scenario.StateAlive {
			continue
		}
		if s == nil {
			return fmt.Sprintf("every node saw %s as alive", name)
		}
		all := s.Alive + s.Suspect + s.Failed + s.Left + s.Unlisted
		as := map[scenario.State]int{
			scenario.StateAlive: s.Alive, scenario.StateSuspect: s.Suspect, scenario.StateFailed: s.Failed, scenario.StateLeft: s.Left,
		}[is]
		if as != all {
			return fmt.Sprintf("%d of %s saw %s as %s", as, words.Count(all, "node"), name, is)
		}
	}
	return ""
}

func loadWithin(l *scenario.LoadBounds, runs []RunResult) Outcome {
	var seeds []uint64
	packets, bytes := Number(0), Number(0)
	for i := range runs {
		r := &runs[i].Load
		if r.Samples == 0 {
			return unmeasured(&runs[i])
		}
		var p, b Number
		if l.Only != scenario.TCP {
			p, b = p+r.UDP.PacketsOut, b+r.UDP.BytesOut
		}
		if l.Only != scenario.UDP {
			p, b = p+r.TCP.PacketsOut, b+r.TCP.BytesOut
		}
		packets, bytes = max(packets, p), max(bytes, b)
		if over(p, l.PacketsPerNodeSecond) || over(b, l.BytesPerNodeSecond) {
			seeds = append(seeds, runs[i].Seed)
		}
	}
	text := fmt.Sprintf("In the busiest run, a node sent %.4g packets and %.4g bytes of payload per second", float64(packets), float64(bytes))
	text += ofRuns(len(seeds), len(runs))
	return Outcome{Holds: len(seeds) == 0, Text: text + ".", Seeds: seeds}
}

func over(n Number, limit *scenario.Limit) bool { return limit != nil && float64(n) > limit.Max }
