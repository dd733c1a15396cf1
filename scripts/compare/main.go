// Command compare is "make compare". It runs heartbeat, memberlist and memberlist-fast on the same seeds in virtual
// time, prints the comparison table as Markdown and draws the plots. Results are saved by build, so an interrupted run
// continues, and a new build measures again.
//
// With -against, it runs this build beside an earlier one instead: see paired.go.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle/result"
)

var arms = []string{"heartbeat", "memberlist", "memberlist-fast"}

type comparison struct {
	opts    simulator.Options
	dir     string // of this build's results
	sizes   []int
	more    int
	only    *regexp.Regexp
	results map[string]*result.Result // by file
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("compare: ")
	if len(os.Args) == 2 && os.Args[1] == "child" {
		check(simulator.Child(context.Background(), os.Stdin, os.Stdout))
		return
	}
	replayer := flag.String("simulator", "bin/"+simulator.ReplayerName, "`executable` for exact replay; without it, runs are statistical")
	nodes := flag.String("nodes", "3,10,30,100", "cluster `sizes` of the plots; the table has the one nearest to 30")
	more := flag.Int("more", 1, "run this many `times` the default seeds: 15 up to 10 nodes, 10 up to 30, and 2 above")
	only := flag.String("only", "", "run only the situations whose name matches this `regexp`, and draw no plots")
	out := flag.String("out", "reports/compare", "`directory` for results, scenarios and table.md")
	images := flag.String("images", "reports/compare", "`directory` for the plots")
	jobs := flag.Int("jobs", 0, "`number` of concurrent runs (default: one per core)")
	against := flag.String("against", "", "compare with this earlier `build`, a Git revision or an executable, instead of memberlist")
	flag.Parse()

	self, err := os.Executable()
	check(err)
	c := &comparison{opts: simulator.Options{Child: []string{self, "child"}, Jobs: *jobs}, more: max(1, *more), results: map[string]*result.Result{}}
	runner := self
	if _, err := os.Stat(*replayer); err == nil {
		c.opts.Replayer, runner = *replayer, *replayer
	}
	build, err := simulator.Fingerprint(runner)
	check(err)
	c.dir = filepath.Join(*out, build)
	check(os.MkdirAll(c.dir, 0o777))
	c.only, err = regexp.Compile(*only)
	check(err)
	if *against != "" {
		if c.opts.Replayer == "" {
			log.Fatalf("-against needs %s: build it with make simulator", *replayer)
		}
		earlier, err := findBuild(*against, *out)
		check(err)
		p := paired{before: newBuild(earlier, *out, *jobs), after: newBuild(*replayer, *out, *jobs), more: c.more}
		differs, err := p.compare(os.Stdout, trialsNamed(c.only))
		check(err)
		if differs {
			os.Exit(1)
		}
		return
	}
	for text := range strings.SplitSeq(*nodes, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil || n < 2 {
			log.Fatalf("-nodes: %q is not a size of at least 2", text)
		}
		c.sizes = append(c.sizes, n)
	}
	c.sizes = slices.Compact(slices.Sorted(slices.Values(c.sizes)))

	distance := func(nodes int) int { return max(nodes-30, 30-nodes) }
	table := c.table(slices.MinFunc(c.sizes, func(a, b int) int { return distance(a) - distance(b) }))
	if len(c.results) == 0 {
		log.Fatalf("-only %s matches no situation at these sizes", *only)
	}
	fmt.Print(table)
	if *only == "" {
		check(os.WriteFile(filepath.Join(*out, "table.md"), []byte(table), 0o666))
		check(os.MkdirAll(*images, 0o777))
		for name, svg := range c.plots() {
			check(os.WriteFile(filepath.Join(*images, name), []byte(svg), 0o666))
		}
		log.Printf("wrote %s and the plots in %s", filepath.Join(*out, "table.md"), *images)
	}
	cpu := 0.0
	for _, r := range c.results {
		cpu += float64(r.CPU)
	}
	log.Printf("the results in %s took %.0f CPU seconds", c.dir, cpu)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (c *comparison) seeds(nodes int) int {
	switch {
	case nodes <= 10:
		return 15 * c.more
	case nodes <= 30:
		return 10 * c.more
	}
	return 2 * c.more
}

func (c *comparison) sizesOf(s situation) []int {
	if s.sizes != nil {
		return slices.DeleteFunc(slices.Clone(s.sizes), func(n int) bool { return !slices.Contains(c.sizes, n) })
	}
	return slices.DeleteFunc(slices.Clone(c.sizes), func(n int) bool { return n < s.minNodes })
}

// result returns the saved result of an arm, or runs it.
func (c *comparison) result(s situation, nodes int, arm string) *result.Result {
	base := filepath.Join(c.dir, fmt.Sprintf("%s-%d", s.name, nodes))
	file := base + "." + arm + ".json"
	if r := c.results[file]; r != nil {
		return r
	}
	preset, err := simulator.ParseArm(arm)
	check(err)
	if arm != "heartbeat" {
		preset.Set = append(preset.Set, "cluster.warmup=10s") // memberlist only needs its joins to die down
	}
	seeds := c.seeds(nodes)
	if s.matched {
		seeds = 10 * c.more
		if arm == "heartbeat" {
			preset.Set = append(preset.Set, matchedSilence(nodes))
		}
	}
	source := s.scenario(nodes, seeds)
	saved, _ := os.ReadFile(file) // a missing or truncated result is measured again
	r, err := result.Read(bytes.NewReader(saved))
	if err != nil || r.Scenario.Source != source || !slices.Equal(r.Scenario.Set, preset.Set) {
		e, err := simulator.Parse(base+".yaml", []byte(source), preset.Set...)
		check(err)
		check(os.WriteFile(base+".yaml", []byte(source), 0o666))
		opts := c.opts
		opts.Command = fmt.Sprintf("heartbeat simulate run %s.yaml --set %s", base, strings.Join(preset.Set, " --set "))
		r, err = simulator.Run(context.Background(), e, opts)
		check(err)
		if r.Summary.BrokenOff > 0 {
			log.Fatalf("a run was aborted; repeat it with %s", r.Command)
		}
		var data bytes.Buffer
		check(r.Write(&data))
		check(os.WriteFile(file, data.Bytes(), 0o666))
		log.Printf("%s, %d nodes, %s: %.1f CPU seconds", s.name, nodes, arm, float64(r.CPU))
	}
	c.results[file] = r
	return r
}

// table has a row for each measure at one size, and a column for each arm. The plots show the other sizes.
func (c *comparison) table(size int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| Situation (%d nodes, %d runs) | Measure | %s |\n", size, c.seeds(size), strings.Join(arms, " | "))
	fmt.Fprintf(&b, "|---|---|%s\n", strings.Repeat("--:|", len(arms)))
	for _, s := range situations {
		if !c.only.MatchString(s.name) || !slices.Contains(c.sizesOf(s), size) {
			continue
		}
		heading := s.title
		for _, m := range s.measures {
			fmt.Fprintf(&b, "| %s | %s |", heading, m.title)
			for _, arm := range arms {
				fmt.Fprintf(&b, " %s |", m.text(c.result(s, size, arm)))
			}
			b.WriteString("\n")
			heading = ""
		}
	}
	return b.String()
}

// plots returns the SVG files by name.
func (c *comparison) plots() map[string]string {
	bySize := func(title string, s situation, value func(*result.Result) float64) panel {
		p := panel{title: title, xLabel: "nodes", logX: true}
		for _, nodes := range c.sizesOf(s) {
			p.add(float64(nodes), func(arm string) float64 { return value(c.result(s, nodes, arm)) })
		}
		return p
	}
	median := func(metric string) func(*result.Result) float64 {
		return func(r *result.Result) float64 { return float64(times(r, metric).P50.Value) }
	}
	var freezes []panel
	for _, nodes := range c.sizes {
		if c.seeds(nodes) < 5 || nodes < 10 { // a share needs several runs
			continue
		}
		p := panel{title: fmt.Sprintf("%d nodes, %d runs per point", nodes, c.seeds(nodes)), xLabel: "length of the freeze, seconds"}
		for _, length := range freezeLengths {
			s := freeze(time.Duration(length * float64(time.Second)))
			p.add(length, func(arm string) float64 { return 100 * mean(c.result(s, nodes, arm), hasVerdict) })
		}
		freezes = append(freezes, p)
	}
	return map[string]string{
		"pauses.svg": draw("One host is frozen: runs with a false positive, percent", freezes...),
		"load.svg": draw("Payload bytes sent per node and second, UDP and TCP",
			bySize("Idle", idle, byteRate), bySize("A third of the hosts lose power", deadZone, byteRate)),
		"detection.svg": draw("A host loses power: median seconds until each node notices",
			bySize("Unreachable (memberlist: failed)", powerLoss, median("unreachable")), bySize("Failed", powerLoss, median("detection"))),
	}
}
