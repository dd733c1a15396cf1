package main

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
)

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// rewrite returns a page after one of its figures has been written.
func rewrite(t *testing.T, page, name string) (string, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte(page), 0o666); err != nil {
		t.Fatal(err)
	}
	err := figure{path, name, "new\n"}.write("label")
	return read(t, path), err
}

func TestWriteReplacesOnlyItsFigure(t *testing.T) {
	const (
		begin = "text\n<!-- figure: a -->"
		end   = "<!-- end of figure: a -->\n<!-- figure: ab -->other<!-- end of figure: ab -->\n"
		want  = begin + "\n\nnew\n\nlabel\n\n" + end
	)
	for _, page := range []string{begin + "old" + end, want} {
		if got, err := rewrite(t, page, "a"); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	for _, broken := range []string{begin, end, end + begin, want + want} {
		if got, err := rewrite(t, broken, "a"); err == nil || got != broken {
			t.Errorf("%q became %q, with the error %v", broken, got, err)
		}
	}
}

func TestEveryPartHasItsPlace(t *testing.T) {
	elsewhere := map[string]string{"evidence": readme, "spread": howItWorks}
	for _, p := range parts {
		page := cmp.Or(elsewhere[p.name], measurements)
		if _, err := rewrite(t, read(t, "../../"+page), p.name); err != nil {
			t.Error(err)
		}
	}
	if _, err := selectParts([]string{"load", "lode"}); err == nil {
		t.Error("an unknown part was accepted")
	}
}

func TestReadmeCopiesTheComparison(t *testing.T) {
	page := read(t, "../../"+measurements)
	want, err := evidenceTables(page)
	if err != nil || !strings.Contains(read(t, "../../"+readme), want) {
		t.Errorf("the README lacks these tables (%v); run make figures PARTS=evidence:\n%s", err, want)
	}
	for _, text := range []string{"A process is killed", "A dead zone", "### Overload"} {
		if _, err := evidenceTables(strings.ReplaceAll(page, text, "Renamed")); err == nil {
			t.Errorf("a page without %q was accepted", text)
		}
	}
}

func TestOnlyAClearWinIsBold(t *testing.T) {
	for _, tc := range []struct{ value, other, want string }{
		{"0.3", "2.4 to 3.3", "**0.3 s**"},
		{"2.4 to 3.3", "0.3", "2.4 to 3.3 s"},
		{"0.8", "0.6 to 0.9", "0.8 s"},
		{"0.6 to 0.9", "0.8", "0.6 to 0.9 s"},
		{"0.8", "0.8", "0.8 s"},
		{"2.18", "not within the run", "**2.18 s**"},
		{"not within the run", "2.18", "not within the run"},
	} {
		if got := headlineCell(tc.value, tc.other, " s"); got != tc.want {
			t.Errorf("%s against %s: got %s, want %s", tc.value, tc.other, got, tc.want)
		}
	}
}

func TestSpreadIsDrawnFromTheAccusation(t *testing.T) {
	got := drawSpread([][2]oracle.Number{{6, 0}, {6.25, 0.5}, {6.375, 1}})
	if !strings.Contains(got, "H60.0V220.0H422.5V130.0H603.8V40.0") || !strings.Contains(got, ">400<") {
		t.Error(got)
	}
}

func TestEveryConditionIsAScenario(t *testing.T) {
	for _, c := range conditions {
		if _, err := simulator.Parse("steady.yaml", c.scenario(3)); err != nil {
			t.Errorf("%s: %v", c.title, err)
		}
	}
}
