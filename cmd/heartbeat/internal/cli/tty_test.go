package cli

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/creack/pty"
)

// terminalSession is a program on a terminal of its own.
type terminalSession struct {
	t    *testing.T
	tty  *os.File
	mu   sync.Mutex
	text strings.Builder // guarded by mu; all that it has written
	seen int             // guarded by mu; how much of it was waited for
	done chan error
}

// onTerminal starts a program on a terminal of 80 columns. It is killed when the
// test ends.
func onTerminal(t *testing.T, cmd *exec.Cmd) *terminalSession {
	t.Helper()
	tty, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 24, Cols: 80})
	if err != nil {
		t.Fatal(err)
	}
	s := &terminalSession{t: t, tty: tty, done: make(chan error, 1)}
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		buf := make([]byte, 4096)
		for {
			n, err := tty.Read(buf) // fails once nobody has the other side open
			s.mu.Lock()
			s.text.Write(buf[:n])
			s.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	go func() { s.done <- cmd.Wait() }()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = tty.Close()
		<-copied
	})
	return s
}

// keys types.
func (s *terminalSession) keys(text string) {
	s.t.Helper()
	if _, err := s.tty.WriteString(text); err != nil {
		s.t.Fatal(err)
	}
}

// waitFor waits until the program has written what matches, after what was waited
// for before, and returns all up to there.
func (s *terminalSession) waitFor(pattern string) string {
	s.t.Helper()
	re := regexp.MustCompile(pattern)
	deadline := time.Now().Add(scriptPatience)
	for {
		s.mu.Lock()
		fresh := s.text.String()[s.seen:]
		at := re.FindStringIndex(fresh)
		if at != nil {
			s.seen += at[1]
		}
		s.mu.Unlock()
		if at != nil {
			return fresh[:at[1]]
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%q did not come within %v; there was\n%q", pattern, scriptPatience, fresh)
		}
		<-time.After(10 * time.Millisecond)
	}
}

// ended waits for the program's end.
func (s *terminalSession) ended() error {
	s.t.Helper()
	select {
	case err := <-s.done:
		return err
	case <-time.After(scriptPatience):
		s.t.Fatalf("it does not end; it wrote\n%q", s.text.String())
		return nil
	}
}

// Errors and notes break between words, as answers do.
func TestMessagesOnATerminal(t *testing.T) {
	agent := sampleAgent()
	view := sampleView()
	view.AddressProblem = "the others cannot reach this node at 10.0.0.5:7946, which it tells everybody"
	agent["GET /v1/members"] = view
	for line, want := range map[string]string{
		"members": "note: n1: the others cannot reach this node at 10.0.0.5:7946, which it tells\r\n    everybody\r\n",
		"simulate run crash --watch --engine netns": "heartbeat: --watch requires the virtual engine: remove --engine netns, or\r\n" +
			"    watch its agents with `heartbeat ui`\r\n",
	} {
		cmd := exec.Command("heartbeat", strings.Fields(line)...)
		cmd.Env = append(os.Environ(), "HEARTBEAT_ADDRESS="+agent.start(t), "TERM=xterm")
		onTerminal(t, cmd).waitFor(regexp.QuoteMeta(want))
	}
}
