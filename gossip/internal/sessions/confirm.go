package sessions

import (
	"context"

	"heartbeat/gossip/internal/sessions/session"
)

// confirmSaved sends a confirmation once all changes so far are on disk (rule 4). If the commit fails it sends nothing,
// and the other node repeats its request. It needs k.mu.
func (k *Manager) confirmSaved(to string, confirmation session.Letter) {
	out := session.Out{To: to, Letter: confirmation}
	if k.store.Load() == nil {
		k.out = append(k.out, out)
		return
	}
	k.node.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, commitHangs)
		defer cancel()
		if k.Sync(ctx) != nil {
			return
		}
		k.mu.Lock()
		defer k.unlock()
		k.out = append(k.out, out)
	})
}

// confirmAdopted confirms that this node has taken over releases. A failing disk must not hold up the next batch: the
// queue is replicated, and the sender keeps its copies for ten minutes.
func (k *Manager) confirmAdopted(to string, answer *session.Handed) {
	if _, err := k.storeStatus(); err != nil {
		k.send(to, session.Letter{Handed: answer})
		return
	}
	k.confirmSaved(to, session.Letter{Handed: answer})
}
