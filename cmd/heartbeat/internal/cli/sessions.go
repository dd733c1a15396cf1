package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/handler"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func (a *app) sessionsVerb() *cli.Command {
	return &cli.Command{
		Name: "sessions", Category: categoryAsk,
		Usage: "list clients' sessions, and release what they held when they end",
		Description: "A server opens sessions for its clients at the agent beside it, and keeps them alive\n" +
			"with one request for all. When the server's machine dies, another node is told of each.",
		Flags:  []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)},
		Action: a.ask(a.listSessions), // without a subcommand
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "list the sessions at the agent's node; so does `heartbeat sessions` alone", Flags: []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)},
				Action: a.ask(a.listSessions),
			},
			{
				Name: "find", Usage: "say at which node a session is", ArgsUsage: "ID", Flags: []cli.Flag{formatFlag(formatText, formatJSON, formatYAML)},
				Action: a.ask(a.findSession),
			},
			{
				Name: "open", Usage: "open a session at the agent's node, or give one new terms", ArgsUsage: "ID",
				Flags: []cli.Flag{
					&cli.DurationFlag{Name: "ttl", Value: 30 * time.Second, Usage: "it expires after this `DURATION` without a beat"},
					&cli.DurationFlag{Name: "idle", Usage: "it is idle after this `DURATION` without an active beat"},
					&cli.StringFlag{Name: "note", Usage: "a `TEXT` for whoever releases what it held"},
				},
				Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
					_, err := api.OpenSession(c.Context, httpapi.SessionRequest{
						ID: c.Args().First(), TTLMS: c.Duration("ttl").Milliseconds(), IdleMS: c.Duration("idle").Milliseconds(), Note: c.String("note"),
					})
					return err
				}),
			},
			{
				Name: "beat", Usage: "keep sessions of the agent's node alive", ArgsUsage: "ID...",
				Flags: []cli.Flag{&cli.BoolFlag{Name: "active", Usage: "their clients did something"}},
				Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
					beats := httpapi.SessionBeats{IDs: c.Args().Slice()}
					if c.Bool("active") {
						beats.Active = beats.IDs
					}
					unknown, err := api.BeatSessions(c.Context, beats)
					if err == nil && len(unknown) > 0 {
						return fmt.Errorf("not open at this node: %s; open them again", clean(strings.Join(unknown, ", ")))
					}
					return err
				}),
			},
			{
				Name: "close", Usage: "end a session of the agent's node", ArgsUsage: "ID",
				Action: a.ask(func(c *cli.Context, api *httpapi.Client) error { return api.CloseSession(c.Context, c.Args().First()) }),
			},
			{
				Name: "watch", Usage: "follow what becomes of sessions, or run a program for each that has ended", ArgsUsage: "[PROGRAM...]",
				Description: "With --release, at every node, the program runs for each ending that is this node's\n" +
					"to release: a session here that has expired, or one of a dead node. It gets the event as\n" +
					"JSON on standard input and as HEARTBEAT_EVENT_SESSION, _KIND, _NAME (of the node), _NOTE,\n" +
					"_EPOCH, _AT and _ID. A release can be repeated or lost; see docs/sessions.md:\n\n" +
					"  heartbeat sessions watch --remember /var/lib/release --release -- ./release.sh",
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "since", Usage: "begin after the event with this `ID`"},
					formatFlag(formatText, formatJSONL),
					&cli.BoolFlag{Name: "release", Usage: "run the program that follows after -- for each session that is to be released here"},
					&cli.StringFlag{Name: "remember", Usage: "keep in this `FILE` how far it has come, and go on there when started again"},
					&cli.DurationFlag{Name: "limit", Value: time.Minute, Usage: "end the program when one run takes longer than this `DURATION`"},
					&cli.IntFlag{Name: "retries", Value: 5, Usage: "run the program again up to `N` times when it fails, after 1s, 2s, 4s ..."},
					agentWithinFlag(),
				},
				Action: a.watchSessions,
			},
		},
	}
}

func (a *app) listSessions(c *cli.Context, api *httpapi.Client) error {
	all, err := api.Sessions(c.Context)
	if err != nil {
		return err
	}
	if format := c.String("format"); format != formatTable {
		return a.document(format, all)
	}
	if len(all.Sessions) == 0 {
		a.note("no client has a session at %s; other nodes have their own", clean(all.Node))
		return nil
	}
	t := newTable(a.stdout, "SESSION", "OPENED", "LAST BEAT", "IDLE FOR", "NOTE")
	now := a.now()
	for _, s := range all.Sessions {
		beat, idle := "", "-"
		if s.LastBeat != nil {
			beat = ago(now, *s.LastBeat)
		}
		if s.IdleSince != nil {
			idle = strings.TrimSuffix(ago(now, *s.IdleSince), " ago")
		}
		t.add(plain(clean(s.ID)), plain(ago(now, s.Opened)), plain(beat), plain(idle), plain(clean(s.Note)))
	}
	return a.print(t.String())
}

