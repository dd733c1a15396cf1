// Package daemonlog writes a daemon's log so that the daemon keeps running if the log's reader stalls or exits, or its
// disk is full.
package daemonlog

import (
	"bytes"
	"io"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"
)

// SurviveBrokenPipes lets the process live on when it writes to a standard output
// or error whose reader has ended, where Go ends it otherwise. There is no way
// back: the process's last words go there, too, and systemd takes an end by
// SIGPIPE for a clean one, after which it does not start the process again.
// Programs that this one starts are not affected.
var SurviveBrokenPipes = sync.OnceFunc(func() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) })

// Writer passes lines on to an output. Its Write never waits for the output and
// never fails: a terminal that was paused would otherwise stop the process, and
// the others would hold it failed. Lines that the output does not take are lost,
// and a line says so once it takes some again. Safe for concurrent use.
type Writer struct {
	lines   chan []byte
	dropped atomic.Uint64 // lines that did not fit into it
	quit    chan struct{} // closed by Close
	written chan struct{} // closed once all lines are written
}

// waiting is how many lines wait for a slow output.
const waiting = 1024

// New starts a writer, which the caller must Close.
func New(out io.Writer) *Writer {
	w := &Writer{lines: make(chan []byte, waiting), quit: make(chan struct{}), written: make(chan struct{})}
	go w.run(newOutput(out))
	return w
}

// Write takes one line.
func (w *Writer) Write(line []byte) (int, error) {
	select {
	case w.lines <- bytes.Clone(line):
	default:
		w.dropped.Add(1)
	}
	return len(line), nil
}

// Close waits until the output has taken the lines so far, at most for a second:
// an output that hangs must not keep the process from ending.
func (w *Writer) Close() {
	close(w.quit)
	select {
	case <-w.written:
	case <-time.After(time.Second):
	}
}

// run is the one goroutine that waits for the output.
func (w *Writer) run(to *output) {
	defer close(w.written)
	for {
		select {
		case line := <-w.lines:
			to.pass(line)
		case <-w.quit:
			for len(w.lines) > 0 {
				to.pass(<-w.lines)
			}
			return
		}
		if n := w.dropped.Swap(0); n > 0 {
			_ = to.say(n, "dropped because the reader is too slow") // a failure shows with the next line
		}
	}
}

// output is where the lines go, and what it has failed to take.
type output struct {
	out   io.Writer // formats lines for end
	end   *wholeLines
	lost  uint64 // lines since it began to fail
	cause error  // why it did
}

func newOutput(out io.Writer) *output {
	if console, ok := out.(zerolog.ConsoleWriter); ok {
		end := &wholeLines{out: console.Out, journal: isJournal(console.Out)}
		console.Out = end
		return &output{out: console, end: end}
	}
	end := &wholeLines{out: out, journal: isJournal(out)}
	return &output{out: end, end: end}
}

func (o *output) write(line []byte) error {
	if o.end.journal {
		o.end.priority = priorityOf(line)
	}
	_, err := o.out.Write(line)
	return err
}

// pass writes a line. The first one that is taken after others were lost is
// preceded by one that says so.
func (o *output) pass(line []byte) {
	var err error
	if o.lost > 0 {
		err = o.say(o.lost, "lost: "+o.cause.Error())
	}
	if err == nil {
		o.lost = 0
		err = o.write(line)
	}
	if err != nil {
		o.lost++
		o.cause = err
	}
}

// say writes what became of lines.
func (o *output) say(lines uint64, fate string) error {
	var line bytes.Buffer
	log := zerolog.New(&line).With().Timestamp().Logger()
	log.Warn().Uint64("lines", lines).Msg("lines of the log were " + fate)
	return o.write(line.Bytes())
}

// wholeLines ends a line of which only a part could be written, as on a full
// disk, before the next one begins.
type wholeLines struct {
	out      io.Writer
	torn     bool
	journal  bool
	priority Priority // of the next line
}

func (w *wholeLines) Write(line []byte) (int, error) {
	if w.torn {
		if _, err := w.out.Write([]byte("\n")); err != nil {
			return 0, err
		}
		w.torn = false
	}
	n, err := w.out.Write(append([]byte(w.priority), line...))
	w.torn = err != nil && n > 0
	return max(n-len(w.priority), 0), err
}
