package plaintext

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

// hostile moves the cursor, in both encodings of the sequence, turns the direction
// of the text around and fakes a line.
const hostile = "n\x1b[2J1\u009b2J\u202e\x07\r\n9"

func TestNothingActsOnATerminal(t *testing.T) {
	var console, colour, lines, cleaned bytes.Buffer
	for out, writer := range map[*bytes.Buffer]interface{ Write([]byte) (int, error) }{
		&console: Console(&console, false), &colour: Console(&colour, true), &lines: JSON(&lines),
	} {
		log := zerolog.New(writer)
		log.Warn().Str("member", hostile).Strs("seeds", []string{hostile}).Interface("deep", map[string]any{hostile: hostile}).
			Str(hostile, "x").Str("error", hostile).Str("caller", hostile).Str("time", hostile).Msg("refused " + hostile)
		if n := strings.Count(out.String(), "\n"); n != 1 {
			t.Errorf("one line has become %d:\n%q", n, out)
		}
		if !strings.Contains(out.String(), "refused n") {
			t.Errorf("the message is missing: %q", out)
		}
	}
	if _, err := (Writer{&cleaned}).Write([]byte("two\nlines " + strings.ReplaceAll(hostile, "\n", ""))); err != nil || strings.Count(cleaned.String(), "\n") != 1 {
		t.Errorf("%q, %v", &cleaned, err)
	}
	// The colours are the writer's own.
	own := strings.NewReplacer("\x1b[0m", "", "\x1b[1m", "", "\x1b[31m", "", "\x1b[33m", "", "\x1b[36m", "", "\x1b[90m", "")
	for _, text := range []string{console.String(), own.Replace(colour.String()), lines.String(), cleaned.String(), Clean(hostile) + "\n"} {
		if i := strings.IndexFunc(strings.ReplaceAll(text, "\n", ""), IsUnsafe); i >= 0 {
			t.Errorf("a terminal may act upon %q", text)
		}
	}
	var event map[string]any
	if err := json.Unmarshal(lines.Bytes(), &event); err != nil || event["message"] != "refused "+hostile {
		t.Errorf("JSON has lost something: %v, %v", event, err)
	}
}
