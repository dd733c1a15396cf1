package sessions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// An open or a close is acknowledged once it is on this node's disk and on one replica. It then survives both a power
// loss of all hosts and the loss of this one. The two waits overlap, and concurrent requests share a commit and a
// message. One broken disk or link must not stop the service, so after a short wait either copy suffices.

// ErrNotDurable means that a change is in effect, but only in this process.
var ErrNotDurable = errors.New("neither the disk nor another member has the change")

const (
	// bothTime is how long a request waits for both copies. It covers the repetition of one lost message.
	bothTime = 1500 * time.Millisecond
	// eitherTime is how long a request waits for the first copy.
	eitherTime = 5 * time.Second
	// shareTime is how long an awaited change waits for the next commit to begin, so that it shares that commit's
	// message. It keeps a slow disk from delaying the replicas.
	shareTime = 5 * time.Millisecond
)

var (
	errNoStore   = errors.New("this node does not save sessions")
	errDiskSlow  = errors.New("the disk does not respond")
	errNoReplica = errors.New("no other member is reachable")
	errNoConfirm = errors.New("no replica has confirmed it")
)

// replicaWait is a request that waits for one replica of each shard that it has changed.
type replicaWait struct {
	missing []session.Taken // the versions that no replica has confirmed
	result  chan error      // has room for the one result
}

// AwaitDurable waits until all earlier changes to these sessions would survive a crash. It fails with ErrNotDurable if
// only this process has them. A cluster of one without a store has no other place for them, and does not fail.
func (k *Manager) AwaitDurable(ctx context.Context, ids ...string) error {
	k.mu.Lock()
	if k.reviewDue(time.Now()) { // an idle worker does not follow the members
		k.updateView()
	}
	saving, diskErr := k.startCommit()
	w := k.startReplication(ids, saving != nil)
	memoryOnly := errors.Is(diskErr, errNoStore) && len(k.view.Up) == 1 && !k.view.CutOff
	k.mu.Unlock()
	defer k.endReplicaWait(w)
	if memoryOnly {
		return nil
	}

	// An error stands for a missing copy, and a channel is nil once it has delivered its result.
	var committed <-chan struct{}
	if saving != nil {
		committed, diskErr = saving.done, errDiskSlow
	}
	confirmed, replicaErr := w.result, errNoConfirm
	timer := time.NewTimer(bothTime)
	defer timer.Stop()
	for timeouts := 0; committed != nil || confirmed != nil; {
		select {
		case <-committed:
			committed, diskErr = nil, saving.err
		case replicaErr = <-confirmed:
			confirmed = nil
		case <-timer.C:
			timeouts++
			timer.Reset(eitherTime - bothTime)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		hasCopy := diskErr == nil || replicaErr == nil
		if timeouts == 2 || (timeouts == 1 && hasCopy) {
			break
		}
	}
	if diskErr == nil || replicaErr == nil {
		return nil
	}
	return fmt.Errorf("%w: %w, and %w", ErrNotDurable, diskErr, replicaErr)
}

// startCommit returns a commit that covers all changes so far, or why there will be none. It needs k.mu.
func (k *Manager) startCommit() (*commit, error) {
	// A full disk keeps its pause, because each retry rewrites the file.
	if _, err := k.storeStatus(); err != nil {
		return nil, err
	}
	s := k.store.Load()
	if s == nil {
		return nil, errNoStore
	}
	return s.commitNow(), nil
}

// startReplication has the shards of these sessions sent and confirmed without the usual delay. It needs k.mu.
func (k *Manager) startReplication(ids []string, withCommit bool) *replicaWait {
	w := &replicaWait{missing: k.own.Versions(ids), result: make(chan error, 1)}
	r := &k.replication
	if r.resolve(w) {
		return w
	}
	r.waits = append(r.waits, w)
	due := time.Now()
	if withCommit {
		due = due.Add(shareTime)
	}
	k.promptBy(due)
	return w
}

func (k *Manager) endReplicaWait(w *replicaWait) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.replication.waits = slices.DeleteFunc(k.replication.waits, func(other *replicaWait) bool { return other == w })
}

// promptBy sets the latest time for a batch that a request waits for. It needs k.mu.
func (k *Manager) promptBy(due time.Time) {
	if r := &k.replication; r.prompt.IsZero() || due.Before(r.prompt) {
		r.prompt = due
		k.worker.WakeUp()
	}
}

// resolveWaits ends the waits that have their result.
func (r *replication) resolveWaits() { r.waits = slices.DeleteFunc(r.waits, r.resolve) }

// resolve delivers the result of a wait, and reports whether it has one.
func (r *replication) resolve(w *replicaWait) bool {
	for ; len(w.missing) > 0; w.missing = w.missing[1:] {
		switch shard := w.missing[0]; {
		case !r.sender.HasReplica(shard.Page):
			w.result <- errNoReplica
			return true
		case r.sender.Confirmed(shard.Page) < shard.Version:
			return false
		}
	}
	w.result <- nil
	return true
}
