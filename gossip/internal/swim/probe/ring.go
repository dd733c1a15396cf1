package probe

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// memberlist probes members in random order, so a member is probed once per interval on average, but gaps can be long.
// The ring bounds the gap: members are ordered by a hash of their names, and every second probe goes to the successor.

// RingNode is what a Ring needs from the detector.
type RingNode interface {
	// View says who is alive.
	View() *membership.View
	// Probe pings the member and says whether it answered within probe.timeout, or nobody would. If not, the node goes on to look for a sign of life by
	// itself, and accuses the member when there is none.
	Probe(m membership.Member) (answered bool)
	// Left says whether the node has left its cluster.
	Left() bool
	// Go runs f in a goroutine that Close cancels and awaits.
	Go(f func(context.Context)) bool
}

// mostInTurn is how many members are probed in one turn, should they be silent: neighbours in the ring may have failed together. With half of all members gone,
// one run of them in 16 is longer, and those behind it are reached in the next turn.
const mostInTurn = 4

// Ring shares a node's turns to probe between the ring and the engine. Its methods are safe for concurrent use, but for Run, which is called once; on a nil one,
// that of a node without a ring, Yield and Pinged do nothing.
type Ring struct {
	node     RingNode
	name     string
	interval time.Duration // between two turns
	began    time.Time     // the ring's first turn

	// The successor as of a version of the view, for Run alone: it changes rarely.
	next    membership.Member
	known   bool
	version uint64

	previous atomic.Pointer[membership.Member] // the predecessor as of that version; nil until there is one
	overdue  *time.Timer                       // fires when the predecessor has missed its turn

	changed    chan struct{} // holds a token when the view has changed
	backingOff atomic.Bool   // there is no connection to the successor
}

// NewRing returns the ring of a node of that name, which probes somebody once in each interval. The engine starts now and wakes the process in each round
// of gossip; where rounds divide the interval, as in every profile, the turns fall on those moments, for waking up is most of what an idle node costs.
func NewRing(node RingNode, name string, interval, round time.Duration) *Ring {
	r := &Ring{node: node, name: name, interval: interval, began: time.Now().Add(rand.N(2 * interval).Truncate(round))}
	r.changed = make(chan struct{}, 1)
	r.overdue = time.NewTimer(interval)
	r.overdue.Stop()
	return r
}

// Run takes the ring's turns until ctx ends.
func (r *Ring) Run(ctx context.Context) {
	turn := time.NewTimer(r.until(r.began))
	defer turn.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.overdue.C:
			r.probePredecessor()
		case <-turn.C:
			if !r.node.Left() {
				r.turn(ctx)
			}
			turn.Reset(r.until(r.began))
		}
	}
}

// Pinged notes a ping from another node's ring. The predecessor's pings arrive every two intervals, so a missing one is
// a second chance to notice its crash, and costs no packet while it runs. The allowance covers jitter.
func (r *Ring) Pinged(from netip.AddrPort) {
	if r == nil {
		return
	}
	if m := r.previous.Load(); m != nil && m.Addr == from {
		r.overdue.Reset(2*r.interval + r.interval/10)
	}
}

func (r *Ring) probePredecessor() {
	if m := r.previous.Load(); m != nil && !r.node.Left() {
		if now, ok := r.node.View().Member(m.Name); ok && now.State == membership.Alive {
			r.node.Probe(now)
		}
	}
}

// Yield waits until it is the engine's turn again. The engine calls it after a probe that was answered, and probes nobody until it returns. After one that was not
// the engine goes on in the next interval.
func (r *Ring) Yield(ctx context.Context) {
	if r != nil {
		wait.For(ctx, r.until(r.began.Add(r.interval)))
	}
}

// until is the time until the next of the moments that are two intervals apart, of which one is given.
func (r *Ring) until(one time.Time) time.Duration {
	period := 2 * r.interval
	since := time.Since(one)
	if since < 0 {
		return -since % period
	}
	return period - since%period
}

// turn probes the successor, and those behind it until one answers.
func (r *Ring) turn(ctx context.Context) {
	view := r.node.View()
	if !r.known || view.Version() != r.version {
		r.next, r.known = Successor(r.name, view.All())
		r.version = view.Version()
		if m, ok := Predecessor(r.name, view.All()); ok {
			r.previous.Store(&m)
		}
	}
	var silent []string
	for next, ok := r.next, r.known; ok && len(silent) < mostInTurn; next, ok = Successor(r.name, r.node.View().All(), silent...) {
		if r.node.Probe(next) || ctx.Err() != nil {
			return
		}
		silent = append(silent, next.Name)
	}
}
