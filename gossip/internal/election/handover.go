package election

import (
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/election/lead"
)

// HandOver prepares the node to stop. It acquires no more leads, asks its leaders to hand over wherever another
// candidate can take over, and waits until the voters have the releases or ctx ends. It returns the leads that it has
// asked for and that are still held.
//
// A lead without a successor and a running job stay, because their holders can resume them after a restart.
func (k *Manager) HandOver(ctx context.Context) (unreleased []string) {
	k.mu.Lock()
	k.stopping = true
	leads := slices.ContainsFunc(k.wants, func(w *Want) bool { return w.held.Number != 0 })
	k.mu.Unlock()
	if !leads {
		return nil
	}
	list := k.List(ctx)
	asked := map[uint64]string{}
	k.mu.Lock()
	for _, w := range k.wants {
		i := slices.IndexFunc(list.Answers, func(a lead.Answer) bool { return a.Lead == w.lease.Lead })
		if w.held.Number != 0 && i >= 0 && list.Decided && hasSuccessor(list.Answers[i], k.cfg.Name) {
			w.ask("", "the agent is stopping")
			asked[w.held.Number] = w.lease.Lead
		}
	}
	k.mu.Unlock()
	for {
		unreleased = nil
		k.mu.Lock()
		for number, name := range asked {
			if slices.ContainsFunc(k.wants, func(w *Want) bool { return w.held.Number == number }) ||
				slices.ContainsFunc(k.givings, func(g giving) bool { return g.claim.Number == number }) {
				unreleased = append(unreleased, name)
			}
		}
		k.mu.Unlock()
		if slices.Sort(unreleased); len(unreleased) == 0 || !wait.For(ctx, 20*time.Millisecond) {
			return unreleased
		}
	}
}

func hasSuccessor(a lead.Answer, self string) bool {
	if a.Record != nil && a.Record.Run.Term != 0 {
		return false
	}
	set := eligible(a)
	return slices.ContainsFunc(a.Waiting, func(node string) bool {
		return node != self && (len(set) == 0 || slices.Contains(set, node))
	})
}
