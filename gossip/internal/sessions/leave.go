package sessions

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/sessions/session"
)

// flushTime bounds the wait for a shard's second replica, which may be down.
const flushTime = time.Second

// Leave refuses further opens with that error. It waits until the replicas have this node's changes and its copies of
// absent owners (rule 3), because its disk may never return. It fails if ctx ends while no replica has some shard.
func (k *Manager) Leave(ctx context.Context, refusal error) error {
	k.mu.Lock()
	began := time.Now()
	k.look()
	k.refusal, k.tellAt = refusal, began
	k.copies.Leave()
	k.placeReplicas()
	k.telling.Reconfirm(began)
	k.mu.Unlock()
	k.worker.Nudge()
	for {
		stranded, incomplete := k.leaveProgress()
		if stranded == 0 && (!incomplete || time.Since(began) > flushTime) {
			return nil
		}
		if wait.For(ctx, 20*time.Millisecond) {
			continue
		}
		if stranded == 0 {
			return nil
		}
		return fmt.Errorf("no other member confirmed %d session shards in time, so their sessions may never be "+
			"released; start this node again with its data directory", stranded)
	}
}

// leaveProgress counts the shards that no replica has confirmed, and reports whether any confirmation is missing.
func (k *Manager) leaveProgress() (stranded int, incomplete bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.look()
	stranded, incomplete = k.copies.Unforwarded(k.holders)
	stranded += k.telling.Stranded(k.own)
	incomplete = incomplete || k.copies.Depositing(k.holders)
	return stranded, incomplete || k.own.HasDirty() || k.telling.Unconfirmed()
}

// noteLeaving records whether the sender of a message is leaving.
func (k *Manager) noteLeaving(from string, flags session.Flags) {
	if flags&session.FlagLeaving == 0 {
		delete(k.leavers, from)
	} else if k.keepers.Up(from) && !k.leaves(from) {
		k.leavers[from] = k.node.Process(from)
		k.placeReplicas()
	}
}

func (k *Manager) leaves(name string) bool {
	process, found := k.leavers[name]
	return found && process == k.node.Process(name)
}

// placeReplicas chooses the members that get this node's shards and copies. A node that leaves cannot repair anything
// later, so it does not count on members that leave at the same time.
func (k *Manager) placeReplicas() {
	maps.DeleteFunc(k.leavers, func(name string, _ uint32) bool { return !k.keepers.Up(name) })
	k.holders = k.keepers
	if k.refusal != nil {
		k.holders = k.keepers.With(slices.DeleteFunc(slices.Clone(k.peers.Up), func(name string) bool {
			return name == k.self || k.leaves(name)
		}))
	}
	if k.telling.Choose(k.holders) {
		k.tellAt = sooner(k.tellAt, time.Now())
	}
}
