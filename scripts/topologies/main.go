// Command topologies is "make topologies". It runs heartbeat and memberlist in virtual time on every way to cut links
// among five or six nodes that leaves them connected. It prints a Markdown table, and fails if heartbeat misses a
// target.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// tally is the result of one arm on one class of topologies.
type tally struct {
	runs, wrongRuns, verdicts int
	packets                   float64   // per node and second, summed over the runs
	detection                 []float64 // the median over the survivors, for each topology
}

type runner struct {
	opts        simulator.Options
	seeds, fail string
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("topologies: ")
	if len(os.Args) == 2 && os.Args[1] == "child" {
		check(simulator.Child(context.Background(), os.Stdin, os.Stdout))
		return
	}
	var r runner
	flag.StringVar(&r.seeds, "seeds", "1-3", "random `seeds` for each topology")
	flag.StringVar(&r.fail, "out", "reports/topologies", "`directory` for the scenarios in which heartbeat errs")
	faults := flag.String("faults", "cut,reject", "how links fail: `cut` drops packets, reject refuses them")
	every := flag.Int("every", 1, "run only every `n`th topology")
	replayer := flag.String("simulator", "bin/"+simulator.ReplayerName, "`executable` for exact replay")
	targets := flag.Bool("targets", true, "fail if heartbeat misses a target")
	flag.Parse()
	self, err := os.Executable()
	check(err)
	r.opts.Child = []string{self, "child"}
	if _, err := os.Stat(*replayer); err == nil {
		r.opts.Replayer = *replayer
	}

	classes := map[bool][]topology{}
	for i, t := range append(connected(5), connected(6)...) {
		if i%max(*every, 1) == 0 {
			classes[t.oneRelay()] = append(classes[t.oneRelay()], t)
		}
	}
	fmt.Print("| Links | Topologies (heartbeat / memberlist) | Runs with a verdict | Verdicts | " +
		"Packets per node and second | Seconds to detect a dead host |\n|---|---|--:|--:|--:|--:|\n")
	met := true
	for fault := range strings.SplitSeq(*faults, ",") {
		for _, oneRelay := range []bool{true, false} {
			ours, theirs := r.measure(classes[oneRelay], fault, "heartbeat"), r.measure(classes[oneRelay], fault, "memberlist")
			class, allowed := "with one relay", 0
			if !oneRelay {
				class, allowed = "others", theirs.verdicts/10
			}
			both := func(text func(tally) string) string { return text(ours) + " / " + text(theirs) }
			fmt.Printf("| %s | %d %s | %s | %s | %s | %s |\n", fault, len(classes[oneRelay]), class,
				both(func(t tally) string { return fmt.Sprintf("%d of %d", t.wrongRuns, t.runs) }),
				both(func(t tally) string { return fmt.Sprint(t.verdicts) }),
				both(func(t tally) string { return fmt.Sprintf("%.1f", t.packets/float64(t.runs)) }),
				both(func(t tally) string { return fmt.Sprintf("%.1f", median(t.detection)) }))
			met = met && ours.verdicts <= allowed && median(ours.detection) <= 1.2*median(theirs.detection)
		}
	}
	if *targets && !met {
		log.Fatalf("a target is missed: no verdict with one relay, a tenth of memberlist's in the others, "+
			"and 1.2 times its detection time; the scenarios with a verdict are in %s", r.fail)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// measure runs each topology for two minutes with all nodes, and again with a host that loses power after 20 s.
func (r runner) measure(topologies []topology, fault, arm string) (sum tally) {
	for i, t := range topologies {
		source, before := r.scenario(t, fault, 120, ""), sum.verdicts
		for _, run := range r.run(source, arm).Runs {
			sum.runs, sum.wrongRuns = sum.runs+1, sum.wrongRuns+min(run.Verdicts.Sum(), 1)
			sum.verdicts += run.Verdicts.Sum()
			sum.packets += float64(run.Load.UDP.PacketsOut + run.Load.TCP.PacketsOut)
		}
		if arm == "heartbeat" && sum.verdicts > before {
			check(os.MkdirAll(r.fail, 0o777))
			check(os.WriteFile(filepath.Join(r.fail, fmt.Sprintf("%s-%v.yaml", fault, t)), []byte(source), 0o666))
		}
		victims := t.expendable()
		death := fmt.Sprintf("  - {at: 20s, kill: {nodes: n%d, machine: true}}\n", victims[i%len(victims)]+1)
		times := r.run(r.scenario(t, fault, 60, death), arm).Summary.Times
		at := slices.IndexFunc(times, func(t oracle.TimeSummary) bool { return t.Name == "detection" })
		sum.detection = append(sum.detection, float64(times[at].P50.Value))
	}
	return sum
}

func (r runner) scenario(t topology, fault string, seconds int, more string) string {
	text := fmt.Sprintf(`version: 1
name: %s-%v
cluster: {nodes: %d, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 1%%}
seeds: %s
duration: %ds
timeline:
`, fault, t, len(t.links), r.seeds, seconds)
	for _, l := range t.cuts() {
		text += fmt.Sprintf("  - {at: 0s, for: %ds, link: {from: n%d, to: n%d, both: true, %s: true}}\n", seconds, l[0]+1, l[1]+1, fault)
	}
	return text + more
}

func (r runner) run(source, arm string) *result.Result {
	preset, err := simulator.ParseArm(arm)
	check(err)
	e, err := simulator.Parse("topology.yaml", []byte(source), preset.Set...)
	check(err)
	res, err := simulator.Run(context.Background(), e, r.opts)
	check(err)
	if res.Summary.BrokenOff > 0 {
		log.Fatalf("a run of %s was aborted:\n%s", arm, source)
	}
	return res
}
