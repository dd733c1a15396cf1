// Package zerologger connects a logline.Logger to zerolog.
package zerologger

import (
	"fmt"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/logline"
)

var levels = [...]zerolog.Level{
	logline.Debug: zerolog.DebugLevel, logline.Info: zerolog.InfoLevel,
	logline.Warn: zerolog.WarnLevel, logline.Error: zerolog.ErrorLevel,
}

// New returns a Logger that writes to a zerolog logger, at that logger's level.
func New(to zerolog.Logger) logline.Logger {
	write := func(level logline.Level, msg string, fields []logline.Field) {
		e := to.WithLevel(levels[level])
		for _, f := range fields {
			switch v := f.Value.(type) {
			case nil:
			case error:
				e = e.AnErr(f.Key, v)
			case fmt.Stringer:
				e = e.Stringer(f.Key, v)
			default:
				e = e.Fields([]any{f.Key, v})
			}
		}
		e.Msg(msg)
	}
	for least, level := range levels {
		if level >= to.GetLevel() {
			return logline.Logger{Min: logline.Level(least), Write: write}
		}
	}
	return logline.Logger{}
}
