package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/watchdog"
	"heartbeat/cmd/heartbeat/internal/runners/eventhook"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext"
	"heartbeat/membership"
)

// following is what `heartbeat events` was asked for: which events, and what becomes of them.
type following struct {
	opts      httpapi.EventOptions
	kinds     []string // empty: all
	service   string   // empty: all
	members   func(httpapi.Member) bool
	initial   bool // begin with the current members
	failedFor time.Duration
	note      func(text string)  // writes to stderr
	holding   bool               // the user knows that lasting holds all failures
	lasting   *eventhook.Lasting // nil: failures are told at once
	tell      func(context.Context, httpapi.Event) error
	failed    int // runs of the program that failed
	now       func() time.Time
	ahead     time.Duration // the agent's clock before this one's
	away      time.Time     // until when nothing is asked of an agent that did not answer
	loop      *watchdog.Loop
	tellLimit time.Duration // the longest that the program can take for an event, with its retries
}

func (a *app) readFollowing(c *cli.Command) (*following, error) {
	filter, err := memberFilter(c)
	if err != nil {
		return nil, err
	}
	f := &following{now: a.now, service: c.String("service"), opts: httpapi.EventOptions{Since: c.String("since"), Backlog: c.Int("last"), Name: filter.Name, Reconnect: c.Bool("reconnect")}}
	if f.opts.Backlog < 0 || f.opts.Backlog > 0 && f.opts.Since != "" {
		return nil, usagef("--last takes a positive number and cannot be combined with --since")
	}
	f.initial, f.failedFor = c.Bool("initial"), c.Duration("failed-for")
	if f.initial && (f.opts.Backlog > 0 || f.opts.Since != "") {
		return nil, usagef("--initial starts with the current members, so it cannot be combined with --since or --last")
	}
	var isTime bool
	if f.opts.Since, isTime, err = readSince(f.opts.Since); err != nil {
		return nil, err
	}
	f.opts.NoFollow = isTime && !c.Bool("run") && !f.opts.Reconnect && f.failedFor == 0
	if c.IsSet("follow") {
		f.opts.NoFollow = !c.Bool("follow")
	}
	f.note = func(text string) { a.note("%s", clean(text)) }
	if f.kinds, err = eventKinds(c.StringSlice("kind")); err != nil {
		return nil, err
	}
	f.opts.Include = slices.DeleteFunc(httpapi.OptInEvents(), func(k string) bool { return !slices.Contains(f.kinds, k) })
	if len(f.kinds) == 0 && !c.Bool("run") && c.String("format") != formatJSONL {
		f.opts.Include = []string{httpapi.EventAll}
	}
	if f.members, err = (httpapi.Filter{States: filter.States, Tags: filter.Tags}).Matcher(); err != nil {
		return nil, usagef("%w", err)
	}
	if c.IsSet("failed-for") {
		after := c.Duration("failed-for")
		if after <= 0 {
			return nil, usagef("invalid --failed-for %v: it must be positive", after)
		}
		f.lasting = eventhook.NewLasting(after)
	} else {
		f.opts.States = filter.States // who is back must be known to Lasting, but to nobody else
	}
	f.loop = a.task.loops.Loop("events")
	f.tellLimit = min(c.Duration("limit")+2*time.Minute, 1000*time.Hour) * time.Duration(min(c.Int("retries"), 1000)+1)
	f.tell, err = a.teller(c, &f.failed)
	return f, err
}

// readSince returns the argument of --since as the API takes it. Times without a zone are local.
func readSince(text string) (since string, isTime bool, err error) {
	if ago, err := usertext.Duration(text); err == nil && ago >= 0 {
		return ago.String(), true, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), time.Local); err == nil {
			return t.UTC().Format(time.RFC3339Nano), true, nil
		}
	}
	if text != "" && !eventIDPattern().MatchString(text) {
		return "", false, usagef("--since %q is not a duration (12h), a time (\"2026-03-01 22:00\") or an event ID", text)
	}
	return text, false, nil
}

var eventIDPattern = usertext.Pattern(`^\w+-\d+(\.\d+)?$`)

