package membership

import (
	"errors"
	"fmt"
	"slices"
)

// checksEveryStep is false in every program that is not a test.
var checksEveryStep bool

// CheckEveryStep makes each Step of every small Core panic if it breaks an invariant. It is for simulations in tests,
// whose cores are inside whole nodes, and may change in any release. Call it before the first core exists.
func CheckEveryStep() { checksEveryStep = true }

// maxCheckedRows exempts large tables, for which a check at each step would make a join take quadratic time.
const maxCheckedRows = 128

func (c *Core) mustKeepInvariants(in Input) {
	if len(c.table.rows) > maxCheckedRows {
		return
	}
	if err := c.checkInvariants(); err != nil {
		panic(fmt.Sprintf("membership: %T broke an invariant at %v:\n%v", in, c.now, err))
	}
}

// checkInvariants returns what must never be so between two steps. Transcripts, property tests, models and simulations
// call it after every step. It costs O(n log n), and allocates only for a violation.
func (c *Core) checkInvariants() (err error) {
	fail := func(format string, args ...any) { err = errors.Join(err, fmt.Errorf(format, args...)) }
	var recounted table
	armedRows := 0
	for i, r := range c.table.rows {
		state := r.fact.state
		require := func(ok bool, violation string) {
			if !ok {
				fail("%s (%v, phase %d) %s", r.fact.name, r.fact.state, r.phase, violation)
			}
		}
		recounted.tally(r, +1)
		require(i == 0 || c.table.rows[i-1].fact.name < r.fact.name, "is out of order")
		require(state == r.phase.state(), "has a state that is not that of its phase")
		require(r.fact.local == (r == c.self), "is local, or this node's row, but not both")

		if r.due != never {
			armedRows++
			_, armed := slices.BinarySearchFunc(c.table.alarms, r, byAlarm)
			require(armed, "is not at its place among the timers")
		}
		require(r.due > c.now, "has an expired timer")

		require(!r.lost || state != Alive, "is lost, but alive")
		accused := state == Suspect || r.phase == phaseConvicted || r == c.self // this node records its own accusers
		require(r.suspicion == nil || accused, "has evidence, but is not accused")
		require(r.suspicion == nil || len(r.suspicion.accusers) <= maxAccusers, "has too many accusers")

		require(!r.stable || state.held() || state == Failed, "counts in that state")
		require(!r.stable || !r.awaitsReadmission(), "counts before its readmission")
		require(!r.stable || r.removal != RemovalConfirmed, "counts after its removal")
		require(!r.nominee || !r.stable, "counts, and is a nominee")
		require(!r.nominee || state == Suspect || state == Failed, "is a nominee in that state")
		require(state == 0 || r.removal == c.removals.latest[uint32(r.hash)].Step, "has an outdated removal")
	}
	if recounted.counts != c.table.counts {
		fail("the counts are %v, and those of the rows %v", c.table.counts, recounted.counts)
	}
	if recounted.digest != c.table.digest {
		fail("the digest is not that of the rows")
	}
	if armedRows != len(c.table.alarms) {
		fail("%d rows are armed, but there are %d timers", armedRows, len(c.table.alarms))
	}
	if len(c.touched)+len(c.effects) > 0 {
		fail("the step has not ended")
	}
	if c.removals.due <= c.now {
		fail("the timer of removals has expired")
	}

	proposed := 0
	for _, e := range c.removals.latest {
		if e.Step == RemovalProposed {
			proposed++
		}
	}
	if proposed != c.removals.proposed {
		fail("%d removals are proposed, not %d", proposed, c.removals.proposed)
	}
	if len(c.removals.latest) > MaxRemovals {
		fail("%d removals are remembered", len(c.removals.latest))
	}
	return err
}
