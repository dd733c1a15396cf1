package isolation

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
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// cluster is a node's, with members m0 and so on.
type cluster struct {
	ctx      context.Context
	members  int
	routines sync.WaitGroup
	contact  *Contact // learns of late answers

	mu     sync.Mutex
	silent map[string]bool       // guarded by mu
	gone   map[string]bool       // guarded by mu; given up by the engine
	told   []membership.RollCall // guarded by mu
	inc    uint32                // guarded by mu; of all members
	asked  int                   // guarded by mu
	late   time.Duration         // guarded by mu; after which answers are read
	pings  func(netip.AddrPort) (peers.Who, bool)
}

func (c *cluster) Others() (others []membership.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.members {
		others = append(others, membership.Member{Name: fmt.Sprint("m", i), State: membership.Alive, Incarnation: c.inc})
	}
	return others
}

func (c *cluster) Holds(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.gone[name]
}

func (c *cluster) Answers(m membership.Member, patience time.Duration) bool {
	c.mu.Lock()
	c.asked++
	answers, late := !c.silent[m.Name], c.late
	c.mu.Unlock()
	if answers && late > patience && c.contact != nil {
		time.AfterFunc(late, func() { c.contact.health.NoteAnswer(m.Name, late) })
	}
	if !answers || late > patience {
		time.Sleep(patience)
		return false
	}
	time.Sleep(late)
	return answers
}

func (c *cluster) AnswersPing(m membership.Member, patience time.Duration) bool {
	return c.Answers(m, patience)
}

func (c *cluster) AskForPings(members []netip.AddrPort, within time.Duration, tell func(peers.Answer)) {
	time.Sleep(within)
	for i, addr := range members {
		if who, says := c.pings(addr); says {
			tell(peers.Answer{To: i, Who: who})
		}
	}
}

func (c *cluster) Tell(in membership.Input) {
	c.mu.Lock()
	defer c.mu.Unlock()
	call := in.(membership.RollCall)
	slices.Sort(call.Silent)
	slices.Sort(call.Answering)
	c.told = append(c.told, call)
}

func (c *cluster) Go(f func(context.Context)) bool {
	c.routines.Go(func() { f(c.ctx) })
	return true
}

func (c *cluster) Left() bool { return false }

// silence makes members silent from the given one on, and the others answer.
func (c *cluster) silence(from int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silent = map[string]bool{}
	for i := from; i < c.members; i++ {
		c.silent[fmt.Sprint("m", i)] = true
	}
}

// Only who does not reach most members tells its core who is silent, and then who answers again.
func TestIsolationCheck(t *testing.T) {
	for _, tc := range []struct {
		members, silentFrom int
		want                string
	}{
		{9, 1, "[{[m1 m2 m3 m4 m5 m6 m7 m8] []} {[] [m1 m2 m3 m4 m5 m6 m7 m8]}]"},
		{2, 0, "[{[m0 m1] []} {[] [m0 m1]}]"},
		{9, 8, "[]"},
		{9, 9, "[]"},
		{1, 0, "[]"}, // either may be the one that is cut off
		{0, 0, "[]"},
	} {
		t.Run(fmt.Sprintf("%d of %d answer", tc.silentFrom, tc.members), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				c := &cluster{ctx: ctx, members: tc.members}
				c.silence(tc.silentFrom)
				contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
				contact.Doubt()
				time.Sleep(30 * time.Second)
				c.silence(tc.members)
				contact.Answered()
				time.Sleep(30 * time.Second)
				cancel()
				c.routines.Wait()
				if got := fmt.Sprint(c.told); got != tc.want {
					t.Errorf("the core was told %s, want %s", got, tc.want)
				}
			})
		})
	}
}

func TestIsolationCheckEndsWithABriefOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{ctx: t.Context(), members: 100}
		c.silence(0)
		New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond).Doubt()
		time.Sleep(2 * time.Second)
		c.silence(c.members)
		c.routines.Wait()
		if c.asked > 3+2*sampleSize || len(c.told) > 0 {
			t.Errorf("asked %d members, and reported %v", c.asked, c.told)
		}
	})
}

// The check begins in a partition, while answers take 20 s. Both are over long before its probes time out.
func TestCheckReportsNoSilenceFromBeforeARecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c, local := &cluster{ctx: ctx, members: 8}, health.New(time.Second, time.Second/2)
		c.silence(0)
		New(c, local, time.Second, 400*time.Millisecond).Doubt()
		time.Sleep(100 * time.Millisecond)
		for _, m := range c.Others() {
			local.NoteAnswer(m.Name, 20*time.Second)
		}
		time.Sleep(time.Second)
		c.silence(c.members)
		time.Sleep(2 * time.Minute)
		cancel()
		c.routines.Wait()
		if len(c.told) > 0 {
			t.Errorf("the core was told %v", c.told)
		}
	})
}

