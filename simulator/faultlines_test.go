package simulator

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/internal/overview"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/oracle/trace"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var faultScenarios = flag.Uint64("fault-scenarios", 6, "how many scenarios TestFaultLinesAgreeWithTheTrace generates")

const (
	drawnNodes = 7
	// lateFault is when the last fault of a drawn scenario begins, long after the others.
	lateFault = 110 * time.Second
	// probeRound is how long after its repair a fault can still start a suspicion, with the default settings.
	probeRound = 8 * time.Second
)

// drawTimeline returns a scenario with three faults that may overlap, and a late one. Step i hits node i+1.
func drawTimeline(seed uint64) string {
	r := rand.New(rand.NewPCG(seed, 0))
	kinds := []string{
		"kill: NODE", "kill: {node: NODE, machine: true}", "leave: NODE", "restart: {node: NODE, down: TIME}",
		"for: TIME, pause: NODE", "for: TIME, pause: {node: NODE, machine: true}",
		"for: TIME, partition: {groups: [[NODE, n7]]}", "for: TIME, link: {from: all, to: NODE, cut: true}",
		"for: TIME, link: {from: NODE, to: all, loss: 90%}", "for: TIME, stall: {node: NODE, late: 5s..9s}",
		"for: TIME, flap: {down: 8s, up: 3s}, link: {from: NODE, to: all, cut: true}",
		"for: 9s, every: 15s, times: 2, pause: {node: NODE, machine: true}",
	}
	text := fmt.Sprintf("version: 1\nname: drawn\ncluster: {nodes: %d, detector: %s}\nnetwork: {latency: 1ms}\n"+
		"seeds: %d\nduration: 150s\ntimeline:\n", drawnNodes, []string{"verdicts", "verdicts", "upstream"}[seed%3], seed)
	for i, kind := range r.Perm(len(kinds))[:4] {
		at := time.Duration(1+12*i+r.IntN(12)) * time.Second
		if i == 3 {
			at = lateFault
		}
		fill := strings.NewReplacer("NODE", scenario.NodeName(i+1), "TIME", fmt.Sprintf("%ds", 2+r.IntN(25)))
		text += fmt.Sprintf("  - {at: %v, %s}\n", at, fill.Replace(kinds[kind]))
	}
	return text
}

type traced struct {
	trace.Line
	at                time.Duration
	observer, subject int
}

