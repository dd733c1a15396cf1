// Package eventhook runs a user's program for each event of a node. It holds failure events until the node may act on
// them.
package eventhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

// Command is a program that is run for events, without a shell.
type Command struct {
	Program string
	Args    []string
	// Env are variables beside those of this process and of the event.
	Env []string
	// Limit is how long one run may take; then the program is ended with all that it has started.
	Limit time.Duration
	// Retries is how often it is run again for an event when it has failed.
	Retries int
	// Stdout and Stderr are where the program writes. What is a file is handed to it as it is.
	Stdout, Stderr io.Writer
}

const (
	// endGrace is what a program gets to end by itself once its time is up.
	endGrace = 5 * time.Second
	// retryFirst and retryMost bound the wait before a failed program is run again; it doubles each time.
	retryFirst = time.Second
	retryMost  = time.Minute
)

// Check says whether there is such a program.
func (c *Command) Check() error {
	if _, err := exec.LookPath(c.Program); err != nil {
		return fmt.Errorf("cannot run the event handler: %w", err)
	}
	return nil
}

// HookEvent is what a program is run for.
type HookEvent struct {
	What  string   // for messages
	Input any      // is its standard input, as JSON
	Env   []string // tells the same in variables
}

// OfEvent is the occasion of an event of a node.
func OfEvent(ev httpapi.Event) HookEvent {
	return HookEvent{What: fmt.Sprintf("event %s (%s)", ev.ID, subject(ev)), Input: ev, Env: variables(ev)}
}

// OfSession is the occasion of an event of a session.
func OfSession(ev httpapi.SessionEvent) HookEvent {
	o := HookEvent{What: fmt.Sprintf("session %q (%s)", ev.ID, ev.Kind), Input: ev}
	o.add("ID", ev.EventID)
	o.add("KIND", ev.Kind)
	o.add("AT", ev.At.Format(time.RFC3339Nano))
	o.add("NAME", ev.Node)
	o.add("EPOCH", strconv.FormatUint(uint64(ev.Epoch), 10))
	// A release compares these with the application's records, so they are exact. Only a stored note can have a NUL.
	o.Env = append(o.Env, config.EventPrefix+"SESSION="+ev.ID, config.EventPrefix+"NOTE="+strings.ReplaceAll(ev.Note, "\x00", "\uFFFD"))
	return o
}

// add adds a variable. Its value is one line of mere text, whatever others have put into it; the input has all as it is.
func (o *HookEvent) add(name, value string) {
	o.Env = append(o.Env, config.EventPrefix+name+"="+plaintext.Clean(value))
}

// Run runs the program, again if asked for, and waits for it. The error is that of the last run.
func (c *Command) Run(ctx context.Context, o HookEvent) error {
	input, err := json.Marshal(o.Input)
	if err != nil {
		return fmt.Errorf("cannot encode %s: %w", o.What, err)
	}
	input = append(input, '\n')
	delay := retryFirst
	for retries := 0; ; retries++ {
		err := c.once(ctx, o, input)
		if err == nil || ctx.Err() != nil || retries == c.Retries || errors.Is(err, exec.ErrNotFound) {
			return err
		}
		if !wait.For(ctx, delay) {
			return err
		}
		delay = min(2*delay, retryMost)
	}
}

func (c *Command) once(ctx context.Context, o HookEvent, input []byte) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.Limit, fmt.Errorf("it took longer than %v and was killed", c.Limit))
	defer cancel()
	run := childproc.Command(ctx, endGrace, c.Program, c.Args...)
	run.Env = append(append(os.Environ(), c.Env...), o.Env...)
	run.Stdin, run.Stdout, run.Stderr = bytes.NewReader(input), c.Stdout, c.Stderr
	if err := run.Run(ctx); err != nil {
		return fmt.Errorf("%s for %s: %w", c.Program, o.What, err)
	}
	return nil
}

func subject(ev httpapi.Event) string {
	switch {
	case ev.Member != nil:
		return ev.Kind + " " + ev.Member.Name
	case ev.Service != nil:
		return ev.Kind + " " + ev.Service.Name + " on " + ev.Service.Node
	case ev.Announcement != nil:
		return ev.Kind + " " + ev.Announcement.Key + " of " + ev.Announcement.Node
	}
	return ev.Kind
}

func variables(ev httpapi.Event) []string {
	var o HookEvent
	add := o.add
	add("ID", ev.ID)
	add("KIND", ev.Kind)
	add("AT", ev.At.Format(time.RFC3339Nano))
	add("REASON", ev.Reason)
	add("BY", strings.Join(ev.By, ","))
	add("CONDITION", ev.Condition)
	if ev.Lost > 0 {
		add("LOST", strconv.FormatUint(ev.Lost, 10))
	}
	if m := ev.Member; m != nil {
		add("NAME", m.Name)
		add("ADDR", m.Addr)
		add("STATE", m.State)
		add("BEFORE", ev.Before)
	}
	if s := ev.Service; s != nil {
		add("SERVICE", s.Name)
		add("NAME", s.Node)
		add("ADDR", s.Addr)
		add("STATE", s.State)
		add("BEFORE", s.Before)
	}
	if a := ev.Announcement; a != nil {
		add("NAME", a.Node)
		add("KEY", a.Key)
		add("TEXT", a.Text)
	}
	if ev.Node != "" {
		add("NAME", ev.Node)
	}
	for _, key := range slices.Sorted(maps.Keys(ev.Fields)) {
		add(strings.ToUpper(key), ev.Fields[key])
	}
	return o.Env
}
