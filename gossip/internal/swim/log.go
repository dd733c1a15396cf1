package swim

import (
	"bytes"
	"io"
	"log"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// Log is memberlist's logger. It needs Close, because memberlist's goroutines keep logging briefly after its shutdown.
type Log struct {
	*log.Logger
	bridge *logBridge // nil when nothing is passed on
}

// NewLog returns a Log that forwards memberlist's lines to a zerolog logger at their own level, except those that end
// with the expected error. If that logger is disabled, lines are discarded without parsing.
func NewLog(to zerolog.Logger, expected error) *Log {
	if to.GetLevel() == zerolog.Disabled {
		return &Log{Logger: log.New(io.Discard, "", 0)}
	}
	b := &logBridge{to: to.With().Str("part", "engine").Logger(), expected: expected.Error(), now: time.Now}
	return &Log{log.New(b, "", 0), b}
}

// Close waits for lines that are being passed on; later ones are dropped.
func (l *Log) Close() {
	if l.bridge != nil {
		l.bridge.passing.Lock()
		defer l.bridge.passing.Unlock()
		l.bridge.closed = true
	}
}

// engineLines limits the memberlist lines forwarded per second. It logs every bad packet, and anyone can send those.
const engineLines = 50

// logBridge turns memberlist's lines, such as
//
//	[WARN] memberlist: Got ping for unexpected node n3
//	[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=10.0.0.7:7946
//
// into structured ones.
type logBridge struct {
	to       zerolog.Logger
	expected string
	now      func() time.Time

	passing sync.RWMutex // held for reading while a line is passed on
	closed  bool         // guarded by passing

	mu         sync.Mutex
	window     time.Time // guarded by mu; when the current second began
	lines      int       // guarded by mu; passed on in it
	suppressed int       // guarded by mu; not passed on since the last line
}

// Write takes one line. It never fails.
func (b *logBridge) Write(line []byte) (int, error) {
	level, rest := engineLevel(line)
	if misleading(rest) {
		level = zerolog.DebugLevel
	}
	if refutes(rest) { // every healed split has that
		level, rest = zerolog.InfoLevel, "this node was suspected, and announces that it is alive"
	}
	if level < b.to.GetLevel() || strings.HasSuffix(rest, b.expected) {
		return len(line), nil
	}
	b.passing.RLock()
	defer b.passing.RUnlock()
	suppressed, pass := b.admit()
	if !pass || b.closed {
		return len(line), nil
	}
	ev := b.to.WithLevel(level)
	if suppressed > 0 {
		ev = ev.Int("suppressed", suppressed)
	}
	msg, from := splitFrom(rest)
	if from != "" {
		ev = ev.Str("from", from)
	}
	ev.Msg(msg)
	return len(line), nil
}

// misleading reports whether a line would alarm an operator for no reason. memberlist's failures are not this node's
// verdicts, the tap answers its TCP pings during congestion, and its goroutines still use the sockets that a clean stop
// has closed. Whether a member that does not answer has failed is for the detector to say.
func misleading(line string) bool {
	failure := strings.HasPrefix(line, "Suspect ") || strings.HasPrefix(line, "Marking ")
	intended := strings.Contains(line, net.ErrClosed.Error()) || strings.Contains(line, errPredatesRound.Error())
	awaitsProbe := strings.HasSuffix(line, errUnanswered.Error()) // as after every healed split
	return failure || intended || awaitsProbe || unanswered(line) || strings.HasPrefix(line, "Was able to connect ")
}

// unanswered reports whether a line says that a routine probe or state exchange by TCP found nobody.
func unanswered(line string) bool {
	routine := strings.HasPrefix(line, "Failed fallback TCP ping") || strings.HasPrefix(line, "Push/Pull with ")
	silences := []string{"i/o timeout", "connection refused", "no route to host"}
	return routine && slices.ContainsFunc(silences, func(silence string) bool { return strings.Contains(line, silence) })
}

// refutes recognizes the line with which memberlist answers an accusation of this node. The accuser in that line is of
// no use: after a state exchange, it is this node itself.
func refutes(line string) bool {
	return strings.HasPrefix(line, "Refuting a suspect message") || strings.HasPrefix(line, "Refuting a dead message")
}

func (b *logBridge) admit() (suppressed int, pass bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now := b.now(); now.Sub(b.window) >= time.Second {
		b.window, b.lines = now, 0
	}
	if b.lines == engineLines {
		b.suppressed++
		return 0, false
	}
	b.lines++
	suppressed, b.suppressed = b.suppressed, 0
	return suppressed, true
}

var engineLevels = []struct {
	prefix string
	level  zerolog.Level
}{
	{"[DEBUG] ", zerolog.DebugLevel},
	{"[INFO] ", zerolog.InfoLevel},
	{"[WARN] ", zerolog.WarnLevel},
	{"[ERR] ", zerolog.ErrorLevel},
	{"[ERROR] ", zerolog.ErrorLevel},
	{"Err: ", zerolog.ErrorLevel},
}

// engineLevel returns a line's level, by default info, and its text without the "memberlist:" prefix.
func engineLevel(line []byte) (zerolog.Level, string) {
	line = bytes.TrimSpace(line)
	level := zerolog.InfoLevel
	for _, l := range engineLevels {
		if rest, ok := bytes.CutPrefix(line, []byte(l.prefix)); ok {
			line, level = rest, l.level
			break
		}
	}
	return level, strings.TrimPrefix(string(line), "memberlist: ")
}

// splitFrom takes the peer's address off the end of a line.
func splitFrom(msg string) (text, from string) {
	i := strings.LastIndex(msg, " from=")
	if i < 0 || strings.ContainsAny(msg[i+1:], " \t") {
		return msg, ""
	}
	return msg[:i], msg[i+len(" from="):]
}
