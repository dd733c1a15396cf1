package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual"
	"heartbeat/simulator/internal/overview"
	"heartbeat/simulator/internal/replay"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// Options say how to run an experiment. With the zero value, the scenario's own seeds run in virtual time, one after
// the other, in this process.
type Options struct {
	// Engine runs each seed. If it is nil, the seeds run in virtual time.
	Engine engine.Engine
	// T is the calling test, if there is one. It is used only if Engine is nil.
	T *testing.T
	// Seeds replace the scenario's seeds, unless they are empty.
	Seeds scenario.Seeds
	// Child is a command that calls [Child] with its standard input and output. If it is set, each virtual-time seed
	// runs in a process of its own. Otherwise, and with a real-time engine, the seeds run one after the other in this
	// process.
	Child []string
	// Replayer is the path of heartbeat-simulator (see FindReplayer). It takes the place of Child, and repeats each
	// seed exactly. Without it, runs are statistical: a seed repeats its faults, but not the nodes' own random choices.
	Replayer string
	// Jobs is how many child processes run at a time. 0 means one per core.
	Jobs int
	// Progress, if set, receives the progress of the runs.
	Progress Progress
	// WantExtra decides whether a sweep or comparison of detectors adds runs with the faults that the scenario lacks.
	// It is called before the first run, and Progress then covers the added runs. If it is nil, they are always added,
	// and Progress is not told of them.
	WantExtra func(runs int, faults string) bool
	// OnlyEssentialExtra adds those runs only if a setting of the detector varies and the scenario has no dead host.
	// Without them, a longer timeout would then look free.
	OnlyEssentialExtra bool
	// TraceDir, if set, is the directory for the trace of each seed, seed-N.trace.jsonl.
	TraceDir string
	// Version and Command are copied into the result: this program's version, and the command that repeats the run.
	Version, Command string
}

// withEngine are the options with an engine.
func (o Options) withEngine() Options {
	if o.Engine == nil {
		o.Engine = &virtual.Engine{T: o.T}
	}
	return o
}

func (o Options) seedsOf(e *Experiment) scenario.Seeds {
	if o.Seeds.Len() == 0 {
		return e.Scenario.Seeds
	}
	return o.Seeds
}

// Progress is told how runs go. Its methods may be called from several
// goroutines at once. If it also has a method Forming(seed uint64, stage string), runs in child processes report the
// formation of their clusters to that.
type Progress interface {
	// Started begins a seed's run, which will last until end in virtual time.
	Started(seed uint64, end time.Duration)
	// Passed tells how far a run is, in virtual time.
	Passed(seed uint64, at time.Duration)
	// Finished gives a run's result.
	Finished(run *oracle.RunResult)
}

// Run plays the experiment with each seed and puts the results together. When
// ctx ends before all seeds are done the result has those that are, is marked
// as partial, and the error is nil. An error means that a seed could not be run
// at all; the result then still has the others.
func Run(ctx context.Context, e *Experiment, opts Options) (*result.Result, error) {
	seeds := opts.seedsOf(e)
	opts = opts.withEngine()
	if err := opts.Engine.Check(e.Scenario); err != nil {
		return nil, err
	}
	res, err := describe(e, seeds, opts)
	if err != nil {
		return nil, err
	}
	if opts.TraceDir != "" {
		if err := os.MkdirAll(opts.TraceDir, 0o777); err != nil {
			return nil, fmt.Errorf("cannot create the trace directory: %w", err)
		}
	}
	began := time.Now()
	res.Runs, err = runAll(ctx, e, slices.Collect(seeds.All()), opts)
	res.Began = began.UTC()
	res.Wall = oracle.Number(time.Since(began).Seconds())
	for _, run := range res.Runs {
		res.CPU += run.CPU
	}
	res.Partial = len(res.Runs) < seeds.Len()
	res.Summary = oracle.Summarize(res.Runs)
	res.Checks = oracle.Evaluate(e.Scenario.Expect, res.Runs)
	for i, expected := range e.Scenario.Expect {
		if scenario.IsLibrary(e.Scenario.Cluster.Detector) && expected.NeedsHeartbeat() {
			res.Checks[i] = oracle.Outcome{Expected: expected.String(), Text: "Not measured: memberlist alone has no services, leads or sessions."}
		} else if !res.Checks[i].Holds && res.Summary.BrokenOff == 0 && len(res.Runs) > 0 {
			res.Checks[i].Vary = e.vary(&expected, res)
		} else if why := oracle.WhyUntested(e.Scenario, &expected, res.Runs); why != "" && res.Checks[i].Holds {
			res.Checks[i].Untested, res.Checks[i].Text = true, "Not tested: "+why+"."
		}
		res.Checks[i].Measure = oracle.MeasureOf(&expected)
	}
	markInconclusive(e.Scenario.Expect, res)
	if ctx.Err() != nil {
		err = nil
	}
	return res, cmp.Or(err, overview.Add(e.Scenario, res))
}