func (a *app) findSession(c *cli.Context, api *httpapi.Client) error {
	s, err := api.FindSession(c.Context, c.Args().First())
	if err != nil {
		return err
	}
	if format := c.String("format"); format != formatText {
		return a.document(format, s)
	}
	return a.print(fmt.Sprintf("%s is at %s, opened %s\n", clean(s.ID), clean(s.Node), ago(a.now(), s.Opened)))
}

// sessionWatch is a call of sessions watch.
type sessionWatch struct {
	app      *app
	command  *handler.Command // nil: events are printed
	jsonl    bool
	remember string // a file; empty: none
}

func (a *app) watchSessions(c *cli.Context) error {
	w := sessionWatch{app: a, jsonl: c.String("format") == formatJSONL, remember: c.String("remember")}
	switch {
	case c.Bool("release") && c.NArg() == 0:
		return usagef("--release needs a program: heartbeat sessions watch --release -- PROGRAM [ARGUMENT...]")
	case !c.Bool("release") && c.NArg() > 0:
		return usagef("heartbeat sessions watch takes arguments after --release alone")
	case c.Duration("limit") <= 0 || c.Int("retries") < 0:
		return usagef("--limit must be positive, and --retries must not be negative")
	}
	if c.Bool("release") {
		command, err := a.program(c)
		if err != nil {
			return err
		}
		w.command = command
	}
	since, err := w.begin(c.String("since"))
	if err != nil {
		return err
	}
	return a.follow(func(c *cli.Context, api *httpapi.Client) error {
		if err := a.awaitAgent(c.Context, api, c.Duration(flagAgentWithin)); err != nil {
			return stopped(c.Context, err)
		}
		return stopped(c.Context, api.SessionEvents(c.Context, since, func(ev httpapi.SessionEvent) error { return w.take(c.Context, ev) }))
	})(c)
}

// begin returns after which event to begin.
func (w *sessionWatch) begin(since string) (string, error) {
	if since != "" || w.remember == "" {
		return since, nil
	}
	text, err := os.ReadFile(w.remember)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("cannot read how far the last watch has come: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}

func (w *sessionWatch) take(ctx context.Context, ev httpapi.SessionEvent) error {
	if err := w.tell(ctx, ev); err != nil || w.remember == "" {
		return err
	}
	if err := gossip.WriteFileAtomic(w.remember, []byte(ev.EventID+"\n"), 0o600); err != nil {
		return fmt.Errorf("cannot keep how far this watch has come: %w", err)
	}
	return nil
}

func (w *sessionWatch) tell(ctx context.Context, ev httpapi.SessionEvent) error {
	switch {
	case w.command == nil && w.jsonl:
		return w.app.jsonLine(ev)
	case w.command == nil:
		return w.app.print(sessionLine(ev) + "\n")
	case ev.Kind == httpapi.SessionEventsLost:
		w.app.note("%s", sessionLine(ev))
		return nil
	case !ev.Yours:
		return nil
	}
	began := w.app.now()
	if err := w.command.Run(ctx, handler.OfSession(ev)); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx) // it is told again next time
		}
		w.app.note("%s", clean(err.Error()))
		return nil
	}
	return w.app.print(fmt.Sprintf("%s%sreleased here in %v\n", sessionLine(ev), gutter, w.app.now().Sub(began).Round(time.Millisecond)))
}

// sessionLine is an event for people.
func sessionLine(ev httpapi.SessionEvent) string {
	parts := []string{stamp(ev.At), fmt.Sprintf("%-7s", clean(ev.Kind)), clean(ev.ID)}
	switch ev.Kind {
	case httpapi.SessionEventsLost:
		return stamp(ev.At) + gutter + "some events are missing here: the agent was started again, or this was too slow"
	case httpapi.SessionLost:
		parts = append(parts, "its node "+clean(ev.Node)+" is gone")
	case httpapi.SessionExpired:
		parts = append(parts, "no beat came in time")
	case httpapi.SessionMoved:
		parts = append(parts, "its client is at another node now")
	}
	if ev.Note != "" {
		parts = append(parts, "("+clean(ev.Note)+")")
	}
	return strings.Join(parts, gutter)
}
