package session

import (
	"testing"
	"time"
)

// keeper is n1, which alone keeps the page of a session of n3's.
func keeper() (c *Copies, keepers *Placement, page Copy) {
	s := Session{ID: "a", Epoch: 1, TTL: time.Minute}
	return NewCopies("n1", newTable("n1"), 0), NewKeepers([]string{"n1"}), Copy{Page: PageOf(s.ID), Version: 1, Sessions: []Session{s}}
}

// Who hands pages over has found that their owner is gone for good. The reader need not find out again.
func TestWhatIsHandedOverIsReleasedAtOnce(t *testing.T) {
	c, keepers, page := keeper()
	now := time.Now()
	c.Adopt(now, &Handed{Owner: "n3", Run: 1, Copies: []Copy{page}}, FlagQueue)
	if changes, _, _ := c.Lose(now, keepers); len(changes) != 1 || !changes[0].Yours {
		t.Errorf("told are %+v, want one session", changes)
	}
}

// An owner who is taken for gone by mistake may tell his pages anew before he is seen to be up: he takes it that they are kept then.
func TestPagesThatAreToldAnewAreKept(t *testing.T) {
	c, keepers, page := keeper()
	now := time.Now()
	lose := func() int {
		c.Down("n3", now, true)
		c.HostSilent("n3")
		c.Dead("n3")
		changes, _, _ := c.Lose(now, keepers)
		return len(changes)
	}
	c.Take("n3", 0, &Letter{Run: 1, Copies: []Copy{page}})
	if told := lose(); told != 1 {
		t.Fatalf("%d sessions are told lost, want 1", told)
	}
	if answer := c.Take("n3", 0, &Letter{Run: 1, Copies: []Copy{page}}); len(answer.Taken) != 1 {
		t.Fatalf("the answer is %+v", answer)
	}
	c.Up(now, "n3", 0)
	if told := lose(); c.Sessions() != 1 || told != 1 {
		t.Errorf("%d sessions are kept, and %d told lost with the next failure; want 1 and 1", c.Sessions(), told)
	}
}
