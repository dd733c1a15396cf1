package heal

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// fakeNode are the other members of a node, and what they answer when they are asked.
type fakeNode struct {
	t      *testing.T
	up     []membership.Member
	say    func(m membership.Member) (peers.Answer, time.Duration) // and after which time
	routes sync.WaitGroup                                          // goroutines that Go began

	mu        sync.Mutex
	asked     []string         // guarded by mu
	exchanged []netip.AddrPort // guarded by mu
	busy      int              // guarded by mu; who is being asked just now
	busiest   int              // guarded by mu
}

func (p *fakeNode) Others() []membership.Member { return slices.Clone(p.up) }

func (p *fakeNode) Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	for i, addr := range addrs {
		m := p.up[slices.IndexFunc(p.up, func(m membership.Member) bool { return m.Addr == addr })]
		p.mu.Lock()
		p.asked = append(p.asked, m.Name)
		p.busy++
		p.busiest = max(p.busiest, p.busy)
		p.mu.Unlock()
		answer, after := p.say(m)
		time.Sleep(min(after, within))
		if answer.Who != peers.Nobody && after < within {
			answer.To = i
			tell(answer)
		}
		p.mu.Lock()
		p.busy--
		p.mu.Unlock()
	}
}

func (p *fakeNode) PaceRequested(ctx context.Context, _ int) bool { return ctx.Err() == nil }

func (p *fakeNode) Exchange(addr netip.AddrPort) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.exchanged = append(p.exchanged, addr)
	return nil
}

func (p *fakeNode) Go(f func(context.Context)) bool {
	p.routes.Go(func() { f(p.t.Context()) })
	return true
}

func members(count int) (list []membership.Member) {
	for i := range count {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
		list = append(list, membership.Member{Name: fmt.Sprintf("n%04d", i), Addr: addr, State: membership.Alive})
	}
	return list
}

// wan are the times of the slowest profile.
var wan = DigestConfig{GossipInterval: 500 * time.Millisecond, ProbeInterval: 5 * time.Second, ProbeTimeout: 2 * time.Second, SyncInterval: 10 * time.Minute, MaxMembers: 1000}

// telling is the answer of a node with that digest.
func telling(sum uint64, held uint32) peers.Answer {
	return peers.Answer{Who: peers.Agent, Digest: wire.Digest{Sum: sum, Held: held}}
}

func TestAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		up := members(4)
		up = append(up, membership.Member{Name: "before", Addr: up[0].Addr, State: membership.Suspect})
		lost := 0
		node := &fakeNode{t: t, up: up, say: func(m membership.Member) (peers.Answer, time.Duration) {
			switch m.Name {
			case "n0000":
				return telling(7, 5), time.Millisecond
			case "n0001":
				return peers.Answer{Who: peers.Somebody}, time.Millisecond
			case "n0002": // the first ping is lost, and the second answered late
				if lost++; lost == 1 {
					return peers.Answer{}, time.Hour
				}
				return telling(8, 4), 3 * time.Second
			}
			return peers.Answer{}, time.Hour
		}}
		c := NewComparer(node, wan, time.Now())
		own, said, err := c.Ask(t.Context())
		if err != nil || own != (membership.Digest{}) || len(said) != 5 {
			t.Fatalf("%+v %+v %v", own, said, err)
		}
		want := []Said{
			{Name: "before", Asked: true, Silent: true}, // another one has its address
			{Name: "n0000", Asked: true, Told: true, Digest: digest(7, 5)},
			{Name: "n0001", Asked: true},
			{Name: "n0002", Asked: true, Told: true, Digest: digest(8, 4)},
			{Name: "n0003", Asked: true, Silent: true},
		}
		for i, got := range said {
			if got.At.IsZero() != want[i].Silent {
				t.Errorf("%s answered at %v", got.Name, got.At)
			}
			if got.At = (time.Time{}); got != want[i] {
				t.Errorf("got %+v, want %+v", got, want[i])
			}
		}
	})
}

// lateChildren widens the instant in which a context is done, and those derived from it are not yet.
type lateChildren struct{ context.Context }