// describe fills in what is known before the first run.
func describe(e *Experiment, seeds scenario.Seeds, opts Options) (*result.Result, error) {
	sc := e.Scenario
	cfg, err := virtual.NodeConfig(sc)
	if err != nil {
		return nil, err
	}
	var words strings.Builder
	if err := scenario.Explain(&words, sc); err != nil {
		return nil, fmt.Errorf("explain the scenario: %w", err)
	}
	res := &result.Result{
		Version: result.Version,
		Scenario: result.Scenario{
			Name: sc.Name, Description: sc.Description, Source: e.source, Set: e.set, Words: words.String(),
			Profile: string(sc.Cluster.Profile), Detector: sc.Cluster.Detector, Changed: sc.Cluster.Settings,
			Nodes: sc.Cluster.Nodes, End: oracle.Number(sc.End().Seconds()), Lossy: lossy(sc),
		},
		Engine:   opts.Engine.Name(),
		Settings: make(map[string]string),
		Seeds:    seeds.String(),
		Command:  opts.Command,
		Machine:  result.Machine{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU(), Go: runtime.Version(), Version: opts.Version, Build: opts.build()},
	}
	for _, name := range slices.Sorted(maps.Keys(sc.Zones)) {
		res.Scenario.Zones = append(res.Scenario.Zones, result.Zone{Name: name, Nodes: sc.Zones[name].Nodes.String()})
	}
	for _, s := range gossip.Settings() {
		if strings.HasPrefix(s.Key, "node.") || strings.HasPrefix(s.Key, "network.bind") {
			continue // each node's own
		}
		if res.Settings[s.Key], err = cfg.Get(s.Key); err != nil {
			return nil, err
		}
	}
	for seed := range seeds.All() {
		plan, err := sc.Resolve(seed)
		if err != nil {
			return nil, err
		}
		res.Scenario.Bands = oracle.Bands(plan)
		break
	}
	return res, nil
}

func lossy(sc *scenario.Scenario) bool {
	for _, zone := range sc.Zones {
		if zone.Loss > 0 {
			return true
		}
	}
	loses := func(st scenario.Step) bool { return st.Link != nil && st.Link.Loss > 0 }
	return sc.Network.Loss > 0 || slices.ContainsFunc(sc.Timeline, loses)
}

// jobsFor returns how many seeds run at a time.
func (o Options) jobsFor(e *Experiment) int {
	inProcess := len(o.Child) == 0 && !o.replays()
	switch {
	case inProcess || o.Engine.RealTime(): // runs in one process, or on one machine's real clock, take turns
		return 1
	case o.Jobs > 0:
		return o.Jobs
	case e.Scenario.Cluster.Nodes >= hugeCluster:
		return 1
	}
	return runtime.NumCPU()
}

// runAll runs the seeds and returns what was finished, in the order of the
// seeds.
func runAll(ctx context.Context, e *Experiment, seeds []uint64, opts Options) ([]oracle.RunResult, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make([]*oracle.RunResult, len(seeds))
	errs := make([]error, len(seeds))
	next := make(chan int)
	var wg sync.WaitGroup
	for range min(opts.jobsFor(e), len(seeds)) {
		wg.Go(func() {
			for i := range next {
				run, err := runSeed(ctx, e, seeds[i], opts)
				if err != nil {
					errs[i] = err
					cancel() // what breaks one run breaks them all
					continue
				}
				results[i] = &run
			}
		})
	}
	for i := range seeds {
		select {
		case next <- i:
			continue
		case <-ctx.Done():
		}
		break
	}
	close(next)
	wg.Wait()
	var done []oracle.RunResult
	for _, r := range results {
		if r != nil {
			done = append(done, *r)
		}
	}
	return done, firstError(errs)
}

// firstError prefers a cause to the cancellations that follow from it.
func firstError(errs []error) error {
	var first error
	for _, err := range errs {
		if err != nil && (first == nil || errors.Is(first, context.Canceled)) {
			first = err
		}
	}
	return first
}

func runSeed(ctx context.Context, e *Experiment, seed uint64, opts Options) (oracle.RunResult, error) {
	if ctx.Err() != nil {
		return oracle.RunResult{}, context.Cause(ctx)
	}
	j := job{Name: e.name, Source: e.source, Set: e.set, Seed: seed, Extra: e.extra, Stretched: e.stretched, StopAtWrong: e.stopAtWrong}
	if opts.TraceDir != "" {
		j.Trace = filepath.Join(opts.TraceDir, TraceName(seed))
	}
	if p := opts.Progress; p != nil {
		p.Started(seed, e.Scenario.End())
	}
	run, err := play(ctx, e, j, opts, seedProgress{opts.Progress, seed})
	if err == nil && opts.Progress != nil {
		opts.Progress.Finished(&run)
	}
	return run, err
}

// seedProgress passes one run's progress on, if to is set.
type seedProgress struct {
	to   Progress
	seed uint64
}

func (p seedProgress) forming(stage string) {
	if to, ok := p.to.(interface{ Forming(uint64, string) }); ok {
		to.Forming(p.seed, stage)
	}
}

func (p seedProgress) passed(at time.Duration) {
	if p.to != nil {
		p.to.Passed(p.seed, at)
	}
}

// TraceSuffix is what the names of traces end with.
const TraceSuffix = ".trace.jsonl"

// TraceName is the file name of a seed's trace.
func TraceName(seed uint64) string { return fmt.Sprintf("seed-%d%s", seed, TraceSuffix) }

func play(ctx context.Context, e *Experiment, j job, opts Options, progress seedProgress) (oracle.RunResult, error) {
	if opts.replays() {
		return spawn(ctx, []string{opts.Replayer, "child"}, replay.Env(j.Seed), j, progress)
	}
	if len(opts.Child) > 0 && !opts.Engine.RealTime() {
		return spawn(ctx, opts.Child, runtimeEnv(e.Scenario.Cluster), j, progress)
	}
	return playSeed(ctx, opts.Engine, e, j, progress.passed)
}
