package cli

import (
	"net"
	"strings"
	"testing"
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
