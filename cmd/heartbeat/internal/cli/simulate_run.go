package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	results "heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
)

// fewRuns is up to how many runs their traces are kept unasked: one takes up to
// some megabytes.
const fewRuns = 5

func (a *app) simulateRunCmd() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "run a scenario once per seed and check its expectations", ArgsUsage: scenarioArg,
		Description: "With heartbeat-simulator installed next to heartbeat, a seed replays exactly in\n" +
			"virtual time. Otherwise it fixes the faults and the network, but not goroutine\n" +
			"scheduling. After Ctrl-C, the report covers the finished runs.\n" +
			"The netns and compose engines run in real time, one seed at a time, so five\n" +
			"seeds of three minutes take 15 minutes. Without --out, the compose engine writes to\n" +
			"reports/NAME, where NAME is the scenario's name.",
		Flags: append([]cli.Flag{
			seedsFlag(), agentConfigFlag(), overrideFlag(), engineFlag(),
			&cli.StringSliceFlag{Name: "arm", Usage: "run with one `ARM` of compare, such as memberlist for upstream memberlist alone"},
			&cli.BoolFlag{Name: "watch", Usage: "show one run live in the browser, with the ground truth next to the nodes' views"},
			&cli.Float64Flag{Name: "speed", Value: 2, Usage: "with --watch, run this many `TIMES` faster than real time, from 0.2 to 100"},
			&cli.BoolFlag{Name: "no-open", Usage: "with --watch, print the URL instead of opening a browser"},
			&cli.BoolFlag{Name: "trace", Usage: "with --out, write a trace of each run for `simulate explain` (automatic with up to " + strconv.Itoa(fewRuns) + " seeds)"},
		}, runFlags("result.json, report.html, junit.xml and traces")...),
		Action: a.simulateRun,
	}
}

func (a *app) simulateRun(ctx context.Context, c *cli.Command) error {
	e, applied, err := a.loadExperiment(c)
	if err != nil {
		return err
	}
	e, err = withArm(e, c.StringSlice("arm"))
	if err != nil {
		return err
	}
	if c.String("engine") == composeName && !c.IsSet("out") {
		// What is written in a container and not in its volume is lost.
		if err := c.Set("out", filepath.Join("reports", e.Scenario.Name)); err != nil {
			return err
		}
	}
	if c.Bool("trace") && !c.IsSet("out") {
		return usagef("--trace requires --out DIR")
	}
	on, err := a.engine("engine", c.String("engine"))
	if err != nil {
		return err
	}
	defer closeEngines(on)
	seeds := e.Scenario.Seeds
	if err := canWatch(c, seeds, on); err != nil {
		return err
	}
	if c.Bool("watch") {
		seeds = firstSeed(seeds)
		if err := c.Set("seeds", seeds.String()); err != nil { // for the command that repeats it
			return err
		}
	}
	s, err := a.newSimulation(ctx, c, seeds, seeds.Len(), e.Scenario.End())
	if err != nil {
		return err
	}
	s.opts.Engine = on
	s.note(applied)
	s.note(distanceNote(e.Scenario))
	s.note(realTime(seeds.Len(), e.Scenario.End(), on))
	if s.out != "" && (c.Bool("trace") || seeds.Len() <= fewRuns) {
		s.opts.TraceDir = s.out
	}
	if on.RealTime() && s.opts.TraceDir == "" {
		s.report.Explain = nil // there is no trace, and no replay
	}
	run := simulator.Run
	if c.Bool("watch") {
		s.opts.Seeds = seeds
		s.note("the simulation starts when you open the page; press Ctrl-C to exit, which prints a report if the scenario has finished")
		run = a.watch(c.Float64("speed"), !c.Bool("no-open"))
	}
	res, err := run(ctx, e, s.opts)
	if err = s.finish(err); res == nil {
		return cannotRun(err)
	}
	if len(res.Runs) == 0 && s.out != "" {
		s.out = "" // the report of an earlier run tells more than one of nothing
		if err == nil {
			return &failure{code: exitFailed, err: errors.New("the run was interrupted before any seed finished: no report was written")}
		}
	}
	if err := dropTraces(s.out, s.kept(res)); err != nil {
		return cannotRun(err)
	}
	if !res.Partial {
		ctx = context.WithoutCancel(ctx) // there was nothing left to interrupt
	}
	err = s.end(ctx, "the run", errors.Join(err, s.write("junit.xml", func(w io.Writer) error { return report.JUnit(w, res) })), documents{
		terminal: func(w io.Writer) error { return report.Terminal(w, res, s.report) },
		name:     resultFile, json: res.Write,
		html: func(w io.Writer) error { return report.HTML(w, res) },
	})
	if err != nil {
		return err
	}
	if res.Inconclusive() {
		err := fmt.Errorf("%s is inconclusive: the machine paused an agent in the runs that failed", res.Scenario.Name)
		return &failure{code: exitInconclusive, err: err, hint: "run it again, on a machine with less load if it recurs"}
	}
	return notKept(res.Scenario.Name, res.Checks, res.Summary.BrokenOff)
}

// withArm applies the --arm of run, if there is one.
func withArm(e *simulator.Experiment, texts []string) (*simulator.Experiment, error) {
	if len(texts) == 0 {
		return e, nil
	}
	if len(texts) > 1 {
		return nil, usagef("run takes one --arm: use `heartbeat simulate compare` for several")
	}
	arm, err := simulator.ParseArm(texts[0])
	if err != nil {
		return nil, usagef("--arm: %w", err)
	}
	if arm.Scenario != nil {
		return nil, usagef("--arm %s is a scenario: run it with `heartbeat simulate run %[1]s`", quoted(texts[0]))
	}
	e, err = e.With(arm.Set...)
	return e, cannotRun(err)
}

// kept are the names of the traces of a result's runs.
func (s *simulation) kept(res *results.Result) []string {
	var names []string
	for _, run := range res.Runs {
		if s.opts.TraceDir != "" {
			names = append(names, simulator.TraceName(run.Seed))
		}
	}
	return names
}

// dropTraces removes all other traces from a directory: beside the result of
// another scenario those of an earlier run would tell the wrong story.
func dropTraces(dir string, but []string) error {
	if dir == "" {
		return nil
	}
	old, err := filepath.Glob(filepath.Join(dir, "seed-*"+simulator.TraceSuffix))
	if err != nil {
		return fmt.Errorf("cannot list old traces in %s: %w", dir, err)
	}
	for _, path := range old {
		if slices.Contains(but, filepath.Base(path)) {
			continue
		}
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("cannot remove an old trace: %w", err)
		}
	}
	return nil
}

// notKept is the failure of expectations that do not hold.
func notKept(name string, checks []oracle.Outcome, brokenOff int) error {
	broken := 0
	for _, check := range checks {
		if !check.Holds {
			broken++
		}
	}
	switch {
	case brokenOff > 0:
		return &failure{code: exitFailed, err: fmt.Errorf("%s of %s aborted", words.Count(brokenOff, "run"), name)}
	case broken > 0:
		return &failure{code: exitFailed, err: fmt.Errorf("%d of %s of %s failed", broken, words.Count(len(checks), "expectation"), name)}
	}
	return nil
}
