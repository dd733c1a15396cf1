package oracle

import (
	"maps"
	"slices"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/scenario"
)

// Each verdict, unreachable signal and leave belongs to one fault. The candidates are the faults that have begun,
// unless they were repaired a probe round or more before the observer's suspicion began. In order of preference:
//
//   - The subject is down.
//   - The subject is paused, or the link between the two is cut.
//   - That link is degraded or bridged, one of the two is slow, or the observer is paused.
//   - The same three, for a fault that has been repaired.
//   - Any other candidate; such views have a row of their own. A stopped node counts only for a round after it stops or
//     starts.
//
// Among equals, the latest fault wins. What a restarted node learns about an earlier death belongs to its own restart.

// FaultResult is what one step of the timeline led to in one run. Every verdict counts in exactly one of them.
type FaultResult struct {
	// Step is the index in the timeline, or -1 for what no fault accounts for.
	Step int `json:"step"`
	// Occurrences counts how often the fault began. Each cut of a flapping fault counts, and each node that stops.
	Occurrences int `json:"occurrences,omitempty"`
	// Unobserved counts the occurrences that had no view to change: the nodes were down, or no longer listed.
	Unobserved int `json:"unobserved,omitempty"`
	// Lasted is the shortest time from the fault to its repair, or to the end of the run.
	Lasted Number `json:"lasted_s"`
	// Repaired is true if every occurrence was repaired before the run ended.
	Repaired bool `json:"repaired,omitempty"`
	// Watched is the time from the last repair to the end of the run.
	Watched Number `json:"watched_s,omitempty"`
	// Overlaps lists the steps that were active, or had not settled, at the same time.
	Overlaps []int `json:"overlaps,omitempty"`
	// Victims describes the views of the nodes that the fault hit: the smaller side, if it is in the network.
	Victims Side `json:"victims,omitzero"`
	// Reverse describes the victims' own views of the other nodes.
	Reverse Side `json:"reverse,omitzero"`
	// Bystanders describes the views between nodes that the fault does not come between.
	Bystanders Side `json:"bystanders,omitzero"`
	// Excused has the times of the observers of a crash that were paused or cut off meanwhile. Their verdicts and
	// recoveries count in Victims.
	Excused Side `json:"excused,omitzero"`
	// Leaderless is the longest time without a usable leader.
	Leaderless Gap `json:"leaderless,omitzero"`
	// Misrouted is the longest time that a node listed an unhealthy or unreachable instance.
	Misrouted Gap `json:"misrouted,omitzero"`
	// Missing is the longest time that a node omitted a healthy, reachable instance.
	Missing Gap `json:"missing,omitzero"`
}

// Side sums up views. A view is one observer's opinion of one subject.
type Side struct {
	// Observers and Subjects are the nodes of the views that gave a time, or count in Listed.
	Observers NodeSet `json:"observers,omitempty"`
	Subjects  NodeSet `json:"subjects,omitempty"`
	// UnreachableNodes and FailedNodes are the subjects that any view had in that state.
	UnreachableNodes NodeSet `json:"unreachable_nodes,omitempty"`
	FailedNodes      NodeSet `json:"failed_nodes,omitempty"`
	// Verdicts counts all verdicts, Running those about nodes that ran, and False the false positives among them.
	Verdicts int `json:"verdicts,omitempty"`
	Running  int `json:"running,omitempty"`
	False    int `json:"false,omitempty"`
	// Late counts those of Running whose cause had ended. They are not false positives.
	Late int `json:"late,omitempty"`
	// Needless counts the needless withdrawals.
	Needless int `json:"needless,omitempty"`
	// Inherited counts those of Running in which a new process first heard of the subject by its earlier, real failure.
	Inherited int `json:"inherited,omitempty"`
	// Unreachable, Failed and Left are the times from the fault until a view first had that state.
	Unreachable Delays `json:"unreachable,omitzero"`
	Failed      Delays `json:"failed,omitzero"`
	Left        Delays `json:"left,omitzero"`
	// UnreachableIn and FailedIn count the occurrences in which any view had that state.
	UnreachableIn int `json:"unreachable_in,omitempty"`
	FailedIn      int `json:"failed_in,omitempty"`
	// UnreachableFor and FailedFor are the times for which a view kept that state.
	UnreachableFor Spells `json:"unreachable_for,omitzero"`
	FailedFor      Spells `json:"failed_for,omitzero"`
	// Spared counts the views of Listed whose occurrence had a verdict.
	Spared int `json:"spared,omitempty"`
	// Listed counts the views that listed the subject throughout.
	Listed int `json:"listed,omitempty"`
	// Back are the times from the last repair until a view listed the subject again, or 0 if it did so earlier.
	Back Delays `json:"back,omitzero"`
	// Stuck counts the views that still lacked a running subject at the end of the run.
	Stuck int `json:"stuck,omitempty"`
	// Interrupted counts the views that still lacked the subject after the repair, when a later step stopped it.
	Interrupted int `json:"interrupted,omitempty"`
}

