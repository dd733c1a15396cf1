package oracle

import (
	"math"
	"slices"
	"time"

	"heartbeat/simulator/scenario"
)

// NoFault is the step of everything that no fault accounts for.
const NoFault = -1

// forever is the repair time of a node that stays down.
const forever = time.Duration(math.MaxInt64)

// episode is one occurrence of a fault: the time that a lasting fault is on, or the time that one node is down.
type episode struct {
	step       int
	at, repair time.Duration
	fault      *scenario.Fault // nil if a node is down
	victims    []int           // sorted
	// busy is when the last of its effects ended.
	busy time.Duration
	// seen has the pairs that count already: each gives one time, however often its view flaps.
	seen map[sighting]bool
	// had says, by side and signal, whether any view gave a time.
	had [sideCount][4]bool
	// observed is true if any view changed, or could have.
	observed bool
	// excused has the observers that still listed a crashed node at the end, but were not expected to notice.
	excused bits
}

// episodesOf returns the episodes of a plan, in the order in which they begin.
func episodesOf(plan *scenario.Plan) (all []*episode) {
	lasting, down := map[*scenario.Fault]*episode{}, map[int]*episode{}
	begin := func(a scenario.Action, victims []int) *episode {
		e := &episode{step: a.Step, at: a.At, busy: a.At, repair: forever, fault: a.Fault, victims: victims}
		all = append(all, e)
		return e
	}
	for _, a := range plan.Actions {
		var ended *episode
		switch a.Verb {
		case scenario.On:
			lasting[a.Fault] = begin(a, a.Fault.Victims())
		case scenario.Kill, scenario.Leave:
			down[a.Node] = begin(a, []int{a.Node})
		case scenario.Off:
			ended = lasting[a.Fault]
		case scenario.Start:
			ended = down[a.Node]
		}
		if ended != nil {
			ended.repair, ended.busy = a.At, a.At
		}
	}
	return all
}

func (e *episode) hits(node int) bool {
	_, found := slices.BinarySearch(e.victims, node)
	return found
}

// involvement is how well an episode explains that an observer gets no answer from a subject.
type involvement int

const (
	uninvolved involvement = iota
	hampered               // a bad link, a slow node or a paused observer
	silenced               // a cut link or a paused subject
	stopped                // the subject is down
)

func (e *episode) involves(observer, subject int) involvement {
	f := e.fault
	switch {
	case f == nil:
		if e.hits(subject) {
			return stopped
		}
	case f.Kind == scenario.PauseFault && e.hits(subject):
		return silenced
	case f.Kind == scenario.PauseFault, f.Kind == scenario.StallFault:
		if e.hits(subject) || e.hits(observer) {
			return hampered
		}
	case f.Between(observer, subject):
		partial := len(f.Via) > 0 || f.Ring > 0 || f.Only != ""
		if f.Link.Cut && !partial {
			return silenced
		}
		return hampered
	}
	return uninvolved
}

// side indexes the kinds of pairs in a [FaultResult].
type side int

const (
	aboutVictims side = iota
	byVictims
	bystanders
	byExcused
	sideCount
)

func (e *episode) side(observer, subject int) side {
	switch {
	case e.involves(observer, subject) == uninvolved:
		return bystanders
	case e.hits(subject):
		return aboutVictims
	}
	return byVictims
}

// blame returns the episode behind an observer's finding about a subject. The rules are in docs/reference/results.md.
// Episodes that were repaired before since do not count.
func (l *ledger) blame(now, since time.Duration, observer, subject int) *episode {
	best, bestRank := l.background, 0
	var restart *episode // the observer's latest
	for _, e := range l.episodes {
		if e.at > now {
			break
		}
		if e.fault == nil && e.hits(observer) {
			restart = e
		}
		if rank := l.rank(e, now, since, observer, subject); rank > 0 && rank >= bestRank {
			best, bestRank = e, rank
		}
	}
	// A new process that learns of an earlier death has detected nothing.
	if restart != nil && best.involves(observer, subject) == stopped && restart.repair > best.at {
		return restart
	}
	return best
}

// rank is higher for a better explanation, and 0 for none.
func (l *ledger) rank(e *episode, now, since time.Duration, observer, subject int) int {
	if e.repair <= since {
		return 0
	}
	how := e.involves(observer, subject)
	switch {
	case how != uninvolved && now < e.repair:
		return 1 + int(stopped+how)
	case how != uninvolved:
		return 1 + int(how)
	case e.fault == nil: // a node that has long been down disturbs no other
		return one(e.at > since || e.repair <= now)
	}
	return one(e.fault.Kind != scenario.UnwellFault)
}

// trigger returns the episode behind a gap in a node's service or leadership that began at the given time: the last to
// begin or end by then. Episodes that hit the node go first.
func (l *ledger) trigger(at time.Duration, node int) *episode {
	best, bestEdge, bestHits := l.background, time.Duration(0), false
	for _, e := range l.episodes {
		if e.at > at || e.repair < at-l.round {
			continue
		}
		edge, hits := e.at, e.hits(node)
		if e.repair <= at {
			edge = e.repair
		}
		hits = hits || edge == at
		better := hits
		if hits == bestHits {
			better = edge > bestEdge || edge == bestEdge && !best.hits(node)
		}
		if better {
			best, bestEdge, bestHits = e, edge, hits
		}
	}
	return best
}
