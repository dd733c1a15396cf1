package links

import (
	"slices"
	"time"

	"heartbeat/gossip/internal/incident"
	"heartbeat/membership"
)

// recordProbes is how many probe intervals a restarted node waits for the records of the members that it had lost.
// After a restart of all agents, they are restored about 30 intervals after the first join.
const recordProbes = 45

// lastOutages are the outages that were open when the last run ended. A restarted node does not list their members at
// first, which must not count as their return. Each outage stays here until the view confirms or refutes it.
type lastOutages struct {
	outages []incident.Brief
	since   time.Time // of the wait for records
}

// stillOpen drops the outages whose members have all returned, left or been pruned, and returns the rest.
func (l *lastOutages) stillOpen(view *membership.View, probeInterval time.Duration, now time.Time) []incident.Brief {
	if l.since.IsZero() || isCutOff(view) { // no records can arrive meanwhile
		l.since = now
	}
	awaitsRecords := now.Sub(l.since) < recordProbes*probeInterval
	mayBeLost := func(name string) bool {
		member, listed := view.Member(name)
		return hasFailed(member) || (!listed && awaitsRecords)
	}
	l.outages = slices.DeleteFunc(l.outages, func(b incident.Brief) bool {
		return !slices.ContainsFunc(b.Lost.Names, mayBeLost)
	})
	return l.outages
}

// takeConfirmed removes and returns the outages of which the view lists a member as failed.
func (l *lastOutages) takeConfirmed(view *membership.View) (confirmed []incident.Brief) {
	var rest []incident.Brief
	for _, b := range l.outages {
		if len(those(view, slices.Clone(b.Lost.Names), hasFailed)) > 0 {
			confirmed = append(confirmed, b)
		} else {
			rest = append(rest, b)
		}
	}
	l.outages = rest
	return confirmed
}
