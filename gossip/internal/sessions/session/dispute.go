package session

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// claim is a session of an owner's that somebody else has, too.
type claim struct{ owner, id string }

// dispute is what the owner with the lower epoch is told until he has no such session, or a higher epoch.
type dispute struct {
	epoch uint64 // of the other one
	isNew bool   // he had only just opened it: one of their clocks may be wrong, which he finds out
	next  time.Time
}

// settleAgain is when he is told again.
const settleAgain = 2 * time.Second

// compare finds what another owner has as well, this node included.
func (c *Copies) compare(from string, old, page Copy) {
	for _, s := range page.Sessions {
		for _, other := range c.others(from, s.ID) {
			if newer(from, s, other.Owner, other.Session) {
				c.supersede(other, s.Epoch)
				continue
			}
			isNew := indexOf(old.Sessions, s.ID, s.tag) < 0
			c.dispute(claim{from, s.ID}, other.Session.Epoch, isNew)
		}
	}
}

// Here notes that this node has a client with that session. Who had him before may not hear of it from anybody else.
func (c *Copies) Here(s Session) {
	for _, other := range c.others(c.self, s.ID) {
		if newer(c.self, s, other.Owner, other.Session) {
			c.supersede(other, s.Epoch)
		}
	}
}

// supersede notes that a session continues elsewhere with a higher epoch. Its old owner may be dead and never drop it,
// and the new session may be closed before the old one is due for release.
func (c *Copies) supersede(old Found, epoch uint64) {
	c.dispute(claim{old.Owner, old.Session.ID}, epoch, false)
	if o := c.owners[old.Owner]; o != nil {
		if o.moved == nil {
			o.moved = map[uint64]bool{}
		}
		o.moved[releaseOf(old.Owner, old.Session)] = true
	}
}

func (c *Copies) dispute(of claim, epoch uint64, isNew bool) {
	if d := c.disputes[of]; d == nil || d.epoch < epoch {
		c.disputes[of] = &dispute{epoch: epoch, isNew: isNew}
		c.settle = time.Time{}
	}
}

// Disputes returns the letters that are due to owners whose clients are at another node by now; this node may be among them.
func (c *Copies) Disputes(now time.Time) (out []Out) {
	if len(c.disputes) == 0 || now.Before(c.settle) {
		return nil
	}
	c.settle = now.Add(settleAgain / 2)
	letters := map[string]*Letter{}
	for _, of := range slices.SortedFunc(maps.Keys(c.disputes), func(a, b claim) int {
		return cmp.Or(strings.Compare(a.owner, b.owner), strings.Compare(a.id, b.id))
	}) {
		d := c.disputes[of]
		if epoch, has := c.epochAt(of); !has || epoch > d.epoch {
			delete(c.disputes, of)
			continue
		}
		if d.next.After(now) {
			continue
		}
		d.next = now.Add(settleAgain)
		l := letters[of.owner]
		if l == nil {
			l = &Letter{}
			letters[of.owner] = l
		}
		if what := (Dispute{ID: of.id, Epoch: d.epoch}); d.isNew {
			l.Raise = append(l.Raise, what)
		} else {
			l.Moved = append(l.Moved, what)
		}
		if (len(l.Raise)+len(l.Moved))*(MaxID+16) > letterRoom {
			out = append(out, Out{of.owner, *l})
			delete(letters, of.owner)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(letters)) {
		out = append(out, Out{name, *letters[name]})
	}
	return out
}

// epochAt is the epoch that a session has at an owner who is up.
func (c *Copies) epochAt(of claim) (epoch uint64, has bool) {
	if of.owner == c.self {
		own, open := c.own.Get(of.id)
		return own.Epoch, open
	}
	o := c.owners[of.owner]
	if o == nil || !o.gone.IsZero() {
		return 0, false // if he takes it back, he tells it anew
	}
	sessions := o.pages[PageOf(of.id)].Sessions
	if i := slices.IndexFunc(sessions, func(s Session) bool { return s.ID == of.id }); i >= 0 {
		return sessions[i].Epoch, true
	}
	return 0, false
}
