package membership

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// An outage that is shorter than the timeout leaves only a suspicion, which its member refutes. This file finds the
// members that have many of those, in the journal. It sends nothing, and no rule depends on it.

const (
	// outageIntervals is the period that is examined, in probe intervals.
	outageIntervals = 300
	// leastOutages keeps a single outage, which can cause two suspicions, from singling a member out.
	leastOutages = 3
)

// BriefOutages describes a member that was suspected repeatedly, but not declared failed for it.
type BriefOutages struct {
	Member string
	// Suspicions counts those in which a witness got no answer either. First is when the first of them began.
	Suspicions int
	First      time.Time
}

// pastSuspicion is what the journal has about one incarnation of a member.
type pastSuspicion struct {
	since             time.Duration
	accuser           string // the first one
	witnessed, failed bool
}

// BriefOutages returns the members that were recently suspected far more often than the rest, the worst first. It
// names nobody if suspicions are widespread, as they are when all links lose packets or this node is the faulty one.
func (c *Core) BriefOutages(now time.Time) []BriefOutages {
	if c.cfg.Verdicts == nil {
		return nil
	}
	past := c.journal.suspicions(now.Sub(c.epoch) - outageIntervals*c.cfg.Verdicts.ProbeInterval)
	frequent := make(map[string]BriefOutages)
	for member, suspicions := range past {
		if outages := c.briefOutagesOf(member, suspicions); outages.Suspicions >= leastOutages {
			frequent[member] = outages
		}
	}
	if 2*len(frequent) >= c.heldCount() {
		return nil
	}
	// A member that is cut off accuses the others, so its accusations are no sign of a general problem.
	var elsewhere []time.Time
	for member, suspicions := range past {
		for _, s := range suspicions {
			unrelated := frequent[member].Suspicions+frequent[s.accuser].Suspicions == 0
			if unrelated && !s.failed {
				elsewhere = append(elsewhere, c.epoch.Add(s.since))
			}
		}
	}
	// The journal keeps only a member's last few suspicions, so the rest are counted over the same period.
	maps.DeleteFunc(frequent, func(_ string, o BriefOutages) bool {
		meanwhile := slices.DeleteFunc(slices.Clone(elsewhere), o.First.After)
		return o.Suspicions < leastOutages+2*len(meanwhile)
	})
	return slices.SortedFunc(maps.Values(frequent), func(a, b BriefOutages) int {
		return cmp.Or(b.Suspicions-a.Suspicions, strings.Compare(a.Member, b.Member))
	})
}

// briefOutagesOf counts nothing for a member that has failed or left since.
func (c *Core) briefOutagesOf(member string, suspicions map[uint32]pastSuspicion) BriefOutages {
	outages, first := BriefOutages{Member: member}, c.now
	if r := c.table.get(member); r == nil || !r.fact.state.held() {
		return outages
	}
	for _, s := range suspicions {
		if s.witnessed && !s.failed {
			outages.Suspicions++
			first = min(first, s.since)
		}
	}
	outages.First = c.epoch.Add(first)
	return outages
}

// suspicions returns those with entries from that time on, by member and incarnation. It formats no entry.
func (j *journal) suspicions(from time.Duration) map[string]map[uint32]pastSuspicion {
	past := make(map[string]map[uint32]pastSuspicion)
	for e := j.all.Back(); e != nil && e.Value.(*slot).at >= from; e = e.Prev() {
		entry := e.Value.(*slot)
		s := past[entry.subject][entry.inc]
		switch {
		case entry.kind == EntryAccused:
			s.accuser = entry.by
		case entry.kind == EntryTestified:
			s.witnessed = true
		case changes[entry.kind] == ChangeFailed:
			s.failed = true
		default:
			continue
		}
		s.since = entry.at
		if past[entry.subject] == nil {
			past[entry.subject] = make(map[uint32]pastSuspicion)
		}
		past[entry.subject][entry.inc] = s
	}
	return past
}
