package swim

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// A node tests its advertised address by asking other nodes to ping it there: after a join, at its first contact, when
// a member claims the same address, and when pings stop arriving. If they cannot, it tests the other addresses that
// could work, and moves to one or names it.

const (
	maxHelpers  = 3
	pingRounds  = 3
	maxContacts = 8
)

// reachability is the state of those tests.
type reachability struct {
	doubt chan struct{} // holds a token when a test is due

	testing sync.Mutex // held during a test
	failure error      // guarded by testing; of the last test that had a result

	mu       sync.Mutex
	contacts []netip.AddrPort // guarded by mu; where peers were met, which may not be what they advertise
}

func (r *reachability) request() {
	select {
	case r.doubt <- struct{}{}:
	default:
	}
}

// Met records an address at which a peer was reached.
func (d *Detector) Met(addr netip.AddrPort) {
	r := &d.reach
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.contacts, addr) {
		r.contacts = append(r.contacts[max(0, len(r.contacts)-maxContacts+1):], addr)
	}
}

// helpers returns some members and contacts. A member that advertises an address of this host is useless as one,
// because the request would return to this node.
func (d *Detector) helpers() []netip.AddrPort {
	isSelf := d.IsSelf()
	var members []netip.AddrPort
	for _, m := range d.Others() {
		members = append(members, m.Addr)
	}
	helpers := random.Some(slices.DeleteFunc(members, isSelf), maxHelpers)
	d.reach.mu.Lock()
	defer d.reach.mu.Unlock()
	for _, addr := range slices.Backward(d.reach.contacts) {
		if len(helpers) < maxHelpers && !isSelf(addr) && !slices.Contains(helpers, addr) {
			helpers = append(helpers, addr)
		}
	}
	return helpers
}

// pingedAt reports whether a helper reaches this node at the address. known is false if no helper responds. A ping
// that arrives in every round counts too, because this node may read it too late for its sender.
func (d *Detector) pingedAt(addr netip.AddrPort, helpers []netip.AddrPort) (reached, known bool) {
	pinged := !d.table.Has(addr) // this node's pings to a member with the same address return to it
	for range pingRounds {
		began := time.Now()
		ctx, cancel := context.WithCancel(d.ctx)
		known = false
		// A helper sends its nack after one probe timeout.
		d.prober.AskForPings(ctx, helpers, addr, 2*d.cfg.ProbeTimeout, func(a peers.Answer) {
			if known = true; a.Who != peers.Nobody {
				reached = true
				cancel()
			}
		})
		if cancel(); reached || !known {
			return reached, known
		}
		pinged = pinged && d.contact.Reached(time.Since(began))
	}
	return pinged, true
}

// TestAddress finds out whether other members reach this node, and updates AddressProblem. It needs Config.Sockets.
// It is no method, and the detector calls it through Hooks.TestAddress, so that other owners do not link it.
func TestAddress(d *Detector) {
	r := &d.reach
	r.testing.Lock()
	defer r.testing.Unlock()
	helpers := d.helpers()
	reached, known := d.pingedAt(d.Address(), helpers)
	own, others := d.Address(), d.Others()
	twin := slices.IndexFunc(others, func(m membership.Member) bool { return m.Addr == own })
	switch {
	case reached, !known && len(others) == 0:
		r.failure = nil
	case known:
		r.failure = d.findBetterAddress(helpers)
	case twin >= 0:
		r.failure = errUnreached(own, others[twin].Name+" advertises the same address; give each host its own")
	}
	if !d.Left() && d.ctx.Err() == nil {
		d.noteAddressProblem(r.failure)
	}
}

// findBetterAddress moves this node to an address that works, if no setting prevents that. Otherwise it returns what
// the operator should do.
func (d *Detector) findBetterAddress(helpers []netip.AddrPort) error {
	own, port := d.Address(), uint16(d.cfg.Sockets.Port())
	var candidates []netip.AddrPort
	for _, helper := range helpers {
		candidates = append(candidates, netip.AddrPortFrom(d.cfg.Sockets.SourceToward(helper), port))
	}
	advice := "set network.advertise to an address that they can reach, or allow UDP and TCP to this one"
	tried := map[netip.AddrPort]bool{own: true}
	for round := 0; round < 2; round++ {
		for _, addr := range candidates {
			if tried[addr] || !peers.Usable(addr) || !d.Allowed(addr.Addr()) {
				continue
			}
			tried[addr] = true
			if reached, _ := d.pingedAt(addr, helpers); !reached {
				continue
			}
			if addr.Port() == port && d.MoveTo(addr.Addr(), false) {
				return nil
			}
			advice = fmt.Sprintf("they reach it at %v, so set network.advertise to %v", addr, addr.Addr())
			if addr.Port() != port || addr.Port() != own.Port() {
				advice += fmt.Sprintf(" and network.advertise_port to %d", addr.Port())
			}
			return errUnreached(own, advice)
		}
		if candidates = nil; round == 0 { // behind NAT, a forwarded port works and the sender's own address does not
			for _, seen := range d.prober.SeenAs(d.ctx, helpers[:min(len(helpers), 2)]) {
				candidates = append(candidates, netip.AddrPortFrom(seen.Addr(), port))
			}
		}
	}
	return errUnreached(own, advice)
}

func errUnreached(own netip.AddrPort, advice string) error {
	return fmt.Errorf("other members cannot reach this node at %v and will declare it failed: %s", own, advice)
}

// MoveTo advertises another address of this host, unless a setting fixes the address, and reports whether the node is
// there now. See transport.Transport.Prefer for otherInterface.
func (d *Detector) MoveTo(ip netip.Addr, otherInterface bool) bool {
	return d.cfg.Sockets != nil && d.cfg.AdvertiseAddr == "" && d.Allowed(ip) &&
		d.cfg.Sockets.Prefer(ip, otherInterface) && d.FollowHost() == nil && d.Address().Addr() == ip
}

// AddressMayBeWrong reports whether the advertised address is a guess or a setting, rather than the one that is bound.
func (d *Detector) AddressMayBeWrong() bool {
	bind, _ := netip.ParseAddr(d.cfg.BindAddr)
	return d.cfg.Sockets != nil && (d.cfg.AdvertiseAddr != "" || bind.IsUnspecified())
}
