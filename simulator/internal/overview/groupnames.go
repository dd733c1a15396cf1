package overview

import (
	"cmp"
	"fmt"
	"slices"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

const (
	// maxNameWidth bounds the name of a group of nodes.
	maxNameWidth = 16
	// theRest are the running nodes that a fault does not hit.
	theRest = "the rest"
	// theBystanders are the ends of views that a fault does not come between.
	theBystanders = "bystanders"
)

// ShortName says exactly which nodes a group has. It is empty if that takes too much room.
func ShortName(sc *scenario.Scenario, nodes []int) string {
	withoutZones := &scenario.Scenario{Cluster: sc.Cluster}
	for _, name := range []string{withoutZones.GroupName(nodes), sc.GroupName(nodes)} {
		if len(name) <= maxNameWidth {
			return name
		}
	}
	return ""
}

// groupName falls back on the number of the nodes.
func groupName(sc *scenario.Scenario, nodes []int) string {
	if name := ShortName(sc, nodes); name != "" || len(nodes) == 0 {
		return name
	}
	for name, zone := range sc.Zones {
		outside := func(node int) bool {
			return !slices.ContainsFunc(zone.Nodes.Spans, func(s scenario.Span) bool { return s.First <= node+1 && node+1 <= s.Last })
		}
		if len(name) <= maxNameWidth && !slices.ContainsFunc(nodes, outside) {
			return fmt.Sprintf("%d of %s", len(nodes), name)
		}
	}
	return fmt.Sprintf("%d nodes", len(nodes))
}

// roles is what the plans of all runs say about the nodes of one line.
type roles struct {
	drawn string // what to call the victims if they differ between the runs
	down  []int  // the nodes that did not run when the fault began
}

func rolesOf(sc *scenario.Scenario, runs []oracle.RunResult, lines []result.Fault) ([]roles, error) {
	all, first := make([]roles, len(lines)), make([][]int, len(lines))
	for k := range runs {
		plan, err := sc.Resolve(runs[k].Seed)
		if err != nil {
			return nil, err
		}
		for i, line := range lines {
			all[i].down = union(all[i].down, downAt(plan, line.At))
			switch victims := victimsOf(plan, line.Steps); {
			case k == 0:
				first[i] = victims
			case slices.Equal(victims, first[i]):
			case len(victims) == 1:
				all[i].drawn = "that node"
			default:
				all[i].drawn = "those nodes"
			}
		}
	}
	return all, nil
}

func downAt(plan *scenario.Plan, at oracle.Number) (down []int) {
	for _, a := range plan.Actions {
		if oracle.Number(a.At.Seconds()) > at {
			break
		}
		switch a.Verb {
		case scenario.Kill, scenario.Leave:
			down = append(down, a.Node)
		case scenario.Start:
			down = slices.DeleteFunc(down, func(node int) bool { return node == a.Node })
		}
	}
	return down
}

// names names the two ends of a row: nodes that the fault hit, and others.
func (r roles) names(sc *scenario.Scenario, victims, others []int) (ofVictims, ofOthers string) {
	ofVictims, ofOthers = groupName(sc, victims), groupName(sc, others)
	both := union(victims, others)
	complement := len(both) == len(victims)+len(others) && len(union(both, r.down)) == sc.Cluster.Nodes
	unwieldy := len(others) > len(victims) && len(ofOthers) > len(theRest)
	unwieldy = unwieldy || ShortName(sc, others) == ""
	if complement && unwieldy {
		ofOthers = theRest
	}
	return cmp.Or(r.drawn, ofVictims), ofOthers
}
