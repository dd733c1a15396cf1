//go:build unix

package agent

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// reader reads the log of a child through a named pipe.
type reader struct {
	t    *testing.T
	path string
	pipe *os.File
	done chan struct{}
}

// open begins to read into log.
func (r *reader) open(log io.Writer) {
	r.t.Helper()
	pipe, err := os.OpenFile(r.path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	r.pipe, r.done = pipe, make(chan struct{})
	go func() {
		defer close(r.done)
		_, _ = io.Copy(log, pipe) // ends when the pipe is closed, on whichever side
	}()
}

func (r *reader) close() {
	_ = r.pipe.Close()
	<-r.done
}

// An agent whose log nobody reads any more runs on, logs again to whoever comes
// next, and says goodbye.
func TestTheReaderOfTheLogGoesAway(t *testing.T) {
	a := begin(t, "a")
	r := &reader{t: t, path: filepath.Join(t.TempDir(), "log")}
	if err := syscall.Mkfifo(r.path, 0o600); err != nil {
		t.Fatal(err)
	}
	b := spawn(t, childFile("b", reservedPort(t)+"cluster: {seeds: [\""+a.gossip+"\"]}"), func(cmd *exec.Cmd) {
		// Opening a FIFO for writing needs a reader, but reading one without a writer returns EOF at once.
		// An idle reader holds the FIFO open until the writer exists.
		idle, err := os.OpenFile(r.path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer idle.Close()
		end, err := os.OpenFile(r.path, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = end.Close() })
		r.open(cmd.Stderr)
		cmd.Stderr, cmd.Stdout = end, end
	})
	waitState(t, a.api, "b", "alive")
	const line = "reloaded the configuration" // after each SIGHUP
	eventually(t, func() string {
		r.close()
		b.signal(t, syscall.SIGHUP)
		if err := b.api.Health(t.Context()); err != nil {
			t.Fatalf("the agent does not answer: %v", err)
		}
		read := strings.Count(b.log.String(), line)
		r.open(b.log)
		b.signal(t, syscall.SIGHUP)
		eventually(t, func() string {
			if strings.Count(b.log.String(), line) == read {
				return "the agent does not log to a new reader"
			}
			return ""
		})
		if b.log.find("lines of the log were lost: write /dev/stderr: broken pipe") == nil {
			return "the log does not say what it has lost"
		}
		return ""
	})
	r.close()
	b.signal(t, syscall.SIGTERM)
	if status := b.exit(t); status != 0 {
		t.Errorf("exit status %d, want 0", status)
	}
	waitState(t, a.api, "b", "left")
}
