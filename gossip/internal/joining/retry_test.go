package joining

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"
)

func TestJoinWait(t *testing.T) {
	conflict := &SeedError{Seed: "s", Err: fmt.Errorf("%w: held", ErrNameConflict)}
	for _, tc := range []struct {
		attempt int
		err     error
		want    time.Duration
	}{
		{1, errors.ErrUnsupported, 500 * time.Millisecond},
		{2, errors.ErrUnsupported, time.Second},
		{7, errors.ErrUnsupported, 30 * time.Second},
		{math.MaxInt, errors.ErrUnsupported, 30 * time.Second},
		{1, conflict, 500 * time.Millisecond},
		{7, errors.Join(errors.ErrUnsupported, conflict), 2 * time.Second},
	} {
		if got := joinWait(tc.attempt, tc.err); got != tc.want {
			t.Errorf("attempt %d after %v: %v, want %v", tc.attempt, tc.err, got, tc.want)
		}
	}
}
