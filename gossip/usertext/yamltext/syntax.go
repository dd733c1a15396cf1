package yamltext

import (
	"errors"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
)

// syntaxError says in its own words what people get wrong most, and else what the
// library says.
func syntaxError(text []byte, err error) *Error {
	var syntax *yaml.LoadError
	if !errors.As(err, &syntax) {
		return &Error{Message: "it is not valid YAML: " + err.Error()}
	}
	mark := syntax.Mark
	if begin := syntax.ContextMark.Line; begin > 0 && begin < mark.Line && strings.Contains(syntax.Message, "not find expected") {
		mark = syntax.ContextMark // what is not complete begins there; the other one is where the library gave up
	}
	e := &Error{Line: mark.Line, Column: max(1, mark.Column), Message: "it is not valid YAML: " + syntax.Message}
	if strings.Contains(syntax.Message, "invalid Unicode character escape") {
		e.Message += `: write the character itself, or one escape such as \U0001F6D2`
	}
	lines := strings.Split(string(text), "\n")
	if mark.Line < 1 || mark.Line > len(lines) {
		return e
	}
	hint := hint(lines[mark.Line-1])
	if hint == "" && mark.Line > 1 && OddSpace(lines[mark.Line-2]) != "" {
		// What it has made of a key is noticed at the next one.
		e.Line, e.Column, hint = mark.Line-1, 1, OddSpace(lines[mark.Line-2])
	}
	if hint != "" {
		e.Message = "it is not valid YAML: " + hint
	}
	return e
}

// hint says what is odd about a line that is no YAML, or nothing.
func hint(line string) string {
	value := strings.TrimSpace(line)
	indent := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	if _, after, ok := strings.Cut(value, ": "); ok {
		value = strings.TrimSpace(after)
	}
	value = strings.TrimPrefix(value, "- ")
	odd := OddSpace(line)
	switch {
	case strings.HasPrefix(value, "```"):
		return "remove the line with ```: it is a Markdown code fence, not YAML"
	case odd != "":
		return odd
	case strings.Contains(indent, "\t"):
		return "the line begins with a tab: indent it with spaces"
	case value != "" && strings.Contains("@`%", value[:1]):
		return "a value that begins with " + value[:1] + " must be quoted"
	}
	if found := unquoted().FindStringSubmatch(quoted().ReplaceAllString(line, "x")); found != nil {
		return "a value that begins with " + found[1][:1] + ` must be quoted, as in "*/5 * * * *" or "@daily"`
	}
	return ""
}

// unquoted finds a value such as a cron expression, whose first character has a meaning in YAML. An alias has a name
// after its *.
var unquoted = usertext.Pattern(`(?:^\s*|:\s+|-\s+|[\[{]\s*|,\s+)(@|\*(?:[^\w]|$))`)

var quoted = usertext.Pattern(`"[^"]*"|'[^']*'|(?:^|\s)#.*`)

// OddSpace returns an error message if the line has a character that looks like a space but is not one in YAML, and
// otherwise "".
func OddSpace(line string) string {
	if strings.ContainsAny(line, "\u00a0\u2007\u202f\u3000\u200b\u2028") {
		return "the line contains a no-break or invisible space, which is common in text copied from a web page: replace it with a plain space"
	}
	return ""
}
