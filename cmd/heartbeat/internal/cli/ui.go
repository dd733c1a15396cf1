package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/diagnosis/ui"
	"heartbeat/gossip/httpapi"
)

func (a *app) uiCmd() *cli.Command {
	return &cli.Command{
		Name: "ui", Category: categoryAsk,
		Usage: "show the cluster live in the browser",
		Description: "Serves the page on 127.0.0.1 until Ctrl-C. The printed URL contains an access token.\n" +
			"The page is read-only without --allow-changes.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "no-open", Usage: "print the URL without opening a browser"},
			&cli.BoolFlag{Name: "allow-changes", Usage: "let the page remove failed members and edit tags, after a confirmation"},
			&cli.IntFlag{Name: "port", Usage: "serve the page at this `PORT`, as for ssh -L", DefaultText: "any free port"},
			&cli.StringFlag{Name: "bind", Value: "127.0.0.1", Usage: "listen on this `ADDRESS`; use 0.0.0.0 in a container whose port is published on loopback"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if port := c.Int("port"); port < 0 || port > 65535 {
				return usagef("--port %d is out of range: use 1 to 65535", port)
			}
			if ip := net.ParseIP(c.String("bind")); !ip.IsLoopback() && !ip.IsUnspecified() {
				return usagef("invalid --bind %q: the page opens only at a loopback address, so use one, or 0.0.0.0 in a container", c.String("bind"))
			}
			agents, err := newClients(c)
			if err != nil {
				return err
			}
			defer func() {
				for _, agent := range agents {
					agent.Close()
				}
			}()
			if err := a.anyAnswers(ctx, agents); err != nil {
				return err
			}
			page := ui.New(agents, c.Bool("allow-changes"))
			page.Replicas = func(ctx context.Context) []*httpapi.Client {
				replicas, _ := replicaClients(ctx, c) // the page asks again in a second
				return replicas
			}
			serve, err := a.showPage(page, c.String("bind"), c.Int("port"), !c.Bool("no-open"))
			if err != nil {
				return err
			}
			return serve(ctx)
		},
	}
}

// anyAnswers fails when none of the agents does, and notes those that do not.
func (a *app) anyAnswers(ctx context.Context, agents []*httpapi.Client) error {
	var silent []error
	for _, agent := range agents {
		if _, err := agent.Info(ctx); err != nil {
			silent = append(silent, explain(ctx, agent, err))
		}
	}
	if len(silent) == len(agents) {
		return silent[0]
	}
	for _, err := range silent {
		a.note("%s", clean(err.Error()))
	}
	return nil
}

// showPage tells where the page is, and returns what serves it until the context
// ends, which must be called.
func (a *app) showPage(page *ui.Server, bind string, port int, open bool) (serve func(context.Context) error, err error) {
	ln, err := net.Listen("tcp", net.JoinHostPort(bind, strconv.Itoa(port)))
	if err != nil {
		return nil, fmt.Errorf("cannot serve the page: %w", err)
	}
	address := page.Address(ln)
	if err := a.print(address + "\n"); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	private := ""
	if open {
		if private, err = ui.OpenBrowser(address); err != nil {
			a.note("cannot start a browser (%s); open the URL yourself", clean(err.Error()))
		} else {
			page.Entered = func() { _ = os.Remove(private) }
		}
	}
	return func(ctx context.Context) error {
		if private != "" {
			defer os.Remove(private)
		}
		return page.Serve(ctx, ln)
	}, nil
}