// teller prints events, or runs the program that the command line names.
func (a *app) teller(c *cli.Command, failed *int) (func(context.Context, httpapi.Event) error, error) {
	if !c.Bool("run") {
		switch {
		case c.NArg() > 0:
			return nil, usagef("heartbeat events takes arguments only after --run: `heartbeat events --name %s` shows only that member, and `--run -- %[1]s` runs a program", quoted(c.Args().First()))
		case c.IsSet("limit") || c.IsSet("retries"):
			return nil, usagef("--limit and --retries require --run")
		}
		return func(_ context.Context, ev httpapi.Event) error {
			if c.String("format") == formatJSONL {
				return a.jsonLine(ev)
			}
			return a.print(a.stdout.wrap(eventLine(a.stdout, ev) + "\n"))
		}, nil
	}
	switch {
	case c.NArg() == 0:
		return nil, usagef("--run needs a program: heartbeat events --run -- PROGRAM [ARGUMENT...]")
	case c.IsSet("format"):
		return nil, usagef("--format cannot be combined with --run: the program always gets JSON")
	case c.Duration("limit") <= 0 || c.Int("retries") < 0:
		return nil, usagef("--limit must be positive, and --retries must not be negative")
	}
	command, err := a.program(c)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, ev httpapi.Event) error {
		if err := command.Run(ctx, eventhook.OfEvent(ev)); err == nil {
			a.task.report("")
		} else if ctx.Err() == nil {
			a.note("%s", clean(err.Error())) // the next event is another matter
			a.task.report(err.Error())
			*failed++
		}
		return nil
	}, nil
}

// program is the one that the command line names, run for what an agent tells.
func (a *app) program(c *cli.Command) (*eventhook.Command, error) {
	command := &eventhook.Command{
		Program: c.Args().First(), Args: c.Args().Tail(), Limit: c.Duration("limit"), Retries: c.Int("retries"),
		// What the program asks of heartbeat, it asks the agent that has told the event.
		Env:    []string{"HEARTBEAT_ADDRESS=" + strings.Join(addresses(c), ",")},
		Stdout: a.stdout.Writer, Stderr: a.stderr,
	}
	if file := c.String(flagTokenFile); file != "" {
		command.Env = append(command.Env, "HEARTBEAT_TOKEN_FILE="+file)
	}
	if err := command.Check(); err != nil {
		return nil, usagef("%w", err)
	}
	return command, nil
}

// eventKinds reads --kind, which can be notices, too.
func eventKinds(lists []string) ([]string, error) {
	var known, kinds []string
	for k := membership.ChangeJoined; k <= membership.ChangeMerged; k++ {
		known = append(known, k.String())
	}
	known = append(known, httpapi.EventService, httpapi.EventAnnouncement, httpapi.EventLost, httpapi.EventReset)
	known = append(known, httpapi.OptInEvents()...)
	for _, list := range lists {
		for kind := range strings.SplitSeq(list, ",") {
			kind = strings.ToLower(strings.TrimSpace(kind))
			if err := oneOf("kind", kind, known); err != nil {
				return nil, err
			}
			kinds = append(kinds, kind)
		}
	}
	return kinds, nil
}

// maxWaiting is how many events may wait for a slow program. When there are more the agent keeps them, as many as it holds, and tells how many were lost.
const maxWaiting = 4096

