package membership

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/membership/internal/reason"
)

// A sick host is listed as alive most of the time. This file finds the members that were interrupted again and again,
// by outages, pauses or crashes. It reads the journal and sends nothing, and no rule depends on it.

const (
	// instabilityIntervals is the period that is examined, in probe intervals.
	instabilityIntervals = 300
	// leastInterruptions keeps a single outage, which can cause two suspicions, from singling a member out.
	leastInterruptions = 3
)

// Interruption is a way in which a member was unavailable for a while.
type Interruption uint8

// The interruptions, from the least specific to the most.
const (
	Outage Interruption = iota // it was suspected, and two witnesses got no answer either
	Pause                      // its process did not run, by its own report
	Crash                      // it became a new process without a leave
)

// Instability describes a member that was interrupted repeatedly.
type Instability struct {
	Member string
	// Kind is the most frequent one. Count says how often it occurred, and First when it first did.
	Kind  Interruption
	Count int
	First time.Time
}

// pastSuspicion is what the journal has about one incarnation of a member.
type pastSuspicion struct {
	since     time.Duration
	accuser   string // the first one
	witnesses []string
	failed    bool
}

// witnessed needs two witnesses, because one may be at the other end of a cut link.
func (s pastSuspicion) witnessed() bool {
	return slices.ContainsFunc(s.witnesses, func(name string) bool { return name != s.witnesses[0] })
}

// interruptions has the times of a member's interruptions, by kind. A pause or a crash can be an outage too.
type interruptions [Crash + 1][]time.Duration

func (i *interruptions) total() int { return max(len(i[Outage]), len(i[Pause])+len(i[Crash])) }

// Unstable returns the members that were recently interrupted far more often than the rest, the worst first. pauses
// has the times at which members have reported one.
func (c *Core) Unstable(now time.Time, pauses map[string][]time.Time) (unstable []Instability) {
	if c.cfg.Verdicts == nil {
		return nil
	}
	from := now.Sub(c.epoch) - instabilityIntervals*c.cfg.Verdicts.ProbeInterval
	suspicions, crashes := c.journal.interruptions(from)
	all := make(map[string]*interruptions)
	add := func(member string, kind Interruption, at time.Duration) {
		all[member] = cmp.Or(all[member], new(interruptions))
		all[member][kind] = append(all[member][kind], at)
	}
	for member, times := range c.ownOutages(suspicions) {
		for _, at := range times {
			add(member, Outage, at)
		}
	}
	for member, times := range crashes {
		for _, at := range times {
			add(member, Crash, at)
		}
	}
	for member, times := range pauses {
		for _, at := range times {
			if at.Sub(c.epoch) >= from {
				add(member, Pause, at.Sub(c.epoch))
			}
		}
	}
	for member, i := range all {
		if c.isHeld(member) && i.total() >= leastInterruptions {
			kind := i.commonest()
			unstable = append(unstable, Instability{member, kind, len(i[kind]), c.epoch.Add(slices.Min(i[kind]))})
		}
	}
	slices.SortFunc(unstable, func(a, b Instability) int { return cmp.Or(b.Count-a.Count, strings.Compare(a.Member, b.Member)) })
	return unstable
}

// commonest counts as outages only those that no pause or crash accounts for.
func (i *interruptions) commonest() Interruption {
	pauses, crashes := len(i[Pause]), len(i[Crash])
	switch unexplained := len(i[Outage]) - pauses - crashes; {
	case unexplained > max(pauses, crashes):
		return Outage
	case pauses > crashes:
		return Pause
	}
	return Crash
}

func (c *Core) isHeld(member string) bool {
	r := c.table.get(member)
	return r != nil && r.fact.state.held()
}

// ownOutages returns the outages of the members that have many, and far more than the rest. Unlike a pause or a crash,
// a suspicion may be another's fault: they are widespread when all links lose packets, or this node is the faulty one.
func (c *Core) ownOutages(past map[string]map[uint32]pastSuspicion) map[string][]time.Duration {
	frequent, verdicts := make(map[string][]time.Duration), make(map[string]int)
	for member, suspicions := range past {
		var times []time.Duration
		for _, s := range suspicions {
			if s.witnessed() {
				times = append(times, s.since)
			}
			if s.witnessed() && s.failed {
				verdicts[member]++
			}
		}
		if len(times) >= leastInterruptions && c.isHeld(member) {
			frequent[member] = times
		}
	}
	if 2*len(frequent) >= c.heldCount() {
		return nil
	}
	// A member that is cut off accuses the others, so its accusations are no sign of a general problem.
	var elsewhere []time.Duration
	for member, suspicions := range past {
		for _, s := range suspicions {
			unrelated := frequent[member] == nil && frequent[s.accuser] == nil
			if unrelated && !s.failed {
				elsewhere = append(elsewhere, s.since)
			}
		}
	}
	// The journal keeps only a member's last few suspicions, so the rest are counted over the same period.
	// Verdicts need no comparison: they are rare, and each return brings suspicions of others with it.
	maps.DeleteFunc(frequent, func(member string, times []time.Duration) bool {
		first := slices.Min(times)
		meanwhile := slices.DeleteFunc(slices.Clone(elsewhere), func(at time.Duration) bool { return at < first })
		return verdicts[member] < leastInterruptions && len(times) < leastInterruptions+2*len(meanwhile)
	})
	return frequent
}

// interruptions returns the suspicions with entries from that time on, by member and incarnation, and the times at
// which members became new processes. It formats no entry.
func (j *journal) interruptions(from time.Duration) (map[string]map[uint32]pastSuspicion, map[string][]time.Duration) {
	past, crashes := make(map[string]map[uint32]pastSuspicion), make(map[string][]time.Duration)
	for e := j.all.Back(); e != nil && e.Value.(*slot).at >= from; e = e.Prev() {
		entry := e.Value.(*slot)
		s := past[entry.subject][entry.inc]
		switch {
		case entry.kind == EntryAccused:
			s.accuser = entry.by
		case entry.kind == EntryTestified:
			s.witnesses = append(s.witnesses, entry.by)
		case changes[entry.kind] == ChangeFailed:
			s.failed = true
		case reason.Evidence(entry.why) == "new_process":
			crashes[entry.subject] = append(crashes[entry.subject], entry.at)
			continue
		default:
			continue
		}
		s.since = entry.at
		if past[entry.subject] == nil {
			past[entry.subject] = make(map[uint32]pastSuspicion)
		}
		past[entry.subject][entry.inc] = s
	}
	return past, crashes
}
