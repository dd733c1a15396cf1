package membership

import (
	"maps"
	"slices"
	"time"
)

// A node that slept through a verdict, or joined through such a node, still lists the member. Its routine probes may
// reach that member only after minutes, and the other nodes no longer testify. So the member is unverified: the node
// probes it, and its silence counts as the confirmations that shorten memberlist's suspicion. Rule 9 then applies as to
// any report (rule 16).
//
// A member is unverified, for at most 15 probe intervals, if:
//
//   - a peer's state says that it failed at least 10 intervals ago;
//   - the node has just resumed, and another process has the member's name at another address;
//   - one seed of a joining node lists it, and another has it as gone; or
//   - the node first hears of it from a peer that has just resumed.
//
// In the last two cases, the node neither gossips the member nor lists its instances without connecting to them, and a
// new agent marks its services incomplete. A congested node skips the probe.
//
// The other nodes keep the member failed until it answers, raises its incarnation or restarts. If a peer's list has
// another process of the member, they cannot tell whether it is newer, so they probe it first. A node that is congested
// or out of budget accepts the process. A new process raises its incarnation above the one in its seed's record, so an
// old leave does not apply to it. A refutation can be outdated too: see swim/revival.go.

// unverifiedFor is how long a member stays unverified at most, in probe intervals.
const unverifiedFor = 15

// Outdated names listed members that may be gone. It is ignored without Config.Verdicts.
type Outdated struct {
	// Hearsay are members that this node knows only from a list that may be outdated. Each is probed once, and is in
	// [Core.Hearsay] until it answers.
	Hearsay []string
	// Contested are members that a peer has as gone. They are probed until one answers, because after a partition the
	// peer has all of this side as failed.
	Contested []string
}

// Verify asks the owner for a routine probe, which accuses the subject if it is silent, and to report the outcome with
// [Verified]. One is in progress at a time.
type Verify struct{ Subject Target }

// Verified is the outcome of a [Verify].
type Verified struct {
	Subject   string
	Answered  bool
	Postponed bool // as in Probed
}

func (Verify) effect() {}

// verification has the unverified members. A member can be suspect at the same time, so this is not a phase.
type verification struct {
	of      map[string]*unverified
	queue   []string // not probed yet
	probing string
	hearsay map[string]time.Time // see Core.Hearsay; nil if it must be rebuilt
}

type unverified struct {
	until   time.Duration
	hearsay bool
	found   finding
	inc     uint32 // at its probe
}

func (in Outdated) input(c *Core) {
	if !c.takesPart() {
		return
	}
	v := &c.table.verification
	maps.DeleteFunc(v.of, func(_ string, u *unverified) bool { return c.now >= u.until })
	v.queue = slices.DeleteFunc(v.queue, func(name string) bool { return v.of[name] == nil })
	if v.of[v.probing] == nil {
		v.probing = ""
	}
	if v.of == nil {
		v.of = map[string]*unverified{}
	}
	for i, name := range slices.Concat(in.Hearsay, in.Contested) {
		if c.witness(nil, name) != nil && v.of[name] == nil {
			v.of[name] = &unverified{until: c.now + unverifiedFor*c.cfg.Verdicts.ProbeInterval, hearsay: i < len(in.Hearsay)}
			v.queue = append(v.queue, name)
		}
	}
	v.hearsay = nil
	c.verifyNext()
}

func (c *Core) verifyNext() {
	v := &c.table.verification
	for v.probing == "" && len(v.queue) > 0 {
		name := v.queue[0]
		v.queue = v.queue[1:]
		if r, u := c.witness(nil, name), v.of[name]; r != nil && c.now < u.until {
			v.probing, u.inc = name, r.fact.inc
			c.effects = append(c.effects, Verify{r.target()})
		}
	}
}

func (in Verified) input(c *Core) {
	v := &c.table.verification
	u := v.of[in.Subject]
	if u == nil || in.Subject != v.probing {
		return
	}
	v.probing = ""
	switch {
	case in.Answered && u.hearsay:
		u.found, v.hearsay = foundAnswering, nil
	case in.Answered:
		v.dropContested()
	case in.Postponed:
		v.dropContested()
		v.queue = nil
	default:
		u.found = foundSilent
	}
	c.verifyNext()
}

// dropContested forgets the contested members that were not found silent, so that the next record probes them.
func (v *verification) dropContested() {
	maps.DeleteFunc(v.of, func(_ string, u *unverified) bool { return !u.hearsay && u.found == notProbed })
	v.queue = slices.DeleteFunc(v.queue, func(name string) bool { return v.of[name] == nil })
}

// failedVerification reports whether a suspect was accused while it was unverified, and has not answered that probe.
func (c *Core) failedVerification(r *row) bool {
	u := c.table.verification.of[r.fact.name]
	if u == nil || u.found != foundSilent {
		return false
	}
	refuted := u.inc != 0 && r.suspicion.inc > u.inc
	return !refuted && r.suspicion.since < u.until
}

// Hearsay returns the members of [Outdated.Hearsay] that have not answered, and until when each is unverified. The
// owner must not gossip that they are alive. The map is immutable, and may have expired entries.
func (c *Core) Hearsay() map[string]time.Time {
	v := &c.table.verification
	if v.hearsay == nil {
		v.hearsay = map[string]time.Time{}
		for name, u := range v.of {
			if u.hearsay && u.found != foundAnswering {
				v.hearsay[name] = c.epoch.Add(u.until)
			}
		}
	}
	return v.hearsay
}

// hastenUnverified ends memberlist's suspicion of an unverified member after its shortest timeout (rule 16). No
// confirmations would shorten it, because the other nodes have stopped probing the member.
func (c *Core) hastenUnverified(r *row) {
	s := r.suspicion
	if s.gaveUp || r.phase != phaseAccused {
		return
	}
	due := c.now >= s.since+c.engineTimeout() && c.now >= c.mass.congestedUntil
	if due && c.failedVerification(r) {
		s.gaveUp = true
		c.effects = append(c.effects, GiveUp{Subject: r.fact.name, Incarnation: s.inc})
	}
}
