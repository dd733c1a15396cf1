package cli

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"heartbeat/gossip/usertext/words"
)

// typeable tells whether a candidate is text that can be typed. JSON has the
// replacement character for what was no text.
func typeable(candidate string) bool {
	return !strings.ContainsFunc(candidate, func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError })
}

func isSpecial(r rune) bool { return words.IsShellSpecial(r) }

// writerFor returns how candidates are written for a shell; ok is false for one
// that must not be offered.
func writerFor(shell string) func(candidate string) (text string, ok bool) {
	switch shell {
	case "zsh", "fish": // they quote it themselves
		return func(candidate string) (string, bool) { return candidate, true }
	case "powershell":
		return func(candidate string) (string, bool) { return forPowerShell(candidate), true }
	}
	// An unknown shell may put it into the line as it is.
	return func(candidate string) (string, bool) { return candidate, !strings.ContainsFunc(candidate, isSpecial) }
}

// forPowerShell quotes a word. PowerShell ends a quotation at typographic quotes
// as well, makes a list of what has a comma, and reads @ at the beginning.
func forPowerShell(word string) string {
	if !strings.ContainsFunc(word, isSpecial) && !strings.ContainsAny(word, ",@%") {
		return word
	}
	var b strings.Builder
	for _, r := range word {
		if r == '\'' || r >= '\u2018' && r <= '\u201b' {
			b.WriteRune(r)
		}
		b.WriteRune(r)
	}
	return "'" + b.String() + "'"
}

// bashLine is a line of bash up to the cursor.
type bashLine struct {
	words []string // without their quotes; the last one is being typed
	// Of the last word readline replaces the end only, from the latest open quote
	// or character such as a colon on. The part before, without its quotes, is
	// kept, and quote is the quote that is open behind it, or 0.
	kept  string
	quote byte
}

// readBashLine takes what the script for bash sends: the end of the last word that
// readline replaces, and the line. It is not ok for a line that is more than one
// plain command.
func readBashLine(args []string) (line bashLine, ok bool) {
	if len(args) != 2 {
		return line, false
	}
	replaced, text := args[0], args[1]
	words, start, _, ok := splitBash(text)
	if !ok || len(words) < 2 || !strings.HasSuffix(text[start:], replaced) {
		return line, false
	}
	kept, _, quote, ok := splitBash(strings.TrimSuffix(text[start:], replaced))
	return bashLine{words: words[1:], kept: strings.Join(kept, ""), quote: quote}, ok
}

// write returns what is to replace the end of the last word.
func (l bashLine) write(candidate string) (text string, ok bool) {
	rest, ok := strings.CutPrefix(candidate, l.kept)
	var b strings.Builder
	for _, r := range rest {
		switch {
		case l.quote == '\'' && r == '\'':
			b.WriteString(`'\''`)
		case l.quote == '"' && r == '!': // a backslash would stay in the word
			b.WriteString(`"\!"`)
		case l.quote == '"' && strings.ContainsRune("$`\"\\", r), l.quote == 0 && r < utf8.RuneSelf && isSpecial(r):
			b.WriteRune('\\')
			b.WriteRune(r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String(), ok
}

// splitBash splits a line into words as bash does, without expanding anything.
// The last word begins at start, is empty after a space, and may have an open
// quote. It is not ok when there is more than words.
func splitBash(line string) (words []string, start int, quote byte, ok bool) {
	var word strings.Builder
	begun := false
	for i := 0; i < len(line); i++ {
		c := line[i]
		switch {
		case c == quote:
			quote = 0
		case quote == '\'':
			word.WriteByte(c)
		case c == '\\' && i+1 == len(line): // of what follows nothing is known yet
		case c == '\\' && (quote == 0 || strings.IndexByte("$`\"\\", line[i+1]) >= 0):
			i++
			word.WriteByte(line[i])
			begun = true
		case quote == '"':
			word.WriteByte(c)
		case c == '\'' || c == '"':
			quote, begun = c, true
		case c == ' ' || c == '\t' || c == '\n':
			if begun {
				words = append(words, word.String())
			}
			word.Reset()
			begun, start = false, i+1
		case strings.IndexByte("|&;()<>`", c) >= 0:
			return nil, 0, 0, false
		default:
			word.WriteByte(c)
			begun = true
		}
	}
	return append(words, word.String()), start, quote, true
}
