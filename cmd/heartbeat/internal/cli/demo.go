package cli

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/cmd/heartbeat/internal/cli/demo"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/report"
)

func (a *app) demoCmd() *cli.Command {
	return &cli.Command{
		Name:  "demo",
		Usage: "run five local agents through a crash, a restart and a leave",
		Description: "The agents are real processes on free ports of 127.0.0.1. They are stopped and their\n" +
			"files are removed when the demo exits. The last steps simulate a partial partition in\n" +
			"virtual time, without and with indirect probes, and the load of 10 to 100 nodes.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "keep", Usage: "only start the agents and keep them running until Ctrl-C"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if err := agent.Supported(); err != nil {
				return err
			}
			runners, err := a.runners(ctx)
			if err != nil {
				return err
			}
			keep := c.Bool("keep")
			read, cancel := a.stdout.whileRead(ctx)
			defer cancel()
			err = demo.Run(read, demo.Options{
				Executable: runners.Child[0], Out: a.stdout, Keep: keep,
				Simulator: runners, Report: report.Options{Color: a.stdout.colour, ASCII: !utf8Locale(), Width: 76},
				Table: func(w io.Writer, view *httpapi.Members) error {
					_, err := io.WriteString(w, membersTable(a.stdout, view, false, view.At).String())
					return err
				},
			})
			if keep || ctx.Err() == nil { // ended by the user, or with its reader
				return stopped(read, err)
			}
			return err
		},
	}
}
