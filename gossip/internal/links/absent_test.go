package links

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/membership"
)

func TestAbsenteesRememberTheOnsetForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core := coreOf(t, "a", "b")
		var a absentees
		step := func(in membership.Input) (absent int) {
			core.Step(time.Now(), in)
			a.update(core.View(time.Now()))
			for range a.members {
				absent++
			}
			return absent
		}
		accuse := func(incarnation uint32) membership.Input {
			return membership.Accused{Subject: "b", Incarnation: incarnation, Accuser: "a"}
		}
		first := time.Now()
		if absent := step(accuse(1)); absent != 1 || len(a.all) != 1 {
			t.Fatalf("%d members are absent, in %d entries", absent, len(a.all))
		}
		if absent := step(membership.Refuted{Subject: "b", Incarnation: 2}); absent != 0 {
			t.Fatalf("%d members are absent after the refutation", absent)
		}
		time.Sleep(time.Second)
		step(accuse(2))
		if b := a.get("b"); !b.onset.Equal(first) || !b.since.Equal(time.Now()) {
			t.Errorf("after the second accusation, the entry is %+v", b)
		}
		step(membership.Refuted{Subject: "b", Incarnation: 3})
		time.Sleep(onsetMemory)
		step(membership.Accused{Subject: "a", Incarnation: 1, Accuser: "b"})
		if len(a.all) != 1 {
			t.Errorf("the entries are %+v", a.all)
		}
	})
}
