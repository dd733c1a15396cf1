package membership

import (
	"slices"
	"testing"
	"time"

	"heartbeat/membership/internal/roll"
)

// retagInSplit changes a member's tags after the verdicts on n1 to n20, and begins the round that heals the split.
func retagInSplit(t *testing.T, name string) *zone {
	z := loseThird(t, 20)
	z.pass(time.Minute)
	z.step(Updated{Name: name, Tags: map[string]string{"role": "primary"}, Life: 1, Rolls: true})
	z.pass(time.Minute)
	z.step(Reached{"n1"})
	return z
}

// receive delivers a page that has only those members as present.
func (z *zone) receive(sender string, present ...string) []Effect {
	o := z.core.rounds.open
	sheet := newSheet(z.core.rounds.latest, o.roster)
	for _, name := range present {
		sheet.Raise(o.index(z.core.table.peek(name)), roll.Present)
	}
	return z.core.Step(z.now, RollReceived{sheet.Pages(sender, 1200)[0]})
}

func TestOnlyTheChangedMarkIsWithheldAndOnlyFromTheOtherSide(t *testing.T) {
	z := retagInSplit(t, "n30")
	z.receive("n31", "n30", "n31")
	c, o := z.core, z.core.rounds.open
	for peer, want := range map[string]roll.Mark{"n1": roll.Unknown, "n40": roll.Present} {
		c.effects = nil
		c.sendRoll([]Target{{Name: peer}})
		page, _ := roll.Parse(c.effects[0].(SendRoll).Pages[0])
		theirs := &round{sheet: newSheet(page.Round, o.roster), roster: o.roster}
		theirs.sheet.Merge(page, func(int) {})
		changed, other := theirs.markOf(c.table.peek("n30")), theirs.markOf(c.table.peek("n31"))
		if changed != want || other != roll.Present {
			t.Errorf("%s gets the marks %v and %v, want %v and present", peer, changed, other, want)
		}
	}
}

func TestChangedMemberSendsItsPageToTheOtherSide(t *testing.T) {
	for changed, want := range map[string]int{"n0": roll.Burst, "n30": 0} {
		z := retagInSplit(t, changed)
		z.core.rounds.open.returns = true // the first return is passed on in any case
		z.receive("n31", "n31")
		sends := 0
		for _, effect := range z.receive("n31", "n2", "n3", "n4", "n5", "n6") {
			if _, ok := effect.(SendRoll); ok {
				sends++
			}
		}
		if sends != want {
			t.Errorf("after a change of %s, the node sends %d pages, want %d", changed, sends, want)
		}
	}
}

func TestSenderWithoutItsOwnMarkIsAccused(t *testing.T) {
	isSummon := func(e Effect) bool { _, ok := e.(Summon); return ok }
	for sender, want := range map[string]bool{"n1": false, "n2": true, "n31": false} {
		if got := slices.ContainsFunc(retagInSplit(t, "n30").receive(sender, "n1"), isSummon); got != want {
			t.Errorf("%s is accused: %v", sender, got)
		}
	}
}

func TestNewcomerWithholdsAllMarksFromTheOtherSide(t *testing.T) {
	z := loseThird(t, 20)
	z.step(Record{Name: "beyond", State: Failed, Incarnation: 1, Age: 2 * time.Minute})
	z.pass(time.Second)
	if got := len(z.core.withheldFrom("beyond")); got != z.members {
		t.Errorf("%d marks are withheld, want %d", got, z.members)
	}
}

func TestMissingMarkIsNoCut(t *testing.T) {
	for mark, want := range map[roll.Mark]int{roll.Unknown: 0, roll.Present: 0, roll.Silent: 1} {
		z := retagInSplit(t, "n30")
		z.pass(time.Millisecond)
		z.step(Updated{Name: "n31", Tags: map[string]string{"role": "primary"}, Life: 1, Rolls: true})
		o := z.core.rounds.open
		o.previous = &round{sheet: newSheet(z.core.rounds.latest-1, o.roster), roster: o.roster}
		o.previous.sheet.Raise(o.index(z.core.table.peek("n40")), mark)
		if got := len(z.core.withheldFrom("n40")); got != want {
			t.Errorf("%d marks are withheld from a peer whose last mark was %v, want %d", got, mark, want)
		}
	}
}

// A cut begins some seconds before its first accusation.
func TestChangeJustBeforeTheFirstAccusationIsWithheld(t *testing.T) {
	for before, want := range map[time.Duration]int{2 * time.Second: 1, 20 * time.Second: 0} {
		z := retagInSplit(t, "n30")
		z.core.table.peek("n30").past.changed = z.core.table.peek("n1").past.fellAt - before
		if got := len(z.core.withheldFrom("n1")); got != want {
			t.Errorf("%d marks are withheld for a change %v before the accusation, want %d", got, before, want)
		}
	}
}
