//go:build linux

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"golang.org/x/net/ipv4"

	"heartbeat/gossip/wire"
)

const (
	puppetPort = 7947
	// lostNetwork has every third puppet.
	lostNetwork = "127.77.128.0/17"
	pushPull    = 6 // memberlist's message type
)

var agentAddr = netip.MustParseAddrPort("127.77.0.1:7946")

// puppets plays the members n2 to nCOUNT from one UDP and one TCP socket. The agent is n1.
type puppets struct {
	count  int
	list   []byte // their entries in a state exchange
	roster roster
	udp    *ipv4.PacketConn

	received atomic.Int64           // bytes of UDP, with headers
	digest   atomic.Pointer[string] // the agent's own, so that all views seem to agree
	agent    atomic.Pointer[[]byte] // its entry
}

func name(i int) string { return fmt.Sprint("n", i) }
func isLost(i int) bool { return i%3 == 0 }

func address(i int) net.IP {
	first := 1
	if isLost(i) {
		first = 128
	}
	return net.IP{127, 77, byte(first + i/250), byte(1 + i%250)}
}

var msgpack codec.MsgpackHandle

func encode(v any) (b []byte) {
	codec.NewEncoderBytes(&b, &msgpack).MustEncode(v)
	return b
}

// startPuppets serves until the process exits.
func startPuppets(count int) (*puppets, error) {
	p := &puppets{count: count, roster: newRoster(count)}
	p.digest.Store(new(""))
	for i := 2; i <= count; i++ {
		meta, err := wire.EncodeMeta(map[string]string{"zone": fmt.Sprint(i % 3)}, uint32(i))
		if err != nil {
			return nil, err
		}
		p.list = append(p.list, encode(map[string]any{
			"Name": name(i), "Addr": []byte(address(i)), "Port": puppetPort, "Meta": meta, "Incarnation": 1,
			"Vsn": []byte{1, 5, 2, 0, 2, 0}, // delegate protocol 2 takes part in rounds
		})...)
	}
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{Port: puppetPort})
	if err != nil {
		return nil, err
	}
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: puppetPort})
	if err != nil {
		return nil, err
	}
	p.udp = ipv4.NewPacketConn(socket)
	if err := p.udp.SetControlMessage(ipv4.FlagDst, true); err != nil {
		return nil, err
	}
	go p.servePackets()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go p.serveStream(conn)
		}
	}()
	return p, nil
}

func (p *puppets) send(from net.IP, message []byte) {
	_, _ = p.udp.WriteTo(message, &ipv4.ControlMessage{Src: from}, net.UDPAddrFromAddrPort(agentAddr)) // or it is lost
}

// ping keeps the agent from testing its address, and fetches its digest.
func (p *puppets) ping() { p.send(address(2), wire.EncodePing(1, name(2))) }

// accuse sends the first accusations of a lost zone.
func (p *puppets) accuse() {
	for i := 3; i <= min(p.count, 60); i += 3 {
		p.send(address(2), wire.EncodeSuspect(name(i), name(2), 1))
	}
}

func (p *puppets) servePackets() {
	const headers = 28
	peeker, buf := wire.NewPeeker("", nil), make([]byte, 1<<16)
	for {
		n, control, _, err := p.udp.ReadFrom(buf)
		if err != nil {
			return
		}
		p.received.Add(int64(n + headers))
		_ = peeker.Peek(buf[:n], func(s wire.Seen) { p.answer(control.Dst, s) }) // the agent sends nothing unreadable
	}
}

func (p *puppets) answer(as net.IP, s wire.Seen) {
	page, isRoll := bytes.CutPrefix(s.Carried, []byte{wire.CarriedRoll})
	switch {
	case isRoll:
		p.send(as, wire.EncodeCarried([][]byte{append([]byte{wire.CarriedRoll}, p.roster.complete(page)...)}))
	case s.Kind == wire.Ping:
		p.send(as, wire.EncodeAckWith(s.SeqNo, *p.digest.Load()))
	case s.Kind == wire.Ack && s.Told && int(s.Digest.Held) > 1:
		p.digest.Store(new(string(s.Digest.Encode())))
	}
}

func (p *puppets) serveStream(conn net.Conn) {
	defer conn.Close()
	r := bufio.NewReader(conn)
	kind, _ := r.ReadByte()
	decoder := codec.NewDecoder(r, &msgpack)
	var header struct{ SeqNo, Nodes uint32 }
	switch {
	case kind == byte(wire.Ping) && decoder.Decode(&header) == nil:
		_, _ = conn.Write(wire.EncodeAck(header.SeqNo))
	case kind == pushPull && decoder.Decode(&header) == nil:
		var entry map[string]any
		if header.Nodes == 1 && decoder.Decode(&entry) == nil {
			p.agent.Store(new(encode(entry)))
		}
		nodes, list := p.count-1, p.list
		if agent := p.agent.Load(); agent != nil {
			nodes, list = p.count, slices.Concat(*agent, list)
		}
		go conn.Write(slices.Concat([]byte{pushPull}, encode(map[string]int{"Nodes": nodes}), list))
	}
	_, _ = io.Copy(io.Discard, r)
}
