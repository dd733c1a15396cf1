package boards

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// cluster is a network on which nothing that is gossiped arrives, and everything else does at once.
type cluster struct {
	ctx      context.Context
	routines sync.WaitGroup
	keepers  map[netip.AddrPort]*Replicator
	view     *membership.View // all know the same members
}

func newCluster(t *testing.T, ctx context.Context, size int) *cluster {
	core, err := membership.New(membership.Config{Self: "observer"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{ctx: ctx, keepers: make(map[netip.AddrPort]*Replicator)}
	for i := range size {
		name, addr := fmt.Sprint("n", i), netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
		core.Step(time.Now(), membership.Joined{Name: name, Addr: addr})
		c.keepers[addr] = New(&member{c, name}, Config{
			Name: name, Life: uint32(i + 1), MaxBytes: 1 << 20, MaxMessage: 1000,
			GossipInterval: 200 * time.Millisecond, ProbeInterval: time.Second, Nodes: func() int { return size },
		})
	}
	c.view = core.View(time.Now())
	return c
}

// probe has each tell its sum to all others, if it is time to, as it would beside pings.
func (c *cluster) probe() {
	for from, k := range c.keepers {
		if sum := k.Sum(100); sum != nil {
			for to := range c.keepers {
				if to != from {
					c.deliver(to, sum)
				}
			}
		}
	}
}

func (c *cluster) deliver(to netip.AddrPort, message []byte) {
	if msg, err := wire.Decode(message); err == nil {
		c.keepers[to].Hear(msg, len(message))
	}
}

type member struct {
	*cluster
	name string
}

func (m *member) View() *membership.View { return m.view }
func (m *member) Others() (others []membership.Member) {
	for other := range m.view.All() {
		if other.Name != m.name {
			others = append(others, other)
		}
	}
	return others
}
func (*member) Lives([]string) map[string]uint32 { return nil }
func (*member) Reborn() uint64                   { return 0 }
func (*member) Understands(netip.AddrPort) bool  { return true }
func (*member) About() []byte                    { return []byte("about") }
func (*member) Overdue(string)                   {}
func (*member) ExpectAnswer(string) bool         { return false }
func (*member) Unreached() []membership.Member   { return nil }
func (*member) MissesProbes() bool               { return false }
func (m *member) StreamMessage(to membership.Member, msg wire.Message) {
	m.SendMessage(to, msg, nil)
}

func (m *member) SendMessage(to membership.Member, msg wire.Message, _ func()) {
	if message, err := wire.Encode(msg); err == nil {
		m.deliver(to.Addr, message)
	}
}
func (m *member) Go(f func(context.Context)) bool {
	m.routines.Go(func() { f(m.ctx) })
	return true
}

// What gossip has missed is repaired: by the sums that nodes tell each other, and sooner for who waits for it.
func TestWhatGossipMissesIsRepaired(t *testing.T) {
	for _, awaited := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			c := newCluster(t, ctx, 4)
			writer := c.keepers[netip.MustParseAddrPort("10.0.0.0:7946")]
			for i := range 20 {
				if err := writer.Post(fmt.Sprint("key", i), 2, make([]byte, 500)); err != nil { // more than fits into a packet
					t.Fatal(err)
				}
			}
			if awaited {
				if silent, err := writer.Await(ctx); err != nil {
					t.Errorf("%v have not got it: %v", silent, err)
				}
			} else {
				for range 60 {
					time.Sleep(time.Second)
					c.probe()
				}
			}
			for addr, k := range c.keepers {
				if got := len(k.Snapshot().Of("n0")); got != 21 {
					t.Errorf("awaited=%v: the member at %v has %d slots, want 21", awaited, addr, got)
				}
			}
			cancel()
			c.routines.Wait()
		})
	}
}

// The rate limit holds back most of these posts, and every second one reverts a post that was never gossiped.
func TestListenersLearnOfEveryLocalPost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := newCluster(t, ctx, 2)
		defer c.routines.Wait()
		defer cancel()
		writer := c.keepers[netip.MustParseAddrPort("10.0.0.0:7946")]
		var seen atomic.Pointer[Snapshot]
		writer.OnChange(func() { seen.Store(writer.Snapshot()) })
		for i := range 100 {
			body := []byte{byte(i % 2)}
			if err := writer.Post("key", 2, body); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * batch)
			synctest.Wait()
			if s := seen.Load(); s == nil || !slices.ContainsFunc(s.Of("n0"), func(e board.Shown) bool {
				return e.Kind == 2 && bytes.Equal(e.Body, body)
			}) {
				t.Fatalf("the listener has not seen post %d", i)
			}
		}
	})
}
