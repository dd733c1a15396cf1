package heal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// world is a node as healing sees it, with whoever else there is. Members that fail do so all at once, and who has an address answers there.
type world struct {
	t *testing.T

	mu       sync.Mutex
	core     *membership.Core             // guarded by mu
	there    map[netip.AddrPort]peers.Who // guarded by mu
	names    map[netip.AddrPort]string    // guarded by mu; who joins by an exchange of state
	asked    map[netip.AddrPort]int       // guarded by mu
	accused  map[string]int               // guarded by mu
	notes    []membership.Healed          // guarded by mu
	allowed  func(netip.Addr) bool
	onlyTCP  bool
	exchange error // of everybody
}

var self = netip.MustParseAddrPort("10.0.0.1:7946")

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
}

// newWorld holds n2 and so on failed.
func newWorld(t *testing.T, failed ...netip.AddrPort) *world {
	t.Helper()
	core, err := membership.New(membership.Config{Self: "n1"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	w := &world{
		t: t, core: core, there: map[netip.AddrPort]peers.Who{}, names: map[netip.AddrPort]string{}, asked: map[netip.AddrPort]int{},
		accused: map[string]int{}, allowed: func(netip.Addr) bool { return true },
	}
	w.join("n1", self)
	for i, addr := range failed {
		core.Step(time.Now(), membership.Record{Name: fmt.Sprint("n", i+2), Addr: addr, Incarnation: 7, State: membership.Failed})
	}
	return w
}

func (w *world) join(name string, addr netip.AddrPort) {
	w.core.Step(time.Now(), membership.Joined{Name: name, Addr: addr, Incarnation: 8})
}

func (w *world) View() *membership.View {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.core.View(time.Now())
}

func (w *world) Held() int { return w.View().Count(membership.Alive) }

func (w *world) Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	for i, addr := range addrs {
		w.mu.Lock()
		w.asked[addr]++
		who := w.there[addr]
		w.mu.Unlock()
		if who > peers.Silent {
			tell(peers.Answer{To: i, Who: who})
		}
	}
	time.Sleep(within)
}

func (w *world) NeedsTCP(string) bool { return w.onlyTCP }

func (w *world) Dial(addr netip.AddrPort, _ time.Duration) (net.Conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.there[addr] == peers.Nobody {
		return nil, errors.New("connection refused")
	}
	here, there := net.Pipe()
	return here, there.Close()
}

func (w *world) List(addr netip.AddrPort, _ time.Duration) ([]wire.Listed, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.there[addr] == peers.Nobody {
		return nil, errors.New("connection refused")
	}
	return []wire.Listed{{Name: w.names[addr], Addr: addr, Ours: true, Live: true}}, nil
}

func (w *world) Exchange(addr netip.AddrPort) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.exchange == nil {
		w.join(w.names[addr], addr)
	}
	return w.exchange
}

func (w *world) Accuse(name string, _ netip.AddrPort, incarnation uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if incarnation != 7 {
		w.t.Errorf("%s is accused at incarnation %d", name, incarnation)
	}
	w.accused[name]++
}

func (w *world) Tell(in membership.Input) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.notes = append(w.notes, in.(membership.Healed))
}

func (*world) AwaitRound() {}
func (*world) Left() bool  { return false }
func (*world) IsSelf() func(netip.AddrPort) bool {
	return func(a netip.AddrPort) bool { return a == self }
}
func (w *world) Allowed(ip netip.Addr) bool { return w.allowed(ip) }
func (*world) PlainAt(netip.AddrPort) bool  { return false }
func (*world) Vouch(netip.AddrPort)         {}
func (*world) Literal(seed string) (netip.AddrPort, bool) {
	a, err := netip.ParseAddrPort(seed)
	return a, err == nil
}
func (*world) Resolve(_ context.Context, seed string) ([]netip.AddrPort, error) {
	a, err := netip.ParseAddrPort(seed)
	return []netip.AddrPort{a}, err
}

var testConfig = Config{
	Name: "n1", Interval: time.Second, GossipInterval: 200 * time.Millisecond, ProbeInterval: time.Second, ProbeTimeout: 400 * time.Millisecond, StreamTimeout: 10 * time.Second,
}

// run heals for that long.
func (w *world) run(h *Healer, long time.Duration) {
	ctx, cancel := context.WithTimeout(w.t.Context(), long)
	defer cancel()
	h.Run(ctx)
}

