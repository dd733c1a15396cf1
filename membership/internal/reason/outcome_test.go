package reason

import (
	"fmt"
	"testing"
	"time"
)

// Stored events hold these codes, and `heartbeat tune` reads them.
func TestCausesAreStable(t *testing.T) {
	for _, tc := range []struct {
		reason Reason
		want   string
	}{
		{Verdict{}, "quorum map[evidence:silent]"},
		{Verdict{Refused: true, Stalled: true}, "quorum map[evidence:refused]"},
		{Verdict{Stalled: true}, "quorum map[evidence:stalled]"},
		{GivenUp{}, "suspicion_timeout map[evidence:silent]"},
		{GivenUp{Stalled: true}, "suspicion_timeout map[evidence:stalled]"},
		{Unheard{}, "cut_off map[]"},
		{Unreliable{}, "unreliable map[]"},
		{NotReturned, "record map[]"},
		{Passed{Took: time.Minute}, "probation_passed map[duration:1m0s]"},
		{Joined, " map[]"},
	} {
		if code, args := Cause(tc.reason); fmt.Sprint(code, " ", args) != tc.want {
			t.Errorf("%#v has the cause %q %v, want %s", tc.reason, code, args, tc.want)
		}
	}
}
