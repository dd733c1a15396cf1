package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/plaintext"
	"heartbeat/simulator"
	"heartbeat/simulator/trace"
)

func (a *app) simulateExplainCmd() *cli.Command {
	return &cli.Command{
		Name: "explain", Usage: "show one node's timeline from a trace", ArgsUsage: "DIR|TRACE",
		Description: "DIR is the directory that `simulate run --out` wrote to. TRACE is one trace file in it.",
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
		return "", usagef("no trace found in %s: `heartbeat simulate run SCENARIO --out %[1]s --trace` writes one per run", path)
	case 1:
		return filepath.Join(path, found[0]), nil
	}
	seed := strings.TrimSuffix(strings.TrimPrefix(found[0], "seed-"), simulator.TraceSuffix)
	return "", usagef("found traces of %d runs in %s: select one by its seed, such as --seed %s", len(found), path, seed)
}