// run tells the events until ctx or the stream ends.
func (f *following) run(ctx context.Context, api *httpapi.Client) error {
	if f.lasting != nil || f.initial {
		view, err := f.sync(ctx, api)
		if err == nil && f.initial {
			err = f.tellInitial(ctx, view)
		}
		if err != nil {
			return err
		}
		if f.opts.Since == "" && f.opts.Backlog == 0 {
			f.opts.Since = view.EventID
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, ended := make(chan httpapi.Event, maxWaiting), make(chan error, 1)
	go func() {
		defer close(events)
		ended <- api.Events(ctx, f.opts, func(ev httpapi.Event) error {
			select {
			case events <- ev:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}()
	for idle := time.Tick(idleBeat); ; {
		f.loop.Renew(requestTime)
		f.noteHolding(ctx, api)
		select {
		case <-idle:
		case ev, more := <-events:
			if !more {
				if err := <-ended; err != nil || f.failed == 0 {
					return err
				}
				return fmt.Errorf("the program failed for %d of the events", f.failed)
			}
			if err := f.take(ctx, api, ev); err != nil {
				return err
			}
		case <-f.nextDue():
			if err := f.tellLasting(ctx, api); err != nil {
				return err
			}
		}
	}
}

// noteHolding says once that --failed-for reports nothing while the agent is not connected, and once when that ends.
func (f *following) noteHolding(ctx context.Context, api *httpapi.Client) {
	if f.lasting == nil || f.holding == f.lasting.Suspended() {
		return
	}
	if f.holding {
		f.holding = false
		f.note("the agent is connected again, and --failed-for counts from now")
		return
	}
	f.holding = true
	cause := ""
	if info, err := api.Info(ctx); err == nil {
		cause = conditionNote(info, info.Name, info.Condition)
	}
	f.note("--failed-for is holding failure events: " + cmp.Or(cause, "the agent is degraded or has no majority"))
}

func (f *following) take(ctx context.Context, api *httpapi.Client, ev httpapi.Event) error {
	if f.lasting != nil {
		if ev.Kind == httpapi.EventLost || ev.Kind == httpapi.EventReset {
			_, _ = f.sync(ctx, api) // an agent that is away again is noticed by the stream
		}
		var now bool
		if ev, now = f.lasting.Take(ev); !now {
			return nil
		}
	}
	return f.pass(ctx, ev)
}

// pass tells an event that the filters let through. Notices and changes of the node's own condition pass all but --kind.
func (f *following) pass(ctx context.Context, ev httpapi.Event) error {
	passes := len(f.kinds) == 0 || slices.Contains(f.kinds, ev.Kind)
	switch {
	case (ev.Kind == httpapi.EventLost || ev.Kind == httpapi.EventReset) && !passes:
		f.note(ev.Reason)
	case ev.Member != nil:
		passes = passes && f.service == "" && f.members(*ev.Member)
	case ev.Service != nil:
		passes = passes && (f.service == "" || f.service == ev.Service.Name) && f.members(httpapi.Member{Name: ev.Service.Node, Tags: ev.Service.Tags})
	case ev.Node != "":
		passes = passes && f.service == "" && f.members(httpapi.Member{Name: ev.Node})
	case ev.Announcement != nil:
		passes = passes && f.service == "" && f.members(httpapi.Member{Name: ev.Announcement.Node})
	}
	if !passes {
		return nil
	}
	f.loop.Renew(f.tellLimit)
	return f.tell(ctx, ev)
}

// tellLasting tells the failures that have lasted long enough. The node is asked once more before: this process may have been away from it, or behind.
func (f *following) tellLasting(ctx context.Context, api *httpapi.Client) error {
	view, err := f.sync(ctx, api)
	if err != nil {
		f.away = f.now().Add(askAgain)
		return nil // as above
	}
	for _, ev := range f.lasting.Due(view.At) {
		if err := f.pass(ctx, ev); err != nil {
			return err
		}
	}
	return nil
}

// askAgain is how long failures that are due wait for an agent that is away.
const askAgain = 5 * time.Second

func (f *following) sync(ctx context.Context, api *httpapi.Client) (*httpapi.Members, error) {
	view, err := api.Members(ctx, httpapi.Filter{Name: f.opts.Name})
	if err != nil {
		return nil, err
	}
	f.ahead = view.At.Sub(f.now())
	if f.lasting != nil {
		f.lasting.Sync(view)
	}
	return view, nil
}

// nextDue is a timer for the next failure that may have lasted long enough.
func (f *following) nextDue() <-chan time.Time {
	if f.lasting == nil {
		return nil
	}
	next := f.lasting.Next()
	if next.IsZero() {
		return nil
	}
	return time.After(max(next.Sub(f.now().Add(f.ahead)), f.away.Sub(f.now())))
}
