package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// With --no-open the address is printed, and no browser gets to know it.
func TestWatchWithoutABrowser(t *testing.T) {
	temp := t.TempDir()
	cmd := exec.Command("heartbeat", simulateName, "run", "crash", "--watch", "--no-open")
	cmd.Env = append(os.Environ(), "DISPLAY=:none", "PATH="+t.TempDir(), "TMPDIR="+temp)
	s := onTerminal(t, cmd)
	shown := s.waitFor("the simulation starts when you open the page")
	if !strings.HasPrefix(shown, "http://127.0.0.1:") || strings.Contains(shown, "browser") {
		t.Errorf("it says %q", shown)
	}
	s.keys("\x03")
	_ = s.ended() // no run was finished
}