// When one of them answers, the others are told that they are held failed, and tried at once.
func TestWhoIsReachedBringsTheOthersBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2), addrOf(3), addrOf(4))
		h := New(w, testConfig)
		w.run(h, 20*time.Second)
		if s := h.Stats(); s.Attempts < 10 || s.Reached != 0 || len(w.notes) != 0 {
			t.Fatalf("while nobody is there: %+v, %v", s, w.notes)
		}
		for i := 2; i <= 4; i++ {
			w.there[addrOf(i)], w.names[addrOf(i)] = peers.Agent, fmt.Sprint("n", i)
		}
		w.run(h, 10*time.Second)
		if w.Held() != 4 {
			t.Errorf("%d members are held", w.Held())
		}
		if s := h.Stats(); s.Reached != 3 || s.Heals != 1 {
			t.Errorf("%+v", s)
		}
		if len(w.notes) != 1 || !strings.Contains(w.notes[0].Note, " again; 3 of 3 absent members are back") {
			t.Errorf("%+v", w.notes)
		}
		if len(w.accused) != 3 {
			t.Errorf("accused are %v", w.accused)
		}
	})
}

// Somebody who holds a member alive that is gone here is a reason to try it at once.
func TestDisputedMembersAreTriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2), addrOf(3))
		w.there[addrOf(3)], w.names[addrOf(3)] = peers.Agent, "n3"
		cfg := testConfig
		cfg.Interval = time.Hour
		h := New(w, cfg)
		h.Disputed("n3")
		w.run(h, 10*time.Second)
		if m, _ := w.View().Member("n3"); m.State != membership.Alive || w.asked[addrOf(2)] != 0 {
			t.Errorf("n3 is %v, n2 was asked %d times", m.State, w.asked[addrOf(2)])
		}
	})
}

func TestDisputedMemberIsTriedBetweenBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2), addrOf(3))
		cfg := testConfig
		cfg.Interval = time.Hour
		h := New(w, cfg)
		h.Returned(time.Now()) // the burst finds neither
		w.run(h, 10*time.Second)
		w.there[addrOf(3)], w.names[addrOf(3)] = peers.Agent, "n3"
		h.Disputed("n3")
		w.run(h, 3*time.Second)
		if m, _ := w.View().Member("n3"); m.State != membership.Alive {
			t.Errorf("n3 is %v", m.State)
		}
	})
}

// informedWorld is a world in which every member's state lists all the others.
type informedWorld struct{ *world }

func (w informedWorld) Exchange(netip.AddrPort) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for addr, name := range w.names {
		w.join(name, addr)
	}
	return nil
}

// rollingWorld is a world in which a round is about to bring all members back.
type rollingWorld struct{ informedWorld }

func (w rollingWorld) AwaitRound() { _ = w.Exchange(self) }

func TestMembersThatARoundRestoresAreNotAccused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2), addrOf(3), addrOf(4), addrOf(5), addrOf(6), addrOf(7))
		for i := 2; i <= 7; i++ {
			w.there[addrOf(i)], w.names[addrOf(i)] = peers.Agent, fmt.Sprint("n", i)
		}
		h := New(rollingWorld{informedWorld{w}}, testConfig)
		h.accuseAll(h.look().failed, time.Second)
		if len(w.accused) > 0 {
			t.Errorf("accused are %v", w.accused)
		}
	})
}

func TestHealingCountsMembersThatHadLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2), addrOf(3))
		w.core.Step(time.Now(), membership.Record{Name: "n4", Addr: addrOf(4), Incarnation: 7, State: membership.Left})
		for _, i := range []int{2, 4} {
			w.there[addrOf(i)], w.names[addrOf(i)] = peers.Agent, fmt.Sprint("n", i)
		}
		w.run(New(informedWorld{w}, testConfig), 30*time.Second)
		if len(w.notes) != 1 || !strings.HasSuffix(w.notes[0].Note, "2 of 3 absent members are back") {
			t.Errorf("got %+v, want one note that counts n3 as still missing", w.notes)
		}
	})
}

func TestOneExchangeSuppliesWhatGossipMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2), addrOf(3), addrOf(4))
		for i := 2; i <= 4; i++ {
			w.there[addrOf(i)], w.names[addrOf(i)] = peers.Agent, fmt.Sprint("n", i)
		}
		cfg := testConfig
		cfg.Interval = time.Hour
		h := New(informedWorld{w}, cfg)
		h.Returned(time.Now())
		began := time.Now()
		var running sync.WaitGroup
		running.Go(func() { w.run(h, 10*time.Second) })
		for w.Held() < 4 && time.Since(began) < 2*time.Second {
			time.Sleep(10 * time.Millisecond)
		}
		if w.Held() < 4 {
			t.Errorf("%d of 4 members are back after 2 s", w.Held())
		}
		running.Wait()
		if s := h.Stats(); s.Attempts != 1 || len(w.accused) != 0 {
			t.Errorf("got %+v and the accusations %v, want one attempt and no burst", s, w.accused)
		}
	})
}

