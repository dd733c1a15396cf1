package words

import "strings"

// IsShellSpecial reports whether some shell may give a rune a meaning.
func IsShellSpecial(r rune) bool {
	alphanumeric := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9')
	return !alphanumeric && !strings.ContainsRune("-_./=:,%+@", r)
}

// ShellQuote quotes a word for a command that the reader may paste.
func ShellQuote(word string) string {
	if word != "" && !strings.ContainsFunc(word, IsShellSpecial) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
