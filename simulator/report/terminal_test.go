package report

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"unicode"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

func explain(seed uint64, node string) string {
	return fmt.Sprintf("heartbeat simulate explain out --seed %d --node %s", seed, node)
}

// reports are all terminal reports over the samples.
func reports(t testing.TB, opts Options) map[string]func(io.Writer) error {
	return map[string]func(io.Writer) error{
		"mass-crash":      func(w io.Writer) error { return Terminal(w, sample(t, "mass-crash"), opts) },
		"frozen-minority": func(w io.Writer) error { return Terminal(w, sample(t, "frozen-minority"), opts) },
		"interrupted":     func(w io.Writer) error { return Terminal(w, interrupted(t), opts) },
		"empty":           func(w io.Writer) error { return Terminal(w, empty(), opts) },
		"hostile":         func(w io.Writer) error { return Terminal(w, hostile(t), opts) },
		"comparison":      func(w io.Writer) error { return TerminalComparison(w, read[result.Comparison](t, "comparison"), opts) },
		"hostile-arms":    func(w io.Writer) error { return TerminalComparison(w, hostileArms(t), opts) },
		"untested":        func(w io.Writer) error { return Terminal(w, untestedRun(t), opts) },
		"engines":         func(w io.Writer) error { return TerminalComparison(w, engines(t), opts) },
		"sweep":           func(w io.Writer) error { return TerminalSweep(w, read[result.Sweep](t, "sweep"), opts) },
		"load":            func(w io.Writer) error { return TerminalLoadCurve(w, read[result.LoadCurve](t, "load"), opts) },
		"no-arms":         func(w io.Writer) error { return TerminalComparison(w, &result.Comparison{}, opts) },
		"no-points":       func(w io.Writer) error { return TerminalSweep(w, &result.Sweep{}, opts) },
	}
}

func TestTerminal(t *testing.T) {
	all := reports(t, Options{Explain: explain})
	for _, name := range []string{"mass-crash", "frozen-minority", "comparison", "hostile", "load"} {
		all[name+"-details"] = reports(t, Options{Explain: explain, Details: true})[name]
	}
	for name, write := range all {
		t.Run(name, func(t *testing.T) {
			var b bytes.Buffer
			if err := write(&b); err != nil {
				t.Fatal(err)
			}
			golden(t, name+".txt", b.Bytes())
			for line := range strings.Lines(b.String()) {
				line = strings.TrimSuffix(line, "\n")
				if !strings.HasPrefix(name, "hostile") && ansi.StringWidth(line) > width+10 || strings.HasSuffix(line, " ") {
					t.Errorf("%d cells wide, or blanks at the end: %q", ansi.StringWidth(line), line)
				}
				if strings.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Cf, r) }) {
					t.Errorf("control characters: %q", line)
				}
			}
		})
	}
}

func TestTerminalInColorSaysTheSame(t *testing.T) {
	for name, write := range reports(t, Options{Explain: explain, Color: true}) {
		var colored, plain bytes.Buffer
		if err := errors.Join(write(&colored), reports(t, Options{Explain: explain})[name](&plain)); err != nil {
			t.Fatal(err)
		}
		if ansi.Strip(colored.String()) != plain.String() {
			t.Errorf("%s: without colours another text", name)
		}
		if !strings.HasPrefix(name, "no-") && !strings.Contains(colored.String(), "\x1b[") {
			t.Errorf("%s has no colours", name)
		}
	}
}

// On a terminal nothing wraps.
func TestTerminalKeepsToItsWidth(t *testing.T) {
	for _, name := range []string{"frozen-minority", "mass-crash", "comparison", "sweep"} {
		var b bytes.Buffer
		if err := reports(t, Options{Width: 80, ASCII: true, Explain: explain})[name](&b); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(b.String()) {
			line = strings.TrimSuffix(line, "\n")
			if len(line) > 80 || strings.ContainsFunc(line, func(r rune) bool { return r > unicode.MaxASCII }) {
				t.Errorf("%s: too wide, or not ASCII: %q", name, line)
			}
		}
	}
}

func TestErrorsOfTheWriterAreReturned(t *testing.T) {
	for name, write := range reports(t, Options{}) {
		if err := write(brokenWriter{}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestTimesShowTheirMaximum(t *testing.T) {
	for want, times := range map[string][2]oracle.Number{"11.6s (max 14.6s)": {11.608, 14.609}, "90.0s (max 91.1s)": {90, 91.1}, "6.1s": {6.1, 6.2}} {
		if got := timesText(result.Times{Count: 2, Median: times[0], Max: times[1]}); got != want {
			t.Errorf("%v is written %q, want %q", times, got, want)
		}
	}
}

func TestSuccessiveLeadersShareNoCell(t *testing.T) {
	r := &result.Result{Scenario: result.Scenario{End: 10}, Timeline: &result.Timeline{Leaders: []result.Lane{
		{Label: "old", Spans: []result.Span{{0, 4.2}}}, {Label: "new", Spans: []result.Span{{4.7, 10}}},
	}}}
	s := newSheet(Options{Width: 21})
	s.timeline(r)
	if !strings.Contains(s.String(), "old        ====······\nnew        ····======\n") {
		t.Error(s.String())
	}
}

func TestFigures(t *testing.T) {
	never := never()
	for value, want := range map[float64]string{
		0: "0", 1: "1", -4: "-4", 0.5: "0.50", 9.876: "9.88", 98.76: "98.8", 987.6: "988", 9876.5: "9,876", 1234567: "1,234,567",
		0.0123: "0.0123", 0.000001234: "0.00000123", -0.02: "-0.0200", 100: "100", float64(never): "not in run",
	} {
		if got := figure(oracle.Number(value)); got != want {
			t.Errorf("%v is written %q, want %q", value, got, want)
		}
	}
}

func TestWideTableContinuesBelow(t *testing.T) {
	s, wide := newSheet(Options{Width: 20}), &grid{Head: []string{"", "<first", "<second"}}
	wide.add("a long arm", "1", "2")
	s.table(wide)
	if want := "              first\n  a long arm  1\n              second\n  a long arm  2\n"; s.String() != want {
		t.Errorf("got\n%swant\n%s", s, want)
	}
}
