package cli

import (
	"bufio"
	"cmp"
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
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/gossip/usertext/setting"
	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/report"
	"heartbeat/simulator/scenario"
)

const (
	simulateName = "simulate"
	// scenarioArg is the argument that names a scenario, built in or a file.
	scenarioArg = "SCENARIO"
)

func (a *app) simulateCmd() *cli.Command {
	return &cli.Command{
		Name:  simulateName,
		Usage: "simulate partitions, packet loss and crashes on a cluster of nodes",
		Description: "A scenario defines the nodes, a timeline of faults, and expectations. It runs once\n" +
			"per random seed, by default in virtual time, which is much faster than real time.\n" +
			"SCENARIO is a built-in name (see `heartbeat simulate list`) or a file;\n" +
			"docs/simulate/scenarios.md explains how to write one. The exit code is 0 if all expectations\n" +
			"hold, 1 if one fails or the run is interrupted, 2 if the scenario is invalid or\n" +
			"cannot run on this host, and 6 if an unplanned pause of a real agent leaves it open.",
		Commands: []*cli.Command{
			a.simulateRunCmd(),
			a.simulateTuneCmd(),
			a.simulateListCmd(),
			a.simulateShowCmd(),
			a.simulateCheckCmd(),
			a.simulateGenerateCmd(),
			a.simulateExplainCmd(),
			a.simulateSweepCmd(),
			a.simulateCompareCmd(),
			a.simulateLoadCmd(),
			a.simulateSchemaCmd(),
			a.simulateChildCmd(),
		},
	}
}

// Flags that several subcommands share.
func seedsFlag() cli.Flag {
	return &cli.StringFlag{Name: "seeds", Usage: "use these random `SEEDS` instead of the scenario's, such as 1-50 or 1-5,9"}
}

func overrideFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "set", Usage: "override `KEY=VALUE`, such as nodes, loss, latency, for (a fault's duration), link.loss, zones.NAME.latency or any node setting (repeatable)"}
}

// isOverride reports whether a command takes the key with --set.
func isOverride(c *cli.Command, key string) bool {
	short := []string{"nodes", "loss", "latency", "jitter", "duration", "profile", "detector", "encryption", "for"}
	return findFlag(c.Flags, "set") != nil && (slices.Contains(short, key) || strings.Contains(key, "."))
}

// runFlags say how to run and what to write.
func runFlags(files string) []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "out", Usage: "write " + files + " to the directory `DIR`"},
		&cli.IntFlag{Name: "jobs", Usage: "maximum `NUMBER` of concurrent runs; each uses one core", DefaultText: "one per core",
			Action: func(_ context.Context, _ *cli.Command, n int) error {
				if n < 1 {
					return usagef("invalid --jobs %d: it must be at least 1", n)
				}
				return nil
			}},
		&cli.BoolFlag{Name: "details", Usage: "print all tables, not only the conclusion"},
		&cli.BoolFlag{Name: "no-html", Usage: "do not write report.html"},
	}
}

// overrides are what --set and --seeds say, as key=value.
func overrides(c *cli.Command) ([]string, error) {
	set := c.StringSlice("set")
	if !c.IsSet("seeds") {
		return set, nil
	}
	seeds, err := scenario.ParseSeeds(c.String("seeds"))
	if err != nil {
		return nil, usagef("--seeds: %w", err)
	}
	text := seeds.String()
	if len(seeds) > 1 {
		text = "[" + text + "]" // as a list stands in a file
	}
	return append(set, "seeds="+text), nil
}

// loadExperiment reads the scenario that is the first argument, with the overrides of the command line. The note says
// which of them come from --config or from the engine.
func (a *app) loadExperiment(c *cli.Command) (e *simulator.Experiment, note string, err error) {
	set, err := overrides(c)
	if err != nil {
		return nil, "", err
	}
	configured, note, err := agentOverrides(c)
	if err != nil {
		return nil, "", err
	}
	e, err = simulator.Load(c.Args().First(), append(configured, set...))
	if err != nil {
		return nil, "", badScenario(err)
	}
	if usesCompose(c) && !e.Scenario.SetsEncryption() {
		if e, err = e.With("encryption=false"); err != nil {
			return nil, "", badScenario(err)
		}
		note = strings.TrimSpace(note + "\ngossip is not encrypted, because the compose engine's agents have no key")
	}
	for _, key := range slices.Sorted(maps.Keys(e.Scenario.RemovedSettings())) {
		a.note("%s: %v", c.Args().First(), setting.Removed(key))
	}
	return e, note, nil
}

