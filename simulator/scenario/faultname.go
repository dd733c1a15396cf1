package scenario

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"heartbeat/gossip/usertext/words"
)

// unknownFault stands in for a new fault's missing name or description, which TestEveryPlaceHasEveryFault reports.
const unknownFault = "an unknown fault"

// FaultName names a step's fault in a few words that hold for every seed. It leaves out when and how often it happens.
func (s *Scenario) FaultName(step int) string {
	st := &s.Timeline[step]
	name := s.faultName(st)
	if st.lasting() {
		name += " for " + st.For.String()
	}
	if f := st.Flap; f != nil {
		name += fmt.Sprintf(" (%s on, %s off)", words.Duration(f.Down), words.Duration(f.Up))
	}
	if _, stagger, _, _ := st.change(); stagger > 0 {
		name += ", " + words.Duration(stagger) + " apart"
	}
	return name
}

func (s *Scenario) faultName(st *Step) string {
	nodes, _, _, _ := st.change()
	does := func(singular, plural string) string {
		name := s.asSubject(s.briefly(nodes))
		if strings.HasPrefix(name, "zone ") && !strings.Contains(name, ",") || nodes.Size(s.Cluster.Nodes) == 1 {
			return name + " " + singular
		}
		return name + " " + plural
	}
	switch {
	case st.Partition != nil:
		p := st.Partition
		return s.partitionName(p) + remarks(Link{Reject: p.Reject, Reset: p.Reset}.String(), onlyName(p.Only))
	case st.Link != nil:
		return s.linkName(st.Link)
	case st.Pause != nil && st.Pause.Machine:
		return s.briefly(st.Pause.Nodes) + " frozen"
	case st.Pause != nil:
		return s.briefly(st.Pause.Nodes) + " paused"
	case st.Stall != nil:
		return fmt.Sprintf("%s slow by %s", s.briefly(st.Stall.Nodes), st.Stall.Late)
	case st.Unwell != nil:
		return st.Unwell.Service + " unhealthy on " + s.briefly(st.Unwell.Nodes)
	case st.Kill != nil && st.Kill.Machine:
		return does("loses power", "lose power")
	case st.Leave != nil, st.Restart != nil && st.Restart.Graceful:
		return does("leaves", "leave")
	case st.Start != nil:
		return does("starts", "start")
	case st.Kill != nil, st.Restart != nil:
		return does("is killed", "are killed")
	}
	return unknownFault
}

func (s *Scenario) partitionName(p *Partition) string {
	n := s.Cluster.Nodes
	count := func(k int) string { return s.briefly(Targets{Pick: PickCount, Count: k}) }
	switch p.Shape {
	case Halves:
		return count(n/2) + " cut off"
	case MajorityShape, MinorityShape:
		return count((n-1)/2) + " cut off"
	case MinorityThird:
		return count((n-1)/3) + " cut off"
	case MajoritiesRing:
		return "each node reaches only its ring neighbors"
	case Isolate:
		if p.Nodes.IsZero() {
			return count(1) + " isolated"
		}
		return s.briefly(p.Nodes) + " isolated"
	}
	if len(p.Groups) == 0 {
		return "two sides linked only by one node"
	}
	f := Fault{Kind: PartitionFault}
	f.addGroups(n, p.Groups)
	if p.Shape == GroupsShape {
		f.addRest(n)
	}
	var sides []string
	for _, part := range f.Parts {
		sides = append(sides, s.GroupName(part))
	}
	switch {
	case p.Shape == Bridge:
		return strings.Join(sides, " and ") + " linked only by " + s.briefly(p.Via)
	case len(sides) > 2:
		return "split into " + strings.Join(sides, " | ")
	}
	return s.asSubject(s.GroupName(f.Victims())) + " cut off"
}

func (s *Scenario) linkName(l *LinkFault) string {
	effect := Link{
		Cut: l.Cut, Reject: l.Reject, Reset: l.Reset, Loss: float64(l.Loss), Burst: l.Burst,
		Delay: l.Delay, Jitter: l.Jitter, Duplicate: float64(l.Duplicate), Reorder: float64(l.Reorder), Rate: l.Rate,
	}.String()
	where := fmt.Sprintf(" from %s to %s", s.briefly(l.From), s.briefly(l.To))
	switch {
	case l.From.Pick == PickAll && l.To.Pick == PickAll:
		where = " on all links"
	case l.Both:
		where = fmt.Sprintf(" between %s and %s", s.briefly(l.From), s.briefly(l.To))
	}
	return cmp.Or(effect, "loss 0%") + where + remarks(onlyName(l.Only))
}

func onlyName(p Protocol) string {
	if p == "" {
		return ""
	}
	return strings.ToUpper(string(p)) + " only"
}

// remarks puts the texts that are not empty in parentheses.
func remarks(texts ...string) string {
	texts = slices.DeleteFunc(texts, func(text string) bool { return text == "" })
	if len(texts) == 0 {
		return ""
	}
	return " (" + strings.Join(texts, ", ") + ")"
}

func (s *Scenario) briefly(t Targets) string {
	n := s.Cluster.Nodes
	switch {
	case len(t.Spans) > 0:
		return s.GroupName(t.fixed(n))
	case t.Pick == PickAll:
		return "all nodes"
	case t.Size(n) == 1:
		return "one node"
	}
	return fmt.Sprintf("%d of %d nodes", t.Size(n), n)
}

// asSubject marks the name of a zone as such.
func (s *Scenario) asSubject(name string) string {
	if _, isZone := s.Zones[name]; isZone {
		return "zone " + name
	}
	return name
}

// GroupName names sorted nodes: whole zones by their names, and the others by theirs.
func (s *Scenario) GroupName(nodes []int) string {
	if len(nodes) == s.Cluster.Nodes {
		return "all nodes"
	}
	has := member(s.Cluster.Nodes, nodes)
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(s.Zones)) {
		members := s.Zones[name].Nodes.fixed(len(has))
		if slices.ContainsFunc(members, func(node int) bool { return !has[node] }) {
			continue
		}
		if len(name) < 3 { // a letter would read like a fault's label, or like an article
			name = "zone " + name
		}
		parts = append(parts, name)
		for _, node := range members {
			has[node] = false
		}
	}
	if rest := slices.DeleteFunc(slices.Clone(nodes), func(node int) bool { return !has[node] }); len(rest) > 0 {
		parts = append(parts, strings.Trim(nodeSet(rest), "{}"))
	}
	return strings.Join(parts, ", ")
}
