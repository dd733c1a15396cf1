package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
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

// The member has failed by the time that the watch handles an earlier event about it.
func TestWatchPrintsTheStateThatTheFilterDropped(t *testing.T) {
	agent := quietAgent()
	var failed atomic.Bool
	alive := sampleView().Members[4]
	agent["GET /v1/members"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		view := sampleView()
		if view.Members = []httpapi.Member{alive}; failed.Load() {
			if view.Members[0].State = "failed"; r.URL.Query().Has("state") {
				view.Members = nil
			}
		}
		fakeAgent{"GET /v1/members": view}.ServeHTTP(w, r)
	})
	agent["GET /v1/events"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		failed.Store(true)
		event, _ := json.Marshal(httpapi.Event{ID: "0badcafe-10", Kind: "updated", Member: &alive})
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, "id: 0badcafe-10\ndata: %s\n\n", event)
	})
	got := heartbeat(t, "--address "+agent.start(t)+" members --watch --state alive")
	if lines := strings.Split(strings.TrimSpace(got.stdout), "\n"); len(lines) != 3 || !strings.Contains(lines[2], "failed") {
		t.Errorf("want a header, an alive member and its failure, got %+v", got)
	}
}
