package cli

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/plaintext"
	"heartbeat/cmd/heartbeat/internal/render"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext"
)

func (a *app) renderVerb() *cli.Command {
	return &cli.Command{
		Name: "render", Category: categoryAsk,
		Usage:     "keep a file up to date with who serves, for programs that read their servers from one",
		ArgsUsage: "TEMPLATE FILE [COMMAND...]",
		Description: "The template is one of Go's text/template. After each change that matters FILE is\n" +
			"written anew, and COMMAND runs, without a shell. While the agent is away, and when the\n" +
			"new file is refused, the old one stays.\n\n" +
			"  upstream web {\n" +
			"  {{- range serving \"web\"}}\n" +
			"    server {{.Addr}} weight={{.Weight}};  # {{.Node}}, {{.Tags.version}}\n" +
			"  {{- end}}\n" +
			"  }\n\n" +
			"  heartbeat render web.tmpl /etc/nginx/conf.d/web.conf --check 'nginx -t' \\\n" +
			"    -- nginx -s reload",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "check", Usage: "`COMMAND`, in words without quotes, that must succeed with the new file, or the old one is put back"},
			&cli.BoolFlag{Name: "once", Usage: "write the file and end"},
			&cli.DurationFlag{Name: "settle", Value: 500 * time.Millisecond, Usage: "collect changes for this `DURATION` before writing"},
			&cli.DurationFlag{Name: "limit", Value: time.Minute, Usage: "end a command that takes longer than this `DURATION`"},
		},
		Action: func(c *cli.Context) error {
			r, err := a.readRendering(c)
			if err != nil {
				return err
			}
			if c.Bool("once") {
				return a.ask(func(c *cli.Context, api *httpapi.Client) error { _, err := r.write(c.Context, api); return err })(c)
			}
			return a.call(func(c *cli.Context, api *httpapi.Client) error { return stopped(c.Context, r.keep(c.Context, api)) })(c)
		},
	}
}

// rendering keeps one file.
type rendering struct {
	app      *app
	template *render.Template
	file     render.File
	settle   time.Duration
}

func (a *app) readRendering(c *cli.Context) (*rendering, error) {
	args := c.Args().Slice()
	if strings.ContainsAny(c.String("check"), `'"\$;&|<>*?`+"`") {
		return nil, usagef("--check runs its command without a shell, so quotes and signs of one mean nothing: put %s into a script", quoted(c.String("check")))
	}
	if c.Duration("limit") <= 0 || c.Duration("settle") < 0 {
		return nil, usagef("--limit must be positive, and --settle must not be negative")
	}
	text, err := usertext.ReadFile(args[0], maxTemplate)
	if err != nil {
		return nil, usagef("cannot read the template: %w", err)
	}
	r := &rendering{app: a, settle: c.Duration("settle"), file: render.File{Path: args[1], Check: strings.Fields(c.String("check")), Then: args[2:], Limit: c.Duration("limit")}}
	if r.template, err = render.Parse(args[0], string(text)); err != nil {
		return nil, usagef("%w", err)
	}
	return r, nil
}

// maxTemplate bounds a template, in bytes.
const maxTemplate = 1 << 20

// write brings the file up to date and returns the newest event that it has.
func (r *rendering) write(ctx context.Context, api *httpapi.Client) (event string, err error) {
	ready, err := api.Ready(ctx)
	if err != nil {
		return "", err
	}
	if !ready.Ready {
		return "", &failure{code: exitFailed, err: errors.New("the agent does not know its cluster yet, so the file stays as it is: " + ready.Reason)}
	}
	all, err := api.Services(ctx)
	if err != nil {
		return "", err
	}
	if all.Incomplete {
		return "", &failure{code: exitFailed, err: errors.New("the agent has joined just now and may not know all instances yet, so the file stays as it is")}
	}
	content, err := r.template.Render(func(service string) ([]httpapi.ServiceInstance, error) {
		answer, err := api.Service(ctx, service, httpapi.ServiceOptions{})
		if errors.Is(err, httpapi.ErrNoSuchService) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return answer.Instances, nil
	})
	if err != nil {
		return all.EventID, err
	}
	done, err := r.file.Replace(ctx, content)
	if done && err == nil {
		err = r.app.print(stamp(r.app.now()) + "  " + r.file.Path + " is new\n")
	}
	return all.EventID, err
}

// tryAgain is how long a file waits at most that could not be written, or whose agent was away.
const tryAgain = 2 * time.Second

// keep writes the file after each change, until ctx ends. What goes wrong is told once, and tried again.
func (r *rendering) keep(ctx context.Context, api *httpapi.Client) error {
	changes := make(chan error, 1) // nil for a change, or why the stream broke
	wake := func(broken error) error {
		select {
		case changes <- broken:
		default: // one write covers any number of changes
		}
		return nil
	}
	opts := httpapi.FollowOptions{Broken: wake, Wait: tryAgain}
	var broken error
	for told := ""; ctx.Err() == nil; {
		event, err := r.write(ctx, api)
		if opts.Since == "" && event != "" {
			opts.Since = event
			go api.Follow(ctx, opts, func(ev httpapi.Event) error { // it ends only with ctx
				if ev.Service != nil || ev.Kind == httpapi.EventLost || ev.Kind == httpapi.EventReset {
					return wake(nil)
				}
				return nil
			})
		}
		var retry <-chan time.Time
		if err != nil {
			retry = time.After(tryAgain)
		}
		text := ""
		if err = cmp.Or(err, broken); err != nil {
			text = explain(ctx, api, err).Error()
		}
		if text != "" && text != told && ctx.Err() == nil {
			r.app.note("%s", plaintext.CleanLines(text))
		}
		told, broken = text, nil
		select {
		case broken = <-changes:
			if sleep(ctx, r.settle) == nil && len(changes) > 0 {
				broken = <-changes
			}
		case <-retry:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
