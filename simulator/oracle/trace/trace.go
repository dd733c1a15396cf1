// Package trace records the events of a run as JSON lines, and explains suspicions, verdicts and nodes from them.
//
// Log divides the lines of a trace into suspicions, for the story in "simulate explain", the picture and the time of
// dissemination.
package trace

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"heartbeat/gossip/usertext"
)

// Line is one line of a trace. Its JSON names are stable.
type Line struct {
	// T is when, in seconds from time 0; the joining before it has no lines.
	T float64 `json:"t"`
	// Kind is begin, action, probe-failed, marked-unreachable, marked-reachable, truncated, lead, released, unreleased,
	// or the kind of a change
	// of a view: joined, updated, suspected, refuted, lapsed, failed, left,
	// removed, condition, conflict; or what led to a verdict: testified,
	// heard-testimony, abstained, answered, held-back, overturned, probation,
	// heard, stalled, unreliable.
	Kind string `json:"kind"`
	// Observer is the node whose view changed or whose probe failed.
	Observer string `json:"observer,omitempty"`
	// Subject is the node that it is about.
	Subject string `json:"subject,omitempty"`
	// Session is that of one of the subject's clients.
	Session string `json:"session,omitempty"`
	// Incarnation is the subject's as the observer knows it.
	Incarnation uint32 `json:"inc,omitempty"`
	// By names those on whose word the change rests.
	By []string `json:"by,omitempty"`
	// Text says in words what an action of the timeline does, or why; of failed,
	// who accused it and which witnesses confirmed it.
	Text string `json:"text,omitempty"`
	// Nodes are those that an action concerns; none means all. The line begin lists the whole cluster.
	Nodes []string `json:"nodes,omitempty"`
	// Action is kill, power-off, leave, start, pause, freeze or resume; unwell or well for a service; and on or off for
	// any other fault. Fault is the short name of its step.
	Action string `json:"action,omitempty"`
	Fault  string `json:"fault,omitempty"`
	// FalsePositive marks a verdict about a node that was running and reachable.
	FalsePositive bool `json:"false_positive,omitempty"`
	// Condition is the observer's own, from this line on: connected, degraded, minority or isolated.
	Condition string `json:"condition,omitempty"`
	// Cause is that of a verdict, as in the event failed.
	Cause string `json:"cause,omitempty"`
	// Timeout names the setting whose time had run out at a verdict.
	Timeout string `json:"timeout,omitempty"`
}

// Kinds of lines that are not changes of a view.
const (
	KindBegin       = "begin"
	KindAction      = "action"
	KindProbeFailed = "probe-failed"
	KindUnreachable = "marked-unreachable"
	KindReachable   = "marked-reachable"
	KindTruncated   = "truncated"
	KindLead        = "lead"       // the observer has one from now on, or has it no more
	KindReleased    = "released"   // the observer was told to release the session of a client; the text says whether rightly
	KindUnreleased  = "unreleased" // nobody was, by the end of the run
	// KindHeardTestimony is a testimony at somebody else than the witness, who is
	// in By. At the witness itself its kind is testified.
	KindHeardTestimony = "heard-testimony"
)

// MaxBytes is the default bound of a trace's size: 64 MiB.
const MaxBytes = 64 << 20

// Writer writes a trace up to a bound, after which one last line says that it
// was cut off. It is not safe for concurrent use. The first error stays.
type Writer struct {
	out  *bufio.Writer
	left int64
	err  error
}

// NewWriter writes to w, at most limit bytes and the line that says so; 0
// means MaxBytes.
func NewWriter(w io.Writer, limit int64) *Writer {
	if limit <= 0 {
		limit = MaxBytes
	}
	return &Writer{out: bufio.NewWriter(w), left: limit}
}

// Full reports whether the trace has reached its bound.
func (w *Writer) Full() bool { return w.left <= 0 }

// Write adds a line at the given time.
func (w *Writer) Write(at time.Duration, l Line) {
	if w.err != nil || w.Full() {
		return
	}
	l.T = at.Seconds()
	data, err := json.Marshal(l)
	if err != nil {
		w.err = err
		return
	}
	if w.left -= int64(len(data)) + 1; w.left <= 0 {
		data = fmt.Appendf(nil, `{"t":%v,"kind":%q,"text":"the trace reached its size limit; later entries were not recorded"}`, l.T, KindTruncated)
	}
	if _, err := w.out.Write(append(data, '\n')); err != nil {
		w.err = err
	}
}

// Close writes out what is buffered and returns the first error of all.
func (w *Writer) Close() error {
	if err := w.out.Flush(); w.err == nil {
		w.err = err
	}
	if w.err != nil {
		return fmt.Errorf("write the trace: %w", w.err)
	}
	return nil
}

// maxLine bounds a line that is read back.
const maxLine = 1 << 20

// Read calls each for every line, in order. It fails on a line that cannot be
// read, with its number.
func Read(r io.Reader, each func(Line) error) error {
	in := bufio.NewScanner(usertext.NewReader(r))
	in.Buffer(make([]byte, 64<<10), maxLine)
	number := 0
	for in.Scan() {
		number++
		if len(bytes.TrimSpace(in.Bytes())) == 0 {
			continue
		}
		if !utf8.Valid(in.Bytes()) {
			return fmt.Errorf("line %d of the trace: %w", number, usertext.ErrNotUTF8)
		}
		var l Line
		if err := json.Unmarshal(in.Bytes(), &l); err != nil {
			return fmt.Errorf("line %d of the trace cannot be read: %w", number, err)
		}
		if err := each(l); err != nil {
			return err
		}
	}
	if err := in.Err(); err != nil {
		return fmt.Errorf("read the trace after line %d: %w", number, err)
	}
	if number == 0 {
		return errors.New("the trace is empty")
	}
	return nil
}