func (s *Side) include(observer, subject int) {
	s.Observers.add(observer)
	s.Subjects.add(subject)
}

// Delays sums up times.
type Delays struct {
	Count  int    `json:"count"`
	Median Number `json:"median_s"`
	Max    Number `json:"max_s"`
}

// Spells sums up the lengths of periods.
type Spells struct {
	Delays Delays `json:"lengths"`
	// Open counts those that lasted until the end of the run.
	Open int `json:"open,omitempty"`
}

// Gap is the longest of some periods.
type Gap struct {
	Longest Number `json:"longest_s"`
	// Open is true if one of them lasted until the end of the run.
	Open bool `json:"open,omitempty"`
}

func (g *Gap) add(length time.Duration, open bool) {
	g.Longest, g.Open = max(g.Longest, seconds(length)), g.Open || open
}

func (f *FaultResult) sides() [sideCount]*Side {
	return [...]*Side{&f.Victims, &f.Reverse, &f.Bystanders, &f.Excused}
}

// signal is a change of a view whose time is measured.
type signal uint8

const (
	sawUnreachable signal = iota
	sawFailed
	sawLeft
	sawBack
)

type view struct{ observer, subject int }

type sighting struct {
	observer, subject int32
	signal            signal
}

// ledger books every finding of a run to one episode.
type ledger struct {
	round, end time.Duration
	episodes   []*episode
	background *episode
	accounts   map[int]*account  // by step
	absent     map[view]*episode // why an observer does not list a subject
	listed     map[*episode]bits // at the repair, by observer*n + subject, or by observer if a node was down
	// A spell ends when the view changes or its observer stops.
	unreachable, failed *spells
}

type account struct {
	FaultResult
	times  [sideCount][4][]time.Duration // by side and signal
	spells [sideCount][2]spellTally      // by side, for sawUnreachable and sawFailed
}

func newLedger(plan *scenario.Plan, timing Timing) *ledger {
	l := &ledger{
		round: timing.Round, end: plan.End, episodes: episodesOf(plan), background: &episode{step: NoFault, repair: forever},
		accounts: map[int]*account{}, absent: map[view]*episode{}, listed: map[*episode]bits{},
		unreachable: newSpells(plan, newHeat(len(plan.Nodes), plan.End)), failed: newSpells(plan, nil),
	}
	for _, e := range append([]*episode{l.background}, l.episodes...) {
		e.seen = map[sighting]bool{}
		if l.accounts[e.step] == nil {
			l.accounts[e.step] = &account{Step: e.step, Lasted: never, Repaired: true}
		}
		a, until := l.accounts[e.step], min(e.repair, plan.End)
		a.Occurrences++
		a.Lasted, a.Repaired = min(a.Lasted, seconds(until-e.at)), a.Repaired && until < plan.End
		if until < plan.End {
			a.Watched = seconds(plan.End - until)
		}
	}
	return l
}

