package trace

import (
	"fmt"
	"slices"
)

// repairs has the action that ends each kind of fault.
var repairs = map[string]string{
	"kill": "start", "power-off": "start", "leave": "start", "pause": "resume", "freeze": "resume", "on": "off",
}

// aftermath is the number of seconds after a repair in which a suspicion can still begin: a probe round on a LAN.
const aftermath = 8

// cause returns the fault that best explains a suspicion, and its repair. Either can be nil. An active fault precedes a
// repaired one, the subject's own absence precedes any other fault, and among equals the latest wins.
func (g *Log) cause(s *suspicion) (fault, repair *Line) {
	best := 0
	for i := range g.actions {
		l := &g.actions[i]
		if l.T > s.start() {
			break
		}
		victim, rank := g.names[s.subject], 1
		if !l.hits(victim) {
			victim = g.names[s.events[0].observer]
		} else if l.Action != "on" {
			rank++
		}
		if repairs[l.Action] == "" || !l.hits(victim) {
			continue
		}
		end := g.repair(i, victim)
		if end == nil || end.T > s.start() {
			rank += 2
		} else if end.T+aftermath < s.start() {
			continue
		}
		if rank >= best {
			best, fault, repair = rank, l, end
		}
	}
	return fault, repair
}

func (l *Line) hits(name string) bool { return len(l.Nodes) == 0 || slices.Contains(l.Nodes, name) }

// repair returns the action that ends a fault for one of its victims, or nil.
func (g *Log) repair(action int, victim string) *Line {
	fault := &g.actions[action]
	for i := action + 1; i < len(g.actions); i++ {
		l := &g.actions[i]
		sameFault := l.Action == "start" || l.Fault == fault.Fault
		if l.Action == repairs[fault.Action] && sameFault && l.hits(victim) {
			return l
		}
	}
	return nil
}

// recurrence returns the action that turns a flapping fault on again after a repair, or nil.
func (g *Log) recurrence(repair *Line) *Line {
	for i := range g.actions {
		l := &g.actions[i]
		sameFault := l.Fault == repair.Fault && slices.Equal(l.Nodes, repair.Nodes)
		if l.Action == "on" && sameFault && l.T >= repair.T {
			return l
		}
	}
	return nil
}

// actionVerbs are in the singular and the plural.
var actionVerbs = map[string][2]string{
	"kill": {"crashes", "crash"}, "power-off": {"loses power", "lose power"}, "leave": {"leaves", "leave"},
	"start": {"starts again", "start again"}, "pause": {"pauses", "pause"}, "freeze": {"freezes", "freeze"},
	"resume": {"resumes", "resume"},
}

func actionText(l *Line) string {
	verbs, onNodes := actionVerbs[l.Action]
	switch {
	case l.Action == "off":
		return "the fault ends"
	case !onNodes:
		return oneLine(l.Fault)
	case len(l.Nodes) == 1:
		return oneLine(l.Nodes[0]) + " " + verbs[0]
	}
	return fmt.Sprintf("%d nodes %s", len(l.Nodes), verbs[1])
}
