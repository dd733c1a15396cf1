package membership

import (
	"time"

	"heartbeat/membership/internal/reason"
)

// A probation is no change of state, so subscribers do not learn of it. This file makes it visible to operators.

// ProbationBegan tells the owner that a member runs, but stays failed for now. It is not a [Change].
type ProbationBegan struct {
	Subject string
	Until   time.Time // see [View.ProbationEnd]
	Reason  string
}

func (ProbationBegan) effect() {}

// probationEnd is a view's copy of the end of one probation.
type probationEnd struct {
	member string
	at     time.Duration
}

// ProbationEnd returns when the member will be alive again, unless it is accused or silent before that. It returns the
// zero time if the member is not on probation.
func (v *View) ProbationEnd(name string) time.Time {
	for _, end := range v.probation {
		if end.member == name {
			return v.epoch.Add(end.at)
		}
	}
	return time.Time{}
}

func (p probation) end() time.Duration { return p.clean + p.takes }

// reportProbation follows the start of r's probation.
func (c *Core) reportProbation(r *row, inc uint32, why reason.Probation) {
	c.totals.tally.Probations++
	c.write(EntryProbation, r.fact, inc, "", SourceRule, why)
	c.effects = append(c.effects, ProbationBegan{r.fact.name, c.epoch.Add(r.probation.end()), why.String()})
}
