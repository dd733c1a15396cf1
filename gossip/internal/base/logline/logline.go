// Package logline is the logger of the packages that gossip/memberlist links. Importing zerolog or log/slog would add
// encoding/json to every program that switches to it. Package zerologger connects a Logger to the agent's log.
package logline

import (
	"fmt"
	"strconv"
	"strings"
)

// Level is the severity of a line.
type Level int8

// The levels, in ascending order.
const (
	Debug Level = iota
	Info
	Warn
	Error
)

// Field is a named value of a line. Value is a string, an integer, an error or a fmt.Stringer. A nil Value is omitted.
type Field struct {
	Key   string
	Value any
}

// F returns a Field.
func F(key string, value any) Field { return Field{key, value} }

// Err returns the Field for an error, which may be nil.
func Err(err error) Field { return Field{"error", err} }

// Logger passes the lines of level Min and above to Write. The zero Logger discards everything.
type Logger struct {
	Min   Level
	Write func(level Level, msg string, fields []Field)
}

// Enabled reports whether lines of that level are written.
func (l Logger) Enabled(level Level) bool { return l.Write != nil && level >= l.Min }

// Log writes a line if its level is enabled.
func (l Logger) Log(level Level, msg string, fields ...Field) {
	if l.Enabled(level) {
		l.Write(level, msg, fields)
	}
}

// Text formats a line as `msg key="value"`. Values are quoted, because they may come from the network.
func Text(msg string, fields []Field) string {
	var b strings.Builder
	b.WriteString(msg)
	for _, f := range fields {
		if f.Value != nil {
			b.WriteString(" " + f.Key + "=" + strconv.Quote(fmt.Sprint(f.Value)))
		}
	}
	return b.String()
}
