package doctor

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"heartbeat/gossip/wire"
)

const (
	// smallPacket is the UDP payload of the first ping. It has room for the longest cluster name, and fits IPv4's
	// minimum MTU.
	smallPacket = 400
	// mtuStep is the precision of the search for the largest packet.
	mtuStep = 16
)

func (h *Host) streamTimeout() time.Duration { return max(3*time.Second, 5*h.Timeout) }

func (h *Host) sendKey() []byte {
	if len(h.Keys) == 0 || h.SendPlain {
		return nil
	}
	return h.Keys[0]
}

func (h *Host) peeker() *wire.Peeker {
	var options []wire.PeekerOption
	if h.AcceptPlain {
		options = append(options, wire.AcceptPlain())
	}
	return wire.NewPeeker(h.Cluster, func() [][]byte { return h.Keys }, options...)
}

// newSeqNo returns a number far above memberlist's own, so that a misdirected ack completes no member's probe.
func newSeqNo() uint32 { return wire.OwnPings/2 + rand.Uint32N(wire.OwnPings/2-maxTries) }

// outbound runs the tests that this host begins. Loss is measured first, because it decides what silence means.
func (h *Host) outbound(ctx context.Context, p *peer) {
	var wg sync.WaitGroup
	wg.Go(func() { h.list(ctx, p) })
	if r, ok := h.echo(ctx, p, smallPacket); ok {
		p.record(r)
	}
	wg.Wait()
	if !p.udp && p.members == nil && (p.refusal != "" || p.encrypted) && !p.timedOut() {
		return // the wrong key or cluster name: the peer would log every further ping
	}
	if h.measureLoss(ctx, p); !p.udp {
		return
	}
	wg.Go(func() {
		for try := 1; try < tcpTries && p.loss.lost > 0 && p.timedOut(); try++ {
			h.list(ctx, p)
		}
	})
	h.findLargest(ctx, p)
	wg.Wait()
	// Only an agent is known to ignore the padding. Loss, or a limit on UDP, would explain a timeout.
	if agent := p.checkup != nil && p.members != nil; agent && p.loss.lost == 0 && p.largest == h.PacketSize {
		p.segmentsLost = h.losesFullSegments(ctx, p.addr)
	}
}

// losesFullSegments reports whether a request that fills TCP segments times out, while a short one is answered.
func (h *Host) losesFullSegments(ctx context.Context, addr netip.AddrPort) bool {
	// This is wire.AskForMembers with 0x2400 bytes of user state, which is more than a jumbo frame.
	padded := append([]byte("\x06\x83\xa5Nodes\x00\xacUserStateLen\xcd\x24\x00\xa4Join\xc2"), make([]byte, 0x2400)...)
	long, short := &peer{addr: addr}, &peer{addr: addr}
	h.requestList(ctx, long, padded)
	if !long.connected || !long.timedOut() {
		return false
	}
	h.list(ctx, short)
	return short.members != nil
}

// list requests the peer's member list with an empty state exchange.
func (h *Host) list(ctx context.Context, p *peer) { h.requestList(ctx, p, []byte(wire.AskForMembers)) }

func (h *Host) requestList(ctx context.Context, p *peer, message []byte) {
	p.tcpErr = func() error {
		ctx, cancel := context.WithTimeout(ctx, h.streamTimeout())
		defer cancel()
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", p.addr.String())
		if err != nil {
			return err
		}
		p.connected = true
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
		request, err := wire.WrapStream(message, h.Cluster, h.sendKey())
		if err != nil {
			return err
		}
		if _, err := conn.Write(request); err != nil {
			return err
		}
		// A reset may follow a complete refusal, so the read error counts only if the response is unusable.
		response, readErr := io.ReadAll(io.LimitReader(conn, wire.MaxListing))
		if response, p.encrypted, err = wire.UnwrapStream(response, h.Cluster, h.Keys); err == nil {
			p.members, p.refusal, err = wire.ReadListing(response)
		}
		if err != nil && readErr != nil {
			return readErr
		}
		return err
	}()
}

// socket opens a UDP socket on a free port of the address that the agent would send from.
func (h *Host) socket() (*net.UDPConn, error) {
	return net.ListenUDP(network("udp", h.Bind), net.UDPAddrFromAddrPort(netip.AddrPortFrom(h.Bind.Addr(), 0)))
}

func (h *Host) send(conn *net.UDPConn, to netip.AddrPort, message []byte) {
	if packet, err := wire.Wrap(message, h.Cluster, h.sendKey()); err == nil {
		_, _ = conn.WriteToUDPAddrPort(packet, to) // a local firewall's error is one more way to lose the packet
	}
}

// reply is an ack, with the number of the request that it answers and that request's timing.
type reply struct {
	wire.Seen
	try  int
	sent time.Time
	rtt  time.Duration
}

