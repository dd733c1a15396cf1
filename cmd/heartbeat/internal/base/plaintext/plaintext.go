// Package plaintext escapes untrusted text, such as member names, tags, log lines and files, for a terminal. The result
// cannot move the cursor, change colors or fake a line.
package plaintext

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Clean returns text for one line, with a replacement character for each that a
// terminal may act upon.
func Clean(text string) string { return clean(text, IsUnsafe) }

// CleanLines is Clean for text whose line ends are meant.
func CleanLines(text string) string {
	return clean(text, func(r rune) bool { return r != '\n' && IsUnsafe(r) })
}

func clean(text string, unsafe func(rune) bool) string {
	if !strings.ContainsFunc(text, unsafe) {
		return text
	}
	return strings.Map(func(r rune) rune {
		if unsafe(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// IsUnsafe tells whether a terminal may act upon the character.
func IsUnsafe(r rune) bool {
	if r >= ' ' && r <= '~' {
		return false
	}
	// Cf holds the marks that reverse the direction of text, and the joiners
	// that some scripts need; a name is not worth the risk of the former.
	return unicode.IsControl(r) || unicode.Is(unicode.Cf, r)
}

// EscapeJSON escapes what JSON allows in strings but a terminal may act upon.
// Outside strings JSON has no such characters, apart from line ends and tabs.
func EscapeJSON(data []byte) string {
	text := string(data)
	if !strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && IsUnsafe(r) }) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		switch {
		case r == '\n' || !IsUnsafe(r):
			b.WriteRune(r)
		default:
			for _, unit := range utf16.Encode([]rune{r}) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		}
	}
	return b.String()
}

// Writer cleans what is written to it and passes it on; line ends stay. Each write
// has to hold whole characters.
type Writer struct{ Out io.Writer }

// Write implements io.Writer.
func (w Writer) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.Out, CleanLines(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}
