package simulator

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/trace"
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

// explains follows the list in docs/reference/metrics.md: 3 is its first item, and 0 none.
func (o *occurrence) explains(e traced) int {
	switch {
	case o.For == 0 && o.victim(e.subject):
		return 3
	case o.For == 0, o.victim(e.observer) == o.victim(e.subject):
		return 0
	case o.Partition != nil, o.Link != nil && o.Link.Cut, o.Pause != nil && o.victim(e.subject):
		return 2
	}
	return 1
}

type occurrences []*occurrence

func occurrencesOf(sc *scenario.Scenario) (all occurrences) {
	for i, st := range sc.Timeline {
		length := st.For
		switch {
		case st.Restart != nil:
			length = st.Restart.Down
		case st.For == 0:
			length = time.Hour
		case st.Flap != nil:
			length -= max(0, (length-1)%(st.Flap.Down+st.Flap.Up)+1-st.Flap.Down)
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
		if o.For == 0 && o.victim(node) && o.from <= to && from < o.to {
			return o
		}
	}
	return nil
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
		if o.For > 0 || o.from > since || o.to <= e.at {
			return o
		}
	}
	return noFault
}

// recompute returns the sides of each step, except for Listed, Inherited and Interrupted.
func recompute(sc *scenario.Scenario, events []traced) map[[2]int]*oracle.Side {
	all, sides := occurrencesOf(sc), map[[2]int]*oracle.Side{}
	for step := oracle.NoFault; step < len(sc.Timeline); step++ {
		for side := range 3 {
			sides[[2]int{step, side}] = &oracle.Side{}
		}
	}
	times := map[*oracle.Delays][]time.Duration{}
	for pair := range drawnNodes * drawnNodes {
		observer, subject := pair/drawnNodes, pair%drawnNodes
		var state, lost traced // the last change, and the one that removed the subject
		var lostTo *occurrence
		var lostIn *oracle.Side
		waiting := func(now time.Duration) bool {
			stopped := all.down(subject, lost.at, now)
			return lostTo != nil && all.down(observer, lost.at, now) == nil && (stopped == nil || stopped.from <= lost.at)
		}
		seen := map[string]bool{}
		for _, e := range events {
			if e.observer != observer || e.subject != subject || all.down(observer, e.at, e.at) != nil {
				continue
			}
			if all.down(observer, state.at, e.at) != nil {
				state = traced{}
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
					times[&lostIn.Back] = append(times[&lostIn.Back], max(0, e.at-lostTo.to))
				}
				lostTo = nil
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
				if key := fmt.Sprint(o.step, o.from, e.Kind); !seen[key] {
					seen[key] = true
					d := map[string]*oracle.Delays{"failed": &s.Failed, "left": &s.Left, trace.KindUnreachable: &s.Unreachable}[e.Kind]
					times[d] = append(times[d], e.at-o.from)
				}
				if e.Kind != trace.KindUnreachable {
					lost, lostTo, lostIn = e, o, s
				}
			}
		}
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
	return sides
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
		case e.Kind == trace.KindUnreachable:
			check(judge.Reach(oracle.Reachability{At: e.at, Observer: e.observer, Subject: e.subject, Unreachable: true}))
		}
	}
	run, err := judge.Finish()
	check(err)
	return &sc, run
}

func TestFaultLinesAgreeWithTheTrace(t *testing.T) {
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
			sides, verdicts, running := recompute(e.Scenario, events), 0, 0
			for _, f := range res.Runs[0].Faults {
				for i, got := range []oracle.Side{f.Victims, f.Reverse, f.Bystanders} {
					want := *sides[[2]int{f.Step, i}]
					verdicts, running, got.Listed = verdicts+got.Verdicts, running+want.Running, 0
					got.Inherited, got.Interrupted = 0, 0 // see TestFaultLinesOfRecoveries
					if got != want {
						t.Errorf("step %d, side %d:\n got %+v\nwant %+v", f.Step, i, got, want)
					}
				}
			}
			for _, line := range res.Faults {
				said := strings.Join(line.Result, "; ")
				for _, m := range statedVerdicts.FindAllStringSubmatch(said, -1) {
					n, _ := strconv.Atoi(m[1])
					running -= n
				}
				for _, step := range line.Steps {
					if d := sides[[2]int{step, 0}].Failed; d.Count > 0 && !strings.Contains(said, "failed after "+span(d.Median)) {
						t.Errorf("%s: %q lacks the time %v", line.Fault, said, d.Median)
					}
				}
			}
			if all := res.Runs[0].Verdicts.Sum(); verdicts != all || running != 0 {
				t.Errorf("the lines have %d of %d verdicts, and omit %d on running nodes: %v", verdicts, all, running, res.Faults)
			}
			shorter, run := withoutLateFault(t, e, seed, events)
			if run.Convergence.Settled.Never() {
				return
			}
			if before := faultLines(shorter, []oracle.RunResult{run}); !reflect.DeepEqual(before[:3], res.Faults[:3]) {
				t.Errorf("a later fault changed settled lines:\nfrom %v\n  to %v", before, res.Faults)
			}
		})
	}
}

var statedVerdicts = regexp.MustCompile(`(?:\(|, )(\d+) (?:verdict|false positive)`)

func TestFaultLinesOfRecoveries(t *testing.T) {
	saw := func(second time.Duration, kind membership.ChangeKind) oracle.Observation {
		return oracle.Observation{At: second * time.Second, Observer: 1, Subject: 0, Kind: kind}
	}
	const pause, restart = "{at: 1s, for: 9s, pause: n1}", "{at: 1s, restart: {nodes: n1..n2, down: 9s}}"
	for _, tt := range []struct {
		timeline     string
		failed, back time.Duration // in seconds; the run ends at 60
		want         string
		running      int
	}{
		{pause, 7, 10, "back no later than the repair", 1},
		{pause + ", {at: 20s, kill: n1}", 7, 99, "not back between the repair and its next stop", 1},
		{restart, 10, 12, "from old records (1 verdict), for up to 2 s", 0},
		{restart, 10, 99, "not all back by the end", 1},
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
		line := faultLines(e.Scenario, []oracle.RunResult{run})[0]
		if !strings.Contains(strings.Join(line.Result, "; "), tt.want) || line.Running != tt.running {
			t.Errorf("got %+v, want %q and %d verdicts on running nodes", line, tt.want, tt.running)
		}
	}
}

func TestMedianOfRuns(t *testing.T) {
	for want, runs := range map[oracle.Number][]oracle.Number{5: {5}, 6: {7, 5}, 7: {9, 5, 7}} {
		if got := (&timeSum{typical: runs, views: len(runs)}).median(); got != want {
			t.Errorf("the median of %v is %v, want %v", runs, got, want)
		}
	}
}
