package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/simulator"
	results "heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
	"heartbeat/simulator/scenario"
)

const (
	tunedFile = "agent.yaml"
	// tunedHeader begins that file, and tells it from a user's own.
	tunedHeader = "# Written by heartbeat simulate tune"
	// mostPackets bounds --packets. It takes the default probe interval to its least value.
	mostPackets = 100
)

func (a *app) simulateTuneCmd() *cli.Command {
	files := slices.DeleteFunc(runFlags("agent.yaml, tuning.json and report.html"), func(f cli.Flag) bool {
		return f.Names()[0] == "details"
	})
	return &cli.Command{
		Name: "tune", Usage: "find the fastest settings that fail no running node", ArgsUsage: scenarioArg,
		Description: "Searches the detector's timeouts in virtual time. Every verdict on a running node is\n" +
			"wrong, unless the scenario cuts that node off, pauses it or stops it for longer than\n" +
			"brief_outage. The scenario's expectations must hold too. The result is confirmed on\n" +
			"fresh seeds, also with each fault a quarter longer. Ctrl-C prints the best settings\n" +
			"so far. The exit code is 1 if no setting helps, or if --check finds a flaw.",
		Flags: append([]cli.Flag{
			&cli.StringSliceFlag{Name: "arm", DefaultText: "the scenario's detector",
				Usage: "tune this `ARM` of compare, such as memberlist or heartbeat (repeatable)"},
			&cli.Float64Flag{Name: "packets", Value: 1, Usage: "allow this many `TIMES` the idle packets, for faster probes"},
			&cli.IntFlag{Name: "confirm", Value: simulator.DefaultTuneSeeds, Usage: "`NUMBER` of fresh seeds in a row that the result must pass"},
			&cli.BoolFlag{Name: "check", Usage: "only test the current settings on the scenario's seeds, as a gate in CI"},
			seedsFlag(), agentConfigFlag(), overrideFlag(),
		}, files...),
		Action: a.simulateTune,
	}
}

func (a *app) simulateTune(ctx context.Context, c *cli.Command) error {
	opts := simulator.TuneOptions{Packets: c.Float64("packets"), FreshSeeds: c.Int("confirm"), Check: c.Bool("check")}
	switch {
	case !(opts.Packets >= 1 && opts.Packets <= mostPackets): // also refuses NaN
		return usagef("invalid --packets %v: use a factor from 1 to %d, such as 2", opts.Packets, mostPackets)
	case opts.FreshSeeds < 1 || opts.FreshSeeds > scenario.MaxSeeds:
		return usagef("invalid --confirm %d: use a number of seeds from 1 to %d", opts.FreshSeeds, scenario.MaxSeeds)
	case opts.Check && (c.IsSet("packets") || c.IsSet("confirm")):
		return usagef("--check searches nothing, so --packets and --confirm have no effect: select its runs with --seeds")
	}
	e, applied, err := a.loadExperiment(c)
	if err != nil {
		return err
	}
	arms, err := tuneArms(c, e.Scenario)
	if err != nil {
		return err
	}
	if !opts.Check {
		if err := checkTunedFile(c.String("out")); err != nil {
			return err
		}
	}
	s, err := a.newSimulation(ctx, c, e.Scenario.Seeds, 1, 0)
	if err != nil {
		return err
	}
	s.note(applied)
	opts.Options, opts.Curve = s.opts, s.out != "" && s.html
	opts.Status = func(text string) {
		s.show.announce()
		s.show.Status(text)
	}
	tuning, err := simulator.Tune(ctx, e, arms, opts)
	if err = s.finish(err); tuning == nil {
		return cannotRun(err)
	}
	if !tuning.Partial {
		ctx = context.WithoutCancel(ctx) // there was nothing left to interrupt
	}
	if !opts.Check {
		for i := range tuning.Arms {
			tuning.Arms[i].Gate = gateCommand(c, &tuning.Arms[i])
		}
		err = errors.Join(err, s.writeTuned(e, tuning))
	}
	err = s.end(ctx, "the search", err, documents{
		terminal: func(w io.Writer) error { return report.TerminalTuning(w, tuning, s.report) },
		name:     "tuning.json", json: tuning.Write,
		html: func(w io.Writer) error { return report.HTMLTuning(w, tuning) },
	})
	if err == nil && slices.ContainsFunc(tuning.Arms, func(a results.TunedArm) bool { return !a.Outcome.Safe() }) {
		return status(exitFailed)
	}
	return err
}