// book records a signal before the view changes, and returns the side that it belongs to.
func (j *Judge) book(s signal, observer, subject int) *Side {
	l, suspected := j.ledger, j.now
	if j.views.get(observer, subject) == believe(membership.Suspect) {
		suspected = j.views.suspectedSince(j.now, observer, subject)
	}
	e := l.blame(j.now, suspected-l.round, observer, subject)
	a, side := l.accounts[e.step], e.side(observer, subject)
	if side == bystanders && !j.truth.Running(subject) {
		return a.sides()[side] // old news for a new process
	}
	if s != sawUnreachable {
		l.absent[view{observer, subject}] = e
	}
	key := sighting{int32(observer), int32(subject), s}
	first := !e.seen[key]
	e.seen[key] = true
	counted := a.sides()[side]
	if j.excused(observer, subject) {
		side = byExcused // as for the expectation detected
	}
	if first {
		a.sides()[side].include(observer, subject)
		a.times[side][s] = append(a.times[side][s], j.now-e.at)
		e.had[side][s], e.observed = true, true
		if side != bystanders {
			e.busy = max(e.busy, j.now)
		}
	}
	switch s {
	case sawUnreachable:
		a.sides()[side].UnreachableNodes.add(subject)
		l.unreachable.begin(j.now, view{observer, subject}, &a.spells[side][s])
	case sawFailed:
		a.sides()[side].FailedNodes.add(subject)
		l.failed.begin(j.now, view{observer, subject}, &a.spells[side][s])
	}
	return counted
}

// relisted records that an observer lists a subject.
func (l *ledger) relisted(now time.Duration, observer, subject int) {
	l.failed.end(now, view{observer, subject})
	e := l.absent[view{observer, subject}]
	if e == nil {
		return
	}
	delete(l.absent, view{observer, subject})
	side := e.side(observer, subject)
	times := &l.accounts[e.step].times[side][sawBack]
	*times = append(*times, max(0, now-l.lastRepair(e, now, observer, subject)))
	if side != bystanders {
		e.busy = max(e.busy, now)
	}
}

// lastRepair returns the repair of an episode, or the latest one by now if its step has hit the same view again.
func (l *ledger) lastRepair(e *episode, now time.Duration, observer, subject int) time.Duration {
	repair := e.repair
	for _, again := range l.episodes {
		if again.step == e.step && again.repair <= now && again.involves(observer, subject) != uninvolved {
			repair = max(repair, again.repair)
		}
	}
	return repair
}

// stop gives up waiting for the views of a node that stops, and for the views of it.
func (l *ledger) stop(now time.Duration, node, nodes int) {
	for other := range nodes {
		if e := l.absent[view{other, node}]; e != nil && e.repair < now {
			l.accounts[e.step].sides()[e.side(other, node)].Interrupted++
		}
		l.unreachable.end(now, view{node, other})
		l.failed.end(now, view{node, other})
		delete(l.absent, view{node, other})
		delete(l.absent, view{other, node})
	}
}

// eachView calls do for the views that the episode can involve, with an index for each.
func (e *episode) eachView(nodes int, do func(i, observer, subject int)) {
	for observer := range nodes {
		if e.fault == nil {
			do(observer, observer, e.victims[0])
			continue
		}
		for subject := range nodes {
			do(observer*nodes+subject, observer, subject)
		}
	}
}

// closeEpisodes notes which views still list their subject when an episode, or the run, ends.
func (j *Judge) closeEpisodes(at time.Duration) {
	l, n := j.ledger, len(j.nodes)
	for _, e := range l.episodes {
		if min(e.repair, l.end) != at || l.listed[e] != nil {
			continue
		}
		size := n
		if e.fault != nil {
			size *= n
		}
		listed := newBits(size)
		e.excused = newBits(n)
		e.eachView(n, func(i, observer, subject int) {
			present := observer != subject && (e.fault == nil || j.truth.Running(subject))
			watching := present && !j.nodes[observer].stopped.since(e.at)
			if !watching || !j.views.get(observer, subject).listed() {
				return
			}
			listed.set(i)
			if j.excused(observer, subject) {
				e.excused.set(observer)
			}
		})
		l.listed[e] = listed
	}
}

