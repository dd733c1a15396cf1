package eventstore

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// crashed returns the path of a store whose run has stored events 0 and 1, and only logged 2 to 4.
func crashed(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "events.db")
	s := open(t, path, roomy)
	must(t, s.Append(numbered("a", 0, 1), t0))
	must(t, s.Log(numbered("a", 2, 3)))
	must(t, s.Log(numbered("a", 4, 4)))
	s.Close()
	return path
}

func editLog(t *testing.T, path string, edit func([]byte) []byte) {
	data, err := os.ReadFile(path + LogSuffix)
	must(t, err)
	must(t, os.WriteFile(path+LogSuffix, edit(data), 0o600))
}

func TestLoggedEventsSurviveACrash(t *testing.T) {
	for name, c := range map[string]struct {
		edit func([]byte) []byte
		want string
	}{
		"whole": {bytes.Clone, "a-2.0 a-3.0 a-4.0 b-0.0"},
		"CRLF":  {func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")) }, "a-2.0 a-3.0 a-4.0 b-0.0"},
		"damaged in the middle": {func(b []byte) []byte { return bytes.Replace(b, []byte("a-3"), []byte("a-7"), 1) },
			"a-2.0 a-4.0 a-5.0 (1 lost) b-0.0"},
		"torn":  {func(b []byte) []byte { return b[:len(b)-9] }, "a-2.0 a-3.0 a-4.0 (1 lost) b-0.0"},
		"zeros": {func(b []byte) []byte { return make([]byte, len(b)) }, "a-2.0 (1 lost) b-0.0"},
	} {
		t.Run(name, func(t *testing.T) {
			path := crashed(t)
			editLog(t, path, c.edit)
			s := open(t, path, roomy)
			must(t, s.Append(numbered("b", 0, 0), t0))
			wantAfter(t, s, "a-1.0", c.want)
			if _, err := os.Stat(path + LogSuffix); err == nil {
				t.Error("the log is still there")
			}
		})
	}
}

// The sample pins format 1.
func TestLogOfFormat1(t *testing.T) {
	path := crashed(t)
	sample, err := os.ReadFile("testdata/events.db.log")
	must(t, err)
	editLog(t, path, func([]byte) []byte { return sample })
	wantAfter(t, open(t, path, roomy), "a-1.0", "a-2.0 a-3.0 a-4.0")
}

func TestLogOfAnIdleRunSurvivesTheExpiryOfItsEvents(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.db")
	s := open(t, path, roomy)
	must(t, s.Append(numbered("a", 0, 1), t0.Add(48*time.Hour)))
	must(t, s.Log(numbered("a", 2, 2)))
	s.Close()
	wantAfter(t, open(t, path, roomy), "a-1.0", "a-2.0")
}

// A release that ignores the log may have run in between.
func TestOutdatedLogIsDropped(t *testing.T) {
	path := crashed(t)
	must(t, os.Rename(path+LogSuffix, path+".unknown"))
	s := open(t, path, roomy)
	must(t, s.Append(numbered("b", 0, 1), t0))
	s.Close()
	must(t, os.Rename(path+".unknown", path+LogSuffix))
	wantAfter(t, open(t, path, roomy), "a-1.0", "b-0.0 b-1.0")
}
