package channel

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// peer is a node whose packets and streams go to one other channel, or nowhere.
type peer struct {
	*Channel
	ctx  context.Context
	view *membership.View
	far  *peer

	mtu        int           // larger packets vanish
	streamTime time.Duration // until a stream ends
	readsTCP   bool
	onlyTCP    bool          // according to its probes
	lateness   time.Duration // of the answers to pings; the node is congested unless it is 0

	counts struct {
		sync.Mutex
		packets, pings, dials, open, peak int
		searches                          int // for relays
		delivered                         [][]byte
	}
}

func newPeer(ctx context.Context, name string, members int) *peer {
	core, _ := membership.New(membership.Config{Self: "observer", MaxMembers: 4096}, time.Now())
	for i := range members {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
		core.Step(time.Now(), membership.Joined{Name: fmt.Sprint("n", i), Addr: addr})
	}
	p := &peer{ctx: ctx, view: core.View(time.Now()), mtu: 1500}
	p.Channel = New(node{p}, Config{
		Name: name, ProbeInterval: time.Second, ProbeTimeout: time.Second / 2, MaxPacket: 1100, Framing: 5,
		Deliver: func(msg wire.Message, _ int) {
			if l, ok := msg.(*wire.Letter); ok {
				p.count(func() { p.counts.delivered = append(p.counts.delivered, l.Body) })
			}
		},
	})
	return p
}

func newPair(t *testing.T) (a, b *peer) {
	a, b = newPeer(t.Context(), "n0", 2), newPeer(t.Context(), "n1", 2)
	a.far, b.far = b, a
	return a, b
}

func (p *peer) count(f func()) {
	p.counts.Lock()
	defer p.counts.Unlock()
	f()
}

func (p *peer) member(i int) membership.Member {
	m, _ := p.view.Member(fmt.Sprint("n", i))
	return m
}

func (p *peer) send(to int, body []byte) {
	p.Send(p.member(to), &wire.Letter{About: 1, From: p.cfg.Name, Body: body}, nil)
}

func (p *peer) arrive(message []byte) {
	if msg, err := wire.Decode(message); err == nil {
		p.Receive(msg, message)
	}
}

type node struct{ *peer }

func (n node) View() *membership.View  { return n.view }
func (node) Holds(string) bool         { return true }
func (node) Plain(netip.AddrPort) bool { return false }
func (node) Strained() bool            { return false }
func (n node) AtFloor() bool           { return n.lateness > 0 }
func (n node) NeedsTCP(string) bool    { return n.onlyTCP }
func (node) OfferRelay(string, string) {}

func (n node) RelaysTo(_ string, search bool) []string {
	if search {
		n.count(func() { n.counts.searches++ })
	}
	return nil
}

func (n node) RTT(string) (time.Duration, bool) { return 0, false }

func (n node) Go(f func(context.Context)) bool {
	go f(n.ctx)
	return true
}

func (n node) Send(_ netip.AddrPort, message []byte) bool {
	n.count(func() { n.counts.packets++ })
	if n.far != nil && len(message) <= n.mtu {
		n.far.arrive(message[1:]) // behind the type of a user message
	}
	return true
}

func (n node) SendOnStream(ctx context.Context, _ membership.Member, message []byte) error {
	c := &n.counts
	n.count(func() { c.dials, c.open, c.peak = c.dials+1, c.open+1, max(c.peak, c.open+1) })
	defer n.count(func() { c.open-- })
	if !wait.For(ctx, n.streamTime) || !n.readsTCP {
		return errors.New("no receipt")
	}
	n.far.arrive(message)
	return nil
}

func (n node) Ping(ctx context.Context, _ membership.Member, timeout time.Duration) (time.Duration, bool) {
	n.count(func() { n.counts.pings++ })
	if n.lateness > 0 {
		return n.lateness, wait.For(ctx, min(n.lateness, timeout)) && n.lateness < timeout
	}
	return 0, n.far != nil || !wait.For(ctx, timeout)
}

func patterned(size int) []byte {
	var b []byte
	for len(b) < size {
		b = fmt.Append(b, len(b))
	}
	return b[:size]
}

func TestAnsweredRequestsCostOnePacketEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		for range 1000 {
			a.ExpectAnswer(a.member(1))
			a.send(1, patterned(400))
			b.send(0, nil)
			time.Sleep(300 * time.Millisecond)
		}
		if c := &a.counts; c.packets != 1000 || c.pings+c.dials > 0 {
			t.Errorf("%d packets, %d pings and %d dials for 1000 requests", c.packets, c.pings, c.dials)
		}
	})
}

func TestCongestionCausesNoDetours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := newPair(t)
		a.lateness = 2 * time.Second
		for range 100 {
			a.Probed("n1", false)
			a.Overdue(a.member(1))
			a.send(1, patterned(1000))
			time.Sleep(300 * time.Millisecond)
		}
		a.count(func() {
			if c := &a.counts; c.packets != 100 || c.dials > 0 {
				t.Errorf("%d packets and %d dials for 100 messages", c.packets, c.dials)
			}
		})
	})
}

