package membership

import (
	"errors"
	"fmt"
	"slices"
)

// checkInvariants returns what must never be so between two steps. Transcripts, property tests and models call it after
// every step. It costs O(n log n).
func (c *Core) checkInvariants() (err error) {
	require := func(ok bool, format string, args ...any) {
		if !ok {
			err = errors.Join(err, fmt.Errorf(format, args...))
		}
	}
	var recounted table
	armedRows := 0
	for i, r := range c.table.rows {
		name, state := r.fact.name, r.fact.state
		recounted.tally(r, +1)
		require(i == 0 || c.table.rows[i-1].fact.name < name, "%s is out of order", name)
		require(state == r.phase.state(), "%s is %v in phase %d", name, state, r.phase)
		require(r.fact.local == (r == c.self), "%s is local, or this node's row, but not both", name)

		_, armed := slices.BinarySearchFunc(c.table.alarms, r, byAlarm)
		require(armed == (r.due != never), "%s is not at its place among the timers", name)
		require(r.due > c.now, "the timer of %s has expired", name)
		if armed {
			armedRows++
		}

		require(!r.lost || state != Alive, "%s is lost, but alive", name)
		accused := state == Suspect || r.phase == phaseConvicted || r == c.self // this node records its own accusers
		require(r.suspicion == nil || accused, "%s is %v, with evidence", name, state)
		require(r.suspicion == nil || len(r.suspicion.accusers) <= maxAccusers, "%s has too many accusers", name)

		require(!r.stable || state.held() || state == Failed, "%s counts, but is %v", name, state)
		require(!r.stable || !r.awaitsReadmission(), "%s counts before its readmission", name)
		require(!r.stable || r.removal != RemovalConfirmed, "%s counts after its removal", name)
		require(!r.nominee || !r.stable, "%s counts, and is a nominee", name)
		require(!r.nominee || state == Suspect || state == Failed, "%s is a nominee, but %v", name, state)
		require(state == 0 || r.removal == c.removals.latest[uint32(r.hash)].Step, "%s has an outdated removal", name)
	}
	require(recounted.counts == c.table.counts, "the counts are %v, and those of the rows %v", c.table.counts, recounted.counts)
	require(recounted.digest == c.table.digest, "the digest is not that of the rows")
	require(armedRows == len(c.table.alarms), "a row that was removed has a timer")
	require(len(c.touched)+len(c.effects) == 0, "the step has not ended")
	require(c.removals.due > c.now, "the timer of removals has expired")

	proposed := slices.DeleteFunc(c.Removals(), func(e Removal) bool { return e.Step != RemovalProposed })
	require(len(proposed) == c.removals.proposed, "%d removals are proposed, not %d", len(proposed), c.removals.proposed)
	require(len(c.removals.latest) <= MaxRemovals, "%d removals are remembered", len(c.removals.latest))
	return err
}