func tuneArms(c *cli.Command, sc *scenario.Scenario) (arms []simulator.Arm, err error) {
	for _, text := range c.StringSlice("arm") {
		arm, err := simulator.ParseArm(text)
		if err != nil {
			return nil, usagef("--arm: %w", err)
		}
		arms = append(arms, arm)
	}
	if len(arms) > 0 {
		return arms, nil
	}
	label := "heartbeat"
	if sc.Cluster.Detector == scenario.Upstream {
		label = "memberlist"
	}
	return []simulator.Arm{{Label: label, Set: []string{}}}, nil
}

// gateCommand returns the command that repeats the confirmation of an arm, or "" if it has none.
func gateCommand(c *cli.Command, arm *results.TunedArm) string {
	if !arm.Outcome.Safe() {
		return ""
	}
	words := []string{"heartbeat", simulateName, c.Name, c.Args().First(), "--check"}
	words = append(words, "--seeds", strings.ReplaceAll(arm.Evidence.Seeds, " ", ""))
	if c.IsSet("config") {
		words = append(words, "--config", c.String("config"))
	}
	given := slices.DeleteFunc(slices.Clone(c.StringSlice("set")), func(kv string) bool { return strings.HasPrefix(kv, "seeds=") })
	for _, kv := range slices.Concat(given, arm.Set, arm.Overrides()) {
		words = append(words, "--set", kv)
	}
	for i, w := range words {
		words[i] = quoted(w)
	}
	return strings.Join(words, " ")
}

// checkTunedFile refuses a directory whose agent.yaml is the user's own.
func checkTunedFile(dir string) error {
	if dir == "" {
		return nil
	}
	path := filepath.Join(dir, tunedFile)
	text, err := os.ReadFile(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return usagef("cannot write the report: %w", err)
	case !bytes.HasPrefix(text, []byte(tunedHeader)):
		return usagef("--out would replace %s, which this command did not write: use another directory", path)
	}
	return nil
}

// writeTuned writes the settings of the first arm that agents can run. Without such settings it removes the file of an
// earlier search, which would pass for this one's advice.
func (s *simulation) writeTuned(e *simulator.Experiment, tuning *results.Tuning) error {
	if s.out == "" {
		return nil
	}
	i := slices.IndexFunc(tuning.Arms, func(a results.TunedArm) bool {
		return a.Outcome.Safe() && !scenario.IsLibrary(a.Detector)
	})
	if i < 0 {
		if err := os.Remove(filepath.Join(s.out, tunedFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("cannot remove the settings of an earlier search: %w", err)
		}
		return nil
	}
	tuned, err := e.With(slices.Concat(tuning.Arms[i].Set, tuning.Arms[i].Overrides())...)
	if err != nil {
		return err
	}
	cluster := &tuned.Scenario.Cluster
	settings := cluster.AgentSettings()
	text := fmt.Sprintf("%s for the scenario %s.\n# Add these lines to the configuration of every agent.\nprofile: %s\n",
		tunedHeader, tuned.Scenario.Name, cluster.Profile)
	keys := slices.Sorted(maps.Keys(settings))
	var values []string
	for _, key := range keys {
		values = append(values, strconv.Quote(settings[key]))
	}
	text += strings.Join(report.NestSettings(keys, values), "\n") + "\n"
	return s.write(tunedFile, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}
