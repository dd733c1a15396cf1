package boards

import (
	"context"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// maxQuestions bounds the members that one Await asks in a gossip round.
const maxQuestions = 256

// Await waits until every member that is up and understands boards has what this node has posted so far. When ctx ends first it returns the names of those that have
// not said so, sorted, with an error.
func (k *Replicator) Await(ctx context.Context) (silent []string, err error) {
	k.expectAnswers(1)
	defer k.expectAnswers(-1)
	write := k.flush()
	for asked := false; ; {
		written, lacking := k.lackedBy(write)
		if written && len(lacking) == 0 {
			return nil, nil
		}
		if written && asked { // else gossip is on its way
			k.askWhetherTheyHave(lacking)
		}
		rounds := 1
		if written && !asked {
			asked, rounds = true, 3
		}
		select {
		case <-ctx.Done():
			for _, m := range lacking {
				silent = append(silent, m.Name)
			}
			return silent, fmt.Errorf("%d members have not acknowledged this node's gossiped state: %w", len(silent), context.Cause(ctx))
		case <-time.After(time.Duration(rounds) * k.cfg.GossipInterval):
		}
	}
}

// expectAnswers counts who waits for what members say of this node's board.
func (k *Replicator) expectAnswers(more int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.awaiting += more; k.awaiting == 0 {
		k.confirmed = nil
	} else if k.confirmed == nil {
		k.confirmed = make(map[string]uint32)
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
