package sessions

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/wait"
)

// flushTime bounds the wait for replicas, which confirm after collect unless they are down.
const flushTime = time.Second

// Leave refuses further opens with that error, and waits until the replicas have confirmed all changes. A node that has
// left cannot replicate, and its disk may be failing or never return.
func (k *Manager) Leave(ctx context.Context, refusal error) {
	k.mu.Lock()
	k.look()
	k.refusal, k.tellAt = refusal, time.Now()
	k.mu.Unlock()
	k.worker.Nudge()
	ctx, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	for k.unreplicated() {
		if !wait.For(ctx, 10*time.Millisecond) {
			return
		}
	}
}

func (k *Manager) unreplicated() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.HasDirty() || k.telling.Unconfirmed()
}