// The network returns just long enough for refutations to arrive, but not for a ping.
func TestSilenceAfterARefutationIsReportedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := &cluster{ctx: ctx, members: 2}
		c.silence(0)
		contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
		for range 2 {
			for range 10 {
				time.Sleep(time.Second)
				contact.PingSent()
			}
			c.mu.Lock()
			c.inc++
			c.mu.Unlock()
		}
		cancel()
		c.routines.Wait()
		if got, want := fmt.Sprint(c.told), "[{[m0 m1] []} {[] [m0 m1]} {[m0 m1] []}]"; got != want {
			t.Errorf("the core was told %s, want %s", got, want)
		}
	})
}

// The core keeps a silent member failed until it is told of an answer, whenever the member's refutation arrives.
func TestEverySilenceIsTakenBack(t *testing.T) {
	for refutation := time.Duration(0); refutation < 6*time.Second; refutation += 500 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			c := &cluster{ctx: ctx, members: 2}
			c.silence(0)
			contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
			contact.Doubt()
			time.Sleep(refutation)
			c.mu.Lock()
			c.inc++
			c.mu.Unlock()
			time.Sleep(10 * time.Second)
			c.silence(2)
			time.Sleep(10 * time.Second)
			cancel()
			c.routines.Wait()
			if got, want := fmt.Sprint(c.told), "[{[m0 m1] []} {[] [m0 m1]}]"; got != want {
				t.Errorf("refutation after %v: the core was told %s, want %s", refutation, got, want)
			}
		})
	}
}

// A node that is frozen again and again reads for a few hundredths of a second in between. That may be too short to find out who answers, but whatever it waits for
// just then, nobody has been silent for all that time.
func TestAnswersOfAMoment(t *testing.T) {
	for phase := time.Duration(0); phase < 6*time.Second; phase += 250 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			c := &cluster{ctx: ctx, members: 9}
			c.silence(0)
			contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
			contact.Doubt()
			time.Sleep(10*time.Second + phase)
			c.mu.Lock()
			c.told = nil
			c.mu.Unlock()
			contact.Answered()
			time.Sleep(3 * leastTimeout)
			c.mu.Lock()
			if len(c.told) != 1 || len(c.told[0].Silent) != c.members {
				t.Errorf("after %v: the core was told %v", phase, c.told)
			}
			c.mu.Unlock()
			cancel()
			c.routines.Wait()
		})
	}
}

func hasAnswers(call membership.RollCall) bool { return len(call.Answering) > 0 }

// A node that reads late gets answers now and then, and has to read all that it asks for: it asks once.
func TestIsolationCheckOfALateReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := &cluster{ctx: ctx, members: 100, late: 2 * time.Second}
		contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
		c.contact = contact
		contact.Doubt()
		for range 10 {
			time.Sleep(2 * time.Second)
			contact.Answered()
		}
		c.mu.Lock()
		if most := 3 + sampleSize; c.asked > most || len(c.told) != 0 {
			t.Errorf("%d were asked, want %d at most; the core was told %v", c.asked, most, c.told)
		}
		c.late = 0
		c.mu.Unlock()

		// Nor is it held cut off for long, should it have found all silent.
		c.silence(0)
		time.Sleep(time.Minute)
		contact.Answered()
		contact.Doubt()
		for range 10 { // late answers are no end of a silence
			time.Sleep(2 * time.Second)
			contact.Answered()
		}
		c.silence(c.members)
		c.mu.Lock()
		c.late = 2 * time.Second
		c.mu.Unlock()
		time.Sleep(15 * time.Second)
		c.mu.Lock()
		if n := len(c.told); n < 2 || slices.ContainsFunc(c.told[:n-1], hasAnswers) || len(c.told[n-1].Answering) != c.members {
			t.Errorf("the core was told %v", c.told)
		}
		c.mu.Unlock()
		cancel()
		c.routines.Wait()
	})
}

// Who misses answers looks when the next ping goes out, and asks nobody while somebody answers.
func TestMissedAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{ctx: t.Context(), members: 5}
		contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
		for i := range time.Duration(10) {
			time.Sleep((1 + i%2) * time.Second) // memberlist skips every second turn
			contact.PingSent()
			contact.Answered()
		}
		c.routines.Wait()
		if c.asked != 0 {
			t.Errorf("%d were asked", c.asked)
		}
		time.Sleep(time.Second)
		contact.Probing()
		time.Sleep(time.Second)
		contact.PingSent()
		c.routines.Wait()
		if c.asked == 0 || len(c.told) != 0 {
			t.Errorf("%d were asked, told %v", c.asked, c.told)
		}
	})
}

