package virtual

import (
	"time"

	"heartbeat/simulator/scenario"
)

// reality is what a window tells beside a node's belief. Times are virtual ones.
type reality struct {
	At    time.Time `json:"at"`
	Begin time.Time `json:"begin"` // time 0 of the scenario
	End   time.Time `json:"end"`
	Speed float64   `json:"speed"` // virtual seconds in a real one
	// Events are what the scenario has done up to now, oldest first.
	Events []happening `json:"events"`
	// Members says of each node what it is for the one that is asked: up, killed,
	// left, frozen or cut off.
	Members map[string]string `json:"members"`
}

// happening is a fault, or a node that does not run.
type happening struct {
	What string     `json:"what"` // in the words of a scenario
	From time.Time  `json:"from"`
	To   *time.Time `json:"to"` // nil while it lasts

	fault *scenario.Fault // nil: node does not run
	node  int
}

// happened keeps what an action has begun or ended. It is called under truthMu.
func (p *play) happened(a scenario.Action) {
	now := time.Now()
	switch a.Verb {
	case scenario.On:
		p.happenings = append(p.happenings, happening{What: a.Fault.String(), From: now, fault: a.Fault})
	case scenario.Kill, scenario.Leave:
		p.happenings = append(p.happenings, happening{What: a.What(), From: now, node: a.Node})
	case scenario.Off, scenario.Start:
		for i := range p.happenings {
			if h := &p.happenings[i]; h.To == nil && h.fault == a.Fault && (h.fault != nil || h.node == a.Node) {
				h.To = &now
			}
		}
	}
}

// reality is what is really the case, for one node.
func (p *play) reality(viewer int, speed float64) reality {
	p.recMu.Lock()
	begin := p.zero
	p.recMu.Unlock()
	p.truthMu.Lock() // the truth works out who reaches whom when it is asked
	defer p.truthMu.Unlock()
	r := reality{
		At: time.Now(), Begin: begin, End: begin.Add(p.plan.End), Speed: speed,
		Events: append([]happening{}, p.happenings...), Members: make(map[string]string, len(p.nodes)),
	}
	for i, name := range p.plan.Nodes {
		is := "up"
		switch {
		case p.truth.Left(i):
			is = "left"
		case !p.truth.Running(i):
			is = "killed"
		case p.truth.Frozen(i):
			is = "frozen"
		case p.truth.Running(viewer) && !p.truth.Reachable(viewer, i):
			is = "cut off"
		}
		r.Members[name] = is
	}
	return r
}
