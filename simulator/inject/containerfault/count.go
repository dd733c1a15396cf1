package containerfault

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// report is a line that a helper prints whenever its content has changed, after each order, and when it exits. So the
// last line of its log is the current one.
type report struct {
	Dropped uint64 `json:"dropped"`
	// Packets have met the faults. It is nil if the kernel cannot count them.
	Packets *uint64 `json:"packets,omitempty"`
	// Outbound have met the faults that stand in for the host's, and are not part of Packets.
	Outbound  uint64       `json:"outbound,omitempty"`
	Addresses []netip.Addr `json:"addresses,omitempty"`
	// Final says that the faults have ended, so that the counts are complete.
	Final bool `json:"final,omitempty"`
}

// parseReport returns nil for any other line.
func parseReport(line []byte) (r *report) {
	if json.Unmarshal(line, &r) != nil {
		return nil
	}
	return r
}

// tally adds up the reports of several helpers.
type tally struct {
	dropped, packets, outbound uint64
	incomplete                 bool // more packets may have met the faults
}

// tallyOf takes nil for a helper whose report is missing.
func tallyOf(r *report) tally {
	switch {
	case r == nil:
		return tally{incomplete: true}
	case r.Packets == nil:
		return tally{dropped: r.Dropped, incomplete: true}
	}
	return tally{dropped: r.Dropped, packets: *r.Packets, outbound: r.Outbound}
}

func (t *tally) add(other tally) {
	t.dropped += other.dropped
	t.packets += other.packets
	t.outbound += other.outbound
	t.incomplete = t.incomplete || other.incomplete
}

// Count is the number of packets to a group that have met the fault. If the effect is only duplication, it is the
// number of those from the group.
type Count struct {
	// Group names the members of the group.
	Group []string `json:"group"`
	// Packets is nil if the number is unknown.
	Packets *uint64 `json:"packets"`
	// AtLeast says that the count of a helper is missing, or ended early.
	AtLeast bool `json:"at_least,omitempty"`
}

// counts turns the tallies of the targets into a count for each receiving group, and the sum of dropped packets.
func (p *Partition) counts(tallyAt func(i int) tally) (counts []Count, dropped uint64) {
	for group, names := range p.Groups {
		var sum tally
		for i, t := range p.Targets {
			switch own := tallyAt(i); {
			case t.Group == group:
				sum.add(own)
			case group == p.hostGroup() && p.affects(t.Group, group):
				sum.add(tally{packets: own.outbound, incomplete: own.incomplete})
			}
		}
		dropped += sum.dropped
		count := Count{Group: names}
		if sum.packets > 0 || !sum.incomplete {
			count.Packets, count.AtLeast = &sum.packets, sum.incomplete
		}
		if onlySends := p.OneWay && group == 0; !onlySends {
			counts = append(counts, count)
		}
	}
	return counts, dropped
}

// Detours returns the likely reasons why traffic would miss the fault, as far as the partition's record shows them.
func (p *Partition) Detours() (reasons []string) {
	reasons = p.wrongPorts()
	var published []string
	for _, t := range p.Targets {
		published = slices.AppendSeq(published, maps.Keys(t.Ports))
	}
	switch {
	case p.hostGroup() >= 0:
		reasons = append(reasons, HostName+" is the Docker engine's host: a client on another machine is not affected")
	case len(published) > 0:
		reasons = append(reasons, fmt.Sprintf("calls through the host's published ports (%s) bypass the fault, even between "+
			"containers: add %s to the callers' group", strings.Join(sortedNames(published), " "), HostName))
	}
	return reasons
}

// wrongPorts explains each selected port that is only the host's number for another port of a container.
func (p *Partition) wrongPorts() (notes []string) {
	for _, port := range p.Ports {
		number := strconv.Itoa(int(port))
		listens := func(t Target) bool { return slices.Contains(slices.Collect(maps.Values(t.Ports)), number) }
		for _, t := range p.Targets {
			if inner := t.Ports[number]; inner != "" && !slices.ContainsFunc(p.Targets, listens) {
				notes = append(notes, fmt.Sprintf("%s is a published port of %s, and --port takes the port in the container: "+
					"pass --port %s", number, t.Name, inner))
			}
		}
	}
	return notes
}
