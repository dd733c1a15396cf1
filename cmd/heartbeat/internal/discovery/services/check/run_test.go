//go:build unix

package check

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

func sh(script string, timeout time.Duration) Check {
	return Check{Run: []string{"/bin/sh", "-c", script}, Timeout: timeout}
}

func numbered(first, last int) (lines string) {
	for n := first; n <= last; n++ {
		lines += fmt.Sprintf("%063d\n", n)
	}
	return lines
}

func TestRun(t *testing.T) {
	for script, want := range map[string]health.Outcome{
		"exit 0": {Text: "exit 0"},
		"echo; echo '  DISK OK - 10% | /=10'; echo more": {Text: "exit 0", Detail: "DISK OK - 10% | /=10\nmore"},
		"echo careful >&2; exit 1":                       {Grade: health.Warning, Text: "exit 1", Detail: "careful"},
		"printf 'a\\033[31mb\\377'; exit 2":              {Grade: health.Failing, Text: "exit 2", Detail: "a\ufffd[31mb\ufffd"},
		"echo 'token=a|b c'":                             {Text: "exit 0", Detail: "token=[redacted] c"},
		"seq -f %063g 99; echo end":                      {Text: "exit 0", Detail: numbered(37, 99) + "end"},
		"exit 77":                                        {Grade: health.Failing, Text: "exit 77"},
		"kill -9 $$":                                     {Grade: health.Failing, Text: "terminated by signal: killed"},
		"echo x; sleep 9":                                {Grade: health.Failing, Text: "timed out after 700ms", Detail: "x"},
		"yes":                                            {Grade: health.Failing, Text: "output exceeds 64 kB"},
		"trap '' TERM PIPE; while :; do echo xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx; done 2>/dev/null": {Grade: health.Failing, Text: "output exceeds 64 kB"},
		"sleep 9 & exit 0": {Text: "exit 0"}, // and keeps the output open
	} {
		timeout := time.Minute // only the case that is about the timeout may race with it
		if strings.HasPrefix(want.Text, "timed out") {
			timeout = 700 * time.Millisecond
		}
		begin := time.Now()
		if diff := cmp.Diff(want, sh(script, timeout).Look(t.Context())); diff != "" {
			t.Errorf("%s (-want +got):\n%s", script, diff)
		}
		if took := time.Since(begin); took > 5*time.Second {
			t.Errorf("%s took %v", script, took)
		}
	}
	for program, want := range map[string]string{
		"no-such-program-anywhere": "program not found", t.TempDir(): "permission denied", "/no/such/file": "no such file or directory",
	} {
		if found := (Check{Run: []string{program}, Timeout: time.Second}).Look(t.Context()); found.Grade != health.Failing || found.Text != want {
			t.Errorf("%s: %+v, want %s", program, found, want)
		}
	}
}

// Nothing outlives a run: neither what hangs nor what went into the background.
func TestRunLeavesNothing(t *testing.T) {
	for _, script := range []string{"%; exit 0", "%; sleep 60", "trap '' TERM; %; while :; do sleep 1; done"} {
		file := filepath.Join(t.TempDir(), "held")
		// Each process of the run holds the pipe open.
		script = strings.Replace(script, "%", "for i in 1 2 3; do (trap '' TERM; sleep 60) & done", 1)
		if err := syscall.Mkfifo(file, 0o600); err != nil {
			t.Fatal(err)
		}
		reader, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		sh("exec 9>"+file+"; "+script, 300*time.Millisecond).Look(t.Context())
		// A pipe ends when nobody can write to it any more.
		if err := reader.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if n, err := reader.Read(make([]byte, 1)); n != 0 || os.IsTimeout(err) {
			t.Errorf("%s: something goes on: %v", script, err)
		}
	}
}
