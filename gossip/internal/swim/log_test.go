package swim

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
)

func TestLogBridge(t *testing.T) {
	expected := errors.New("as it should be")
	for _, tc := range []struct{ line, want string }{
		{"[WARN] memberlist: Refuting a suspect message (from: n3)", `{"level":"info","part":"engine","message":"this node was suspected, and announces that it is alive"}`},
		{"[WARN] memberlist: handler queue full", `{"level":"warn","part":"engine","message":"handler queue full"}`},
		{"[ERR] memberlist: Failed fallback TCP ping: timeout 1s: read tcp 10.0.0.7:7946: i/o timeout", ""},
		{"[ERR] memberlist: Push/Pull with n3 failed: dial tcp 10.0.0.7:7946: connect: connection refused", ""},
		{"[ERR] memberlist: Push/Pull with n3 failed: bad key", `{"level":"error","part":"engine","message":"Push/Pull with n3 failed: bad key"}`},
		{"[ERR] memberlist: Decrypt packet failed: bad key from=10.0.0.7:7946", `{"level":"error","part":"engine","from":"10.0.0.7:7946","message":"Decrypt packet failed: bad key"}`},
		{"[ERROR] memberlist: x", `{"level":"error","part":"engine","message":"x"}`},
		{"[INFO] memberlist: Suspect n2 has failed, no acks received", ""},
		{"[INFO] memberlist: Marking n2 as failed, suspect timeout reached (2 peer confirmations)", ""},
		{"[ERR] memberlist: Failed to send gossip to 10.0.0.7:7946: use of closed network connection", ""},
		{"[DEBUG] memberlist: hidden", ``},
		{"[WARN] memberlist: ignoring alive message for 'n1': " + expected.Error(), ``},
		{"no level", `{"level":"info","part":"engine","message":"no level"}`},
		{"", `{"level":"info","part":"engine"}`},
	} {
		var out bytes.Buffer
		log := NewLog(zerolog.New(&out).Level(zerolog.InfoLevel), expected)
		log.Print(tc.line)
		log.Close()
		log.Print("after the end")
		if got := strings.TrimSpace(out.String()); got != tc.want {
			t.Errorf("%q became\n%s, want\n%s", tc.line, got, tc.want)
		}
	}
}

func TestLogBridgeBoundsAFlood(t *testing.T) {
	var out bytes.Buffer
	now := time.Unix(0, 0)
	b := &logBridge{to: zerolog.New(&out), expected: "nothing", now: func() time.Time { return now }}
	for i := range 1000 {
		fmt.Fprintf(b, "[ERR] memberlist: bad packet %d", i)
	}
	if got := strings.Count(out.String(), "\n"); got != engineLines {
		t.Errorf("%d lines in a second, want %d", got, engineLines)
	}
	now = now.Add(time.Second)
	out.Reset()
	fmt.Fprint(b, "[ERR] memberlist: one more")
	if !strings.Contains(out.String(), fmt.Sprintf(`"suppressed":%d`, 1000-engineLines)) {
		t.Errorf("the flood is not mentioned: %s", out.String())
	}
}
