package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/scenario"
)

// Hold is what a node believes of itself from now on: that it has a lead, or that it has not.
type Hold struct {
	At    time.Duration
	Node  int
	Lead  string
	Holds bool
}

// Led says who had a lead, by what each node believed of itself. What came and went at one moment does not count.
type Led struct {
	Lead string `json:"lead"`
	// MostHolders is the largest number of simultaneous leaders. Holders names them, and HeldAt is when that period
	// began. If there were several such periods, both describe the first.
	MostHolders int      `json:"most_holders"`
	Holders     []string `json:"holders"`
	HeldAt      Number   `json:"held_at_s"`
	// Unheld lists the durations of the periods without a leader, in ascending order.
	Unheld []Number `json:"unheld_s"`
	// Leaderless is like Unheld, but a leader that is paused or has no path to most voters does not count.
	Leaderless []Number `json:"leaderless_s,omitempty"`
	// Terms has the periods in which each node was a leader, by its name.
	Terms map[string][][2]Number `json:"terms_s,omitempty"`
}

// tenure is who has one lead.
type tenure struct {
	candidates []int
	holders    []int         // sorted
	since      time.Duration // when they became those that they are
	vacant     time.Duration // since when nobody has had it; negative: somebody has
	usable     bool          // a holder runs and reaches most voters
	last       int           // the last such holder
	lost       time.Duration // since when there is none
	result     Led
}

func newTenures(plan *scenario.Plan) []*tenure {
	var all []*tenure
	for _, name := range slices.Sorted(maps.Keys(plan.Candidates)) {
		all = append(all, &tenure{candidates: plan.Candidates[name], vacant: -1, result: Led{Lead: name, Holders: []string{}, HeldAt: never, Unheld: []Number{}}})
	}
	return all
}

// Hold takes what a node believes of a lead. It returns an error, and takes nothing, under the conditions of [Judge.Observe].
func (j *Judge) Hold(h Hold) error {
	if ok, err := j.admit("a leadership change", h.At, h.Node, h.Node); !ok {
		return err
	}
	for _, t := range j.tenures {
		if t.result.Lead == h.Lead && slices.Contains(t.candidates, h.Node) {
			t.change(h.At, h.Node, h.Holds)
			j.followLeader(h.At, t)
			return nil
		}
	}
	return fmt.Errorf("record a leadership change at %s: %s is not a candidate for %q", h.At, j.name(h.Node), h.Lead)
}

// followLeader tracks whether the majority has a leader. A holder that it cannot use keeps its lease for a while.
func (j *Judge) followLeader(at time.Duration, t *tenure) {
	i := slices.IndexFunc(t.holders, func(node int) bool {
		reached := 0
		for _, voter := range j.plan.Voters {
			reached += one(voter == node || j.net.now().path(node, voter))
		}
		return !j.truth.Frozen(node) && 2*reached > len(j.plan.Voters)
	})
	switch {
	case i >= 0:
		j.endLeaderless(at, t)
		t.usable, t.last = true, t.holders[i]
	case t.usable:
		t.usable, t.lost = false, max(0, at)
	}
}

func (j *Judge) endLeaderless(at time.Duration, t *tenure) {
	if !t.usable && at > t.lost {
		t.result.Leaderless = append(t.result.Leaderless, seconds(at-t.lost))
		j.ledger.accounts[j.ledger.trigger(t.lost, t.last).step].Leaderless.add(at-t.lost, at == j.plan.End)
	}
}

// weigh takes a lead from nodes that do not run any more.
func (t *tenure) weigh(at time.Duration, truth *scenario.Truth) {
	for _, node := range slices.Clone(t.holders) {
		if !truth.Running(node) {
			t.change(at, node, false)
		}
	}
}

func (t *tenure) change(at time.Duration, node int, holds bool) {
	i, held := slices.BinarySearch(t.holders, node)
	if held == holds {
		return
	}
	t.pass(at)
	if holds {
		t.holders = slices.Insert(t.holders, i, node)
	} else {
		t.holders = slices.Delete(t.holders, i, i+1)
	}
}

// pass counts who has had the lead until a moment.
func (t *tenure) pass(at time.Duration) {
	if at <= t.since {
		return
	}
	switch {
	case len(t.holders) == 0 && t.vacant < 0:
		t.vacant = t.since
	case len(t.holders) > 0 && t.vacant >= 0:
		t.result.Unheld = append(t.result.Unheld, seconds(t.since-t.vacant))
		t.vacant = -1
	}
	if len(t.holders) > t.result.MostHolders {
		t.result.MostHolders, t.result.HeldAt, t.result.Holders = len(t.holders), seconds(t.since), nil
		for _, node := range t.holders {
			t.result.Holders = append(t.result.Holders, scenario.NodeName(node))
		}
	}
	for _, node := range t.holders {
		t.result.addTerm(scenario.NodeName(node), seconds(t.since), seconds(at))
	}
	t.since = at
}

func (l *Led) addTerm(node string, from, until Number) {
	if l.Terms == nil {
		l.Terms = map[string][][2]Number{}
	}
	terms := l.Terms[node]
	if last := len(terms) - 1; last >= 0 && terms[last][1] == from {
		terms[last][1] = until
		return
	}
	l.Terms[node] = append(terms, [2]Number{from, until})
}

// finish counts a vacancy that has not ended up to the end.
func (t *tenure) finish(end time.Duration) Led {
	t.pass(end)
	if t.vacant >= 0 {
		t.result.Unheld = append(t.result.Unheld, seconds(end-t.vacant))
	}
	slices.SortFunc(t.result.Unheld, cmp.Compare[Number])
	slices.Sort(t.result.Leaderless)
	return t.result
}

// led is what became of a lead in a run.
func (r *RunResult) led(lead string) Led {
	if i := slices.IndexFunc(r.Leads, func(l Led) bool { return l.Lead == lead }); i >= 0 {
		return r.Leads[i]
	}
	return Led{}
}

// heldByFew holds when no run had more holders at once. Else it names those of the run with the most.
func heldByFew(h *scenario.Holding, runs []RunResult) Outcome {
	out := inEvery(runs, "holder", 0, h.Max, func(r *RunResult) int { return r.led(h.Lead).MostHolders })
	if !out.Holds {
		worst := slices.MaxFunc(runs, func(a, b RunResult) int { return a.led(h.Lead).MostHolders - b.led(h.Lead).MostHolders })
		l := worst.led(h.Lead)
		out.Text += fmt.Sprintf(" With seed %d, %s were leaders at the same time, starting at %s.", worst.Seed, words.List(l.Holders), l.HeldAt)
	}
	return out
}

// unheldWithin holds for times of all runs together.
func unheldWithin(v *scenario.Vacancy, runs []RunResult) Outcome {
	return timesWithin(v.P99, v.Max, runs, func(r *RunResult) []Number {
		led := r.led(v.Lead)
		if led.Leaderless == nil { // a result of release 0.5.0 or earlier
			return led.Unheld
		}
		return led.Leaderless
	})
}
