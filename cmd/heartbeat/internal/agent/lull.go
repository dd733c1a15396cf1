package agent

import (
	"context"
	"iter"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/membership"
)

// In a large cluster, a start, a mass failure or a healing changes the view for seconds. All agents would save in its
// midst, and take the CPU time that their detectors need then. So a save that no request waits for waits for a lull.
const (
	smallCluster     = 32 // members; it waits for nothing
	lullPerMember    = 15 * time.Millisecond
	longestLull      = 2 * time.Second
	maxWaitsForALull = 8
)

// untilLull waits until a moment has passed without a change of the view or a suspect, but at most maxWaitsForALull
// such moments. Before each further wait, it yields the number of waits so far.
func untilLull(ctx context.Context, current func() *membership.View) iter.Seq[int] {
	return func(yield func(int) bool) {
		for waits := 1; ; waits++ {
			before := current()
			lull := min(time.Duration(before.Len()-smallCluster)*lullPerMember, longestLull)
			if lull <= 0 || !wait.For(ctx, lull) {
				return
			}
			view := current()
			calm := view.Version() == before.Version() && view.Count(membership.Suspect) == 0
			if calm || waits == maxWaitsForALull || !yield(waits) {
				return
			}
		}
	}
}