// usesCompose reports whether any of the command's runs are on the compose engine.
func usesCompose(c *cli.Command) bool {
	return strings.Contains(c.String("engine")+","+c.String("engines"), composeName)
}

// badScenario is the failure for a scenario that cannot be used.
func badScenario(err error) error {
	f := &failure{code: exitUsage, err: err}
	if errors.Is(err, os.ErrNotExist) && inComposeService() {
		f.hint = composeFileHint
	}
	if list, ok := errors.AsType[scenario.Errors](err); ok && len(list) > 1 {
		f.err = errors.New("invalid scenario:\n  " + strings.ReplaceAll(err.Error(), "\n", "\n  "))
	}
	return f
}

// simulation is one command that runs scenarios.
type simulation struct {
	app     *app
	out     string // directory, or ""
	html    bool
	opts    simulator.Options
	report  report.Options
	show    *progress
	notes   string // lines about the runs, to be read before they begin
	written []string
}

// progress prints, before the first run begins, what is run and how to repeat it.
type progress struct {
	*report.Progress
	announce func()
}

// Started implements simulator.Progress.
func (p *progress) Started(seed uint64, end time.Duration) {
	p.announce()
	p.Progress.Started(seed, end)
}

// reportWidth returns the terminal's width, or COLUMNS in a pipe. It is 0 without either.
func (a *app) reportWidth() int {
	if a.stdout.tty {
		width, _ := a.stdout.size()
		return width
	}
	width, err := strconv.ParseUint(os.Getenv("COLUMNS"), 10, 16)
	if err != nil {
		return 0
	}
	return int(width)
}

// newSimulation prepares runs of a scenario, which last until end in virtual
// time, with the seeds given.
func (a *app) newSimulation(ctx context.Context, c *cli.Command, seeds scenario.Seeds, runs int, end time.Duration) (*simulation, error) {
	opts, err := a.runners(ctx)
	if err != nil {
		return nil, err
	}
	s := &simulation{app: a, opts: opts, out: c.String("out"), html: !c.Bool("no-html")}
	if s.out != "" {
		if err := os.MkdirAll(s.out, 0o777); err != nil {
			return nil, usagef("cannot create the report directory: %w", err)
		}
	}
	s.report.Color, s.report.ASCII, s.report.Details = a.stdout.colour, !utf8Locale(), c.Bool("details")
	if s.out != "" {
		s.report.Explain = func(seed uint64, _ string) string {
			return fmt.Sprintf("heartbeat simulate explain %s --seed %d", quoted(s.out), seed)
		}
	}
	s.report.Width = a.reportWidth()
	command := commandLine(c)
	s.show = &progress{
		a.newProgress(runs, end),
		sync.OnceFunc(func() {
			_ = a.print(fmt.Sprintf("seeds %s: %s\n%s\n", seeds, command, a.stdout.wrap(s.notes))) // the report will fail as well
		}),
	}
	s.opts.Jobs, s.opts.Progress, s.opts.Command = c.Int("jobs"), s.show, command
	return s, nil
}

const extraRunsHelp = "If a setting of the detector varies and the scenario has no dead host, extra runs add the\n" +
	"faults that it lacks. With --details, they do so whenever the detectors differ.\n"

// countExtra adds the extra runs of a sweep or comparison to the progress. runs and end are those of newSimulation.
func (s *simulation) countExtra(runs int, end time.Duration) {
	s.opts.OnlyEssentialExtra = !s.report.Details
	s.opts.WantExtra = func(extra int, _ string) bool {
		s.show.Progress = s.app.newProgress(runs+extra, end)
		return true
	}
}

func (a *app) newProgress(runs int, end time.Duration) *report.Progress {
	return report.NewProgress(a.stderr, runs, end, newTerminal(a.stderr).cells())
}

