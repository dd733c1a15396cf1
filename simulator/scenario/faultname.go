package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// FaultName names a step's fault in a few words that hold for every seed. It leaves out when and how often it happens.
func (s *Scenario) FaultName(step int) string {
	st := &s.Timeline[step]
	name := faultName(st, s.Cluster.Nodes)
	if st.lasting() {
		name += " for " + formatDuration(st.For)
	}
	if f := st.Flap; f != nil {
		name += fmt.Sprintf(" (%s on, %s off)", formatDuration(f.Down), formatDuration(f.Up))
	}
	if _, stagger, _, _ := st.change(); stagger > 0 {
		name += ", " + formatDuration(stagger) + " apart"
	}
	return name
}

func faultName(st *Step, n int) string {
	nodes, _, _, _ := st.change()
	does := func(singular, plural string) string {
		_, verb := subject(nodes, n, singular, plural)
		return briefly(nodes, n) + " " + verb
	}
	switch {
	case st.Partition != nil:
		p := st.Partition
		return partitionName(p, n) + remarks(Link{Reject: p.Reject, Reset: p.Reset}.String(), onlyName(p.Only))
	case st.Link != nil:
		return linkName(st.Link, n)
	case st.Pause != nil && st.Pause.Machine:
		return briefly(st.Pause.Nodes, n) + " frozen"
	case st.Pause != nil:
		return briefly(st.Pause.Nodes, n) + " paused"
	case st.Stall != nil:
		return fmt.Sprintf("%s slow by %s", briefly(st.Stall.Nodes, n), st.Stall.Late)
	case st.Unwell != nil:
		return st.Unwell.Service + " unhealthy on " + briefly(st.Unwell.Nodes, n)
	case st.Kill != nil && st.Kill.Machine:
		return does("loses power", "lose power")
	case st.Leave != nil, st.Restart != nil && st.Restart.Graceful:
		return does("leaves", "leave")
	case st.Start != nil:
		return does("starts", "start")
	}
	return does("is killed", "are killed")
}

func partitionName(p *Partition, n int) string {
	count := func(k int) string { return briefly(Targets{Pick: PickCount, Count: k}, n) }
	switch p.Shape {
	case Halves:
		return count(n/2) + " cut off"
	case MajorityShape, MinorityShape:
		return count((n-1)/2) + " cut off"
	case MinorityThird:
		return count((n-1)/3) + " cut off"
	case MajoritiesRing:
		return "a ring of majorities"
	case Isolate:
		if p.Nodes.IsZero() {
			return count(1) + " isolated"
		}
		return briefly(p.Nodes, n) + " isolated"
	}
	if len(p.Groups) == 0 {
		return "two sides bridged by one node"
	}
	f := Fault{Kind: PartitionFault}
	f.addGroups(n, p.Groups)
	if p.Shape == GroupsShape {
		f.addRest(n)
	}
	var sides []string
	for _, part := range f.Parts {
		sides = append(sides, bare(part))
	}
	switch {
	case p.Shape == Bridge:
		return strings.Join(sides, " | ") + " bridged by " + briefly(p.Via, n)
	case len(sides) > 2:
		return "split into " + strings.Join(sides, " | ")
	}
	return bare(f.Victims()) + " cut off"
}

func linkName(l *LinkFault, n int) string {
	effect := Link{
		Cut: l.Cut, Reject: l.Reject, Reset: l.Reset, Loss: float64(l.Loss), Delay: l.Delay, Jitter: l.Jitter,
		Duplicate: float64(l.Duplicate), Reorder: float64(l.Reorder), Rate: l.Rate,
	}.String()
	where := fmt.Sprintf(" from %s to %s", briefly(l.From, n), briefly(l.To, n))
	switch {
	case l.From.Pick == PickAll && l.To.Pick == PickAll:
		where = " on all links"
	case l.Both:
		where = fmt.Sprintf(" between %s and %s", briefly(l.From, n), briefly(l.To, n))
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

func briefly(t Targets, n int) string {
	switch {
	case len(t.Spans) > 0:
		return bare(t.fixed(n))
	case t.Pick == PickAll:
		return "all nodes"
	case t.Size(n) == 1:
		return "one node"
	}
	return fmt.Sprintf("%d of %d nodes", t.Size(n), n)
}

func bare(nodes []int) string { return strings.Trim(nodeSet(nodes), "{}") }
