package budget

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

func newScheduler() *Scheduler { return NewScheduler(time.Second, 500*time.Millisecond) }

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
				s.NoteAnswer(fmt.Sprint("n", i), rtt)
			}
		}
	}
	massFailure := func(s *Scheduler) { s.NoteMassFailure(time.Now().Add(time.Second), 100) }
	for name, tc := range map[string]struct {
		sign func(*Scheduler)
		rate int
	}{
		"timely answers":                    {answers(time.Millisecond, 5), Rate},
		"distant peers":                     {answers(300*time.Millisecond, 5), Rate},
		"two slow peers":                    {answers(2*time.Second, 2), Rate},
		"peers that stay late":              {answers(2*time.Second, 3), Rate / 2},
		"dropped packets":                   {(*Scheduler).NoteDrop, FloorRate},
		"refutations":                       {func(s *Scheduler) { s.NoteCongestion(time.Now()) }, FloorRate},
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
			flood(s, chronicIntervals, sign)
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
			s.NoteAnswer("n0", time.Millisecond)
		}
		for _, peer := range []string{"n1", "n2", "n3"} {
			s.NoteAnswer(peer, 200*time.Millisecond)
		}
		if !s.AtFloor() {
			t.Fatal("not congested")
		}
		s.NoteAnswer("n0", time.Millisecond)
		flood(s, floorIntervals, func() {})
		if early := flood(s, 5, func() {}); s.Congested() || s.Recovered() || early > 5*Rate/2 {
			t.Errorf("after a timely answer: congested %v, recovered %v, %d packets in 5 s", s.Congested(), s.Recovered(), early)
		}
		time.Sleep(recoveryIntervals * time.Second)
		if !s.Recovered() {
			t.Error("it does not recover")
		}
	})
}

func TestAcksCountOnlyDuringCongestion(t *testing.T) {
	for congested, want := range map[bool]int{false: Rate, true: FloorRate / 2} {
		synctest.Test(t, func(t *testing.T) {
			s, pings := newScheduler(), 0
			if congested {
				s.NoteCongestion(time.Now().Add(time.Hour))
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

func TestEachRelapseDoublesTheFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScheduler()
		var lasted []time.Duration
		for _, rest := range []time.Duration{0, time.Second, time.Second, time.Minute} {
			time.Sleep(rest)
			for _, peer := range []string{"n1", "n2", "n3"} {
				s.NoteAnswer(peer, 2*time.Second)
			}
			time.Sleep(time.Second)
			s.NoteAnswer("n1", time.Millisecond)
			began := time.Now()
			for s.AtFloor() {
				time.Sleep(time.Second)
			}
			lasted = append(lasted, time.Since(began))
		}
		if got, want := fmt.Sprint(lasted), "[3s 6s 12s 3s]"; got != want {
			t.Errorf("the floor outlasted the late answers by %s, want %s", got, want)
		}
	})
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

func TestLateTimerIsCongestionOnlyInAMassFailure(t *testing.T) {
	for _, c := range []struct {
		late       time.Duration
		mass, want bool
	}{
		{300 * time.Millisecond, true, true},
		{300 * time.Millisecond, false, false},
		{50 * time.Millisecond, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := NewScheduler(time.Second, 500*time.Millisecond)
			if c.mass {
				s.NoteMassFailure(time.Now().Add(time.Second), 100)
			}
			s.NoteTimer(c.late)
			if s.AtFloor() != c.want || (s.Lateness() >= c.late) != c.want {
				t.Errorf("%+v: at the floor %v, lateness %v", c, s.AtFloor(), s.Lateness())
			}
		})
	}
}

func TestBurstShrinksWithoutAnswersInALargeCluster(t *testing.T) {
	for members, want := range map[int]float64{12: ceilings[Probe], 100: ceilings[Probe] / 4} {
		synctest.Test(t, func(t *testing.T) {
			s, burst := newScheduler(), 0.0
			s.NoteMassFailure(time.Now().Add(time.Minute), members)
			time.Sleep((trustIntervals + 1) * time.Second)
			for s.Try(Probe, 1) {
				burst++
			}
			if burst != want {
				t.Errorf("%d members: a burst of %v packets, want %v", members, burst, want)
			}
		})
	}
}
