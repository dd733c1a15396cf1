package lead

import (
	"maps"
	"slices"
	"time"
)

// A lead is flapping if it has failed over flapCount times within flapWindow, the last time within flapQuiet.
const (
	flapCount  = 4
	flapWindow = 5 * time.Minute
	flapQuiet  = 90 * time.Second
)

// history is what a voter has seen happen to a lead. Every voter keeps one, so it survives a change of the Raft leader.
// It is not replicated, and no grant depends on it.
type history struct {
	failed    bool            // the last leader released the lead because its work failed
	failovers []time.Duration // within flapWindow
	eligible  time.Duration   // when the size of the eligible set last changed
}

// note records an applied claim. before is the row that it replaced.
func (v *Voter) note(now time.Duration, c Claim, before Row) {
	h := v.history[c.Lead]
	switch {
	case c.Free:
		h.failed = c.Failed
	case c.Number == before.Number:
		return
	case before.Term != 0 && (h.failed || before.Number != 0 || before.End == Expired || before.End == Unfenced):
		recent := slices.DeleteFunc(h.failovers, func(at time.Duration) bool { return now-at > flapWindow })
		h.failovers, h.failed = append(recent, now), false
	}
	v.remind(c.Lead, h)
}

func (v *Voter) remind(lead string, h history) {
	if v.history[lead] = h; len(v.history) > 2*(MaxLeads+MaxRecords) {
		maps.DeleteFunc(v.history, func(lead string, _ history) bool {
			return v.table.Rows[lead].Term == 0 && v.table.Records[lead].Version == 0
		})
	}
}

// Flapping returns the number of recent failovers if the lead is flapping, and otherwise 0. Handovers do not count.
func (v *Voter) Flapping(now time.Duration, lead string) int {
	all := v.history[lead].failovers
	if n := len(all); n < flapCount || now-all[n-1] > flapQuiet {
		return 0
	}
	return len(all)
}

// EligibleFor returns for how long the lead's eligible set has had its size, as far as this voter knows.
func (v *Voter) EligibleFor(now time.Duration, lead string) time.Duration {
	return now - max(v.history[lead].eligible, v.started)
}

// Forgotten reports whether an operator has removed the lead, and it has had no leader since.
func (v *Voter) Forgotten(lead string) bool { return v.table.Rows[lead].Forgotten }
