package probe

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/membership"
)

// prober is a node that records its probes.
type prober struct {
	view *membership.View

	mu     sync.Mutex
	left   bool        // guarded by mu
	probed []string    // guarded by mu
	at     []time.Time // guarded by mu
}

func (p *prober) Go(f func(context.Context)) bool { go f(context.Background()); return true }
func (p *prober) View() *membership.View          { return p.view }

// viewOf returns the view of n1, which holds n1 and so on alive.
func viewOf(t *testing.T, count int) *membership.View {
	t.Helper()
	core, err := membership.New(membership.Config{Self: "n1"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for i, m := range alive(count) {
		addr := netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), uint16(7946+i))
		core.Step(time.Now(), membership.Joined{Name: m.Name, Addr: addr})
	}
	return core.View(time.Now())
}

func (p *prober) Left() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.left
}

func (p *prober) Probe(m membership.Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.probed, p.at = append(p.probed, m.Name), append(p.at, time.Now())
	return true
}

// run has the ring take its turns for that long, and returns whom it has probed.
func (p *prober) run(t *testing.T, r *Ring, during time.Duration) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), during)
	defer cancel()
	r.Run(ctx)
	return p.probed
}

// In two intervals the successor is probed once, and the engine, which waits for its turn after each answer, probes once.
func TestTurnsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &prober{view: viewOf(t, 9)}
		r := NewRing(p, health.New(time.Second, time.Second/2), "n1", time.Second, round)
		ctx, cancel := context.WithCancel(t.Context())
		var engine []time.Time
		go func() {
			for range time.NewTicker(time.Second).C { // which waits with its tick for who is late
				if ctx.Err() != nil {
					return
				}
				engine = append(engine, time.Now())
				time.Sleep(time.Millisecond) // the round trip
				r.Yield(ctx)
			}
		}()
		probed := p.run(t, r, 100*time.Second+time.Millisecond)
		cancel()
		synctest.Wait()
		next, _ := Successor("n1", p.view.All())
		if len(probed) != 50 || slices.ContainsFunc(probed, func(name string) bool { return name != next.Name }) {
			t.Errorf("probed in 100 s: %v", probed)
		}
		if len(engine) < 50 || len(engine) > 52 {
			t.Errorf("the engine had %d turns in 100 s", len(engine))
		}
		for i, at := range engine[2:] { // the first are when it likes
			if since := at.Sub(p.at[0]) % (2 * time.Second); since != time.Second {
				t.Errorf("turn %d of the engine is %v after one of the ring", i+2, since)
			}
		}
		time.Sleep(time.Second)
	})
}

// The predecessor is probed once when its pings stop, and never while they arrive. Pings of others change nothing.
func TestOverduePredecessorIsProbed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &prober{view: viewOf(t, 9)}
		previous, _ := Predecessor("n1", p.view.All())
		next, _ := Successor("n1", p.view.All())
		if m, _ := Successor(previous.Name, p.view.All()); m.Name != "n1" {
			t.Fatalf("the successor of n1's predecessor is %s", m.Name)
		}
		r, began := NewRing(p, health.New(time.Second, time.Second/2), "n1", time.Second, round), time.Now()
		go func() {
			for i := range 10 {
				time.Sleep(2 * time.Second)
				if r.Pinged(next.Addr); i < 5 {
					r.Pinged(previous.Addr)
				}
			}
		}()
		var at []time.Duration
		for i, name := range p.run(t, r, time.Minute) {
			if name == previous.Name {
				at = append(at, p.at[i].Sub(began))
			}
		}
		if want := []time.Duration{12100 * time.Millisecond}; !slices.Equal(at, want) {
			t.Errorf("the predecessor was probed at %v, want %v", at, want)
		}
	})
}

// A dead host whose predecessor is slow would otherwise be found only by chance.
func TestCongestedNodeKeepsItsTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, local := &prober{view: viewOf(t, 5)}, health.New(time.Second, time.Second/2)
		local.NoteRefutations(time.Now().Add(time.Minute))
		if probed := p.run(t, NewRing(p, local, "n1", time.Second, round), 11*time.Second); len(probed) < 5 {
			t.Errorf("probed in 11 s: %v", probed)
		}
	})
}

func TestWhoHasLeftProbesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &prober{view: viewOf(t, 5), left: true}
		if probed := p.run(t, NewRing(p, health.New(time.Second, time.Second/2), "n1", time.Second, round), time.Minute); len(probed) != 0 {
			t.Errorf("%v are probed", probed)
		}
	})
}

// Without a ring the engine has all turns.
func TestNoRingTakesNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var none *Ring
		none.Yield(t.Context())
		if took := time.Since(began); took != 0 {
			t.Error(fmt.Sprint("it takes ", took))
		}
	})
}

const round = 200 * time.Millisecond

// Nodes that start together take their turns at different moments, each at one at which it gossips anyway.
func TestTurnsFallOnRoundsOfGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		firsts := map[time.Duration]bool{}
		for range 50 {
			p, began := &prober{view: viewOf(t, 3)}, time.Now()
			p.run(t, NewRing(p, health.New(time.Second, time.Second/2), "n1", time.Second, round), 5*time.Second)
			firsts[p.at[0].Sub(began)] = true
			for _, at := range p.at {
				if since := at.Sub(began); since%round != 0 {
					t.Fatalf("a turn comes %v after the start", since)
				}
			}
		}
		if len(firsts) < 5 {
			t.Errorf("first turns come after %v only", firsts)
		}
	})
}
