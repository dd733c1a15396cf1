package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

func (a *app) eventsCmd() *cli.Command {
	return &cli.Command{
		Name: "events", Category: categoryAsk,
		Usage:     "show past or live events, or run a program for each",
		ArgsUsage: "[PROGRAM...]",
		Description: "Prints this node's events until Ctrl-C. With a time, as in --since 12h, it prints the history\n" +
			"and exits; with a data_dir, that includes earlier runs of the agent. --since also takes\n" +
			"the ID of an event (see --format jsonl), and resumes after it. A \"lost\" event marks a gap.\n\n" +
			"With --run, the program gets each event as JSON on standard input and in the variables\n" +
			"HEARTBEAT_EVENT_KIND, _NAME (of the node), _ADDR, _STATE, _BEFORE, _SERVICE, _KEY and _TEXT\n" +
			"(of an announcement), _REASON, _BY, _AT, _ID, _CONDITION, _LOST and _INITIAL. It runs for\n" +
			"one event at a time, in order, and without a shell. It also waits for new events, unless you\n" +
			"pass --follow=false; the exit code is then 1 if a run failed.\n\n" +
			"The program gets a failure only while the agent has a majority, and only if the member is\n" +
			"still failed. Other events do not wait. Pass --without-majority to a hook that only pages.\n\n" +
			"  heartbeat events --kind failed --failed-for 10m --run -- ./replace.sh\n\n" +
			"Leader changes (kind lead) appear in the text output. --run and --format jsonl\n" +
			"get them only with --kind lead. They set HEARTBEAT_EVENT_LEAD, _TERM, _STATE,\n" +
			"_CAUSE and _PREVIOUS. The kinds incident, unreachable, link and pause are\n" +
			"selected in the same way.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Usage: "start at `WHEN`: a duration ago (12h), a time (\"2026-03-01 22:00\"), or after an event ID"},
			&cli.IntFlag{Name: "last", Usage: "start with the latest `N` events of the agent's current run, counted before any filter"},
			&cli.BoolFlag{Name: "initial", Usage: "start with one event for each current member: joined, suspected, failed or left"},
			&cli.BoolFlag{Name: "follow", Usage: "wait for new events, also after --since with a time; --follow=false exits after the latest"},
			&cli.StringSliceFlag{Name: "kind", Usage: "only events of this `KIND`, such as failed or joined (repeatable)"},
			&cli.StringSliceFlag{Name: "state", Usage: "only events that leave a member in this `STATE` (repeatable)"},
			&cli.StringFlag{Name: "name", Usage: "only events of members whose name matches the `PATTERN`"},
			&cli.StringSliceFlag{Name: "tag", Usage: "only events of members or service instances with the tag `KEY=PATTERN` (repeatable; all must match)"},
			&cli.StringFlag{Name: "service", Usage: "only events of the service with this `NAME`"},
			&cli.DurationFlag{Name: "failed-for", Usage: "report a failure only after it has lasted for this `DURATION` while the node was connected and had a majority"},
			&cli.BoolFlag{Name: "without-majority", Usage: "report failures even if the agent has no majority, when the members may be healthy"},
			formatFlag(formatText, formatJSONL),
			&cli.BoolFlag{Name: "reconnect", Usage: "resume when the agent restarts, and wait up to " + words.Span(agentWithin) + " for it at the start, instead of exiting with 3"},
			&cli.BoolFlag{Name: "run", Usage: "run the program after -- for each event, instead of printing it"},
			&cli.DurationFlag{Name: "limit", Value: time.Minute, Usage: "stop the program if one run takes longer than this `DURATION`"},
			&cli.IntFlag{Name: "retries", Usage: "retry a failed run up to `N` times, after 1s, 2s, 4s ..."},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			f, err := a.readFollowing(c)
			if err != nil {
				return err
			}
			return a.follow(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
				if f.opts.Reconnect {
					if err := a.awaitAgent(ctx, api, agentWithin); err != nil {
						return stopped(ctx, err)
					}
				}
				if a.stdout.tty && !c.Bool("run") && f.opts.Backlog == 0 && f.opts.Since == "" && !f.initial && !f.opts.NoFollow && api.Health(ctx) == nil {
					a.note("waiting for new events; --since 1h shows past ones")
				}
				return stopped(ctx, f.run(ctx, api))
			})(ctx, c)
		},
	}
}

// serviceLine tells what became of an instance, and of its traffic.
func serviceLine(s *httpapi.ServiceEvent) string {
	what := fmt.Sprintf("%s on %s is %s", clean(s.Name), clean(s.Node), clean(s.State))
	if s.Gone {
		what = fmt.Sprintf("%s was removed from %s", clean(s.Name), clean(s.Node))
	}
	if s.Serving != s.Served && !s.Gone {
		what += map[bool]string{true: ", and gets traffic", false: ", and gets no traffic"}[s.Serving]
	}
	if s.Reason != "" && !s.Gone {
		what += gutter + "(" + clean(s.Reason) + ")"
	}
	return what
}

// kindWidth fits the longest kind of event.
const kindWidth = len("suspected")

// eventLine is an event for people: when, what, who, and why.
func eventLine(term *terminal, ev httpapi.Event) string {
	kind := clean(ev.Kind)
	parts := []string{stamp(ev.At), term.paint(styleKinds, kind) + strings.Repeat(" ", max(0, kindWidth-len(kind)))}
	switch {
	case ev.Kind == httpapi.EventLost && ev.Lost == 0:
		return strings.Join(append(parts, clean(ev.Reason)), gutter)
	case ev.Kind == httpapi.EventLost:
		parts = append(parts, "missing here: "+words.Count(int(ev.Lost), "event"))
	case ev.Kind == httpapi.EventReset:
		return strings.Join(append(parts, "the agent started"), gutter)
	case ev.Service != nil:
		return strings.Join(append(parts, serviceLine(ev.Service)), gutter)
	case ev.Announcement != nil:
		said := ev.Announcement
		return strings.Join(append(parts, clean(said.Node), clean(said.Key)+": "+clean(said.Text)), gutter)
	case ev.Node != "":
		return strings.Join(append(parts, clean(ev.Reason)), gutter)
	case ev.Member != nil:
		parts = append(parts, clean(ev.Member.Name), clean(ev.Member.Addr))
	case ev.Condition != "":
		parts = append(parts, conditionText(ev.Condition))
	}
	if len(ev.By) > 0 {
		parts = append(parts, "by "+clean(listed(ev.By)))
	}
	if ev.Reason != "" {
		parts = append(parts, "("+clean(ev.Reason)+")")
	}
	return strings.Join(parts, gutter)
}

func conditionText(condition string) string {
	if condition == "minority" {
		return "this node is not part of a majority"
	}
	return "this node is " + clean(condition)
}
