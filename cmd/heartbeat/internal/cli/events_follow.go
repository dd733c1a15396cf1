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
	"heartbeat/cmd/heartbeat/internal/runners/tasks"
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
	initial   bool                // begin with the current members
	note      func(text string)   // writes to stderr
	failures  *eventhook.Failures // nil: failures are reported at once
	holding   bool                // the user knows that failures are suspended
	tell      func(context.Context, httpapi.Event) error
	failed    int // runs of the program that failed
	task      taskMode
	report    tasks.Report // the latest to the runner
	position  hookPosition
	saved     time.Time // when position was last sent to the runner
	loop      *watchdog.Loop
	tellLimit time.Duration // the longest that the program can take for an event, with its retries
}

func (a *app) readFollowing(c *cli.Command) (*following, error) {
	filter, err := memberFilter(c)
	if err != nil {
		return nil, err
	}
	f := &following{task: a.task, service: c.String("service"), opts: httpapi.EventOptions{Since: c.String("since"), Backlog: c.Int("last"), Name: filter.Name, Reconnect: c.Bool("reconnect")}}
	if f.opts.Backlog < 0 || f.opts.Backlog > 0 && f.opts.Since != "" {
		return nil, usagef("--last takes a positive number and cannot be combined with --since")
	}
	f.initial = c.Bool("initial")
	failedFor, withoutMajority := c.Duration("failed-for"), c.Bool("without-majority")
	if f.initial && (f.opts.Backlog > 0 || f.opts.Since != "") {
		return nil, usagef("--initial starts with the current members, so it cannot be combined with --since or --last")
	}
	var isTime bool
	if f.opts.Since, isTime, err = readSince(f.opts.Since); err != nil {
		return nil, err
	}
	f.opts.NoFollow = isTime && !c.Bool("run") && !f.opts.Reconnect && failedFor == 0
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
	switch {
	case c.IsSet("failed-for") && failedFor <= 0:
		return nil, usagef("invalid --failed-for %v: it must be positive", failedFor)
	case withoutMajority && failedFor == 0 && !c.Bool("run"):
		return nil, usagef("--without-majority requires --run or --failed-for: printed events never wait for a majority")
	case failedFor > 0, c.Bool("run") && !withoutMajority:
		f.failures = &eventhook.Failures{For: failedFor, WithoutMajority: withoutMajority}
	default:
		f.opts.States = filter.States // only Failures must hear of the members that return
	}
	f.loop = a.task.loops.Loop("events")
	f.tellLimit = min(c.Duration("limit")+2*time.Minute, 1000*time.Hour) * time.Duration(min(c.Int("retries"), 1000)+1)
	f.tell, err = a.teller(c, f)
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
func (a *app) teller(c *cli.Command, f *following) (func(context.Context, httpapi.Event) error, error) {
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
		err := command.Run(ctx, eventhook.OfEvent(ev))
		switch {
		case err == nil:
			f.report.Problem, f.report.Failure = "", ""
		case ctx.Err() != nil:
			return ctx.Err() // a declared hook gets the event again
		default:
			a.note("%s", clean(err.Error())) // the next event is another matter
			f.report.Problem, f.report.Failure = err.Error(), "its command failed for the last event"
			f.failed++
		}
		f.task.send(f.report)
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
	if err := f.begin(ctx, api); err != nil {
		return err
	}
	defer f.save()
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
	for idle, review := time.Tick(idleBeat), time.Tick(reviewEvery); ; {
		f.loop.Renew(requestTime)
		var err error
		var due <-chan time.Time
		if f.waits() {
			due = review
		}
		select {
		case <-idle:
			f.saveRoutinely()
		case <-due:
			err = f.review(ctx, api)
		case ev, more := <-events:
			if !more {
				return cmp.Or(<-ended, f.outcome())
			}
			err = f.take(ctx, api, ev)
		}
		if err != nil {
			return err
		}
	}
}

// begin chooses where the stream starts, and reports the initial events.
func (f *following) begin(ctx context.Context, api *httpapi.Client) error {
	if f.failures == nil && !f.initial && f.task.saveState == nil {
		return nil
	}
	view, err := api.Members(ctx, httpapi.Filter{Name: f.opts.Name})
	if err != nil {
		return err
	}
	if !f.initial && f.resume(view.At) { // initial events replace those that were missed
		return nil
	}
	f.position = hookPosition{Event: view.EventID, At: view.At}
	if f.opts.Since == "" && f.opts.Backlog == 0 {
		f.opts.Since = view.EventID
	}
	f.save()
	if f.failures != nil && f.failures.For > 0 {
		f.failures.CountsFrom = view.At
		f.failures.Adopt(view, view.At.Add(-f.failures.For))
	}
	if f.initial {
		if err := f.tellInitial(ctx, api, view); err != nil {
			return err
		}
	}
	return f.review(ctx, api)
}

// outcome is the result of a stream that has ended by itself.
func (f *following) outcome() error {
	if f.failed > 0 {
		return fmt.Errorf("the program failed for %d of the events", f.failed)
	}
	if held := f.heldNames(); len(held) > 0 && f.failures.For == 0 {
		return fmt.Errorf("the program did not run for the failure of %s, because the agent has no confirmed majority; "+
			"see --without-majority", clean(listed(held)))
	}
	return nil
}

func (f *following) take(ctx context.Context, api *httpapi.Client, ev httpapi.Event) error {
	gap := ev.Kind == httpapi.EventLost || ev.Kind == httpapi.EventReset
	failure := ev.Kind == membership.ChangeFailed.String()
	if f.failures == nil || f.failures.Take(ev) {
		if err := f.pass(ctx, ev); err != nil {
			return err
		}
	}
	if gap {
		f.adoptMissed(ctx, api)
	} else {
		f.position.At = ev.At
	}
	f.position.Event = cmp.Or(ev.ID, f.position.Event)
	if f.matches(ev) {
		f.save()
	}
	if failure || gap || ev.Kind == membership.ChangeCondition.String() { // before the next event, to keep the order
		return f.review(ctx, api)
	}
	return nil
}

// pass reports an event that the filters let through.
func (f *following) pass(ctx context.Context, ev httpapi.Event) error {
	if f.matches(ev) {
		f.loop.Renew(f.tellLimit)
		return f.tell(ctx, ev)
	}
	if ev.Kind == httpapi.EventLost || ev.Kind == httpapi.EventReset {
		f.note(ev.Reason)
	}
	return nil
}

// matches applies the filters. Notices and changes of the node's own condition pass all but --kind.
func (f *following) matches(ev httpapi.Event) bool {
	switch {
	case len(f.kinds) > 0 && !slices.Contains(f.kinds, ev.Kind):
		return false
	case ev.Member != nil:
		return f.service == "" && f.members(*ev.Member)
	case ev.Service != nil:
		return (f.service == "" || f.service == ev.Service.Name) && f.members(httpapi.Member{Name: ev.Service.Node, Tags: ev.Service.Tags})
	case ev.Node != "":
		return f.service == "" && f.members(httpapi.Member{Name: ev.Node})
	case ev.Announcement != nil:
		return f.service == "" && f.members(httpapi.Member{Name: ev.Announcement.Node})
	}
	return true
}
