package daemonlog

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
)

func TestPlainWarningsHaveTheirPriority(t *testing.T) {
	for line, want := range map[string]Priority{
		"warning: lost the lead\n":                "<4>",
		"starting nginx\n":                        "",
		`{"level":"info","message":"warning: x"}`: "",
	} {
		if got := priorityOf([]byte(line)); got != want {
			t.Errorf("%q has priority %q, want %q", line, got, want)
		}
	}
}

func TestJournalGetsPriorities(t *testing.T) {
	console := func(w io.Writer) io.Writer { return plaintext.Console(w, false) }
	const marked = `^<7>.*one.*\n[^<].*two.*\n<4>.*three.*\n<3>.*four.*\n<3>five\n<3>six\n$`
	for name, tt := range map[string]struct {
		format  func(io.Writer) io.Writer
		journal bool
		want    string
	}{
		"json":       {plaintext.JSON, true, marked},
		"console":    {console, true, marked},
		"redirected": {plaintext.JSON, false, `^[^<]+$`},
	} {
		t.Run(name, func(t *testing.T) {
			file, err := os.Create(filepath.Join(t.TempDir(), "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			t.Setenv("JOURNAL_STREAM", "1:1")
			if tt.journal {
				t.Setenv("JOURNAL_STREAM", streamID(file))
			}
			w := New(tt.format(file))
			log := zerolog.New(w).With().Timestamp().Logger()
			log.Debug().Msg("one")
			log.Info().Str("note", `{"level":"error"`).Msg("two")
			log.Warn().Msg("three")
			log.Error().Msg("four")
			w.Close()
			<-w.written
			_, _ = file.WriteString(Error.Mark(file, "five\nsix\n"))
			got, err := os.ReadFile(file.Name())
			if err != nil {
				t.Fatal(err)
			}
			if !regexp.MustCompile(tt.want).Match(got) {
				t.Errorf("the log does not match %s:\n%s", tt.want, got)
			}
		})
	}
}

func TestARelayedLineKeepsItsPriority(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	t.Setenv("JOURNAL_STREAM", streamID(file))
	for line, want := range map[string]string{
		"starting db":       "vip: starting db\n",
		"warning: lost vip": "<4>vip: warning: lost vip\n",
		"note: no agent":    "<4>vip: note: no agent\n",
		"<4>slow query":     "<4>vip: slow query\n",
		"<0>wake everybody": "<3>vip: wake everybody\n",
	} {
		if got := Relay(file, "vip: ", line); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