// A stranger is asked ever more rarely, and no state is exchanged with him.
func TestStrangersAreNoMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, addrOf(2))
		w.there[addrOf(2)], w.names[addrOf(2)] = peers.Stranger, "stranger"
		h := New(w, testConfig)
		w.run(h, time.Hour)
		if asked := w.asked[addrOf(2)]; asked < 5 || asked > 10 || w.Held() != 1 {
			t.Errorf("asked %d times in an hour; %d members are held", asked, w.Held())
		}
	})
}

// Another node's memory of failed members may name any address. None is tried that no member could have.
func TestOnlyAddressesThatMembersMayHaveAreTried(t *testing.T) {
	w := newWorld(t,
		addrOf(2), // as it should be
		netip.MustParseAddrPort("192.0.2.1:7946"), // not allowed
		netip.AddrPortFrom(addrOf(3).Addr(), 0),
		netip.AddrPortFrom(netip.IPv4Unspecified(), self.Port()),
		netip.MustParseAddrPort("224.0.0.1:7946"),
		netip.MustParseAddrPort("255.255.255.255:7946"),
		self,
	)
	w.allowed = func(ip netip.Addr) bool { return ip != netip.MustParseAddr("192.0.2.1") }
	if failed := New(w, testConfig).look().failed; len(failed) != 1 || failed[0].Name != "n2" {
		t.Errorf("tried are %+v, want n2 alone", failed)
	}
}

// The journal of a failed member names who was found in its place.
func TestTheJournalNamesWhoWasFound(t *testing.T) {
	w := newWorld(t, addrOf(2))
	w.join("m1", addrOf(2))
	New(w, testConfig).tellHealed(Target{Name: "n2", Addr: addrOf(2)}, nil, 0, 1)
	if len(w.notes) != 1 || !strings.HasPrefix(w.notes[0].Note, "reached m1 at the address of n2") {
		t.Errorf("noted is %+v", w.notes)
	}
}

// watchedWorld counts how often the healer looks at it.
type watchedWorld struct {
	*world
	looks atomic.Int64
}

func (w *watchedWorld) Held() int {
	w.looks.Add(1)
	return w.world.Held()
}

// A healer hardly wakes while the cluster is whole, and is there within an interval and a half of a failure.
func TestHealerSleepsUntilAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchedWorld{world: newWorld(t)}
		for i := 2; i <= 50; i++ {
			w.join(fmt.Sprint("n", i), addrOf(i))
		}
		h := New(w, testConfig)
		var runs sync.WaitGroup
		defer runs.Wait()
		runs.Go(func() { w.run(h, 11*time.Minute) })
		time.Sleep(10 * time.Minute)
		if looks := w.looks.Load(); looks > 100 {
			t.Errorf("it looked %d times in 600 intervals", looks)
		}
		w.mu.Lock()
		for i := 2; i <= 50; i++ {
			w.core.Step(time.Now(), membership.EngineFailed{Name: fmt.Sprint("n", i)})
		}
		w.mu.Unlock()
		h.Failed()
		time.Sleep(testConfig.Interval * 3 / 2)
		if h.Stats().Attempts == 0 {
			t.Error("nobody was tried")
		}
	})
}

func TestEveryAttemptUsesTCPWhereUDPIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, onlyTCP := range []bool{false, true} {
			w := newWorld(t, addrOf(2))
			w.there[addrOf(2)], w.names[addrOf(2)] = peers.Silent, "n2"
			w.onlyTCP = onlyTCP
			cfg := testConfig
			cfg.Apart = true
			if reached, _ := New(w, cfg).TryMember(Target{Name: "n2", Addr: addrOf(2)}); reached != onlyTCP {
				t.Errorf("only TCP is known to pass: %v; the attempt has reached the member: %v", onlyTCP, reached)
			}
		}
	})
}

func TestBlockedUDPDoesNotHastenTheBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			name             string
			who              peers.Who
			planned, backoff bool
		}{
			{"silence on a further stream", peers.Silent, false, false},
			{"silence on a planned stream", peers.Silent, true, true},
			{"a stranger's answer", peers.Stranger, false, true},
		} {
			w := newWorld(t, addrOf(2))
			w.onlyTCP = true
			w.there[addrOf(2)] = test.who
			_, strangers := New(hanging{w}, testConfig).TryMember(Target{Name: "n2", Addr: addrOf(2), stream: test.planned})
			if got := len(strangers) > 0; got != test.backoff {
				t.Errorf("after %s, the backoff begins: %v, want %v", test.name, got, test.backoff)
			}
		}
	})
}

// hanging is a world whose peers accept connections, and never answer on them.
type hanging struct{ *world }

func (hanging) List(netip.AddrPort, time.Duration) ([]wire.Listed, error) {
	return nil, os.ErrDeadlineExceeded
}
