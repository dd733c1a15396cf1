//go:build !race

package lead

import (
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var switchable = flag.Bool("switchable", false, "set by rerunWithSwitches: this build can disable lease rules")

// without disables lease rules, but only in the build that rerunWithSwitches makes.
var without struct {
	fromAsking, margins, afterJoin, newNumber, expected, extra, eligible, version, evidence, foreign, backlog bool
}

// switches are the source edits that make each rule depend on without.
var switches = []struct{ file, rule, switched string }{
	{"holder.go", "from := time.Duration(a.Row.Stamp)", "$0; if without.fromAsking { from = now }"},
	{"holder.go", "l.number = 0", "if !without.newNumber { $0 }"},
	{"table.go", "return lease - lease/100", "if without.margins { return lease }; $0"},
	{"table.go", "return lease + lease/50", "if without.margins { return lease }; $0"},
	{"table.go", "row.Stamp == c.Seen", "($0 || without.expected)"},
	{"table.go", "return t.lease(row.Lease) + row.Extra", "if without.extra { row.Extra = 0 }; $0"},
	{"record.go", "set := t.Records[c.Lead].Eligible", "$0; if without.eligible { return true }"},
	{"record.go", "return c.Write.After <= record.Version", "$0 && !without.version"},
	{"directory.go", "v.Origin.Replaces == d.Current.Group", "$0 || without.evidence"},
	{"grant.go", "v.foreign = max(v.foreign, other.longest())", "if !without.foreign { $0 }"},
	{"fence.go", "backlog = old.due()", "if !without.backlog { $0 }"},
	{"voter.go", "v.started = now // leads without a row", "if !without.afterJoin { v.started = now } //"},
}

// rerunWithSwitches runs the calling test against an edited copy of the package, so that the shipped code has no way
// to disable a rule.
func rerunWithSwitches(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, edited := t.TempDir(), map[string]string{}
	for _, s := range switches {
		source, err := os.ReadFile(cmp.Or(edited[s.file], s.file))
		must(err)
		if n := strings.Count(string(source), s.rule); n != 1 {
			t.Fatalf("%s contains %q %d times, want once: update switches", s.file, s.rule, n)
		}
		text := strings.Replace(string(source), s.rule, strings.ReplaceAll(s.switched, "$0", s.rule), 1)
		edited[s.file] = filepath.Join(dir, s.file)
		must(os.WriteFile(edited[s.file], []byte(text), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": edited})
	must(err)
	path := filepath.Join(dir, "overlay.json")
	must(os.WriteFile(path, overlay, 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", path, "-vet=off", "-v",
		"-run", "^"+t.Name()+"$", ".", "-switchable").CombinedOutput()
	t.Logf("%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("the build with switches did not pass: %v", err)
	}
}
