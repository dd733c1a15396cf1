package virtualip

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/until"
	"heartbeat/gossip"
)

// pollEvery is how often the end of the lease is read, which a renewal moves.
const pollEvery = 50 * time.Millisecond

// Hold keeps all addresses until ctx ends or one of them fails, and then removes them all. It calls warn when they
// lapse because the lease is renewed too late.
func Hold(ctx context.Context, specs []Spec, lease *until.Lease, warn func(string)) (err error) {
	if length := lease.Length(); length != 0 && length < MinLease {
		return fmt.Errorf("a virtual IP needs a lease of at least %v, not %v: raise --lease", MinLease, length)
	}
	g := group{lease: lease}
	if g.addresses, err = resolve(specs); err != nil {
		return err
	}
	for _, a := range g.addresses {
		if err := a.protectSecondaries(); err != nil {
			return err
		}
	}
	cleaned := lease.Use()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for warned := false; ctx.Err() == nil; {
		if err = g.refresh(); err != nil {
			break
		}
		lapsed := gossip.Clock() >= g.expires
		if lapsed && !warned {
			warn("the lease has too little time left to hold the virtual IP; if this recurs, raise --lease")
		}
		warned = lapsed
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	if failed := g.remove(); failed != nil {
		return errors.Join(err, failed)
	}
	cleaned()
	return err
}

// group is the addresses that move together.
type group struct {
	addresses []*address
	lease     *until.Lease
	expires   time.Duration // the end of the lifetime that was last set
}

// refresh extends the lifetimes when that gains enough, and announces the addresses once for each renewal of the lease.
func (g *group) refresh() error {
	now := gossip.Clock()
	end := g.lease.Until()
	if life := lifetime(end - now); life > 0 && now+life > g.expires+life/10 {
		g.expires = now + life
		for _, a := range g.addresses {
			g.lease.Extend(gossip.Clock() + life + lateness + slack)
			if err := a.set(life); err != nil {
				return err
			}
			gone := gossip.Clock() + life + lateness
			g.lease.Extend(gone)
			if gone > g.lease.Until() { // this process was stalled after it chose the lifetime
				return g.remove()
			}
		}
	}
	for _, a := range g.addresses {
		if a.announced == end || now >= g.expires {
			continue
		}
		switch err := a.announce(); {
		case err == nil:
			a.announced = end
		case errors.Is(err, unix.EADDRNOTAVAIL), errors.Is(err, unix.ENETDOWN), errors.Is(err, unix.ENETUNREACH),
			errors.Is(err, unix.ENOBUFS): // the address is still tentative, or the link is down or busy: try again
		default:
			return explain(fmt.Sprintf("announce %s on %s", a.Prefix.Addr(), a.Interface), err)
		}
	}
	return nil
}

func (g *group) remove() (err error) {
	g.expires = 0
	for _, a := range g.addresses {
		err = errors.Join(err, a.remove())
	}
	return err
}

func explain(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EPERM):
		return fmt.Errorf("cannot %s: %w; run as root, or with CAP_NET_ADMIN and CAP_NET_RAW", action, err)
	}
	return fmt.Errorf("cannot %s: %w", action, err)
}
