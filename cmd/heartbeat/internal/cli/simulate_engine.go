package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/rs/zerolog"
	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/live/compose"
	"heartbeat/simulator/engine/live/netns"
	"heartbeat/simulator/engine/virtual"
)

// composeName is the engine that plays on the docker-compose cluster.
const composeName = "compose"

// engines are the names that --engine takes, with what each is.
var engines = []struct{ name, what string }{
	{virtual.Name, "virtual time, no privileges needed"},
	{"netns", "real agents in network namespaces, needs root"},
	{composeName, "the docker-compose cluster, from its simulate service"},
}

func engineFlag() cli.Flag {
	var usage []string
	for _, e := range engines {
		usage = append(usage, e.name+" ("+e.what+")")
	}
	return &cli.StringFlag{Name: "engine", Value: virtual.Name, Usage: "run on `ENGINE`: " + strings.Join(usage, ", ")}
}

// engine returns the engine of a name.
func (a *app) engine(flag, name string) (engine.Engine, error) {
	switch name {
	case virtual.Name:
		return &virtual.Engine{}, nil
	case "netns":
		self, err := os.Executable()
		if err != nil {
			return nil, usagef("cannot find the heartbeat executable to start the agents: %w", err)
		}
		return &netns.Engine{Program: self, Log: a.notices(), Narration: a.narration()}, nil
	case composeName:
		cfg, err := compose.FromEnv(os.Getenv)
		if err != nil {
			return nil, cannotRun(err)
		}
		cfg.Narration, cfg.Grow = a.narration(), true
		return compose.New(cfg)
	}
	var names []string
	for _, e := range engines {
		names = append(names, e.name)
	}
	return nil, usagef("--%s: unknown engine %q: the engines are %s", flag, name, strings.Join(names, ", "))
}

// narration is where real engines describe a run as it happens.
func (a *app) narration() io.Writer {
	if newTerminal(a.stderr).tty {
		return overProgress{a.stderr}
	}
	return a.stderr
}

// overProgress writes each line in place of the progress line, which is then drawn again below it.
type overProgress struct{ out io.Writer }

func (w overProgress) Write(line []byte) (int, error) {
	if _, err := io.WriteString(w.out, "\r"+ansi.EraseLineRight+string(line)); err != nil {
		return 0, err
	}
	return len(line), nil
}

// realTime says how long the engines will take that play in real time; "" when
// none does.
func realTime(seeds int, end time.Duration, on ...engine.Engine) string {
	runs := 0
	for _, e := range on {
		if e.RealTime() {
			runs += seeds
		}
	}
	if runs == 0 {
		return ""
	}
	text := fmt.Sprintf("running in real time, which takes slightly more than %v", time.Duration(runs)*end)
	if seeds > 1 {
		text += fmt.Sprintf(" for %d runs; with --seeds 1 it takes %v", runs, time.Duration(runs/seeds)*end)
	}
	return text
}

// closeEngines gives back what engines hold while they are used.
func closeEngines(list ...engine.Engine) {
	for _, e := range list {
		if c, ok := e.(io.Closer); ok {
			_ = c.Close() // what could not be given back ends by itself
		}
	}
}

// ofService are the flags of `simulate run` that the service simulate of
// docker-compose.yml gives; nil outside of it.
func ofService(c *cli.Command) map[string]string {
	nodes := len(strings.Fields(os.Getenv(compose.NodesEnv)))
	if c.Name != "run" || c.String("engine") != composeName || nodes == 0 {
		return nil
	}
	return map[string]string{"engine": composeName, "seeds": "1"}
}

// notices is the log of what people should know although it is no result.
func (a *app) notices() zerolog.Logger {
	console := plaintext.Console(a.stderr, newTerminal(a.stderr).colour)
	console.PartsExclude = []string{zerolog.TimestampFieldName}
	return zerolog.New(console)
}

// enginesOf reads --engines.
func (a *app) enginesOf(c *cli.Command) ([]engine.Engine, error) {
	var list []engine.Engine
	names := strings.Split(c.String("engines"), ",")
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
		if slices.Contains(names[:i], names[i]) {
			return nil, usagef("--engines: %s is listed twice", names[i])
		}
		e, err := a.engine("engines", names[i])
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	if len(list) < 2 {
		return nil, usagef("--engines %s: specify at least two engines, such as virtual,netns", c.String("engines"))
	}
	return list, nil
}
