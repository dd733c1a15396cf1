package sessions

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/wait"
)

// The smaller side of a partition can declare one member failed long before it misses the others, and the grace can
// end in between. So a node confirms its majority by probes when an owner's sessions fall due.

// confirmationLasts is also the pause after a check that has failed.
const confirmationLasts = time.Second

type majorityCheck struct {
	confirm   func() bool // Config.ConfirmMajority
	running   bool
	confirmed time.Time
}

// mayRelease reports whether this node may release other nodes' sessions.
func (k *Manager) mayRelease(now time.Time) bool {
	return k.seesMajority() && !k.needsConfirmation(now)
}

func (k *Manager) seesMajority() bool { return !k.copies.CatchesUp() && !k.view.Doubtful }

func (k *Manager) needsConfirmation(now time.Time) bool {
	return k.majority.confirm != nil && now.Sub(k.majority.confirmed) > confirmationLasts && k.copies.Due(now)
}

// checkMajority starts a check if a release waits for nothing else.
func (k *Manager) checkMajority(now time.Time) {
	if k.majority.running || !k.seesMajority() || !k.needsConfirmation(now) {
		return
	}
	k.majority.running = k.node.Go(func(ctx context.Context) {
		var confirmed time.Time
		if k.majority.confirm() {
			confirmed = time.Now()
		} else {
			wait.For(ctx, confirmationLasts)
		}
		k.mu.Lock()
		defer k.unlock()
		k.majority.running, k.majority.confirmed = false, confirmed
	})
}
