package cli

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestTimeoutOnAHungAgent(t *testing.T) {
	hung, err := net.Listen("tcp", "127.0.0.1:0") // never accepts
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	for line, code := range map[string]int{
		"members": exitUnreachable, "tags set a=1": exitUnreachable, "leads": exitUnreachable, "health": exitFailed,
	} {
		r := heartbeat(t, line+" --timeout 50ms --address "+hung.Addr().String())
		if r.code != code || !strings.Contains(r.stderr, "it may be paused") {
			t.Errorf("%s: got exit code %d and %q, want %d and advice for a hung agent", line, r.code, r.stderr, code)
		}
	}
}

// A survey waits for silent members, which can take longer than the timeout.
func TestTimeoutOnABusyAgent(t *testing.T) {
	busy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			<-r.Context().Done()
		}
		httpapi.WriteJSON(w, httpapi.Health{})
	}))
	defer busy.Close()
	r := heartbeat(t, "status --timeout 2s --address "+busy.Listener.Addr().String())
	if r.code != exitFailed || !strings.Contains(r.stderr, "the agent is running") {
		t.Errorf("got exit code %d and %q", r.code, r.stderr)
	}
}
