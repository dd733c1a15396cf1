package httpapi

import (
	"bytes"
	"context"

	"heartbeat/gossip/internal/base/eventlog"

	"github.com/rs/zerolog"
)

// maxLogLine bounds a line of a LogRing, in bytes; with the number of lines it
// bounds the ring's memory.
const maxLogLine = 16 << 10

// LogRing keeps the newest log lines for subscribers. Add it to zerolog as a second writer:
//
//	ring := httpapi.NewLogRing(1024)
//	log := zerolog.New(zerolog.MultiLevelWriter(os.Stderr, ring))
//
// Readers are cursors into the ring, so a slow one never blocks the logger or uses extra memory. It is told how many
// lines it missed. A LogRing is safe for concurrent use.
type LogRing struct{ lines *eventlog.Log[logLine] }

type logLine struct {
	level zerolog.Level
	text  []byte // never changed; nil for a line that was too long
}

// NewLogRing keeps up to that many lines, at least one.
func NewLogRing(lines int) *LogRing {
	return &LogRing{eventlog.New[logLine](max(lines, 1))}
}

// Write takes a line without a level, which every reader gets.
func (l *LogRing) Write(p []byte) (int, error) { return l.WriteLevel(zerolog.NoLevel, p) }

// WriteLevel takes a line. It implements zerolog.LevelWriter and never fails.
func (l *LogRing) WriteLevel(level zerolog.Level, p []byte) (int, error) {
	line := logLine{level: level}
	if text := bytes.TrimRight(p, "\r\n"); len(text) <= maxLogLine && !bytes.ContainsAny(text, "\r\n") {
		line.text = bytes.Clone(text)
	}
	l.lines.Append(line)
	return len(p), nil
}

// Recent returns the lines in the ring, oldest first, each with a newline.
func (l *LogRing) Recent() (text []byte) {
	lines, last := l.lines.Read(1), l.lines.Last()
	for lines.Passed() < last {
		if read, _, _ := lines.Poll(); read.Lost == 0 {
			line := read.Event.text
			if line == nil {
				line = []byte(`{"message":"a line was too long to keep"}`)
			}
			text = append(append(text, line...), '\n')
		}
	}
	return text
}

// Subscribe implements LogSource.
func (l *LogRing) Subscribe(level zerolog.Level) LogReader {
	return &ringReader{lines: l.lines.Read(0), level: level}
}

type ringReader struct {
	lines *eventlog.Reader[logLine]
	level zerolog.Level
	lost  uint64 // lines missed since the last one handed out
}

// Next implements LogReader. Lines that were overwritten count as lost whatever
// their level was: nobody knows any more.
func (r *ringReader) Next(ctx context.Context) ([]byte, uint64, error) {
	for {
		read, err := r.lines.Next(ctx)
		switch {
		case err != nil:
			return nil, 0, err
		case read.Lost > 0:
			r.lost += read.Lost
		case read.Event.level < r.level:
		case read.Event.text == nil:
			r.lost++
		default:
			lost := r.lost
			r.lost = 0
			return read.Event.text, lost, nil
		}
	}
}