// utf8Locale reports whether the locale's character set is UTF-8.
func utf8Locale() bool {
	locale := strings.ToLower(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG")))
	return strings.Contains(locale, "utf-8") || strings.Contains(locale, "utf8")
}

// runners returns the options that say which executables run the seeds.
func (a *app) runners(ctx context.Context) (simulator.Options, error) {
	self, err := os.Executable()
	if err != nil {
		return simulator.Options{}, usagef("cannot find the heartbeat executable to start the runs: %w", err)
	}
	opts := simulator.Options{Child: []string{self, simulateName, childName}, Version: currentBuild().Version}
	if opts.Replayer, err = simulator.FindReplayer(ctx, self, currentBuild().id()); err != nil {
		log := a.notices()
		log.Warn().Msgf("runs will be statistical, because %v: build and install both with make", err)
	}
	return opts, nil
}

// note has a line, unless it is empty, said before the runs begin.
func (s *simulation) note(line string) {
	if line != "" {
		s.notes += line + "\n"
	}
}

// commandLine is the command that repeats this one, without the flags that only
// say where results go, who looks on and how many runs there are at a time. In the service
// simulate it is the one that starts the service, since no other does.
func commandLine(c *cli.Command) string {
	words, implied := []string{"heartbeat", simulateName, c.Name}, ofService(c)
	if implied != nil {
		words = []string{"docker", "compose", "run", "--rm", "simulate"}
	}
	words = append(words, c.Args().Slice()...)
	for _, f := range c.Flags {
		name := f.Names()[0]
		if !c.IsSet(name) || slices.Contains([]string{"out", "jobs", "details", "no-html", "trace", "watch", "speed", "no-open"}, name) {
			continue
		}
		if _, ok := f.(*cli.StringSliceFlag); ok {
			for _, v := range c.StringSlice(name) {
				words = append(words, "--"+name, v)
			}
			continue
		}
		if _, ok := f.(*cli.BoolFlag); ok {
			if c.Bool(name) {
				words = append(words, "--"+name)
			}
			continue
		}
		if v := fmt.Sprint(c.Value(name)); v != implied[name] {
			words = append(words, "--"+name, v)
		}
	}
	for i, w := range words {
		words[i] = quoted(w)
	}
	return strings.Join(words, " ")
}

// quoted writes a word as a shell takes it.
func quoted(word string) string { return words.ShellQuote(word) }

// finish ends the display of progress. The error is that of running.
func (s *simulation) finish(err error) error {
	if closeErr := s.show.Close(); err == nil {
		return closeErr
	}
	return err
}

// write writes one file of the report, when there is a directory for it.
func (s *simulation) write(name string, content func(io.Writer) error) error {
	if s.out == "" {
		return nil
	}
	path := filepath.Join(s.out, name)
	f, err := safepath.Create(path)
	if err != nil {
		return usagef("cannot write the report: %w", err)
	}
	w := bufio.NewWriter(f)
	err = content(w)
	if err = errors.Join(err, w.Flush(), f.Close()); err != nil {
		_ = os.Remove(path) // a part could pass for the whole; the error to report is the first
		return usagef("cannot write %s: %w", path, err)
	}
	s.written = append(s.written, path)
	return nil
}

// tellFiles says which files were written.
func (s *simulation) tellFiles() error {
	if len(s.written) == 0 {
		return nil
	}
	return s.app.print("\nwrote " + listed(s.written) + "\n")
}

// The files of reports.
const (
	resultFile = "result.json"
	htmlFile   = "report.html"
)

// documents are what is written about a group of runs.
type documents struct {
	terminal func(io.Writer) error
	name     string // of the JSON file
	json     func(io.Writer) error
	html     func(io.Writer) error
}

// end reports on a group of runs and says how the command ends; err is that of
// running.
func (s *simulation) end(ctx context.Context, what string, err error, d documents) error {
	reportErr := s.writeAll(d)
	switch {
	case err != nil:
		return cannotRun(err)
	case reportErr != nil:
		return cannotRun(reportErr)
	}
	return interrupted(ctx, what)
}

func (s *simulation) writeAll(d documents) error {
	// The files are wanted, and so is the exit code, when a pipe has had enough.
	if err := d.terminal(s.app.stdout); err != nil && !isClosedPipe(err) {
		return err
	}
	if err := s.write(d.name, d.json); err != nil {
		return err
	}
	if s.html {
		if err := s.write(htmlFile, d.html); err != nil {
			return err
		}
	}
	if err := s.tellFiles(); err != nil && !isClosedPipe(err) {
		return err
	}
	return nil
}

// cannotRun is the failure of what this machine cannot run, or of a scenario
// that an override has made impossible.
func cannotRun(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kernelfault.ErrUnsupported):
		return cannotFault(err)
	}
	return badScenario(err)
}

// interrupted is the failure of runs that were not all finished.
func interrupted(ctx context.Context, what string) error {
	if ctx.Err() == nil {
		return nil
	}
	return &failure{code: exitFailed, err: errors.New(what + " was interrupted: the report covers only the finished runs")}
}
