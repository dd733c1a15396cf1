package plaintext

import (
	"io"
	"maps"
	"slices"

	"github.com/rs/zerolog"
)

// Console returns what writes log lines for people to a terminal or a file. The
// messages of a node hold names that others have chosen. The caller may set how the time
// is shown.
func Console(out io.Writer, colour bool) zerolog.ConsoleWriter {
	return zerolog.ConsoleWriter{Out: out, NoColor: !colour, FormatPrepare: prepare}
}

// asTheyAre are the parts of a line that the console writer shows without quotes
// and escapes.
var asTheyAre = []string{zerolog.TimestampFieldName, zerolog.LevelFieldName, zerolog.CallerFieldName, zerolog.MessageFieldName}

// prepare cleans what the console writer would show as it is.
func prepare(event map[string]any) error {
	if event["event"] == "incident" { // its message has all that the fields say
		maps.DeleteFunc(event, func(key string, _ any) bool {
			return key != "event" && key != "incident" && !slices.Contains(asTheyAre, key)
		})
	}
	for _, part := range asTheyAre {
		if text, ok := event[part].(string); ok {
			event[part] = Clean(text)
		}
	}
	for key, value := range maps.Clone(event) {
		if _, ok := value.(string); !ok {
			value = nested(value)
		}
		delete(event, key)
		event[Clean(key)] = value
	}
	return nil
}

// nested cleans all text inside a value that is no text itself.
func nested(value any) any {
	switch value := value.(type) {
	case string:
		return Clean(value)
	case []any:
		for i := range value {
			value[i] = nested(value[i])
		}
	case map[string]any:
		cleaned := make(map[string]any, len(value))
		for k, v := range value {
			cleaned[Clean(k)] = nested(v)
		}
		return cleaned
	}
	return value
}

// JSON returns what writes log lines as JSON, a line each write.
func JSON(out io.Writer) io.Writer { return jsonWriter{out} }

type jsonWriter struct{ out io.Writer }

// Unwrap returns the destination.
func (w jsonWriter) Unwrap() io.Writer { return w.out }

func (w jsonWriter) Write(line []byte) (int, error) {
	if _, err := io.WriteString(w.out, EscapeJSON(line)); err != nil {
		return 0, err
	}
	return len(line), nil
}