// repeat sends a request up to tries times, gap apart, and waits for last after the final one. It stops as soon as
// done accepts a reply.
func (h *Host) repeat(ctx context.Context, to netip.AddrPort, tries int, gap, last time.Duration,
	request func(seqNo uint32) []byte, done func(reply) bool) (ok bool) {
	conn, err := h.socket()
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	first, peeker, buf := newSeqNo(), h.peeker(), make([]byte, 1<<16)
	var times []time.Time
	for try := range uint32(tries) {
		times = append(times, time.Now())
		h.send(conn, to, request(first+try))
		if len(times) == tries {
			gap = last
		}
		for err = conn.SetReadDeadline(time.Now().Add(gap)); err == nil; {
			var n int
			n, err = conn.Read(buf)
			_ = peeker.Peek(buf[:max(n, 0)], func(s wire.Seen) {
				if i := s.SeqNo - first; s.Kind == wire.Ack && i <= try && !ok {
					ok = done(reply{s, int(i), times[i], time.Since(times[i])})
				}
			})
			if ok {
				return true
			}
		}
	}
	return false
}

// exchange sends a request until it is acknowledged. Loss makes it send faster, not for longer. delay is how long the
// peer may work on a request.
func (h *Host) exchange(ctx context.Context, p *peer, delay time.Duration,
	request func(seqNo uint32) []byte) (ack reply, ok bool) {
	tries, _ := p.loss.tries()
	wait := h.Timeout + delay
	ok = h.repeat(ctx, p.addr, tries, 3*wait/time.Duration(tries), wait, request, func(r reply) bool {
		ack = r
		return true
	})
	return ack, ok
}

// echo sends a checkup in a UDP payload of exactly size bytes.
func (h *Host) echo(ctx context.Context, p *peer, size int) (reply, bool) {
	sample, _ := wire.Wrap(wire.Checkup{Size: size}.Encode(wire.Ping, 0), h.Cluster, h.sendKey())
	request := wire.Checkup{Size: size - (len(sample) - size)}
	return h.exchange(ctx, p, 0, func(seqNo uint32) []byte { return request.Encode(wire.Ping, seqNo) })
}

// record notes that outbound UDP works, and reads the peer's clock from the first reply.
func (p *peer) record(r reply) {
	if p.udp {
		return
	}
	p.udp, p.checkup, p.rtt = true, r.Checkup, r.rtt
	if p.checkup != nil {
		p.skew = r.sent.Add(p.rtt / 2).Sub(p.checkup.Time)
	}
}

// findLargest finds the largest packet that passes.
func (h *Host) findLargest(ctx context.Context, p *peer) {
	p.linkName, p.linkMTU = linkTo(p.addr)
	passes := func(size int) bool { _, ok := h.echo(ctx, p, size); return ok }
	if passes(h.PacketSize) {
		p.largest = h.PacketSize
		return
	}
	if p.loss.explainsUDP() {
		return
	}
	low, high := smallPacket, h.PacketSize
	for high-low > mtuStep {
		if middle := (low + high) / 2; passes(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	// Packet loss, or a peer that stopped meanwhile, must not look like a size limit.
	if passes(h.PacketSize) {
		p.largest = h.PacketSize
	} else if passes(low) {
		p.largest = low
	}
}

// linkTo returns the interface that has the source address for packets to addr. Connecting a UDP socket sends nothing.
func linkTo(addr netip.AddrPort) (name string, mtu int) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(addr))
	if err != nil {
		return "", 0
	}
	defer conn.Close()
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if own, ok := a.(*net.IPNet); ok && own.IP.Equal(conn.LocalAddr().(*net.UDPAddr).IP) {
				return i.Name, i.MTU
			}
		}
	}
	return "", 0
}

// inboundUDP has the peer send a packet to the advertised address. Both ways use plain memberlist messages.
func (h *Host) inboundUDP(ctx context.Context, p *peer, stand *standIn) bool {
	if stand == nil {
		_, ok := h.exchange(ctx, p, h.Timeout, func(seqNo uint32) []byte {
			return wire.EncodeIndirectPing(seqNo, h.Name, h.Advertise)
		})
		return ok
	}
	conn, err := h.socket()
	if err != nil {
		return false
	}
	defer conn.Close()
	seqNo, arrived := stand.expect()
	tries, _ := p.loss.tries()
	for range tries {
		h.send(conn, p.addr, wire.EncodePingFrom(seqNo, h.Advertise))
		select {
		case <-arrived:
			return true
		case <-time.After(minTries * h.Timeout / time.Duration(tries)):
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// inboundTCP has the peer connect to the advertised address.
func (h *Host) inboundTCP(ctx context.Context, p *peer, stand *standIn) wire.Callback {
	request := wire.Checkup{Name: h.Name, Addr: h.Advertise}
	if stand != nil {
		request.Name = stand.name
	}
	ack, ok := h.exchange(ctx, p, callbackTimeout, func(seqNo uint32) []byte {
		return request.Encode(wire.Ping, seqNo)
	})
	switch {
	case !ok || ack.Checkup == nil:
		return wire.CallbackNone
	case stand != nil && ack.Checkup.TCP == wire.CallbackAnswered && !stand.pinged.Load():
		return wire.CallbackFailed // something else answered at that address
	}
	return ack.Checkup.TCP
}
