package containerfault

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// A restarted container has a new network namespace without rules, and may have new addresses. Docker cannot hold it
// back until a helper has joined it, so each restart leaves a gap in which packets can cross. The watcher first gives
// the other sides the new addresses, which takes milliseconds, and then starts a new helper. The gap that it reports is
// an upper bound: it begins at the last poll that found the container stopped or with its rules, so it also covers runs
// that no poll has seen. Every order carries the time that has passed, so no rule outlasts the original end.

// maxAttempts bounds the polls in a row at which a running container fails to get its rules. One failure proves little,
// because Docker lists a container as running for a moment after it has exited.
const maxAttempts = 5

// track records the runs that have begun or ended. The observations were made after at.
func (w *watcher) track(seen []observation, at time.Time) {
	for i, o := range seen {
		t, s := &w.p.Targets[i], &w.p.sides[i]
		if w.p.restartedDuring(*t, o) {
			t.ID, t.Started = o.container.ID, o.container.State.StartedAt
			s.exposed, s.outdated, s.failures = true, true, 0
		}
		switch {
		case !o.container.Up():
			s.outdated, s.failures = true, 0
			w.closeGap(i, "it has stopped again")
			if o.holder != "" { // the other sides must not hit that container
				t.Addresses, s.addresses = nil, nil
			}
		case s.outdated || s.helper == nil:
			t.Addresses = addressesOf(o.container.NetworkSettings)
			s.addresses = parseAddresses(t.Addresses)
			t.Late = w.p.elapsed()
		}
		if !s.exposed {
			s.safe = at
		}
	}
}

// restore gives each running target a helper, and each helper the current addresses of its peers.
func (w *watcher) restore(ctx context.Context, seen []observation) error {
	h, p := w.host, w.p
	errs := make([]error, len(p.sides))
	_ = p.each(func(i int) error {
		s := &p.sides[i]
		if s.outdated && s.helper != nil {
			_ = h.stopHelper(context.WithoutCancel(ctx), p, i) // its namespace is gone, so it does not matter how it exits
		}
		if s.helper != nil || !seen[i].container.Up() {
			return nil
		}
		if errs[i] = h.prepare(ctx, p, i); errs[i] != nil {
			_ = h.stopHelper(context.WithoutCancel(ctx), p, i)
		}
		return nil
	})
	fatal := p.each(func(i int) error {
		s := &p.sides[i]
		if errs[i] = errors.Join(errs[i], p.updatePeers(ctx, i)); errs[i] == nil {
			s.failures = 0
			return nil
		}
		if s.failures++; s.failures < maxAttempts {
			return nil
		}
		return errs[i]
	})
	if errors.Join(errs...) == nil {
		for i := range p.sides {
			w.closeGap(i, "its rules are back")
		}
	}
	return fatal
}

// updatePeers sends the helper of target i its faults, unless it has the right ones.
func (p *Partition) updatePeers(ctx context.Context, i int) error {
	s := &p.sides[i]
	if s.helper == nil || s.outdated {
		return nil
	}
	if s.applied && s.peers.equal(p.peers(i)) {
		return nil
	}
	// A canceled order would detach a helper that still has rules, and a tied one would then exit.
	return p.apply(context.WithoutCancel(ctx), i, p.elapsed())
}

func (p *Partition) elapsed() time.Duration { return p.TTL - time.Until(p.Ends) }

// closeGap reports the gap of target i, if it has one.
func (w *watcher) closeGap(i int, outcome string) {
	s := &w.p.sides[i]
	if !s.exposed {
		return
	}
	const clock = "15:04:05.000Z"
	now := time.Now()
	w.note(fmt.Sprintf("%s restarted, and packets could cross for up to %v (%s to %s); %s", w.p.Targets[i].Name,
		now.Sub(s.safe).Round(10*time.Millisecond), s.safe.UTC().Format(clock), now.UTC().Format(clock), outcome))
	s.exposed, s.safe = false, now
}

func (w *watcher) closeGaps() {
	for i := range w.p.sides {
		w.closeGap(i, "the partition ended before its rules were back")
	}
}

func parseAddresses(texts []string) (list []netip.Addr) {
	for _, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			list = append(list, address)
		}
	}
	return list
}
