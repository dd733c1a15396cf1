package boards

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// maxQuestions bounds the members that one Await asks in a gossip round.
const maxQuestions = 256

// gossipHeadStart is for how many rounds Await leaves a write to gossip if it cannot send it to each member. A question
// that comes too early costs two copies of the whole board.
const gossipHeadStart = 3

// Await waits until every member that is up and understands boards has what this node has posted so far. When ctx ends
// first, it returns an error and the sorted names of the members that have not confirmed that.
func (k *Replicator) Await(ctx context.Context) (silent []string, err error) {
	progress, done := k.watchProgress()
	defer done()
	write := k.flush()
	var askAt time.Time // zero until the write has happened
	for {
		written, lacking := k.lackedBy(write)
		if written && len(lacking) == 0 {
			return nil, nil
		}
		pause := k.cfg.GossipInterval
		if written {
			if askAt.IsZero() {
				askAt = k.deliverLatest(lacking)
			}
			if !time.Now().Before(askAt) {
				k.askWhetherTheyHave(lacking)
				askAt = time.Now().Add(k.cfg.GossipInterval)
			}
			pause = time.Until(askAt)
		}
		wait.Unless(ctx, progress, pause)
		if ctx.Err() != nil {
			for _, m := range lacking {
				silent = append(silent, m.Name)
			}
			return silent, fmt.Errorf("%d members have not acknowledged this node's gossiped state: %w",
				len(silent), context.Cause(ctx))
		}
	}
}

// deliverLatest sends the latest write to the members if it is recent and costs no more than the questions do. It
// returns when they should have it.
func (k *Replicator) deliverLatest(members []membership.Member) time.Time {
	k.mu.Lock()
	latest, gossiped := owned{k.cfg.Name, k.latest}, k.wroteAt.Add(gossipHeadStart*k.cfg.GossipInterval)
	k.mu.Unlock()
	if time.Now().After(gossiped) || len(members) > maxQuestions || k.congested() {
		return gossiped
	}
	if message, err := latest.encode(); err != nil || len(message) > cmp.Or(k.cfg.MaxSmall, k.cfg.MaxMessage) {
		return gossiped
	}
	for _, m := range members {
		k.node.SendMessage(m, latest.message(), nil)
	}
	return time.Now()
}

// watchProgress records what members confirm of this node's board, until done is called. The channel is signaled after
// each write and confirmation.
func (k *Replicator) watchProgress() (progress <-chan struct{}, done func()) {
	signal := make(chan struct{}, 1)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.awaiting = append(k.awaiting, signal)
	if k.confirmed == nil {
		k.confirmed = make(map[string]uint32)
	}
	return signal, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.awaiting = slices.DeleteFunc(k.awaiting, func(other chan struct{}) bool { return other == signal })
		if len(k.awaiting) == 0 {
			k.confirmed = nil
		}
	}
}

func (k *Replicator) signalProgressLocked() {
	for _, signal := range k.awaiting {
		wait.Signal(signal)
	}
}

// flush returns the number of the write that has all that was posted so far, and hastens it.
func (k *Replicator) flush() uint64 {
	defer k.worker.Nudge()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.own.Flush()
	return k.writes + uint64(min(k.own.Waiting(), 1))
}

// lackedBy reports whether a write has happened, and returns the members that have confirmed neither it nor a later
// one. Waiting for the latest would never end beside an entry that keeps changing.
func (k *Replicator) lackedBy(write uint64) (written bool, lacking []membership.Member) {
	others := slices.DeleteFunc(k.node.Others(), func(m membership.Member) bool { return !k.node.Understands(m.Addr) })
	k.mu.Lock()
	defer k.mu.Unlock()
	written = k.writes >= write || k.own.Waiting() == 0
	sum := k.store.SumOf(k.cfg.Name)
	if sum == 0 && written {
		return true, nil
	}
	if !written {
		return false, others
	}
	recent, ring := map[uint32]bool{sum: true}, uint64(len(k.sums))
	for w := k.writes; w >= max(write, 1) && k.writes-w < ring; w-- {
		recent[k.sums[w%ring]] = true
	}
	return true, slices.DeleteFunc(others, func(m membership.Member) bool { return recent[k.confirmed[m.Name]] })
}

// askWhetherTheyHave asks members for what they have of this node's board.
func (k *Replicator) askWhetherTheyHave(members []membership.Member) {
	question := k.question(wire.WantListed)
	for _, m := range members[:min(len(members), maxQuestions)] {
		k.node.ExpectAnswer(m.Name)
		k.node.SendMessage(m, question, nil)
	}
}
