package oracle

import (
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
	lengths []time.Duration
	open    int // those that lasted until the end of the run
}

func (t *spellTally) result() Spells { return Spells{Delays: delays(t.lengths), Open: t.open} }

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
		current.tally.lengths = append(current.tally.lengths, now-current.since)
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
	for _, current := range s.current {
		current.tally.lengths = append(current.tally.lengths, end-current.since)
		current.tally.open++
	}
}
