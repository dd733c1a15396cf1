package membership

import (
	"fmt"
	"testing"
	"time"
)

// zone is a core whose members n1 to nK have just been accused by two others.
type zone struct {
	core   *Core
	now    time.Time
	size   int
	result func(*Probed) // edits the result of a probe, which is silence with answering controls
	probes []Probe       // in progress

	probed                 map[string]bool
	begun, dials, messages int
}

func loseZone(t *testing.T, size int) *zone {
	cfg := Config{Self: "n0", SuspicionLapse: 10 * time.Minute, Verdicts: &Verdicts{Silence: 6 * time.Second}}
	z := &zone{core: newCore(t, cfg), size: size, result: func(*Probed) {}, probed: map[string]bool{}}
	z.now = joinAll(z.core, 3*size, epoch).Add(time.Minute)
	for by := range 2 {
		z.each(func(name string) Input {
			return Accused{Subject: name, Incarnation: 1, Accuser: fmt.Sprint("n", 2*size+by), Source: SourceInbound}
		})
	}
	return z
}

func (z *zone) each(input func(name string) Input) {
	for i := range z.size {
		z.step(input(fmt.Sprint("n", i+1)))
	}
}

func (z *zone) report() {
	z.each(func(name string) Input { return EngineFailed{Name: name, Incarnation: 1} })
}

func (z *zone) step(in Input) {
	for _, effect := range z.core.Step(z.now, in) {
		switch e := effect.(type) {
		case Probe:
			z.probes, z.probed[e.Subject.Name] = append(z.probes, e), true
			z.begun++
			if e.Connect {
				z.dials++
			}
		case Testify, Summon, Check:
			z.messages++
		}
	}
}

func (z *zone) pass(span time.Duration) {
	for end := z.now.Add(span); z.now.Before(end); {
		z.now = z.now.Add(250 * time.Millisecond)
		ended := z.probes
		z.probes = nil
		for _, p := range ended {
			in := Probed{Subject: p.Subject.Name, Incarnation: p.Incarnation, Last: p.Last, ControlsAsked: 1, ControlsAnswered: 1}
			z.result(&in)
			z.step(in)
		}
		z.step(Tick{})
	}
}

func (z *zone) failed() int { return z.core.View(z.now).Count(Failed) }

// Rule 14.
func TestWorkDoesNotGrowWithAMassFailure(t *testing.T) {
	for _, size := range []int{10, 100, 1000} {
		z := loseZone(t, size)
		z.pass(10 * time.Second)
		if z.begun > 10*roundsPerInterval*roundWidth || z.dials > 10 || z.messages > 0 {
			t.Errorf("%d suspects: %d probes, %d connections and %d messages in 10 s", size, z.begun, z.dials, z.messages)
		}
		if z.failed() < min(size, 50) {
			t.Errorf("%d of %d suspects have failed before memberlist's report", z.failed(), size)
		}
		for m := range z.core.View(z.now).All() {
			if m.State == Failed && !z.probed[m.Name] || m.State == Suspect && !m.Unreachable {
				t.Fatalf("%d suspects: probed %v: %+v", size, z.probed[m.Name], m)
			}
		}
		z.report()
		if z.failed() != size {
			t.Errorf("the sample confirms %d of %d reports", z.failed(), size)
		}
	}
}

// Rules 3, 14 and 15.
func TestASampleNeedsRealSilence(t *testing.T) {
	for name, result := range map[string]func(*Probed){
		"postponed":      func(p *Probed) { p.Postponed = true },
		"silent control": func(p *Probed) { p.ControlsAnswered = 0 },
		"answered":       func(p *Probed) { p.Answered = true },
	} {
		z := loseZone(t, 50)
		z.result = result
		z.pass(10 * time.Second)
		z.report()
		z.pass(20 * time.Second)
		if z.failed() > 0 {
			t.Errorf("%s: %d have failed", name, z.failed())
		}
	}
}

// Rule 15.
func TestNobodyFailsWhileRefutationsArrive(t *testing.T) {
	z := loseZone(t, 100)
	z.report()
	for i := range 80 {
		z.step(Joined{Name: fmt.Sprint("n", i+1), Incarnation: 2})
		z.pass(250 * time.Millisecond)
	}
	if z.failed() > 0 || !z.core.Pressure().RefutationsUntil.After(z.now) {
		t.Errorf("%d have failed; %+v", z.failed(), z.core.Pressure())
	}
	z.pass(5 * time.Second)
	if z.failed() != 20 {
		t.Errorf("%d have failed after the last refutation, want the other 20", z.failed())
	}
}

// Rule 15: the first refutations may be unread.
func TestCongestedNodeIsNoFasterThanMemberlist(t *testing.T) {
	z := loseZone(t, 50)
	z.step(Congested{true})
	z.pass(z.core.engineTimeout() - time.Second)
	early := z.failed()
	z.pass(10 * time.Second)
	if early != 0 || z.failed() != 50 {
		t.Errorf("%d have failed before memberlist's timeout and %d after it, want 0 and 50", early, z.failed())
	}
}

// Rules 13 and 14.
func TestSampleSucceedsOnASmallBudget(t *testing.T) {
	z := loseZone(t, 50)
	var next time.Time
	z.result = func(p *Probed) {
		p.Postponed = z.now.Before(next)
		if !p.Postponed {
			next = z.now.Add(2 * time.Second)
		}
	}
	z.step(Congested{true})
	z.report()
	z.pass(20 * time.Second)
	if z.failed() != 50 {
		t.Errorf("%d of 50 have failed", z.failed())
	}
}

// Rules 6 and 15.
func TestStalledSuspectGetsLongerAfterCongestion(t *testing.T) {
	for _, congested := range []bool{false, true} {
		z := loseZone(t, 20)
		z.step(Congested{congested})
		z.step(Congested{false})
		z.each(func(name string) Input { return Accepted{Subject: name, Incarnation: 1} })
		z.report()
		z.pass(15 * time.Second)
		early := z.failed()
		z.pass(15 * time.Second)
		if (early == 0) != congested || z.failed() != 20 {
			t.Errorf("congested %v: %d have failed after 15 s, and %d after 30 s", congested, early, z.failed())
		}
	}
}

// Rules 10 and 15.
func TestCongestionStopsTheClockOfARollCall(t *testing.T) {
	z := &zone{core: newCore(t, Config{Self: "n0", Verdicts: &Verdicts{}})}
	z.now = joinAll(z.core, 3, epoch).Add(time.Minute)
	z.step(RollCall{Silent: []string{"n1", "n2"}})
	z.step(Congested{true})
	z.pass(time.Minute)
	z.step(Congested{false})
	during := z.failed()
	z.pass(20 * time.Second)
	if during != 0 || z.failed() != 2 {
		t.Errorf("%d failed during congestion and %d after it, want 0 and 2", during, z.failed())
	}
}
