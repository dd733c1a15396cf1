package election

import (
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/election/lead"
)

// HandOver prepares the node to stop. It withdraws its candidates, asks its leaders to hand over wherever another
// candidate can take over, and waits until the voters have the releases or ctx ends. A Raft leader then passes that
// role on. HandOver returns the leads that it has asked for and that are still held.
//
// A lead without a successor and a running job stay, because their holders can resume them after a restart.
func (k *Manager) HandOver(ctx context.Context) (unreleased []string) {
	k.stopCandidates()
	unreleased = k.awaitReleases(ctx, k.askLeaders(ctx))
	k.resign(ctx)
	return unreleased
}

// awaitReleases waits until the voters have all releases. It returns the leads in asked that are still held.
func (k *Manager) awaitReleases(ctx context.Context, asked map[uint64]string) (unreleased []string) {
	for {
		unreleased = nil
		k.mu.Lock()
		for number, name := range asked {
			if slices.ContainsFunc(k.wants, func(w *Want) bool { return w.held.Number == number }) ||
				slices.ContainsFunc(k.givings, func(g giving) bool { return g.claim.Number == number }) {
				unreleased = append(unreleased, name)
			}
		}
		done := len(unreleased) == 0 && !k.awaitsVoters()
		k.mu.Unlock()
		if done || !wait.For(ctx, 20*time.Millisecond) {
			slices.Sort(unreleased)
			return unreleased
		}
	}
}

// stopCandidates withdraws every attempt that waits for a lead, and prevents new ones.
func (k *Manager) stopCandidates() {
	defer k.worker.Nudge()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stopping = true
	for _, w := range k.wants {
		if !w.lease.Waiting() {
			continue
		}
		c := w.lease.Give("")
		c.End = lead.Released
		if w.opts.Fence {
			c.End = lead.Unfenced
		}
		k.withdraw(c)
		k.give(k.now(), c, 0)
	}
}

// askLeaders asks the leaders that have a successor to hand over. It returns their leads, by attempt.
func (k *Manager) askLeaders(ctx context.Context) map[uint64]string {
	k.mu.Lock()
	leads := slices.ContainsFunc(k.wants, func(w *Want) bool { return w.held.Number != 0 })
	k.mu.Unlock()
	if !leads {
		return nil
	}
	list, ok := k.awaitMajority(ctx)
	if !ok {
		return nil
	}
	asked := map[uint64]string{}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, w := range k.wants {
		i := slices.IndexFunc(list.Answers, func(a lead.Answer) bool { return a.Lead == w.lease.Lead })
		if w.held.Number != 0 && i >= 0 && hasSuccessor(list.Answers[i], k.cfg.Name) {
			w.ask("", "the agent is stopping")
			asked[w.held.Number] = w.lease.Lead
		}
	}
	return asked
}

// votersReturn is how long a stopping leader waits for voters that may only be restarting.
const votersReturn = 5 * time.Second

// awaitMajority lists the leads once the voters can commit a release, and reports whether they can.
func (k *Manager) awaitMajority(ctx context.Context) (list List, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, votersReturn)
	defer cancel()
	if list, ok = k.listIfMajority(ctx); ok {
		return list, true
	}
	for wait.For(ctx, 100*time.Millisecond) {
		// A new Raft leader learns of the candidates only as they ask again.
		if list, ok = k.listIfMajority(ctx); ok && k.hasSuccessors(list) {
			break
		}
	}
	return list, ok
}

// listIfMajority checks the members too, because the last Raft leader of a stopping cluster still answers for a moment.
func (k *Manager) listIfMajority(ctx context.Context) (list List, ok bool) {
	majorityUp := func() bool {
		k.mu.Lock()
		defer k.mu.Unlock()
		return !k.majorityDown()
	}
	if !majorityUp() {
		return List{}, false
	}
	list = k.List(ctx)
	return list, list.Decided && majorityUp()
}

// hasSuccessors reports whether the list has a successor for some lead of this node.
func (k *Manager) hasSuccessors(list List) bool {
	return slices.ContainsFunc(list.Answers, func(a lead.Answer) bool {
		return a.Row.Node == k.cfg.Name && hasSuccessor(a, k.cfg.Name)
	})
}

// awaitsVoters reports whether a release is unanswered, although the voters can answer it.
//
// A Raft leader can die just after it has proposed a grant, which its successor commits a second or two later. If the
// candidate has stopped by then, nobody uses or releases the lease.
func (k *Manager) awaitsVoters() bool {
	unanswered := slices.ContainsFunc(k.givings, func(g giving) bool { return !g.vacated })
	return unanswered && k.voters.Current != nil && !k.majorityDown()
}

// resignTime bounds the delay of a stop if the successor does not respond, for example because it stops too.
const resignTime = 250 * time.Millisecond

// resign transfers Raft leadership. Without that, nothing is granted for a second or two after a Raft leader has
// stopped, and a rollout that is faster than an election can stop one Raft leader after the other.
func (k *Manager) resign(ctx context.Context) {
	resigned := false
	k.mu.Lock()
	k.bench.guard(k.now(), func() error {
		resigned = k.bench.voter.Resign()
		return nil
	})
	k.mu.Unlock()
	if !resigned {
		return
	}
	k.worker.Nudge()
	ctx, cancel := context.WithTimeout(ctx, resignTime)
	defer cancel()
	for wait.For(ctx, 5*time.Millisecond) {
		k.mu.Lock()
		leads := k.bench.voter != nil && k.bench.voter.Standing().Leads
		k.mu.Unlock()
		if !leads {
			return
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
