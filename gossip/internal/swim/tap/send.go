package tap

import (
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Send sends one of the engine's messages in a packet of its own, past the engine and this tap. It says whether it could; the packet may still be lost.
func (t *Tap) Send(to netip.AddrPort, message []byte) bool {
	buf, err := wire.Wrap(message, t.cfg.Cluster, t.sendKey())
	if err != nil { // a name may be too long for a packet: the next exchange of state tells it, too
		return false
	}
	t.Sent.Add(message, len(buf))
	_, err = t.inner.WriteTo(buf, to.String())
	return err == nil
}

// SendAsEngine is Send for a message that counts as the engine's own: the tap reads it, and sends what is for the member.
func (t *Tap) SendAsEngine(to membership.Target, message []byte) bool {
	buf, err := wire.Wrap(message, t.cfg.Cluster, t.sendKey())
	return err == nil && t.carry(to, buf)
}

func (t *Tap) carry(to membership.Target, packet []byte) bool {
	_, err := t.carrier.WriteToAddress(packet, memberlist.Address{Addr: to.Addr.String(), Name: to.Name})
	return err == nil
}

// TellEngine hands the node's own engine a message as if it had arrived.
func (t *Tap) TellEngine(message []byte) {
	var key []byte
	if t.cfg.Keys != nil && !t.cfg.AcceptPlain {
		key = t.cfg.Keys()[0]
	}
	buf, err := wire.Wrap(message, t.cfg.Cluster, key)
	if err != nil {
		return // as unlikely as a packet that is lost; what made it necessary happens again
	}
	t.Inject(&memberlist.Packet{Buf: buf, From: &net.UDPAddr{}, Timestamp: time.Now()})
}

// FinishProbes lets the engine's probes end at once by handing it the acks
// that they wait for. The engine's shutdown neither ends nor awaits them, and a
// probe may run for ProbeInterval*AwarenessMax.
func (t *Tap) FinishProbes(longest time.Duration) {
	for _, seqNo := range t.Pings.Open(longest) {
		t.TellEngine(wire.EncodeAck(seqNo))
	}
}

// WrapStream returns one of the engine's messages as it begins a stream.
func (t *Tap) WrapStream(message []byte) ([]byte, error) {
	return wire.WrapStream(message, t.cfg.Cluster, t.sendKey())
}

// sendKey is what packets to others are encrypted with; nil for plain text.
func (t *Tap) sendKey() []byte {
	if t.cfg.Keys != nil && !t.cfg.SendPlain {
		return t.cfg.Keys()[0]
	}
	return nil
}
