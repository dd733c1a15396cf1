package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestExplainRefusesHugeFilesWithoutReadingThem(t *testing.T) {
	for _, c := range []struct {
		name string
		size int64
		want string
	}{
		{"trace.jsonl", maxTraceFile + 1, "too large"},
		{resultFile, maxReportFile + 1, "too large"},
		{"comparison.json", maxReportFile + 1, "too large"},
		{"sweep.json", maxReportFile + 1, "too large"},
		{resultFile, maxReportFile / 4, "not a result file"},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.name)
		if err := os.WriteFile(path, []byte("not ours\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, c.size); err != nil { // the file is sparse
			t.Fatal(err)
		}
		if c.name != "trace.jsonl" {
			path = dir
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r := run(t, "simulate", "explain", path)
		runtime.ReadMemStats(&after)
		if r.code != exitUsage || !strings.Contains(r.stderr, c.want) {
			t.Errorf("%s: exit code %d, %q, want %q", c.name, r.code, r.stderr, c.want)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 64<<20 {
			t.Errorf("%s: the refusal allocated %d bytes", c.name, used)
		}
	}
}