func TestUnreached(t *testing.T) {
	nobody := func(netip.AddrPort) (peers.Who, bool) { return peers.Nobody, true }
	somebody := func(netip.AddrPort) (peers.Who, bool) { return peers.Agent, true }
	mute := func(netip.AddrPort) (peers.Who, bool) { return 0, false }
	for _, tc := range []struct {
		name    string
		members int
		unheard time.Duration // for how long nobody has pinged this node
		pings   func(netip.AddrPort) (peers.Who, bool)
		want    [2]bool // when it was reached before, and when it was not
	}{
		{"it was pinged just now", 5, 4 * time.Second, nobody, [2]bool{false, false}},
		{"it is alone", 0, time.Hour, nobody, [2]bool{false, false}},
		{"those asked get no answer", 5, time.Hour, nobody, [2]bool{true, true}},
		{"those asked get an answer", 5, time.Hour, somebody, [2]bool{false, false}},
		{"nobody says", 5, time.Hour, mute, [2]bool{false, true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			contact := New(&cluster{ctx: t.Context(), members: tc.members, pings: tc.pings},
				health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
			time.Sleep(tc.unheard)
			if got := [2]bool{contact.Unreached(false), contact.Unreached(true)}; got != tc.want {
				t.Errorf("%s: %v, want %v", tc.name, got, tc.want)
			}
		})
	}
}

// With long probe intervals the one member that a node still reaches answers rarely. That does not begin the silence of the others anew.
func TestRareAnswersAreNoLull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 5 * time.Second
		ctx, cancel := context.WithCancel(t.Context())
		c := &cluster{ctx: ctx, members: 9}
		c.silence(1)
		contact := New(c, health.New(time.Second, time.Second/2), interval, 3*time.Second)
		contact.Doubt()
		for range 30 {
			time.Sleep(2 * interval)
			contact.Answered()
		}
		cancel()
		c.routines.Wait()
		if len(c.told) != 1 {
			t.Errorf("the core was told %d times who is silent, want once", len(c.told))
		}
	})
}

// Pings that reach a node which holds all silent make it ask in that very moment, once however many they are.
func TestPingsAfterALull(t *testing.T) {
	for cutOff, want := range map[bool]int{true: 3, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			c := &cluster{ctx: ctx, members: 9}
			if cutOff {
				c.silence(0)
			}
			asked := func() int {
				synctest.Wait()
				c.mu.Lock()
				defer c.mu.Unlock()
				return c.asked
			}
			contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
			contact.Doubt()
			time.Sleep(10 * time.Second)
			before := asked()
			for range 100 {
				contact.Pinged()
			}
			if got := asked() - before; got != want {
				t.Errorf("cut off %v: %d were asked, want %d", cutOff, got, want)
			}
			cancel()
			c.routines.Wait()
		})
	}
}

// A member that the engine has given up while the view holds it is told silent once, like the others, and answering when it does.
func TestIsolationCheckOfWhoIsHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{ctx: t.Context(), members: 3, gone: map[string]bool{"m2": true}}
		c.silence(0)
		New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond).Doubt()
		time.Sleep(time.Minute)
		c.silence(c.members)
		c.routines.Wait()
		if got, want := fmt.Sprint(c.told), "[{[m0 m1 m2] []} {[] [m0 m1 m2]}]"; got != want {
			t.Errorf("the core was told %s, want %s", got, want)
		}
	})
}

// An isolation check ends when the engine and the view have given up all who were silent.
func TestIsolationCheckEndsWithTheLastMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{ctx: t.Context(), members: 2, gone: map[string]bool{"m0": true, "m1": true}}
		c.silence(0)
		contact := New(c, health.New(time.Second, time.Second/2), time.Second, 400*time.Millisecond)
		contact.Doubt()
		time.Sleep(time.Minute)
		c.mu.Lock()
		c.members = 0
		c.mu.Unlock()
		time.Sleep(time.Minute)
		if contact.checking.Load() {
			t.Error("it goes on")
		}
	})
}

func TestReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		contact := New(&cluster{}, health.New(time.Second, time.Second/2), 5*time.Second, 400*time.Millisecond)
		time.Sleep(time.Millisecond)
		never := contact.Reached(time.Second)
		contact.Pinged()
		now := contact.Reached(time.Second)
		time.Sleep(time.Second)
		if later := contact.Reached(time.Second); never || !now || later {
			t.Errorf("reached before a ping: %v, after it: %v, a second later: %v", never, now, later)
		}
	})
}