func TestNoRelayIsSoughtWhileOnlyTCPPasses(t *testing.T) {
	for _, c := range []struct{ onlyTCP, readsTCP, wantSearch bool }{
		{onlyTCP: true, readsTCP: true},
		{onlyTCP: true, wantSearch: true},
		{readsTCP: true, wantSearch: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, _ := newPair(t)
			a.mtu, a.streamTime = 0, time.Millisecond
			a.onlyTCP, a.readsTCP = c.onlyTCP, c.readsTCP
			for range 2 {
				a.Overdue(a.member(1))
				a.send(1, nil)
				time.Sleep(time.Second)
			}
			if searched := a.counts.searches > 0; searched != c.wantSearch {
				t.Errorf("%+v: %d searches", c, a.counts.searches)
			}
		})
	}
}

func TestEverySizeArrivesOnce(t *testing.T) {
	for _, mtu := range []int{1500, smallPacket - 4} { // the fake's packets lack 4 of the 5 bytes of framing
		for _, size := range []int{1, 440, 480, 520, 1000, 1200, 5000, 128 << 10} {
			synctest.Test(t, func(t *testing.T) {
				a, b := newPair(t)
				a.mtu, b.mtu, a.readsTCP = mtu, mtu, mtu == 1500
				a.send(1, patterned(size))
				time.Sleep(time.Second)
				synctest.Wait()
				if got := b.counts.delivered; len(got) != 1 || !bytes.Equal(got[0], patterned(size)) {
					t.Errorf("MTU %d: a message of %d bytes arrived %d times, or damaged", mtu, size, len(got))
				}
				if mtu == 1500 && a.counts.packets > 2 {
					t.Errorf("a message of %d bytes took %d packets on a working path", size, a.counts.packets)
				}
			})
		}
	}
}

// A member that has stopped stays alive in the view for a while, and for good if its TCP alone is refused.
func TestSilentMemberIsDialedAtDoublingIntervals(t *testing.T) {
	for _, size := range []int{100, 10_000} {
		for _, streamTime := range []time.Duration{time.Millisecond, 3 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				a := newPeer(t.Context(), "n0", 2)
				a.streamTime = streamTime
				for range 3000 {
					a.Overdue(a.member(1))
					a.send(1, make([]byte, size))
					time.Sleep(100 * time.Millisecond)
				}
				synctest.Wait()
				if a.counts.dials > 40 { // both lanes: the notices are small
					t.Errorf("%d dials in 5 minutes for messages of %d bytes", a.counts.dials, size)
				}
			})
		}
	}
}

// Each side's next message comes long after the other's notice.
func TestOneAlarmDoesNotEcho(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		a.readsTCP, b.readsTCP = true, true
		a.Overdue(a.member(1))
		for range 10 {
			a.send(1, nil)
			time.Sleep(10 * time.Second)
			b.send(0, nil)
			time.Sleep(10 * time.Second)
		}
		if dials := a.counts.dials + b.counts.dials; dials > 2 {
			t.Errorf("%d dials, want those of one message and its notice", dials)
		}
	})
}

func TestConnectionsAndQueueAreBounded(t *testing.T) {
	for members, want := range map[int]int{2: maxBusy, 500: maxWorkers} {
		synctest.Test(t, func(t *testing.T) {
			a := newPeer(t.Context(), "n0", members)
			a.streamTime = time.Second
			for i := range 2500 {
				a.send(1+i%(members-1), make([]byte, 20_000))
			}
			synctest.Wait()
			var peak int
			var q queue
			a.count(func() { peak = a.counts.peak }) // the workers resume when their timers fire
			a.locked(func() { q = a.queue })
			if peak != want || q.bytes > maxQueuedBytes || len(q.jobs) > maxWaiting*(members-1) {
				t.Errorf("%d connections, want %d; %d bytes in %d jobs", peak, want, q.bytes, len(q.jobs))
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			if q := a.queue; len(q.jobs)+q.bytes+q.workers > 0 {
				t.Errorf("%d jobs, %d bytes and %d workers are left", len(q.jobs), q.bytes, q.workers)
			}
		})
	}
}

func TestAbandonedTransfersAreBoundedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		for id := range uint64(1000) {
			b.receiveOffer(b.member(0), offer{ID: id, Size: maxMessage >> (id / 100), Piece: minPiece})
		}
		held := 0
		for _, p := range b.incoming.partial {
			held += len(p.data)
		}
		if held > maxTransferBytes || len(b.incoming.partial) > maxTransfers {
			t.Errorf("%d bytes are held for %d transfers", held, len(b.incoming.partial))
		}
		time.Sleep(2 * transferIdle)
		a.send(1, patterned(5000))
		time.Sleep(time.Second)
		synctest.Wait()
		if len(b.counts.delivered) != 1 {
			t.Error("no message arrives after the flood")
		}
	})
}

func FuzzControl(f *testing.F) {
	opening := pack.Encode(control{Offer: &offer{ID: 1, Size: 200, Piece: minPiece}})
	for _, second := range []control{
		{Piece: &piece{ID: 1, Index: 1, Data: make([]byte, 500)}}, {Piece: &piece{ID: 1, Index: -1}},
		{Offer: &offer{Size: -1}}, {Missing: &missing{Pieces: []uint16{9}}}, {Message: []byte{0xb7, 1, 8}},
	} {
		f.Add(opening, pack.Encode(second))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		b := newPeer(t.Context(), "n1", 2)
		b.receiveControl("n0", first)
		b.receiveControl("n0", second)
		b.receiveRelayed("n0", second)
	})
}
