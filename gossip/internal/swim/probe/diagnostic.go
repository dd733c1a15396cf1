package probe

import (
	"context"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// These pings diagnose a link. Their outcome is not reported to the failure detector.

// Ping sends one ping to the member and returns the round-trip time, if it is answered within the timeout.
func (e *Prober) Ping(ctx context.Context, m membership.Member, timeout time.Duration) (rtt time.Duration, ok bool) {
	sent := time.Now()
	ping := func(_ int, seqNo uint32) []byte { return wire.EncodePingTo(seqNo, m.Name, e.cfg.Name) }
	e.ask(ctx, []netip.AddrPort{m.Addr}, ping, timeout, func(peers.Answer) { rtt, ok = time.Since(sent), true })
	return rtt, ok
}

// PingVia asks the relays to ping the member, and reports whether one of them got an answer within the timeout.
func (e *Prober) PingVia(ctx context.Context, m membership.Member, relays []netip.AddrPort, timeout time.Duration) bool {
	ctx, done := context.WithCancel(ctx)
	defer done()
	answered := false
	request := func(_ int, seqNo uint32) []byte { return wire.EncodeIndirectPing(seqNo, m.Name, m.Addr) }
	e.ask(ctx, relays, request, timeout, func(a peers.Answer) {
		if a.Who != peers.Nobody {
			answered = true
			done()
		}
	})
	return answered
}
