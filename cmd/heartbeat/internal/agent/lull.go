package agent

import (
	"context"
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

// awaitLull waits until a moment has passed without a change of the view or a suspect, but at most maxWaitsForALull
// such moments.
func awaitLull(ctx context.Context, current func() *membership.View) {
	for range maxWaitsForALull {
		before := current()
		lull := min(time.Duration(before.Len()-smallCluster)*lullPerMember, longestLull)
		if lull <= 0 || !wait.For(ctx, lull) {
			return
		}
		if view := current(); view.Version() == before.Version() && view.Count(membership.Suspect) == 0 {
			return
		}
	}
}
