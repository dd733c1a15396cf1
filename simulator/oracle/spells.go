package oracle

import (
	"slices"
	"time"

	"heartbeat/simulator/scenario"
)

// spell is a period in which one view has its subject as unreachable, or as failed.
type spell struct {
	since time.Duration
	tally *spellTally
}

// spellTally collects the spells of one side of a step.
type spellTally struct {
	past []pastSpell
	open int // those that lasted until the end of the run
}

type pastSpell struct {
	view
	since, until time.Duration
}

func (t *spellTally) result() Spells {
	lengths := make([]time.Duration, len(t.past))
	for i, p := range t.past {
		lengths[i] = p.until - p.since
	}
	return Spells{Delays: delays(lengths), Open: t.open}
}

// lastsInto reports whether a view on one side of an episode still had the state when the episode began.
func (t *spellTally) lastsInto(e *episode, s side) bool {
	return s != bystanders && slices.ContainsFunc(t.past, func(p pastSpell) bool {
		return p.since < e.at && e.at < p.until && e.side(p.observer, p.subject) == s
	})
}

// spells follows the spells of one state.
type spells struct {
	current map[view]spell
	count   []int // of current, by subject
	heat    *heat // nil if the state needs no heatmap
}

func newSpells(plan *scenario.Plan, heat *heat) *spells {
	return &spells{current: map[view]spell{}, count: make([]int, len(plan.Nodes)), heat: heat}
}

func (s *spells) begin(now time.Duration, v view, tally *spellTally) {
	if _, already := s.current[v]; !already {
		s.current[v] = spell{now, tally}
		s.recount(now, v.subject, +1)
	}
}

func (s *spells) end(now time.Duration, v view) {
	if current, ok := s.current[v]; ok {
		current.tally.past = append(current.tally.past, pastSpell{v, current.since, now})
		delete(s.current, v)
		s.recount(now, v.subject, -1)
	}
}

func (s *spells) recount(now time.Duration, subject, change int) {
	s.count[subject] += change
	if s.heat != nil {
		s.heat.put(now, subject, s.count[subject])
	}
}

func (s *spells) finish(end time.Duration) {
	for v, current := range s.current {
		current.tally.past = append(current.tally.past, pastSpell{v, current.since, end})
		current.tally.open++
	}
}