func (lateChildren) Value(any) any { return nil } // or package context would bypass AfterFunc

func (c lateChildren) AfterFunc(f func()) func() bool {
	return context.AfterFunc(c.Context, func() { time.AfterFunc(time.Millisecond, f) })
}

func TestCanceledAskStartsNoMorePings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := func(membership.Member) (peers.Answer, time.Duration) { return peers.Answer{}, time.Hour }
		node := &fakeNode{t: t, up: members(2 * askers), say: silent}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, _, err := NewComparer(node, wan, time.Now()).Ask(lateChildren{ctx})
		if !errors.Is(err, context.Canceled) || len(node.asked) != askers {
			t.Errorf("%v after %d pings, want a cancellation after %d", err, len(node.asked), askers)
		}
	})
}

// An ask ends before the API gives up waiting for it, should none of a great many answer, and stops when it is given up.
func TestAskEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &fakeNode{t: t, up: members(1000), say: func(membership.Member) (peers.Answer, time.Duration) { return peers.Answer{}, time.Hour }}
		c := NewComparer(node, wan, time.Now())
		began := time.Now()
		_, said, err := c.Ask(t.Context())
		if took := time.Since(began); err != nil || len(said) != 1000 || took > 55*time.Second {
			t.Errorf("%d in %v, %v", len(said), took, err)
		}
		if node.busiest != askers || len(node.asked) != 2*maxAsked {
			t.Errorf("%d pings, %d at a time", len(node.asked), node.busiest)
		}
		gone := errors.New("nobody waits")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, gone)
		defer cancel()
		began = time.Now()
		if _, _, err := c.Ask(ctx); !errors.Is(err, gone) || time.Since(began) > 10*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// After a first difference another peer is asked, and when that one differs as well, state is exchanged with it.
func TestAnotherPeerIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		up := members(2)
		node := &fakeNode{t: t, up: up, say: func(membership.Member) (peers.Answer, time.Duration) { return telling(42, 3), time.Millisecond }}
		c := NewComparer(node, wan, time.Now())
		c.Publish(digest(1, 3), time.Now())
		time.Sleep(time.Minute) // nobody has joined lately
		c.Compare(up[0].Name, up[0].Addr, wire.Digest{Sum: 42, Held: 3}.Encode())
		node.routes.Wait()
		if !slices.Equal(node.asked, []string{"n0001"}) || !slices.Equal(node.exchanged, []netip.AddrPort{up[1].Addr}) {
			t.Errorf("asked %v, exchanged with %v", node.asked, node.exchanged)
		}
		if got := c.Counts(); got.Comparisons != 2 || got.Mismatches != 2 || got.Syncs != 1 || got.SyncsFailed != 0 {
			t.Errorf("%+v", got)
		}
	})
}

// What members said is kept of as many as there may be, and until they are gone.
func TestWhatIsSaidIsBounded(t *testing.T) {
	cfg := wan
	cfg.MaxMembers = 2
	c := NewComparer(&fakeNode{t: t}, cfg, time.Now())
	for _, name := range []string{"a", "b", "c", "a"} {
		c.Compare(name, netip.AddrPort{}, nil)
	}
	c.Forget("a")
	c.Compare("d", netip.AddrPort{}, nil)
	if _, known := c.said["d"]; !known || len(c.said) != 2 {
		t.Errorf("%v", c.said)
	}
}

// Acks carry the digests, so a congested node compares none. An exchange would add to the congestion.
func TestCongestionCausesNoBlindExchange(t *testing.T) {
	for _, congested := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			node, cfg := &fakeNode{t: t, up: members(2)}, wan
			cfg.Congested = func() bool { return congested }
			c := NewComparer(node, cfg, time.Now())
			c.Publish(digest(1, 3), time.Now())
			ctx, cancel := context.WithTimeout(t.Context(), cfg.SyncInterval/2)
			defer cancel()
			c.Run(ctx)
			node.routes.Wait()
			if exchanged := len(node.exchanged) > 0; exchanged == congested {
				t.Errorf("congested: %v; %d exchanges", congested, len(node.exchanged))
			}
		})
	}
}
