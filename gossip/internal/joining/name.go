package joining

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A name belongs to its host. memberlist gives it to any process once its member has left or failed, so the second
// process must hold back by itself:
//
//   - A node that finds its name at another address tests whether that rival runs. If not, the node is a replacement,
//     and nothing here delays it.
//   - While the rival runs, the node reports its claim to the rival's cluster.
//   - If the node was alone when it was refused, the rival is the owner. The node does not join until the owner has
//     been silent for longer than a restart takes, and leaves again if the owner returns.

const (
	// An owner may be silent for restartProbes probe intervals, and at least minRestartTime.
	restartProbes  = 10
	minRestartTime = 10 * time.Second
)

// dispute is this node's conflict with another process of its name. mu guards all fields.
type dispute struct {
	mu       sync.Mutex
	watching bool
	latest   refusal        // not yet tested; zero if there is none
	owner    netip.AddrPort // valid while this node must yield to it
	seen     time.Time      // when the owner last answered
	waiting  bool           // this node must not join
	yielder  netip.AddrPort // a rival that has acknowledged this node as the owner
}

type refusal struct {
	rival   netip.AddrPort
	members []netip.AddrPort // the others in the rival's cluster
	alone   bool
}

// Refused records that a cluster with those other members has this node's name at the rival's address. A rival without
// members has no better claim than this node.
func (w *Watcher) Refused(rival netip.AddrPort, members []netip.AddrPort) {
	members = slices.DeleteFunc(members, func(a netip.AddrPort) bool { return !w.mayContact(a) })
	if len(members) == 0 || !w.mayContact(rival) {
		return
	}
	d := &w.dispute
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest = refusal{rival: rival, members: members, alone: w.detector.Held() == 1}
	d.watching = d.watching || w.host.Go(func(ctx context.Context) { w.watchRival(ctx, refusal{}, time.Time{}) })
}

// LastOwner returns the host to which this node would yield its name, if there is one, and when that last answered.
func (w *Watcher) LastOwner() (owner netip.AddrPort, seen time.Time) {
	d := &w.dispute
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.owner == d.yielder {
		return netip.AddrPort{}, time.Time{}
	}
	return d.owner, d.seen
}

// RestoreOwner takes the result of LastOwner in an earlier run.
func (w *Watcher) RestoreOwner(owner netip.AddrPort, seen time.Time) {
	d := &w.dispute
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.watching || time.Since(seen) >= w.cfg.ForgetFailed {
		return
	}
	if seen.After(time.Now()) { // the clock was set back
		seen = time.Now()
	}
	d.owner, d.seen = owner, seen
	d.watching = w.host.Go(func(ctx context.Context) { w.watchRival(ctx, refusal{rival: owner, alone: true}, seen) })
}

func (w *Watcher) mayContact(addr netip.AddrPort) bool {
	ip := addr.Addr()
	return (ip.IsGlobalUnicast() || ip.IsLoopback()) && w.detector.Allowed(ip)
}

// Owner returns the address of the host for which this node must leave its name free, if there is one.
func (w *Watcher) Owner() (netip.AddrPort, bool) {
	d := &w.dispute
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.owner, d.waiting && d.owner != d.yielder
}

// watchRival starts with the rival r, which last answered at seen. Both are zero unless they are from an earlier run.
func (w *Watcher) watchRival(ctx context.Context, r refusal, seen time.Time) {
	d := &w.dispute
	var met time.Time // when r.rival first answered
	lost := 0         // polls in a row
	restart := max(restartProbes*w.cfg.ProbeInterval, minRestartTime)
	for {
		d.mu.Lock()
		latest := d.latest
		d.latest = refusal{}
		d.mu.Unlock()
		// Neither the same rival again nor a stale address may erase what is known of the owner.
		runs := w.runs(ctx, &r)
		if !runs && latest.rival != r.rival && w.runs(ctx, &latest) {
			r, runs, met = latest, true, time.Now()
		}
		if runs {
			seen = time.Now()
			w.Claimed(w.host.Name(), r.rival)
		}
		if runs && w.outvoted(r, met) {
			lost++
		} else {
			lost = 0
		}

		d.mu.Lock()
		yielded := r.rival == d.yielder
		owned := r.alone && !yielded && time.Since(seen) < w.cfg.ForgetFailed
		waiting := owned && time.Since(seen) < restart
		d.owner, d.seen, d.waiting = netip.AddrPort{}, seen, waiting
		if owned {
			d.owner = r.rival
		}
		d.watching = runs || owned || d.latest.rival.IsValid()
		watching := d.watching
		d.mu.Unlock()

		// A rival that was only just met may be about to yield itself.
		mustYield := owned && time.Since(met) > restart && w.detector.Held() > 1
		switch {
		case !watching:
			return
		case runs && mustYield:
			w.yield(ctx, r.rival)
			return
		case lost >= replacedAfter && !yielded:
			w.cfg.Replaced(r.rival)
			return
		case runs, waiting:
			claim := wire.EncodeUsers([][]byte{w.encode(message{Claim: w.detector.Address().String()})})
			for _, member := range append(random.Some(r.members, noticeFanout), r.rival) {
				w.detector.Send(member, claim)
			}
		}
		if !wait.For(ctx, w.cfg.ProbeInterval) || w.detector.Left() {
			return
		}
	}
}

// runs reports whether another process answers to this node's name at the rival's address, and updates r.members.
func (w *Watcher) runs(ctx context.Context, r *refusal) bool {
	if !r.rival.IsValid() || w.detector.IsSelf()(r.rival) {
		return false
	}
	rival, timeout := membership.Member{Name: w.host.Name(), Addr: r.rival}, w.cfg.ProbeTimeout
	_, answers := w.detector.Ping(ctx, rival, timeout)
	if !answers && !w.detector.PingTCP(ctx, rival, timeout) &&
		!w.detector.PingVia(ctx, rival, random.Some(r.members, noticeFanout), timeout) {
		return false
	}
	// A process that has left answers pings too, and so does this one if the address leads here through NAT.
	listed, err := w.detector.List(r.rival, timeout)
	live := err != nil
	var members []netip.AddrPort
	for _, m := range listed {
		if m.Name == rival.Name {
			live = m.Live && m.Addr == rival.Addr
		} else if m.Live && w.mayContact(m.Addr) {
			members = append(members, m.Addr)
		}
	}
	if live && members != nil {
		r.members = members
	}
	return live
}

// yield first notifies the owner, which this node's cluster has refused, and which would otherwise yield in turn.
func (w *Watcher) yield(ctx context.Context, owner netip.AddrPort) {
	notice := w.encode(message{Yield: w.detector.Address().String()})
	w.detector.Send(owner, wire.EncodeUsers([][]byte{notice}))
	_ = w.detector.SendOnStream(ctx, membership.Member{Name: w.host.Name(), Addr: owner}, notice) // either one is enough
	w.cfg.Yield(ctx, owner)
}

func (w *Watcher) yielded(name string, addr netip.AddrPort) {
	w.dispute.mu.Lock()
	defer w.dispute.mu.Unlock()
	if name == w.host.Name() {
		w.dispute.yielder = addr
	}
}

// encode is for a recipient that is not in the view, which Host.Send cannot address.
func (w *Watcher) encode(m message) []byte {
	encoded, _ := wire.Encode(&wire.Letter{About: topic, From: w.host.Name(), Body: pack.Encode(m)}) // it is small
	return encoded
}