// countListed leaves out the views whose verdict came after the repair.
func (l *ledger) countListed(e *episode, nodes int) {
	a, listed := l.accounts[e.step], l.listed[e]
	if listed == nil {
		return
	}
	e.eachView(nodes, func(i, observer, subject int) {
		o, s := int32(observer), int32(subject)
		if !listed.has(i) || e.seen[sighting{o, s, sawFailed}] || e.seen[sighting{o, s, sawLeft}] {
			return
		}
		side := e.side(observer, subject)
		if e.excused.has(observer) {
			side = byExcused
		}
		if side != bystanders {
			e.observed = true
			a.sides()[side].include(observer, subject)
			a.sides()[side].Listed++
			a.sides()[side].Spared += one(e.had[side][sawFailed])
			e.busy = max(e.busy, min(e.repair, l.end))
		}
	})
}

// faultResults returns the accounts in the order of the steps.
func (j *Judge) faultResults() (results []FaultResult) {
	l := j.ledger
	l.unreachable.finish(l.end)
	l.failed.finish(l.end)
	for _, e := range append([]*episode{l.background}, l.episodes...) {
		a := l.accounts[e.step]
		for i, s := range a.sides() {
			unreachable := e.had[i][sawUnreachable] || a.spells[i][sawUnreachable].lastsInto(e, side(i))
			failed := e.had[i][sawFailed] || a.spells[i][sawFailed].lastsInto(e, side(i))
			s.UnreachableIn += one(unreachable)
			s.FailedIn += one(failed)
			if unreachable || failed {
				e.observed = true
			}
		}
	}
	for v, e := range l.absent {
		if j.truth.Running(v.subject) {
			l.accounts[e.step].sides()[e.side(v.observer, v.subject)].Stuck++
			e.busy = l.end
		}
	}
	for i, e := range l.episodes {
		l.countListed(e, len(j.nodes))
		ofService := e.fault != nil && e.fault.Kind == scenario.UnwellFault
		l.accounts[e.step].Unobserved += one(!e.observed && !ofService)
		for _, later := range l.episodes[i+1:] {
			if later.at >= e.busy {
				break
			}
			if a, b := l.accounts[e.step], l.accounts[later.step]; a != b && !slices.Contains(a.Overlaps, b.Step) {
				a.Overlaps, b.Overlaps = append(a.Overlaps, b.Step), append(b.Overlaps, a.Step)
			}
		}
	}
	for _, step := range slices.Sorted(maps.Keys(l.accounts)) {
		a := l.accounts[step]
		for i, s := range a.sides() {
			t := a.times[i]
			s.Unreachable, s.Failed = delays(t[sawUnreachable]), delays(t[sawFailed])
			s.UnreachableFor, s.FailedFor = a.spells[i][sawUnreachable].result(), a.spells[i][sawFailed].result()
			s.Left, s.Back = delays(t[sawLeft]), delays(t[sawBack])
		}
		slices.Sort(a.Overlaps)
		results = append(results, a.FaultResult)
	}
	return results
}

func delays(times []time.Duration) Delays {
	if len(times) == 0 {
		return Delays{}
	}
	slices.Sort(times)
	return Delays{Count: len(times), Median: seconds(times[len(times)/2]), Max: seconds(times[len(times)-1])}
}

// recovery returns the longest time from a repair until the views that the fault had changed were right again.
func (r *RunResult) recovery() (longest float64, ok bool) {
	for _, f := range r.Faults {
		for _, s := range []Side{f.Victims, f.Reverse} {
			if f.Repaired && s.Stuck > 0 {
				return float64(r.End), true
			}
			longest, ok = max(longest, float64(s.Back.Max)), ok || s.Back.Count > 0
		}
	}
	return longest, ok
}
