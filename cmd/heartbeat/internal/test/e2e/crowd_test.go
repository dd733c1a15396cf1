//go:build unix

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip/wire"
)

// crowd is many members, of which a real agent hears by gossip. Each answers at a socket of its own when it is probed.
type crowd struct {
	t       *testing.T
	agent   *net.UDPAddr
	members []*crowdMember
	rng     *rand.Rand
	turn    int
	down    []*crowdMember // who failed, the first one first
}

type crowdMember struct {
	name        string
	conn        *net.UDPConn
	incarnation uint32
	tags        map[string]string
	silent      atomic.Bool
}

// newCrowd makes size members known to an agent that has neither key nor label.
func newCrowd(t *testing.T, a *agent, advertise string, size int) *crowd {
	t.Helper()
	to, err := net.ResolveUDPAddr("udp", advertise)
	if err != nil {
		t.Fatal(err)
	}
	c := &crowd{t: t, agent: to, members: make([]*crowdMember, size), rng: rand.New(rand.NewPCG(1, 2))}
	var answering sync.WaitGroup
	t.Cleanup(answering.Wait)
	for i := range c.members {
		conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		m := &crowdMember{name: fmt.Sprintf("member-%04d", i), conn: conn}
		m.tags = map[string]string{"zone": string(rune('a' + i%5)), "role": []string{"web", "db", "cache"}[i%3]}
		c.members[i] = m
		answering.Go(m.answer)
		c.alive(m)
		if i%50 == 0 {
			wait(t.Context(), 5*time.Millisecond)
		}
	}
	eventually(t, a.sees(size+1, 0, 0))
	return c
}

// answer acknowledges pings until the socket is closed.
func (m *crowdMember) answer() {
	peeker := wire.NewPeeker("", nil)
	for packet := make([]byte, 2<<10); ; {
		n, from, err := m.conn.ReadFromUDPAddrPort(packet)
		if err != nil {
			return
		}
		_ = peeker.Peek(packet[:n], func(s wire.Seen) { // what cannot be read is no ping
			if s.Kind == wire.Ping && !m.silent.Load() {
				_, _ = m.conn.WriteToUDPAddrPort(wire.EncodeAck(s.SeqNo), from)
			}
		})
	}
}

// send lets a member gossip.
func (c *crowd) send(m *crowdMember, packet []byte) {
	if _, err := m.conn.WriteToUDP(packet, c.agent); err != nil {
		c.t.Errorf("%s gossips: %v", m.name, err)
	}
}

// alive tells of a member as it is, and outdoes any earlier word.
func (c *crowd) alive(m *crowdMember) {
	m.incarnation++
	meta, err := wire.EncodeMeta(m.tags, 1)
	if err != nil {
		c.t.Errorf("tags of %s: %v", m.name, err)
	}
	at := m.conn.LocalAddr().(*net.UDPAddr)
	c.send(m, pack(typeAlive, aliveMsg{Incarnation: m.incarnation, Node: m.name, Addr: at.IP.To4(), Port: uint16(at.Port), Meta: meta, Vsn: []uint8{1, 5, 2, 0, 0, 0}}))
}

// change changes one member: in turns a tag, a failure of which another one tells, and a return.
func (c *crowd) change() {
	m, other := c.members[c.rng.IntN(len(c.members))], c.members[c.rng.IntN(len(c.members))]
	switch {
	case m.silent.Load() || c.turn%3 == 2 && len(c.down) > 60:
		m, c.down = c.down[0], c.down[1:]
		m.silent.Store(false)
		c.alive(m)
	case c.turn%3 == 1:
		m.silent.Store(true)
		c.send(other, wire.EncodeDead(m.name, other.name, m.incarnation))
		c.down = append(c.down, m)
	default:
		m.tags["build"] = fmt.Sprint(c.turn)
		c.alive(m)
	}
	c.turn++
}

// churn makes that many changes a second until ctx ends.
func (c *crowd) churn(ctx context.Context, rate int) {
	for tick := time.NewTicker(time.Second / time.Duration(rate)); ; {
		select {
		case <-tick.C:
			c.change()
		case <-ctx.Done():
			tick.Stop()
			return
		}
	}
}
