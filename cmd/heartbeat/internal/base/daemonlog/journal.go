package daemonlog

import (
	"bytes"
	"io"
	"os"
	"strings"
)

// Priority is the prefix from which journald takes a line's priority: see sd-daemon(3).
type Priority string

// The priorities in use. A line without a prefix has the unit's default, info.
const (
	Error   Priority = "<3>"
	Warning Priority = "<4>"
	debug   Priority = "<7>"
)

// Mark puts the priority before each line of text if out is the journal.
func (p Priority) Mark(out io.Writer, text string) string {
	if !isJournal(out) {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(string(p) + line)
	}
	return b.String()
}

// Relay returns a child process's line with a label before it. If out is the journal, the line keeps its priority: the
// one that it states as sd-daemon(3) describes, or else that of its level.
func Relay(out io.Writer, label, line string) string {
	p := priorityOf([]byte(line))
	if strings.HasPrefix(line, "note: ") || strings.HasPrefix(line, "heartbeat: ") { // of our own commands
		p = Warning
	}
	if len(line) >= 3 && line[0] == '<' && line[1] >= '0' && line[1] <= '7' && line[2] == '>' && isJournal(out) {
		p, line = max(Priority(line[:3]), Error), line[3:] // journald broadcasts the highest to all terminals
	}
	return p.Mark(out, label+line+"\n")
}

// priorityOf reads the level of a zerolog line, which is always its first field. A line of plain text is a warning if
// it has that word as a label.
func priorityOf(line []byte) Priority {
	if !bytes.HasPrefix(line, []byte("{")) && bytes.Contains(line, []byte("warning: ")) {
		return Warning
	}
	rest, ok := bytes.CutPrefix(line, []byte(`{"level":"`))
	if !ok {
		return ""
	}
	switch level, _, _ := bytes.Cut(rest, []byte(`"`)); string(level) {
	case "error", "fatal", "panic":
		return Error
	case "warn":
		return Warning
	case "debug", "trace":
		return debug
	}
	return ""
}

// isJournal reports whether out is the stream that systemd connected to the journal. The variable alone does not say
// so, because a process whose output was redirected inherits it.
func isJournal(out io.Writer) bool {
	if wrapper, ok := out.(interface{ Unwrap() io.Writer }); ok {
		out = wrapper.Unwrap()
	}
	file, ok := out.(*os.File)
	stream := os.Getenv("JOURNAL_STREAM")
	return ok && stream != "" && stream == streamID(file)
}
