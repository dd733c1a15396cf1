package cli

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

// quietAgent has no events to tell.
func quietAgent() fakeAgent {
	agent := sampleAgent()
	agent["GET /healthz"] = httpapi.Health{}
	agent["GET /v1/events"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		_ = http.NewResponseController(w).Flush() // the test would see that nothing comes
		<-r.Context().Done()
	})
	return agent
}

// Who came too late for the events learns how to see them.
func TestEventsOnATerminal(t *testing.T) {
	address := quietAgent().start(t)
	cmd := exec.Command("sh", "-c", "heartbeat events; echo code $?")
	cmd.Env = append(os.Environ(), "HEARTBEAT_ADDRESS="+address, "TERM=xterm")
	s := onTerminal(t, cmd)
	s.waitFor("note: waiting for new events; --since 1h shows past ones\r\n")
	s.keys("\x03")
	_ = s.ended() // the shell may have got the signal, too
	for _, line := range []string{"events --last 9", "events"} {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		var stderr bytes.Buffer
		Run(ctx, append([]string{"heartbeat", "--address", address}, strings.Fields(line)...), nil, new(bytes.Buffer), &stderr)
		cancel()
		if strings.Contains(stderr.String(), "note") {
			t.Errorf("%s: a program is told %q", line, &stderr)
		}
	}
}

// A watch on a terminal says who is up, ends with q, and gives the terminal back.
func TestWatchOnATerminal(t *testing.T) {
	agent := quietAgent()
	cmd := exec.Command("sh", "-c", "before=$(stty -g); heartbeat members --watch; echo code $?; [ $(stty -g) = $before ] && echo as before")
	cmd.Env = append(os.Environ(), "HEARTBEAT_ADDRESS="+agent.start(t), "TERM=xterm")
	s := onTerminal(t, cmd)
	shown := s.waitFor(`n1 \(connected\) at \d\d:\d\d:\d\d: 2 alive, 1 suspect, 1 failed, 1 left; q ends`)
	if strings.Contains(shown, "of 5 members") {
		t.Errorf("all members are shown: %q", shown)
	}
	s.keys("x")
	s.waitFor("1 left; q ends") // another key does nothing
	s.keys("q")
	s.waitFor("code 0\r\nas before")
	if err := s.ended(); err != nil {
		t.Error(err)
	}
}
