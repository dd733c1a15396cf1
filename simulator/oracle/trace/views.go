package trace

import "heartbeat/simulator/oracle"

const (
	// maxLanes is the largest cluster in which each view is drawn.
	maxLanes = 20
	// maxPoints bounds a curve of a larger one.
	maxPoints = 50
)

// describe returns the story of a suspicion and the data of its picture.
func (g *Log) describe(s *suspicion) *oracle.Suspicion {
	d := &oracle.Suspicion{Subject: g.names[s.subject], Steps: g.steps(s)}
	if len(g.names) <= maxLanes {
		d.Views = g.views(s)
	} else {
		d.Shares = g.shares(s)
	}
	return d
}

const aliveAgain = "alive again"

var states = map[eventKind]string{
	suspected: "suspect", reachable: "suspect", unreachable: "unreachable", failed: "failed",
	refuted: aliveAgain, joined: aliveAgain, lapsed: aliveAgain, left: "left", stopped: "stopped",
}

// views leaves out the nodes that were absent and took no part.
func (g *Log) views(s *suspicion) (views []oracle.SuspicionView) {
	for n := range node(len(g.names)) {
		changes := s.changes(n)
		if len(changes) > 0 || (n != s.subject && !g.absent(n, s.start(), s.start())) {
			views = append(views, oracle.SuspicionView{Observer: g.names[n], Changes: changes})
		}
	}
	return views
}

func (s *suspicion) changes(observer node) (changes []oracle.StateChange) {
	var last oracle.StateChange
	for _, e := range s.events {
		if e.observer != observer || e.kind == testified {
			continue
		}
		next := oracle.StateChange{At: rounded(e.at), State: states[e.kind]}
		signal := e.kind == reachable || e.kind == unreachable
		if next.State == last.State || (signal && last.State == states[failed]) {
			continue
		}
		if len(changes) > 0 && next.At == last.At {
			changes = changes[:len(changes)-1]
		}
		changes = append(changes, next)
		last = next
	}
	return changes
}

func (g *Log) shares(s *suspicion) []oracle.SuspicionShare {
	shares := []oracle.SuspicionShare{g.beforeRepair(s, g.dissemination(s)).curve(states[suspected])}
	for _, kinds := range [][]eventKind{{unreachable}, {failed}, {refuted, joined, lapsed}} {
		if events := s.firsts(kinds...); len(events) > 0 {
			shares = append(shares, g.among(s, events).curve(states[kinds[0]]))
		}
	}
	return shares
}

func (p spread) curve(state string) oracle.SuspicionShare {
	curve, n := oracle.SuspicionShare{State: state}, len(p.events)
	points := min(n, maxPoints)
	for i := range points {
		k := i * (n - 1) / max(1, points-1)
		share := float64(k+1) / float64(max(n, p.of))
		curve.Points = append(curve.Points, [2]oracle.Number{rounded(p.events[k].at), rounded(share)})
	}
	return curve
}
