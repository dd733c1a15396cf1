package tune

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestRoundTripsNearTheTimeoutAdviseTheProfile(t *testing.T) {
	for p90, advised := range map[time.Duration]bool{260 * time.Millisecond: false, 350 * time.Millisecond: true} {
		in := healthy()
		for i := range in.Members {
			in.Members[i].P90 = p90
		}
		if notes := fmt.Sprint(Advise(in).Notes); strings.Contains(notes, "profile: wan") != advised {
			t.Errorf("with round trips of %v, the notes are %s", p90, notes)
		}
	}
}
