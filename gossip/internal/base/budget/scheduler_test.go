package budget

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/health"
)

func newScheduler() *Scheduler {
	return NewScheduler(time.Second, health.New(time.Second, time.Second/2))
}

// flood asks for far more than the budget, in all classes, and returns the packets that were granted.
func flood(s *Scheduler, seconds int, each func()) (granted int) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100 * seconds {
		each()
		if packets := 1 + rng.IntN(8); s.Try(Class(rng.IntN(int(numClasses))), packets) {
			granted += packets
		}
		time.Sleep(10 * time.Millisecond)
	}
	return granted
}

func TestRateFollowsCongestion(t *testing.T) {
	answers := func(rtt time.Duration, peers int) func(*Scheduler) {
		return func(s *Scheduler) {
			for i := range peers {
				s.health.NoteAnswer(fmt.Sprint("n", i), rtt)
			}
		}
	}
	massFailure := func(s *Scheduler) { s.health.NoteSuspects(true, time.Now().Add(time.Second)) }
	for name, tc := range map[string]struct {
		sign func(*Scheduler)
		rate int
	}{
		"timely answers":                    {answers(time.Millisecond, 5), Rate},
		"distant peers":                     {answers(300*time.Millisecond, 5), Rate},
		"two slow peers":                    {answers(2*time.Second, 2), Rate},
		"peers that stay late":              {answers(2*time.Second, 3), Rate / 2},
		"dropped packets":                   {func(s *Scheduler) { s.health.NoteDrop() }, FloorRate},
		"refutations":                       {func(s *Scheduler) { s.health.NoteRefutations(time.Now()) }, FloorRate},
		"a mass failure with answers":       {func(s *Scheduler) { massFailure(s); answers(time.Millisecond, 1)(s) }, Rate},
		"a mass failure with one late peer": {func(s *Scheduler) { massFailure(s); answers(2*time.Second, 1)(s) }, FloorRate},
		"a node that stays cut off":         {massFailure, Rate},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScheduler()
			sign := func() { tc.sign(s) }
			if first := flood(s, 5, sign); first > int(ceilings[Refutation])+MaxGrant+5*Rate {
				t.Errorf("%s: %d packets in the first 5 s", name, first)
			}
			flood(s, 15, sign)
			if rate := (flood(s, 100, sign) + 50) / 100; rate != tc.rate {
				t.Errorf("%s: %d packets per second, want %d", name, rate, tc.rate)
			}
		})
	}
}

func TestQueueingIsCongestionLongBeforeTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScheduler()
		for range 60 {
			s.health.NoteAnswer("n0", time.Millisecond)
		}
		for _, peer := range []string{"n1", "n2", "n3"} {
			s.health.NoteAnswer(peer, 200*time.Millisecond)
		}
		if s.health.Level() != health.Congested {
			t.Fatal("not congested")
		}
		s.health.NoteAnswer("n0", time.Millisecond)
		flood(s, 3, func() {})
		if early := flood(s, 5, func() {}); s.health.Level() != health.Recovering || early > 5*Rate/2 {
			t.Errorf("after a timely answer: level %v, %d packets in 5 s", s.health.Level(), early)
		}
		time.Sleep(20 * time.Second)
		if s.health.Level() != health.Calm {
			t.Error("it does not recover")
		}
	})
}

func TestAcksCountOnlyDuringCongestion(t *testing.T) {
	for congested, want := range map[bool]int{false: Rate, true: FloorRate / 2} {
		synctest.Test(t, func(t *testing.T) {
			s, pings := newScheduler(), 0
			if congested {
				s.health.NoteRefutations(time.Now().Add(time.Hour))
			}
			for range 10_000 {
				for s.Try(Probe, 1) {
					pings++
					s.ChargeAck()
				}
				time.Sleep(100 * time.Millisecond)
			}
			if pings/1000 != want {
				t.Errorf("congested %v: %d answered pings in 1000 s, want %d per second", congested, pings, want)
			}
		})
	}
}

func TestHigherClassesGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScheduler()
		for class := Diagnosis; class > Refutation; class-- {
			for s.Try(class, 1) {
			}
			if !s.Try(class-1, 1) {
				t.Errorf("%s has left no room for %s", classNames[class], classNames[class-1])
			}
		}
		served := make(chan Class)
		for class := Diagnosis; class > Refutation; class-- {
			go func() {
				s.Wait(t.Context(), class, 4)
				served <- class
			}()
			synctest.Wait()
		}
		brief, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if s.Wait(brief, Repair, 1) {
			t.Error("a canceled request was granted")
		}
		for want := Probe; want < numClasses; want++ {
			if got := <-served; got != want {
				t.Errorf("served %s before %s", classNames[got], classNames[want])
			}
		}
	})
}

func TestSocketsAreBounded(t *testing.T) {
	s, opened := newScheduler(), map[Class]int{}
	for _, class := range []Class{Repair, Probe} {
		for range 100 {
			if s.OpenSocket(class) {
				opened[class]++
			}
		}
	}
	s.CloseSocket()
	if opened[Repair] != MaxSockets/2 || opened[Probe] != MaxSockets/2 || !s.OpenSocket(Probe) {
		t.Errorf("opened %v, and %d are open", opened, s.Stats().Sockets)
	}
}

func TestBurstShrinksWithoutAnswersInALargeCluster(t *testing.T) {
	for members, want := range map[int]float64{12: ceilings[Probe], 100: ceilings[Probe] / 4} {
		synctest.Test(t, func(t *testing.T) {
			s, burst := newScheduler(), 0.0
			s.SetMembers(members)
			s.health.NoteSuspects(true, time.Now().Add(time.Minute))
			time.Sleep(3 * time.Second)
			for s.Try(Probe, 1) {
				burst++
			}
			if burst != want {
				t.Errorf("%d members: a burst of %v packets, want %v", members, burst, want)
			}
		})
	}
}
