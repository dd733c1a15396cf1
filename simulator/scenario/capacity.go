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

// UplinkOf returns the bandwidth of a zone's uplink, or 0 if it has no limit.
func (s *Scenario) UplinkOf(zone Zone) Rate { return cmp.Or(zone.Uplink, s.Network.Uplink) }

func (v *validator) capacity() {
	if cpu := v.s.Cluster.CPU; cpu > 0 && cpu < minCPU {
		v.report("cluster.cpu", "is %s: must be at least %s, or 0 for no limit", cpu, minCPU)
	}
	if v.s.Network.Uplink == 0 {
		return
	}
	v.uplink("network.uplink", v.s.Network.Uplink)
	for _, zone := range v.s.Zones {
		if zone.Uplink == 0 {
			return
		}
	}
	v.report("network.uplink", "has no effect: add a zone without an uplink of its own, or use network.rate")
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
	for _, name := range slices.Sorted(maps.Keys(s.Zones)) {
		if rate := s.UplinkOf(s.Zones[name]); rate > 0 {
			fmt.Fprintf(b, "Zone %s shares an uplink of %s each way%s.\n", name, rate, since)
		}
	}
}
