package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/plaintext"
	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	results "heartbeat/simulator/result"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/trace"
	"heartbeat/simulator/virtual"
)

func (a *app) simulateExplainCmd() *cli.Command {
	return &cli.Command{
		Name: "explain", Usage: "show one node's timeline from a trace", ArgsUsage: "DIR|TRACE",
		Description: "DIR is the directory that `simulate run --out` wrote to. TRACE is one trace file in it.\n" +
			"A seed that has no trace is run again from DIR's result.json.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "node", Usage: "the `NODE` to explain, such as n7"},
			&cli.Uint64Flag{Name: "seed", Usage: "use the run with this `SEED`; required if DIR has several traces"},
		},
		Action: func(c *cli.Context) error {
			if !c.IsSet("node") {
				return usagef("--node is required: specify the node to explain, such as --node n7")
			}
			path, err := findTrace(c)
			if err != nil {
				return err
			}
			f, err := os.Open(path)
			if errors.Is(err, os.ErrNotExist) {
				f, err = a.replayTrace(c)
				if err != nil {
					return err
				}
				defer os.RemoveAll(filepath.Dir(f.Name()))
			}
			if err != nil {
				return usagef("cannot read the trace: %w", err)
			}
			defer f.Close()
			err = trace.Story(plaintext.Writer{Out: a.stdout}, f, c.String("node"))
			if errors.Is(err, trace.ErrNothing) {
				return &failure{code: exitNoMember, err: fmt.Errorf("%s: %w", path, err)}
			}
			if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			return nil
		},
	}
}

// findTrace is the trace that the command line means.
func findTrace(c *cli.Context) (string, error) {
	path := c.Args().First()
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return "", usagef("cannot find the trace: %w", err)
	case !info.IsDir() && c.IsSet("seed"):
		return "", usagef("--seed requires a directory of traces, but %s is a file", path)
	case !info.IsDir():
		return path, nil
	case c.IsSet("seed"):
		return filepath.Join(path, simulator.TraceName(c.Uint64("seed"))), nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return "", usagef("cannot list the traces: %w", err)
	}
	var found []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), simulator.TraceSuffix) {
			found = append(found, e.Name())
		}
	}
	switch len(found) {
	case 0:
		if _, err := os.Stat(filepath.Join(path, resultFile)); err == nil {
			return "", usagef("no trace found in %s: select a run to replay, such as --seed 1", path)
		}
		return "", usagef("no trace found in %s: `heartbeat simulate run SCENARIO --out %[1]s --trace` writes one per run", path)
	case 1:
		return filepath.Join(path, found[0]), nil
	}
	seed := strings.TrimSuffix(strings.TrimPrefix(found[0], "seed-"), simulator.TraceSuffix)
	return "", usagef("found traces of %d runs in %s: select one by its seed, such as --seed %s", len(found), path, seed)
}

// replayTrace runs the seed of the command line again, and opens its trace in a new temporary directory.
func (a *app) replayTrace(c *cli.Context) (_ *os.File, err error) {
	dir, seed := c.Args().First(), c.Uint64("seed")
	saved, err := os.Open(filepath.Join(dir, resultFile))
	if err != nil {
		return nil, usagef("%s has no trace of seed %d, and no result to replay it from: %w", dir, seed, err)
	}
	defer saved.Close()
	res, err := results.Read(saved)
	if err != nil {
		return nil, usagef("%s: %w", saved.Name(), err)
	}
	i := slices.IndexFunc(res.Runs, func(run oracle.RunResult) bool { return run.Seed == seed })
	switch {
	case i < 0:
		return nil, usagef("%s has no trace of seed %d, which was not run: its seeds are %s", dir, seed, res.Seeds)
	case res.Engine != virtual.Name:
		return nil, usagef("%s has no trace of seed %d, and the %s engine cannot replay: run it again with --trace", dir, seed, res.Engine)
	}
	e, err := simulator.Parse(res.Scenario.Name, []byte(res.Scenario.Source), res.Scenario.Set...)
	if err != nil {
		return nil, badScenario(err)
	}
	opts, err := a.runners(c.Context)
	if err != nil {
		return nil, err
	}
	opts.Seeds = scenario.Seeds{{First: seed, Last: seed}}
	if opts.TraceDir, err = os.MkdirTemp("", "heartbeat-explain-"); err != nil {
		return nil, cannotRun(err)
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(opts.TraceDir)
		}
	}()
	again, err := simulator.Run(c.Context, e, opts)
	if err != nil {
		return nil, cannotRun(err)
	}
	if again.Partial {
		return nil, &failure{code: exitFailed, err: errors.New("the replay was interrupted")}
	}
	if again.Runs[0].TraceHash != res.Runs[i].TraceHash {
		log := a.notices()
		log.Warn().Msgf("this is a new run of seed %d, with the same faults but other details than the one in the report: "+
			"only the same build of %s replays a seed exactly", seed, simulator.ReplayerName)
	}
	return os.Open(filepath.Join(opts.TraceDir, simulator.TraceName(seed)))
}
