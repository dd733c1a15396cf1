package sessions

import (
	"slices"

	"heartbeat/gossip/internal/sessions/session"
)

// maxRuns bounds header.Runs, which every commit writes.
const maxRuns = 32

// beginRun adds the run of the last commit to the store's history.
func (h *header) beginRun() {
	if h.Table.Run != 0 {
		h.Runs = append(h.Runs, h.Table)
	}
	if over := len(h.Runs) - maxRuns; over > 0 {
		h.Covers, h.Runs = h.Runs[over-1], h.Runs[over:]
	}
}

// includes returns the position up to which the store supersedes copies from a run. A replica may have the only copy
// of later changes, however much time has passed: the disk was failing then, or has been replaced.
func (h *header) includes(run uint64) session.Position {
	if i := slices.IndexFunc(h.Runs, func(p session.Position) bool { return p.Run == run }); i >= 0 {
		return h.Runs[i]
	}
	return h.Covers
}
