package words

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestWords(t *testing.T) {
	names := []string{"a", "b", "c"}
	for n, want := range []string{"", "a", "a and b", "a, b and c"} {
		if got := List(names[:n]); got != want {
			t.Errorf("%d names: %q, want %q", n, got, want)
		}
	}
	if got := []string{Times(0), Times(1), Times(2), Times(3)}; !slices.Equal(got, []string{"0 times", "once", "twice", "3 times"}) {
		t.Errorf("%q", got)
	}
}

func TestCompare(t *testing.T) {
	sorted := []string{"", "9", "10", "n", "n-1", "n02", "n2", "n2a", "n10", "n10.2", "n10.11", "n99999999999999999999", "na"}
	for i, a := range sorted {
		for j, b := range sorted {
			if got := Compare(a, b); got != cmp.Compare(i, j) {
				t.Errorf("Compare(%q, %q) = %d", a, b, got)
			}
		}
	}
}

func TestShortForms(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Count(0, "member"), "0 members"},
		{Count(1, "crash"), "1 crash"},
		{Count(2, "crash"), "2 crashes"},
		{Count(2, "process"), "2 processes"},
		{Duration(0), "0s"},
		{Duration(70 * time.Second), "1m10s"},
		{Duration(70 * time.Minute), "1h10m"},
		{Duration(25 * time.Hour), "25h"},
		{ShellQuote("10.0.0.1:7946"), "10.0.0.1:7946"},
		{ShellQuote(""), "''"},
		{ShellQuote("it's $HOME"), `'it'\''s $HOME'`},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}

func TestWrap(t *testing.T) {
	for text, want := range map[string]string{
		"":                    "",
		"zwölf über drei":     "zwölf über|drei",
		"use --dry-run first": "use|--dry-run|first",
		"  /a/very/long/path": "  /a/very/long/path",
		"a  b\n\nc":           "a  b||c",
	} {
		if got := strings.Join(Wrap(text, 10, utf8.RuneCountInString), "|"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