func readTraced(t *testing.T, path string) (events []traced) {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	index := func(name string) int {
		number, _ := strconv.Atoi(strings.TrimPrefix(name, "n"))
		return number - 1
	}
	err = trace.Read(f, func(l trace.Line) error {
		if l.Subject != "" && l.Observer != l.Subject {
			events = append(events, traced{l, time.Duration(math.Round(l.T * 1e9)), index(l.Observer), index(l.Subject)})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return events
}

// occurrence is a fault as the file describes it. It shares no code with the plan or the oracle.
type occurrence struct {
	scenario.Step
	step     int
	from, to time.Duration
}

func (o *occurrence) victim(node int) bool {
	return node == o.step+1 || o.Partition != nil && node == 6
}

// explains follows the list in docs/reference/results.md: 3 is its first item, and 0 none.
func (o *occurrence) explains(e traced) int {
	switch {
	case o.For.Max == 0 && o.victim(e.subject):
		return 3
	case o.For.Max == 0, o.victim(e.observer) == o.victim(e.subject):
		return 0
	case o.Partition != nil, o.Link != nil && o.Link.Cut, o.Pause != nil && o.victim(e.subject):
		return 2
	}
	return 1
}

type occurrences []*occurrence

func occurrencesOf(sc *scenario.Scenario) (all occurrences) {
	for i, st := range sc.Timeline {
		length := st.For.Max
		switch {
		case st.Restart != nil:
			length = st.Restart.Down
		case st.For.Max == 0:
			length = time.Hour
		case st.Flap != nil:
			for from := st.At; from < st.At+length; from += st.Flap.Down + st.Flap.Up {
				all = append(all, &occurrence{st, i, from, min(from+st.Flap.Down, st.At+length)})
			}
			continue
		}
		for k := range max(1, st.Times) {
			from := st.At + time.Duration(k)*st.Every
			all = append(all, &occurrence{st, i, from, from + length})
		}
	}
	slices.SortStableFunc(all, func(a, b *occurrence) int { return int((a.from - b.from).Seconds()) })
	return all
}

// down returns the occurrence for which a node is down at some time in a period, or nil.
func (all occurrences) down(node int, from, to time.Duration) *occurrence {
	for _, o := range all {
		if o.For.Max == 0 && o.victim(node) && o.from <= to && from < o.to {
			return o
		}
	}
	return nil
}

// excused reports whether the observer of a crash has been stopped, paused or cut off since. No drawn fault cuts a
// node off together with one that crashes. A partition of two nodes is a minority unless three others are down.
func (all occurrences) excused(observer, subject int, now time.Duration) bool {
	crash := all.down(subject, now, now)
	if crash == nil || crash.Leave != nil {
		return false
	}
	return slices.ContainsFunc(all, func(o *occurrence) bool {
		return o.victim(observer) && o.Stall == nil && o.from <= now && crash.from < o.to
	})
}

var noFault = &occurrence{step: oracle.NoFault, to: time.Hour}

func (all occurrences) cause(e traced, suspected time.Duration) *occurrence {
	since := suspected - probeRound
	recent := slices.DeleteFunc(slices.Clone(all), func(o *occurrence) bool { return o.from > e.at || o.to <= since })
	slices.Reverse(recent)
	for _, active := range []bool{true, false} {
		for _, level := range []int{3, 2, 1} {
			for _, o := range recent {
				if o.explains(e) != level || active != (e.at < o.to) {
					continue
				}
				if restart := all.down(e.observer, o.from, e.at); restart != nil && level == 3 {
					return restart
				}
				return o
			}
		}
	}
	for _, o := range recent {
		if o.For.Max > 0 || o.from > since || o.to <= e.at {
			return o
		}
	}
	return noFault
}

// recompute returns the sides of each step, except for Spared, Inherited, Late and Needless, and how many of its
// occurrences had a view.
func recompute(sc *scenario.Scenario, events []traced) (map[[2]int]*oracle.Side, map[int]int) {
	all, sides := occurrencesOf(sc), map[[2]int]*oracle.Side{}
	for step := oracle.NoFault; step < len(sc.Timeline); step++ {
		for side := range 4 {
			sides[[2]int{step, side}] = &oracle.Side{}
		}
	}
	times, counted := map[*oracle.Delays][]time.Duration{}, map[string]bool{}
	observed := map[*occurrence]bool{noFault: true}
	for pair := range drawnNodes * drawnNodes {
		observer, subject := pair/drawnNodes, pair%drawnNodes
		var state, lost traced // the last change, and the one that removed the subject
		var lostTo *occurrence
		var lostIn *oracle.Side
		waiting := func(now time.Duration) bool {
			stopped := all.down(subject, lost.at, now)
			return lostTo != nil && all.down(observer, lost.at, now) == nil && (stopped == nil || stopped.from <= lost.at)
		}
		// giveUp notes whether the subject has stopped after the repair, while this view still lacked it.
		giveUp := func(now time.Duration) {
			stop := all.down(subject, lost.at, now)
			if lostTo != nil && stop != nil && stop.from > max(lost.at, lostTo.to) && all.down(observer, lost.at, stop.from) == nil {
				lostIn.Interrupted++
			}
		}
		// spells has the current ones, by the kind of line that began them.
		type spell struct {
			since time.Duration
			in    *oracle.Spells
			step  int
			count func(*occurrence) // counts an occurrence that had the state
		}
		spells := map[string]spell{}
		end := func(kind string, now time.Duration, last bool) {
			s, open := spells[kind]
			if !open {
				return
			}
			if stop := all.down(observer, s.since, now); stop != nil {
				now = stop.from
			} else if last {
				s.in.Open++
			}
			for _, o := range all {
				if o.step == s.step && s.since < o.from && o.from < now && o.explains(traced{observer: observer, subject: subject}) > 0 {
					s.count(o)
				}
			}
			times[&s.in.Delays] = append(times[&s.in.Delays], now-s.since)
			delete(spells, kind)
		}
		include := func(s *oracle.Side, o *occurrence) {
			s.Observers, s.Subjects, observed[o] = withNode(s.Observers, observer), withNode(s.Subjects, subject), true
		}
		seen := map[string]bool{}
		for _, e := range events {
			if e.observer != observer || e.subject != subject || all.down(observer, e.at, e.at) != nil {
				continue
			}
			if all.down(observer, state.at, e.at) != nil {
				state = traced{}
			}
			for kind, s := range spells {
				if all.down(observer, s.since, e.at) != nil {
					end(kind, e.at, false)
				}
			}
			if _, changes := changeKinds[e.Kind]; changes && e.Kind != "suspected" || e.Kind == trace.KindReachable {
				end(trace.KindUnreachable, e.at, false)
			}
			if e.Kind == "left" {
				end("failed", e.at, false)
			}
			before, suspected := state.Kind, e.at
			if before == "suspected" {
				suspected = state.at
			}
			if _, changes := changeKinds[e.Kind]; changes && e.Kind != before {
				state = e
			}
			switch e.Kind {
			case "joined", "refuted", "lapsed", "suspected":
				if waiting(e.at) {
					repair := lostTo.to
					for _, o := range all {
						if o.step == lostTo.step && o.to <= e.at && o.explains(e) > 0 {
							repair = max(repair, o.to)
						}
					}
					times[&lostIn.Back] = append(times[&lostIn.Back], max(0, e.at-repair))
				}
				giveUp(e.at)
				lostTo = nil
				end("failed", e.at, false)
			case "failed", "left", trace.KindUnreachable:
				if before == "failed" && e.Kind != "left" {
					continue
				}
				o, which := all.cause(e, suspected), 1
				if o == noFault || o.explains(e) == 0 {
					which = 2
				} else if o.victim(subject) {
					which = 0
				}
				s, runs := sides[[2]int{o.step, which}], all.down(subject, e.at, e.at) == nil
				if e.Kind == "failed" {
					count := map[bool]int{true: 1}
					s.Verdicts, s.Running, s.False = s.Verdicts+1, s.Running+count[runs], s.False+count[e.FalsePositive]
				}
				if which == 2 && !runs {
					continue
				}
				if e.Kind != trace.KindUnreachable {
					giveUp(e.at)
					lost, lostTo, lostIn = e, o, s
				}
				key := fmt.Sprint(o.step, o.from, e.Kind)
				first := !seen[key]
				seen[key] = true
				if all.excused(observer, subject, e.at) {
					s, which = sides[[2]int{o.step, 3}], 3
				}
				if first {
					include(s, o)
					d := map[string]*oracle.Delays{"failed": &s.Failed, "left": &s.Left, trace.KindUnreachable: &s.Unreachable}[e.Kind]
					times[d] = append(times[d], e.at-o.from)
				}
				if e.Kind == "left" {
					continue
				}
				in, lengths, nodes := &s.FailedIn, &s.FailedFor, &s.FailedNodes
				if e.Kind == trace.KindUnreachable {
					in, lengths, nodes = &s.UnreachableIn, &s.UnreachableFor, &s.UnreachableNodes
				}
				*nodes = withNode(*nodes, subject)
				count := func(o *occurrence) {
					key := fmt.Sprint(o.step, o.from, e.Kind, which)
					if !counted[key] {
						counted[key], observed[o] = true, true
						*in++
					}
				}
				if first {
					count(o)
				}
				if _, open := spells[e.Kind]; !open {
					spells[e.Kind] = spell{e.at, lengths, o.step, count}
				}
			}
		}
		for _, o := range all {
			last := traced{at: min(o.to, sc.End()) - 1, observer: observer, subject: subject}
			changed := seen[fmt.Sprint(o.step, o.from, "failed")] || seen[fmt.Sprint(o.step, o.from, "left")]
			if changed || !all.listsThroughout(o, last, events) {
				continue
			}
			which := 1
			if all.excused(observer, subject, last.at) {
				which = 3
			} else if o.victim(subject) {
				which = 0
			}
			sides[[2]int{o.step, which}].Listed++
			include(sides[[2]int{o.step, which}], o)
		}
		giveUp(sc.End())
		end("failed", sc.End(), true)
		end(trace.KindUnreachable, sc.End(), true)
		if waiting(sc.End()) && all.down(subject, sc.End(), sc.End()) == nil {
			lostIn.Stuck++
		}
	}
	seconds := func(d time.Duration) oracle.Number {
		return oracle.Number(d.Round(time.Microsecond).Microseconds()) / 1e6
	}
	for d, list := range times {
		slices.Sort(list)
		*d = oracle.Delays{Count: len(list), Median: seconds(list[len(list)/2]), Max: seconds(slices.Max(list))}
	}
	counts := map[int]int{}
	for o := range observed {
		counts[o.step]++
	}
	return sides, counts
}

func withNode(s oracle.NodeSet, node int) oracle.NodeSet {
	padded := string(s) + strings.Repeat(".", drawnNodes)
	return oracle.NodeSet(strings.TrimRight(padded[:node]+"x"+padded[node+1:], "."))
}

// listsThroughout reports whether a view that an occurrence concerns still lists its subject in the last instant.
func (all occurrences) listsThroughout(o *occurrence, last traced, events []traced) bool {
	if o.explains(last) == 0 || all.down(last.observer, o.from, last.at) != nil {
		return false
	}
	if o.For.Max > 0 && all.down(last.subject, last.at, last.at) != nil {
		return false
	}
	var state traced
	for _, e := range events {
		same := e.observer == last.observer && e.subject == last.subject
		if _, changes := changeKinds[e.Kind]; changes && same && e.at <= last.at {
			state = e
		}
	}
	restarted := all.down(last.observer, state.at, last.at) != nil
	return !restarted && !slices.Contains([]string{"failed", "left", "removed"}, state.Kind)
}

var changeKinds = map[string]membership.ChangeKind{
	"joined": membership.ChangeJoined, "refuted": membership.ChangeRefuted, "lapsed": membership.ChangeLapsed,
	"suspected": membership.ChangeSuspected, "failed": membership.ChangeFailed, "left": membership.ChangeLeft,
	"removed": membership.ChangeRemoved,
}

// withoutLateFault judges the same history up to the late fault, as if nothing had happened afterward.
func withoutLateFault(t *testing.T, e *Experiment, seed uint64, events []traced) (*scenario.Scenario, oracle.RunResult) {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	sc := *e.Scenario
	sc.Timeline = sc.Timeline[:3]
	plan, err := sc.Resolve(seed)
	check(err)
	judge, err := e.judge(plan)
	check(err)
	for _, e := range events {
		switch kind, changes := changeKinds[e.Kind]; {
		case e.at >= lateFault:
		case changes:
			check(judge.Observe(oracle.Observation{At: e.at, Observer: e.observer, Subject: e.subject, Kind: kind}))
		case e.Kind == trace.KindUnreachable, e.Kind == trace.KindReachable:
			unreachable := e.Kind == trace.KindUnreachable
			check(judge.Reach(oracle.Reachability{At: e.at, Observer: e.observer, Subject: e.subject, Unreachable: unreachable}))
		}
	}
	run, err := judge.Finish()
	check(err)
	return &sc, run
}

func TestFaultLinesAgreeWithTheTrace(t *testing.T) {
	testtier.System(t)
	for seed := range *faultScenarios {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			text, dir := drawTimeline(seed), t.TempDir()
			t.Log(text)
			e, err := Parse("drawn.yaml", []byte(text))
			if err != nil {
				t.Fatal(err)
			}
			res, err := Run(t.Context(), e, Options{T: t, TraceDir: dir})
			if err != nil {
				t.Fatal(err)
			}
			events := readTraced(t, filepath.Join(dir, TraceName(seed)))
			sides, observed := recompute(e.Scenario, events)
			verdicts, running := 0, 0
			for _, f := range res.Runs[0].Faults {
				for i, got := range []oracle.Side{f.Victims, f.Reverse, f.Bystanders, f.Excused} {
					want := *sides[[2]int{f.Step, i}]
					verdicts, running = verdicts+got.Verdicts, running+want.Running
					got.Spared = 0                // see TestTableAgreesWithTheExpectation
					got.Inherited = 0             // see TestFaultLinesOfRecoveries
					got.Late, got.Needless = 0, 0 // the rows must add up to the totals
					if got != want {
						t.Errorf("step %d, side %d:\n got %+v\nwant %+v", f.Step, i, got, want)
					}
				}
			}
			late, needless := res.Runs[0].Verdicts.Late, res.Runs[0].Withdrawals.Needless
			for _, line := range res.Faults {
				for _, row := range line.Rows {
					late, needless = late-row.Late, needless-row.Needless
				}
				running -= checkRows(t, e.Scenario, line, sides, observed)
			}
			if late != 0 || needless != 0 {
				t.Errorf("the rows omit %d late verdicts and %d needless withdrawals", late, needless)
			}
			if all := res.Runs[0].Verdicts.Sum(); verdicts != all || running != 0 {
				t.Errorf("the lines have %d of %d verdicts, and omit %d on running nodes: %v", verdicts, all, running, res.Faults)
			}
			shorter, run := withoutLateFault(t, e, seed, events)
			if run.Convergence.Settled.Never() {
				return
			}
			before, err := overview.FaultLines(shorter, []oracle.RunResult{run})
			if err != nil {
				t.Fatal(err)
			}
			for i, line := range before[:3] {
				if !reflect.DeepEqual(line.Result, res.Faults[i].Result) {
					t.Errorf("a later fault changed a settled line:\nfrom %q\n  to %q", line.Result, res.Faults[i].Result)
				}
			}
		})
	}
}

// checkRows compares the cells of a line with the recomputed sides, and returns its verdicts on running nodes.
func checkRows(t *testing.T, sc *scenario.Scenario, line result.Fault, sides map[[2]int]*oracle.Side, observed map[int]int) (running int) {
	step := append(slices.Clone(line.Steps), oracle.NoFault)[0]
	occurrences, repaired := observed[step], true
	for _, o := range append(occurrencesOf(sc), noFault) {
		if o.step == step {
			repaired = repaired && o.to < sc.End()
		}
	}
	if line.Occurrences != occurrences {
		t.Errorf("%s: %d occurrences, want %d", line.Fault, line.Occurrences, occurrences)
	}
	cell := func(d oracle.Delays, open int) result.Times {
		if open > 0 {
			d.Max = never
		}
		if 2*open > d.Count {
			d.Median = never
		}
		return result.Times{Count: min(d.Count, 1), Median: d.Median, Max: d.Max}
	}
	after := func(d oracle.Delays) result.Times {
		if step == oracle.NoFault {
			return result.Times{}
		}
		return cell(d, 0)
	}
	var want, got []result.Row
	for _, side := range []int{0, 3, 1, 2} {
		s := sides[[2]int{step, side}]
		only := func(nodes oracle.NodeSet) int {
			named := side != 2 || overview.ShortName(sc, nodes.Nodes()) != ""
			if named && nodes == s.Subjects {
				return 0
			}
			return len(nodes.Nodes())
		}
		want = append(want, result.Row{
			Unreachable: result.State{In: s.UnreachableIn, Nodes: only(s.UnreachableNodes), After: after(s.Unreachable), For: cell(s.UnreachableFor.Delays, s.UnreachableFor.Open)},
			Failed:      result.State{In: s.FailedIn, Nodes: only(s.FailedNodes), After: after(s.Failed), For: cell(s.FailedFor.Delays, s.FailedFor.Open)},
			Left:        after(s.Left), Back: after(oracle.Delays{Count: s.Back.Count, Median: s.Back.Max, Max: s.Back.Max}),
			Running: s.Running, FalsePositives: s.False, Excused: side == 3 && s.Observers != "",
		})
		if s.Interrupted > 0 || s.Stuck > 0 && repaired {
			want[len(want)-1].Back = result.Times{Count: 1, Median: never, Max: never}
			want[len(want)-1].StoppedAgain = s.Stuck == 0 || !repaired
		}
	}
	for _, row := range line.Rows {
		row.ViewOf, row.SeenBy, row.FailedBy, running = "", "", 0, running+row.Running
		row.Late, row.Needless, row.Inherited = 0, 0, false
		got = append(got, row)
	}
	// Only the views of excused observers can come back without having given another figure.
	empty := func(r result.Row) bool { return r == result.Row{Back: r.Back, StoppedAgain: r.StoppedAgain} }
	if got, want = slices.DeleteFunc(got, empty), slices.DeleteFunc(want, empty); !slices.Equal(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", line.Fault, got, want)
	}
	return running
}

// A death on the smaller side of a split is seen only by the node beside it. One that nobody can see is not measured.
func TestTableAgreesWithTheExpectation(t *testing.T) {
	for group, observers := range map[string]int{"n1..n2": 1, "n1": 0} {
		e, err := Parse("a.yaml", []byte(`version: 1
name: a
cluster: {nodes: 5}
network: {latency: 1ms}
duration: 90s
timeline: [{at: 1s, for: 89s, partition: {groups: [`+group+`]}}, {at: 40s, kill: {node: n1, machine: true}}]
expect: [{detected: {max: 45s}}]`))
		if err != nil {
			t.Fatal(err)
		}
		res, err := Run(t.Context(), e, Options{T: t})
		if err != nil {
			t.Fatal(err)
		}
		line, crash, measured := res.Faults[1], res.Runs[0].Crashes[0], observers > 0
		if len(crash.Times) != observers || res.Checks[0].Holds != measured || line.Unobserved == measured {
			t.Fatalf("%s cut off: %+v, %+v and %q", group, line, crash, res.Checks[0].Text)
		}
		if measured && (line.Rows[0].Failed.After.Max != crash.Full || line.Rows[0].FailedBy != 1) {
			t.Errorf("the table has %+v, and the expectation %s", line.Rows[0], crash.Full)
		}
	}
}

func TestFaultLinesOfRecoveries(t *testing.T) {
	saw := func(second time.Duration, kind membership.ChangeKind) oracle.Observation {
		return oracle.Observation{At: second * time.Second, Observer: 1, Subject: 0, Kind: kind}
	}
	const pause, restart = "{at: 1s, for: 9s, pause: n1}", "{at: 1s, restart: {nodes: n1..n2, down: 9s}}"
	const flap = "{at: 1s, for: 50s, flap: {down: 8s, up: 12s}, partition: {groups: [n1]}}" // repaired at 9, 29 and 49 s
	for _, tt := range []struct {
		timeline     string
		failed, back time.Duration // in seconds; the run ends at 60
		view         string
		by           float64
		backAfter    oracle.Number
		running      int
	}{
		{pause, 7, 10, "n1 by n2..n4", 1.0 / 3, 0, 1},
		{pause + ", {at: 20s, kill: n1}", 7, 99, "n1 by n2..n4", 1.0 / 3, never, 1},
		{flap, 7, 57, "n1 by n2..n4", 1.0 / 3, 8, 1},
		{flap, 7, 25, "n1 by n2..n4", 1.0 / 3, 16, 1},
		{restart, 10, 12, "n1 by n2 at start", 0, 2, 0},
		{restart, 10, 99, "n1 by n2", 0, never, 1},
	} {
		check := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		e, err := Parse("a.yaml", []byte("version: 1\nname: a\ncluster: {nodes: 4}\nduration: 60s\ntimeline: ["+tt.timeline+"]"))
		check(err)
		plan, err := e.Scenario.Resolve(1)
		check(err)
		judge, err := e.judge(plan)
		check(err)
		check(judge.Observe(saw(tt.failed, membership.ChangeFailed)))
		check(judge.Observe(saw(tt.back, membership.ChangeJoined)))
		run, err := judge.Finish()
		check(err)
		lines, err := overview.FaultLines(e.Scenario, []oracle.RunResult{run})
		check(err)
		row := lines[0].Rows[0]
		if row.ViewOf+" by "+row.SeenBy != tt.view || row.FailedBy != tt.by || row.Back.Max != tt.backAfter || lines[0].Running != tt.running {
			t.Errorf("got %+v, want %+v", lines[0], tt)
		}
		if cuts := int(tt.back-1)/20 + 1; tt.timeline == flap && row.Failed.In != cuts {
			t.Errorf("failed until %d s, but in %d cuts, want %d", tt.back, row.Failed.In, cuts)
		}
	}
}
