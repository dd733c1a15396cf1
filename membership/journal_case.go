package membership

import (
	"slices"
	"time"
)

// Case describes how this node judges a member, or would judge it if it were accused now.
type Case struct {
	// Incarnation is the incarnation in question. If it is 0 (unknown), the witnesses cannot be determined.
	Incarnation uint32
	// Accusers and Testified list the nodes that accused the member or testified against it at that incarnation, in
	// order of arrival, starting at Since. Both are empty if the member is not accused.
	Accusers  []string
	Testified []string
	Since     time.Time
	// Witnesses are the members chosen to probe it, in rank order. If Quorum is 0, memberlist alone decides, because
	// Config.Verdicts is nil or the cluster is too small.
	Witnesses []string
	Quorum    int
	// Patience is the minimum wait from Since to a verdict. It is Verdicts.Restart if the member's host refuses
	// packets.
	Patience time.Duration
	// Extension says why Patience is longer than usual, as [Entry.Extension] does.
	Extension string
	// Stall is the length of an earlier silence that extends Patience, or 0.
	Stall time.Duration
	// Majority reports whether this node may reach a verdict: it is not on the smaller side of a partition.
	Majority bool
}

// Case returns the member's case, or false if the member is not in the table. It costs O(n log n).
func (c *Core) Case(name string) (Case, bool) {
	r := c.table.get(name)
	if r == nil || r.fact.state == 0 {
		return Case{}, false
	}
	out := Case{Incarnation: r.fact.inc}
	if s := r.suspicion; s != nil {
		out.Incarnation, out.Since, out.Accusers = s.inc, c.epoch.Add(s.since), slices.Clone(s.accusers)
		for _, t := range s.testimonies {
			out.Testified = append(out.Testified, t.witness)
		}
	}
	if c.cfg.Verdicts == nil {
		return out, true
	}
	wait := c.timeout(r)
	out.Patience, out.Extension = wait.length, string(wait.extension)
	if c.outageAllowance(r) > c.silenceWait(neverHeard) || r.suspicion != nil && r.past.hostUp && c.allowance(r) == c.longestStall(r) {
		out.Stall = r.past.stall
	}
	p := c.panel(r, out.Incarnation)
	out.Quorum, out.Majority = p.needs, p.standing == majority
	if out.Incarnation != 0 && p.needs > 0 {
		out.Witnesses = p.names()
	}
	return out, true
}
