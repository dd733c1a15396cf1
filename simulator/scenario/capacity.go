package scenario

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The least capacities. Below them, a single packet takes seconds.
const (
	minCPU    Fraction = 0.0001
	minUplink Rate     = 1000
)

// Uplink is the link that the nodes of a zone share for all traffic to and from other nodes.
type Uplink struct {
	// Zone is the name of the zone, and Nodes are its members.
	Zone  string
	Nodes []int
	// Rate is the bandwidth in each direction.
	Rate Rate
}

// Uplinks returns the uplinks that have a limit, ordered by zone.
func (s *Scenario) Uplinks() []Uplink {
	var uplinks []Uplink
	for _, name := range slices.Sorted(maps.Keys(s.Zones)) {
		zone := s.Zones[name]
		if rate := cmp.Or(zone.Uplink, s.Network.Uplink); rate > 0 {
			uplinks = append(uplinks, Uplink{name, zone.Nodes.fixed(s.Cluster.Nodes), rate})
		}
	}
	return uplinks
}

func (v *validator) capacity() {
	if cpu := v.s.Cluster.CPU; cpu > 0 && cpu < minCPU {
		v.report("cluster.cpu", "is %s: must be at least %s, or 0 for no limit", cpu, minCPU)
	}
	inherited := false
	for _, name := range slices.Sorted(maps.Keys(v.s.Zones)) {
		rate := v.s.Zones[name].Uplink
		v.uplink(join(join("zones", name), "uplink"), rate)
		inherited = inherited || rate == 0
	}
	v.uplink("network.uplink", v.s.Network.Uplink)
	if v.s.Network.Uplink > 0 && !inherited {
		v.report("network.uplink", "has no effect: add a zone without an uplink of its own, or use network.rate")
	}
}

func (v *validator) uplink(path string, rate Rate) {
	if rate > 0 && rate < minUplink {
		v.report(path, "is %s: must be at least %s", rate, minUplink)
	}
}

func (s *Scenario) explainCapacity(b *strings.Builder) {
	since := ""
	if s.Cluster.Join.Converged {
		since = ", from time 0"
	}
	if s.Cluster.CPU > 0 {
		fmt.Fprintf(b, "Each node has %s of a CPU core for its traffic%s.\n", s.Cluster.CPU, since)
	}
	for _, u := range s.Uplinks() {
		fmt.Fprintf(b, "Zone %s shares an uplink of %s each way%s.\n", u.Zone, u.Rate, since)
	}
}
