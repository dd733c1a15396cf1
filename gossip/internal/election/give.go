package election

import (
	"context"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/election/lead"
)

// giving is a release in progress. It is repeated until a voter responds, because a lost packet would delay failover by
// a whole lease.
type giving struct {
	claim      lead.Claim
	term       uint64 // the fencing token of the lease; 0 if unknown
	next, last time.Duration
	sent       bool
	vacated    bool          // a response has shown a row without this attempt; an empty row confirms no release
	done       chan struct{} // closed when the voters have agreed
}

const giveEvery = 200 * time.Millisecond

func (k *Manager) give(now time.Duration, c lead.Claim, term uint64) <-chan struct{} {
	g := giving{claim: c, term: term, next: now, last: now + k.leaseLength(), done: make(chan struct{})}
	k.givings = append(k.givings, g)
	return g.done
}

// maxWithdrawn bounds Manager.withdrawn. An entry matters only until the claims in flight are committed.
const maxWithdrawn = lead.MaxLeads

// withdraw remembers the release of an attempt that was not known to hold the lead. Its last claim may be committed
// after the voters have answered the release.
func (k *Manager) withdraw(c lead.Claim) {
	k.withdrawn = append(k.withdrawn[max(0, len(k.withdrawn)+1-maxWithdrawn):], c)
}

// refuse releases a lead that was granted to a withdrawn attempt.
func (k *Manager) refuse(now time.Duration, a lead.Answer) {
	i := slices.IndexFunc(k.withdrawn, func(c lead.Claim) bool { return c.Lead == a.Lead && c.Number == a.Row.Number })
	if i >= 0 {
		k.give(now, k.withdrawn[i], a.Row.Term)
		k.withdrawn = slices.Delete(k.withdrawn, i, i+1)
	}
}

// answered reports whether a confirms that this attempt no longer holds the lead, and if so closes done.
func (g giving) answered(a lead.Answer) bool {
	// a lower term comes from a lagging voter
	if a.Row.Number == g.claim.Number || a.Row.Term == 0 || a.Row.Term < g.term {
		return false
	}
	close(g.done)
	return true
}

func (k *Manager) tickGivings(now time.Duration) time.Duration {
	next := forever
	left := k.givings[:0]
	for _, g := range k.givings {
		if now >= g.last {
			continue // the lease has expired anyway
		}
		if now >= g.next {
			k.toVoters(lead.Letter{Claims: []lead.Claim{g.claim}, Retry: g.sent})
			g.next, g.sent = now+giveEvery, true
		}
		next = min(next, g.next)
		left = append(left, g)
	}
	k.givings = left
	return next
}

// Release releases a lead, in favor of to unless that is empty, and waits until the voters confirm or ctx ends. number
// identifies the attempt.
func (k *Manager) Release(ctx context.Context, name string, number uint64, to string) error {
	return k.ReleaseAs(ctx, name, number, to, lead.Released)
}

// ReleaseAs is Release with a statement about the work.
func (k *Manager) ReleaseAs(ctx context.Context, name string, number uint64, to string, end lead.End) error {
	return k.release(ctx, name, number, to, end, false)
}

// ReleaseFailed is ReleaseAs for work that has failed. The failover counts toward flapping.
func (k *Manager) ReleaseFailed(ctx context.Context, name string, number uint64, to string, end lead.End) error {
	return k.release(ctx, name, number, to, end, true)
}

func (k *Manager) release(ctx context.Context, name string, number uint64, to string, end lead.End, failed bool) error {
	k.mu.Lock()
	now := k.now()
	c := lead.Claim{Lead: name, Node: k.cfg.Name, Number: number, Free: true, To: to}
	last := k.ending(name) // the caller may have ended its Want already
	for _, w := range k.wants {
		if w.lease.Lead == name && w.held.Number == number {
			last = ending{held: w.held, asked: w.asked}
			c = w.lease.Give(to)
			w.held = lead.Held{}
			w.lease.Rest(now + k.leaseOf(w)/4) // let other candidates go first
		} else if w.lease.Lead == name && w.held.Number == 0 && w.lease.Attempt() == number {
			w.lease.Give("")
		}
	}
	c.End, c.Failed = end, failed
	var term uint64
	if last.held.Number == number {
		cause := causeReleased
		if now >= last.held.Until {
			cause = causeExpired
		} else if last.asked {
			cause = causeMoved
		}
		term = last.held.Term
		k.ended(name, last.held, cause, last.asked)
	} else {
		k.withdraw(c)
	}
	done := k.give(now, c, term)
	ctx, cancel := context.WithTimeout(ctx, k.leaseLength()) // the claim is not repeated after that
	defer cancel()
	k.mu.Unlock()
	k.worker.WakeUp()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no majority of the voters has confirmed the release of %q; the lease will expire instead: %w", name, context.Cause(ctx))
	}
}
