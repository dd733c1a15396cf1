package sessions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/sessions/session"
)

// ErrNotReplicated is wrapped by the errors of Leave.
var ErrNotReplicated = errors.New("start this node again with its data directory")

// flushTime bounds the wait for a shard's second replica, which may be down.
const flushTime = time.Second

// Leave refuses further opens with that error. It waits until the replicas have this node's changes and its copies of
// absent owners (rule 3), because its disk may never return. It fails if ctx ends while no replica has some shard
// or revocation.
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
		incomplete, err := k.leaveProgress()
		if err == nil && (!incomplete || time.Since(began) > flushTime) {
			return nil
		}
		if !wait.For(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// expire ends the sessions whose TTL has passed, and returns when the next one is due. A node that leaves ends none,
// because it stops taking keepalives. Its next process or its replicas decide.
func (k *Manager) expire(now time.Time) time.Time {
	if k.refusal != nil {
		return time.Time{}
	}
	changes, next := k.own.Expire(now)
	k.happened(changes)
	return next
}

// leaveProgress reports whether any confirmation is missing. The error names the state that only this node has.
func (k *Manager) leaveProgress() (incomplete bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.look()
	shards, forwarding := k.copies.Unforwarded(k.holders)
	shards += k.telling.Stranded(k.own)
	if shards > 0 {
		return true, fmt.Errorf("no other member confirmed %d session shards in time, so their sessions may never be "+
			"released; %w", shards, ErrNotReplicated)
	}
	owners, depositing := k.copies.Undeposited(k.holders, k.old)
	if owners > 0 {
		return true, fmt.Errorf("no other member confirmed the list of released sessions in time, so a host that "+
			"returns may keep them open; %w", ErrNotReplicated)
	}
	replicating := k.own.HasDirty() || k.telling.Unconfirmed()
	return forwarding || depositing || replicating, nil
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
	maps.DeleteFunc(k.old, func(name string, _ bool) bool { return !k.keepers.Up(name) })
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
