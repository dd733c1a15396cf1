//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
	"heartbeat/scripts/internal/rig"
)

const (
	calibrationMembers = 100
	messagesPerPacket  = 18 // of gossip, which about fill one
	frameHeaders       = 14 + 20 + 8

	// Both numbers of updates per burst fill all of the agent's gossip packets, so their difference separates the cost
	// of applying an update from that of sending.
	fewUpdates, manyUpdates = 3, 15

	// Work arrives in bursts, because an overloaded agent also finds a queue whenever it wakes up.
	bursts        = 100
	burstInterval = 100 * time.Millisecond
)

// cost is what an agent spends and sends beyond its idle load.
type cost struct {
	traffic

	nanos float64
}

// meter measures one agent under load. After an error, it does nothing.
type meter struct {
	*lan

	idle cost // per second
	err  error
}

// measureCosts puts one kind of load at a time on an agent, and prints the constants of
// simulator/engine/virtual/fabric/cpu.go.
func measureCosts(ctx context.Context) error {
	return withLAN(ctx, "calibration", 1, calibrationMembers, func(l *lan) error {
		a, m := l.agents[0], &meter{lan: l}
		var known [][]byte
		for _, member := range l.crowd[:messagesPerPacket] {
			known = append(known, encodeAlive(member.LocalNode(), 1))
		}
		small, full, ping := known[0], encodeCompound(known), wire.EncodePing(1, "")

		m.idle = m.measure(ctx, 0, nil)
		perSmall := m.measure(ctx, 20, func(int) error { return l.send(a, small) })
		perFull := m.measure(ctx, 20, func(int) error { return l.send(a, full) })
		perPing := m.measure(ctx, 20, func(int) error { return l.send(a, ping) })
		perStream := m.measure(ctx, 5, func(int) error { return exchange(a, ping) })
		incarnation := uint32(1)
		update := func(i int) error {
			incarnation += 2 // past the member's refutation
			return l.send(a, encodeAlive(l.crowd[i%len(l.crowd)].LocalNode(), incarnation))
		}
		perFew, perMany := m.measure(ctx, fewUpdates, update), m.measure(ctx, manyUpdates, update)
		if m.err != nil {
			return m.err
		}
		if perPing.packets < leastAnswered {
			return fmt.Errorf("the agent answered only %.0f%% of the pings: use an idle machine", 100*perPing.packets)
		}
		byteIn := (perFull.nanos - perSmall.nanos) / float64(len(full)-len(small))
		packetIn := perSmall.nanos - byteIn*float64(len(small))
		// Acks and gossip give two equations for the costs of a packet and of a byte.
		ack, ackSize := perPing.nanos-packetIn-byteIn*float64(len(ping)), perPing.bytes/perPing.packets-frameHeaders
		applying := (perMany.nanos*manyUpdates - perFew.nanos*fewUpdates) / (manyUpdates - fewUpdates)
		gossip, gossipSize := (perFew.nanos-applying)/perFew.packets, perFew.bytes/perFew.packets-frameHeaders
		byteOut := (gossip - ack) / (gossipSize - ackSize)

		fmt.Printf("CPU time of an agent with encryption and %d members:\n", calibrationMembers)
		fmt.Printf("packetSendCost     %6.1f µs\n", (ack-byteOut*ackSize)/1e3)
		fmt.Printf("packetReceiveCost  %6.1f µs\n", packetIn/1e3)
		fmt.Printf("byteSendCost       %6.1f ns\n", byteOut)
		fmt.Printf("byteReceiveCost    %6.1f ns\n", byteIn)
		fmt.Printf("connectionCost     %6.1f µs\n", (perStream.nanos-perPing.nanos)/1e3)
		fmt.Printf("Not modeled: %.2f%% of a core when idle, and %.0f µs per update.\n", m.idle.nanos/1e7, applying/1e3)
		return nil
	})
}

// measure returns the cost of one operation, or without any, that of one second.
func (m *meter) measure(ctx context.Context, perBurst int, operation func(i int) error) cost {
	var before, after usage
	if m.err == nil {
		before, m.err = m.usage()
	}
	for burst := 0; burst < bursts && m.err == nil; burst++ {
		for i := 0; i < perBurst && m.err == nil; i++ {
			m.err = operation(burst*perBurst + i)
		}
		if m.err == nil {
			m.err = rig.Sleep(ctx, burstInterval)
		}
	}
	if m.err == nil {
		after, m.err = m.usage()
	}
	seconds, count := after.at.Sub(before.at).Seconds(), float64(bursts*perBurst)
	if perBurst == 0 {
		count = seconds
	}
	each := func(total, idle float64) float64 { return (total - idle*seconds) / count }
	return cost{
		traffic{each(after.packets-before.packets, m.idle.packets), each(after.bytes-before.bytes, m.idle.bytes)},
		each(float64(after.cpu-before.cpu), m.idle.nanos),
	}
}

// exchange sends a message on a new connection and waits for the response.
func exchange(a *agent, message []byte) error {
	const timeout = 10 * time.Second
	request, err := wire.WrapStream(message, "", key)
	if err != nil {
		return err
	}
	conn, err := net.DialTimeout("tcp", a.gossip().String(), timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout)) // the connection is open
	if _, err := conn.Write(request); err != nil {
		return err
	}
	if _, err := conn.Read(make([]byte, 4096)); err != nil {
		return fmt.Errorf("the agent did not answer a ping over TCP: %w", err)
	}
	return nil
}

func encodeAlive(n *memberlist.Node, incarnation uint32) []byte {
	message := bytes.NewBuffer([]byte{byte(wire.Alive)})
	codec.NewEncoder(message, &codec.MsgpackHandle{}).MustEncode(map[string]any{
		"Incarnation": incarnation, "Node": n.Name, "Addr": []byte(n.Addr), "Port": n.Port, "Meta": n.Meta,
		"Vsn": []byte{n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur},
	})
	return message.Bytes()
}

func encodeCompound(messages [][]byte) []byte {
	const compound = 7 // memberlist's message type
	header := []byte{compound, byte(len(messages))}
	for _, message := range messages {
		header = binary.BigEndian.AppendUint16(header, uint16(len(message)))
	}
	return append(header, slices.Concat(messages...)...)
}
