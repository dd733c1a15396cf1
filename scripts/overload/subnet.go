//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"heartbeat/gossip/wire"
)

const (
	subnetAgents = 5
	pingRounds   = 225
	pingInterval = 200 * time.Millisecond

	// The targets.
	slowestAck    = 3 * time.Second
	leastAnswered = 0.97
)

// loseSubnet checks that agents keep responding when most hosts of their subnet vanish. Packets to those hosts wait for
// ARP, and occupy the send buffer of the agent's UDP socket meanwhile.
func loseSubnet(ctx context.Context) error {
	return withLAN(ctx, "subnet", subnetAgents, *lost, func(l *lan) error {
		if err := ip("link set " + crowdHost + " down"); err != nil {
			return err
		}
		l.stopCrowd()
		p := &pinger{lan: l, pending: map[uint32]time.Time{}}
		if err := p.run(ctx); err != nil {
			return err
		}
		answered := int(p.sent) - len(p.pending)
		fmt.Printf("subnet: after %d hosts vanished, %d agents answered %d of %d pings, the slowest after %.2f s.\n",
			*lost, subnetAgents, answered, p.sent, p.slowest.Seconds())
		if p.slowest > slowestAck || float64(answered) < leastAnswered*float64(p.sent) {
			return fmt.Errorf("subnet: want %.0f%% of the pings answered, none after %s", 100*leastAnswered, slowestAck)
		}
		_, err := l.usage()
		return err
	})
}

// pinger measures how fast the agents respond.
type pinger struct {
	lan     *lan
	sent    uint32
	pending map[uint32]time.Time // by sequence number
	slowest time.Duration
}

func (p *pinger) run(ctx context.Context) error {
	for range pingRounds {
		for _, a := range p.lan.agents {
			p.sent++
			p.pending[p.sent] = time.Now()
			if err := p.lan.send(a, wire.EncodePing(p.sent, "")); err != nil {
				return err
			}
		}
		if err := errors.Join(p.receive(pingInterval), ctx.Err()); err != nil {
			return err
		}
	}
	return p.receive(slowestAck)
}

// receive reads acks for a while.
func (p *pinger) receive(d time.Duration) error {
	peeker := wire.NewPeeker("", func() [][]byte { return [][]byte{key} })
	buffer := make([]byte, 1<<16)
	err := p.lan.socket.SetReadDeadline(time.Now().Add(d))
	for err == nil {
		var size int
		size, err = p.lan.socket.Read(buffer)
		if err == nil {
			err = peeker.Peek(buffer[:size], p.record)
		}
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

func (p *pinger) record(s wire.Seen) {
	if sent, ok := p.pending[s.SeqNo]; ok && s.Kind == wire.Ack {
		p.slowest = max(p.slowest, time.Since(sent))
		delete(p.pending, s.SeqNo)
	}
}
