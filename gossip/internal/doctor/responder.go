package doctor

import (
	"context"
	"net/netip"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

const (
	maxCallbacks    = 8               // TCP pings that a node makes for doctors at one time
	callbackTimeout = 2 * time.Second // allows for one lost SYN
)

// Node is what a Responder needs of the node that it runs in.
type Node interface {
	Send(to netip.AddrPort, message []byte) bool
	Go(func(context.Context)) bool
	PingTCP(ctx context.Context, m membership.Member, timeout time.Duration) bool
}

// Responder is a member's side of a checkup. It keeps nothing about the sender.
type Responder struct {
	node    Node
	allowed func(netip.Addr) bool
	slots   chan struct{}
}

// NewResponder returns a responder that connects only to allowed addresses.
func NewResponder(node Node, allowed func(netip.Addr) bool) *Responder {
	return &Responder{node, allowed, make(chan struct{}, maxCallbacks)}
}

// Respond does not block. It drops a request for a callback while too many are under way; the doctor retries.
func (r *Responder) Respond(from netip.AddrPort, seqNo uint32, request wire.Checkup) {
	reply := func(outcome wire.Callback) {
		r.node.Send(from, wire.Checkup{Size: request.Size, Addr: from, TCP: outcome, Time: time.Now()}.Encode(wire.Ack, seqNo))
	}
	switch {
	case request.Name == "":
		reply(wire.CallbackNone)
	case !routable(from.Addr(), request.Addr.Addr()) || !r.allowed(request.Addr.Addr()):
		reply(wire.CallbackForbidden)
	default:
		select {
		case r.slots <- struct{}{}:
		default:
			return
		}
		// Go fails only on a node that is closing, so the slot need not be returned then.
		r.node.Go(func(ctx context.Context) {
			defer func() { <-r.slots }()
			if r.node.PingTCP(ctx, membership.Member{Name: request.Name, Addr: request.Addr}, callbackTimeout) {
				reply(wire.CallbackAnswered)
			} else {
				reply(wire.CallbackFailed)
			}
		})
	}
}

// routable reports whether target means the same host at both ends of an exchange with peer.
func routable(peer, target netip.Addr) bool {
	return target.IsGlobalUnicast() || target.IsLoopback() && peer.IsLoopback()
}
