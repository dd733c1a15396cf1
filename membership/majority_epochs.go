package membership

import (
	"cmp"
	"slices"
	"time"
)

// Every node remembers the latest removal of each member, also after it has forgotten the member. Nodes merge these
// lists by taking the later entry, so the order of exchanges does not matter. They travel with the stable view, and
// with the responses that confirm a majority. That is how a side that was cut off learns that its members no longer
// count.

// MaxRemovals is how many removals a node remembers. It forgets those of the earliest epochs first.
const MaxRemovals = 1024

// Removal is the state of the latest removal of a member from the stable view.
type Removal struct {
	Member uint32 // its StableHash
	Epoch  uint32 // exceeds that of every removal that the proposer knew of
	Step   RemovalStep
}

// RemovalStep is how far a removal has come. The values are part of the protocol, and of checkpoints.
type RemovalStep uint8

// The steps, in their order.
const (
	RemovalProposed  RemovalStep = iota + 1 // the member may have been removed
	RemovalConfirmed                        // it does not count
	RemovalOver                             // it has returned, and a node has admitted it again
)

func compareRemovals(a, b Removal) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Member, b.Member), cmp.Compare(a.Step, b.Step))
}

// removals is this node's list, and the timer of its next proposal.
type removals struct {
	latest   map[uint32]knownRemoval // by member; row.removal repeats the step
	epoch    uint32                  // the highest so far
	proposed int                     // entries with the step RemovalProposed

	due, notBefore time.Duration
}

type knownRemoval struct {
	Removal
	// newSince is when the member began to wait for its admission: when this node learned of the removal, or when the
	// member returned after that.
	newSince time.Duration
}

// Removals returns the list, sorted.
func (c *Core) Removals() (list []Removal) {
	for _, e := range c.removals.latest {
		list = append(list, e.Removal)
	}
	slices.SortFunc(list, compareRemovals)
	return list
}

// Removals are entries of another node's list, or of this node's in its last run.
type Removals struct {
	List  []Removal
	Saved bool // it is from the last run
}

// A node that has been out of touch may have missed the admissions that preceded a removal, and would be left with too
// small a view. So it takes a confirmed removal for a proposal, until it gets that with a view: see [Inherited].
func (in Removals) input(c *Core) {
	if !in.Saved {
		c.mergeRemovals(in.List, RemovalProposed)
	}
	if in.Saved || !c.OutOfTouch() {
		c.mergeRemovals(in.List, RemovalConfirmed)
	}
}

// mergeRemovals takes the entries that are news. confirmedAs replaces the step RemovalConfirmed.
func (c *Core) mergeRemovals(list []Removal, confirmedAs RemovalStep) {
	changed := false
	for _, e := range list {
		if e.Step == RemovalConfirmed {
			e.Step = confirmedAs
		}
		known := c.removals.latest[e.Member]
		known.Member = e.Member
		if e.Step < RemovalProposed || e.Step > RemovalOver || compareRemovals(e, known.Removal) <= 0 {
			continue
		}
		known.Removal = e
		if e.Step != RemovalOver {
			known.newSince = c.now
		}
		if c.removals.latest == nil {
			c.removals.latest = map[uint32]knownRemoval{}
		}
		c.removals.latest[e.Member] = known
		c.removals.epoch = max(c.removals.epoch, e.Epoch)
		changed = true
	}
	if changed {
		c.applyRemovals()
	}
}

// applyRemovals follows a change of the list. It costs O(n).
func (c *Core) applyRemovals() {
	list := c.Removals()
	c.removals.proposed = 0
	for i, e := range list {
		if i < len(list)-MaxRemovals {
			delete(c.removals.latest, e.Member)
		} else if e.Step == RemovalProposed {
			c.removals.proposed++
		}
	}
	for _, r := range c.table.rows {
		step := c.removals.latest[uint32(r.hash)].Step
		if step == r.removal {
			continue
		}
		r.removal = step
		if step == RemovalConfirmed {
			c.setStable(r, false)
			r.nominee = false
		}
		if r == c.self && step != RemovalOver { // it has been out of touch, even if it has not noticed
			c.admission.from = max(c.admission.from, c.now+c.cfg.StableAfter)
		}
		c.touch(r)
	}
	c.table.awaited = slices.DeleteFunc(c.table.awaited, c.isRemovedName)
	c.table.unlisted.saved = slices.DeleteFunc(c.table.unlisted.saved, c.isRemoved)
	c.table.unlisted.inherited = slices.DeleteFunc(c.table.unlisted.inherited, c.isRemoved)
	c.removals.due = never
	c.removals.notBefore = max(c.removals.notBefore, c.now+c.removalTurn())
	c.mustSave = true
	c.forgetMajority()
	if c.self != nil {
		c.touch(c.self)
	}
}

func (c *Core) isRemoved(member uint32) bool {
	return c.removals.latest[member].Step == RemovalConfirmed
}

func (c *Core) isRemovedName(name string) bool { return c.isRemoved(StableHash(name)) }

// inheritNominee follows a peer's view that names the member. A peer that knows of its removal does that only for a
// nominee: the member has returned since, and some node may count it again.
func (c *Core) inheritNominee(r *row, known []Removal) {
	if r.fact.state == Failed && slices.Contains(known, c.removals.latest[uint32(r.hash)].Removal) {
		r.nominee = !r.stable
		c.touch(r)
	}
}

// endRemoval precedes the admission of a member that was removed. It costs O(1), because hundreds return at once.
func (c *Core) endRemoval(r *row) {
	known := c.removals.latest[uint32(r.hash)]
	known.Step = RemovalOver
	c.removals.latest[known.Member] = known
	r.removal = RemovalOver
}

// noteRemovedReturn begins the wait of a removed member that has just returned.
func (c *Core) noteRemovedReturn(r *row) {
	known := c.removals.latest[uint32(r.hash)]
	known.newSince = c.now
	c.removals.latest[known.Member] = known
}

// newSince returns when a member became a newcomer: when this node first saw it, or after its removal.
func (c *Core) newSince(r *row) time.Duration {
	if r.removal == 0 {
		return r.fact.firstSeen
	}
	return max(r.fact.firstSeen, c.removals.latest[uint32(r.hash)].newSince)
}
