package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) eventsVerb() *cli.Command {
	return &cli.Command{
		Name: "events", Category: categoryAsk,
		Usage:     "follow the changes of the node's view, or run a program for each",
		ArgsUsage: "[PROGRAM...]",
		Description: "Each event has an id (--format jsonl shows it); --since takes up after one. Events\n" +
			"that the agent no longer holds by then are told by a line \"lost\". Ctrl-C ends.\n\n" +
			"With --run the program gets each event as JSON on standard input and as the\n" +
			"variables HEARTBEAT_EVENT_KIND, _NAME (of the node), _ADDR, _STATE, _BEFORE, _SERVICE,\n" +
			"_KEY and _TEXT (of an announcement), _REASON, _BY, _AT, _ID, _CONDITION and _LOST. It runs once at a time, in order, and without a shell:\n\n" +
			"  heartbeat events --kind failed --failed-for 10m --run -- ./replace.sh\n\n" +
			"Leader changes (kind lead) appear in the text output. --run and --format jsonl\n" +
			"get them only with --kind lead. They set HEARTBEAT_EVENT_LEAD, _TERM, _STATE,\n" +
			"_CAUSE and _PREVIOUS.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Usage: "begin after the event with this `ID`"},
			&cli.IntFlag{Name: "last", Usage: "begin with the newest `N` events of the past"},
			&cli.StringSliceFlag{Name: "kind", Usage: "only events of this `KIND`, such as failed or joined (repeatable)"},
			&cli.StringSliceFlag{Name: "state", Usage: "only events of members that are in this `STATE` afterwards (repeatable)"},
			&cli.StringFlag{Name: "name", Usage: "only events of members whose name matches the `PATTERN`"},
			&cli.StringSliceFlag{Name: "tag", Usage: "only events of members, or of instances of services, whose tag matches `KEY=PATTERN` (repeatable: all must)"},
			&cli.StringFlag{Name: "service", Usage: "only events of the service with this `NAME`"},
			&cli.DurationFlag{Name: "failed-for", Usage: "tell a failure only once it has lasted for this `DURATION` while the node was connected"},
			formatFlag(formatText, formatJSONL),
			&cli.BoolFlag{Name: "reconnect", Usage: "go on when the agent was away, and wait up to " + span(agentWithin) + " for one that is not up yet, instead of ending with exit code 3"},
			&cli.BoolFlag{Name: "run", Usage: "run the program that follows after -- for each event, instead of printing it"},
			&cli.DurationFlag{Name: "limit", Value: time.Minute, Usage: "end the program when one run takes longer than this `DURATION`"},
			&cli.IntFlag{Name: "retries", Usage: "run the program again up to `N` times for an event when it fails, after 1s, 2s, 4s ..."},
		},
		Action: func(c *cli.Context) error {
			f, err := a.readFollowing(c)
			if err != nil {
				return err
			}
			return a.follow(func(c *cli.Context, api *httpapi.Client) error {
				if f.opts.Reconnect {
					if err := a.awaitAgent(c.Context, api, agentWithin); err != nil {
						return stopped(c.Context, err)
					}
				}
				if a.stdout.tty && !c.Bool("run") && f.opts.Backlog == 0 && f.opts.Since == "" && api.Health(c.Context) == nil {
					a.note("waiting for changes; --last 9 begins with the newest nine of the past")
				}
				return stopped(c.Context, f.run(c.Context, api))
			})(c)
		},
	}
}

// serviceLine tells what became of an instance, and of its traffic.
func serviceLine(s *httpapi.ServiceEvent) string {
	what := fmt.Sprintf("%s on %s is %s", clean(s.Name), clean(s.Node), clean(s.State))
	if s.Gone {
		what = fmt.Sprintf("%s is no longer on %s", clean(s.Name), clean(s.Node))
	}
	if s.Serving != s.Served {
		what += map[bool]string{true: ", and gets traffic", false: ", and gets none"}[s.Serving]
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
	case ev.Kind == httpapi.EventLost:
		parts = append(parts, "missing here: "+plural(int(ev.Lost), "event"))
	case ev.Kind == httpapi.EventReset:
		parts = append(parts, "the agent was started anew: what follows are its events since then")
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
		parts = append(parts, "this node is "+clean(ev.Condition))
	}
	if len(ev.By) > 0 {
		by := make([]string, len(ev.By))
		for i, name := range ev.By {
			by[i] = clean(name)
		}
		parts = append(parts, fmt.Sprintf("by %s", listed(by)))
	}
	if ev.Reason != "" {
		parts = append(parts, "("+clean(ev.Reason)+")")
	}
	return strings.Join(parts, gutter)
}
