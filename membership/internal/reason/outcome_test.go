package reason

import (
	"strings"
	"testing"
	"time"
)

// `heartbeat tune` classifies stored events by these words.
func TestWordsThatTuneReads(t *testing.T) {
	for want, r := range map[string]interface{ String() string }{
		"nobody has accused it for 1m0s ": Passed{time.Minute},
		"this node may be cut off":        Unheard{},
		"but it answered only":            Unreliable{Accusers: []string{"n1"}},
		" and not refuted for ":           GivenUp{Accusers: []string{"n1"}},
		"memberlist declared it failed":   GivenUp{},
		"but the process does not reply":  GivenUp{Stalled: true},
	} {
		if !strings.Contains(r.String(), want) {
			t.Errorf("%q lacks %q", r, want)
		}
	}
}
