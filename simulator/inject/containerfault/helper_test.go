package containerfault

import (
	"testing"
	"time"
)

// A helper that joins after a restart must keep to the periods and the end of the others.
func TestPeriodOfALateHelper(t *testing.T) {
	const s = time.Second
	flap := Flap{On: 8 * s, Off: 12 * s}
	for _, c := range []struct {
		flap          Flap
		elapsed, want time.Duration
	}{
		{Flap{}, 0, 45 * s}, {Flap{}, 30 * s, 15 * s}, {Flap{}, 45 * s, 0}, {Flap{}, 50 * s, 0},
		{flap, 0, 8 * s}, {flap, 23 * s, 5 * s}, {flap, 28 * s, 0}, {flap, 41 * s, 4 * s},
	} {
		var got time.Duration
		for _, f := range (order{Request: Request{TTL: 45 * s, Flap: c.flap}, Peers: unusedAddresses}).period(c.elapsed) {
			got = f.TTL
		}
		if got != c.want {
			t.Errorf("%+v: the fault lasts %v", c, got)
		}
	}
}
