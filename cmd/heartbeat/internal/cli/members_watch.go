package cli

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

const (
	// watchSettle lets the events of one moment share a redraw.
	watchSettle = 100 * time.Millisecond
	// watchTick moves the ages on; it also bounds how long a change that fell
	// between the first answer and the start of the stream stays unseen.
	watchTick = time.Second
)

func (a *app) watchMembers(ctx context.Context, api *httpapi.Client, filter httpapi.Filter, format string, headers bool) error {
	if a.stdout.tty && os.Getenv("TERM") != "dumb" && format != formatJSONL && headers {
		ctx, works, end := a.untilQuit(ctx)
		defer end()
		quit := "Ctrl-C ends"
		if works {
			quit = "q ends"
		}
		return stopped(ctx, a.redrawMembers(ctx, api, filter, format == formatWide, quit))
	}
	return stopped(ctx, a.appendMembers(ctx, api, filter, format, headers))
}

// redrawMembers keeps the terminal showing the current view; quit says how to end it.
func (a *app) redrawMembers(ctx context.Context, api *httpapi.Client, filter httpapi.Filter, wide bool, quit string) error {
	streamCtx, cancel := context.WithCancel(ctx)
	changed := make(chan struct{}, 1)
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- api.Events(streamCtx, httpapi.EventOptions{}, func(httpapi.Event) error {
			wait.Signal(changed) // one wake-up is enough for any number of events
			return nil
		})
	}()
	defer func() {
		cancel()
		for range ended { // wait for the stream; the channel is closed at its end
		}
	}()
	if err := a.print(ansi.EraseEntireScreen); err != nil {
		return err
	}
	for {
		view, err := api.Members(ctx, filter)
		if err != nil {
			return err
		}
		if err := a.print(a.frame(view, wide, quit)); err != nil {
			return err
		}
		select {
		case <-changed:
			if !wait.For(ctx, watchSettle) {
				return ctx.Err()
			}
		case <-time.After(watchTick):
		case err := <-ended:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// frame is one picture of the view, cut to the size of the terminal: a line
// that wrapped would break the next redraw.
func (a *app) frame(view *httpapi.Members, wide bool, quit string) string {
	width, height := a.stdout.size()
	lines := membersTable(a.stdout, view, wide, view.At).lines()
	if room := max(height-2, 2); len(lines) > room { // title above, cursor below
		most := room - 1
		lines = append(lines[:most], fmt.Sprintf("... and %s more: filter them, or use a larger window", words.Count(len(view.Members)-most+1, "member")))
	}
	who := "none"
	if len(view.Members) > 0 {
		who = counts(countStates(view.Members))
	}
	title := fmt.Sprintf("%s (%s) at %s: %s", clean(view.Node), clean(view.Condition), view.At.Local().Format(time.TimeOnly), who)
	if view.Total > len(view.Members) {
		title += fmt.Sprintf(" of %s", words.Count(view.Total, "member"))
	}
	title += "; " + quit
	var b strings.Builder
	b.WriteString(ansi.CursorHomePosition)
	for i, line := range append([]string{title}, lines...) {
		if i > 0 {
			b.WriteString("\r\n")
		}
		b.WriteString(ansi.Truncate(line, width-1, "…") + ansi.EraseLineRight)
	}
	b.WriteString(ansi.EraseScreenBelow + "\r\n")
	return b.String()
}

func countStates(members []httpapi.Member) httpapi.Counts {
	var c httpapi.Counts
	for _, m := range members {
		switch m.State {
		case "alive":
			c.Alive++
		case "suspect":
			c.Suspect++
		case "failed":
			c.Failed++
		case "left":
			c.Left++
		}
	}
	return c
}

// appendMembers prints the view and then a line for each member that changes.
// A member that no longer passes the filter gets one last line.
func (a *app) appendMembers(ctx context.Context, api *httpapi.Client, filter httpapi.Filter, format string, headers bool) error {
	view, err := api.Members(ctx, filter)
	if err != nil {
		return err
	}
	if err := a.printMembers(view, format, headers); err != nil {
		return err
	}
	a.noteCondition(ctx, api, view.Node, view.Condition)
	a.noteAddress(view.Node, view.AddressProblem)
	wide := format == formatWide
	columns := membersTable(a.stdout, view, wide, view.At)
	shown := membersByName(view)
	return api.Events(ctx, httpapi.EventOptions{Since: view.EventID}, func(ev httpapi.Event) error {
		concerned, err := concernedBy(ctx, api, ev)
		if err != nil || len(concerned) == 0 {
			return err
		}
		now, err := api.Members(ctx, filter)
		if err != nil {
			return err
		}
		current := membersByName(now)
		for _, m := range concerned {
			before, wasShown := shown[m.Name]
			listed, passes := current[m.Name]
			if passes {
				m = listed
				shown[m.Name] = m
			} else {
				delete(shown, m.Name)
			}
			if passes == wasShown && (!passes || sameMember(before, m)) {
				continue
			}
			if !passes { // the event may be older than the change that made the filter drop the member
				all, err := api.Members(ctx, httpapi.Filter{})
				if err != nil {
					return err
				}
				if latest, known := membersByName(all)[m.Name]; known {
					m = latest
				}
			}
			if format == formatJSONL {
				err = a.jsonLine(m)
			} else {
				row := memberRow(m, wide, now.At)
				columns.fit(row)
				err = a.print(columns.line(row) + "\n")
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// concernedBy returns the members that may have changed: all, when events are
// missing.
func concernedBy(ctx context.Context, api *httpapi.Client, ev httpapi.Event) ([]httpapi.Member, error) {
	switch {
	case ev.Kind == httpapi.EventLost:
		view, err := api.Members(ctx, httpapi.Filter{})
		if err != nil {
			return nil, err
		}
		return view.Members, nil
	case ev.Member != nil:
		return []httpapi.Member{*ev.Member}, nil
	}
	return nil, nil
}

func membersByName(view *httpapi.Members) map[string]httpapi.Member {
	byName := make(map[string]httpapi.Member, len(view.Members))
	for _, m := range view.Members {
		byName[m.Name] = m
	}
	return byName
}

// sameMember compares what a change can be about; the round trip is none.
func sameMember(x, y httpapi.Member) bool {
	x.RTTMS, y.RTTMS = nil, nil
	return reflect.DeepEqual(x, y)
}
