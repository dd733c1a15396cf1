package zerologger

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/logline"
)

func TestFields(t *testing.T) {
	fields := []logline.Field{
		logline.F("from", &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7}), logline.F("label", "a\nb"),
		logline.F("suppressed", uint64(3)), logline.Err(nil), logline.Err(errors.New("no")),
	}
	var out strings.Builder
	New(zerolog.New(&out)).Log(logline.Warn, "dropped", fields...)
	want := `{"level":"warn","from":"10.0.0.1:7","label":"a\nb","suppressed":3,"error":"no","message":"dropped"}` + "\n"
	if out.String() != want {
		t.Errorf("got %s, want %s", &out, want)
	}
	want = `dropped from="10.0.0.1:7" label="a\nb" suppressed="3" error="no"`
	if got := logline.Text("dropped", fields); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLevels(t *testing.T) {
	for level, want := range map[zerolog.Level]int{
		zerolog.TraceLevel: 4, zerolog.DebugLevel: 4, zerolog.InfoLevel: 3, zerolog.ErrorLevel: 1, zerolog.Disabled: 0,
	} {
		var out strings.Builder
		log, enabled := New(zerolog.New(&out).Level(level)), 0
		for l := logline.Debug; l <= logline.Error; l++ {
			if log.Log(l, "line"); log.Enabled(l) {
				enabled++
			}
		}
		if lines := strings.Count(out.String(), "\n"); lines != want || enabled != want {
			t.Errorf("at %v: %d lines and %d enabled levels, want %d", level, lines, enabled, want)
		}
	}
	New(zerolog.Logger{}).Log(logline.Error, "a zero zerolog.Logger has no writer")
}
