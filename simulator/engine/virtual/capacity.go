package virtual

import (
	"slices"

	"heartbeat/simulator/scenario"
)

// capacity holds a scenario's limits on CPU and uplinks.
type capacity struct {
	cpu     float64
	uplinks []uplink
	// fromZero postpones the limits until time 0. A scenario that skips joining must not limit the arms that still
	// have to join.
	fromZero bool
}

type uplink struct {
	zone  *scenario.Zone
	rate  scenario.Rate
	nodes []int
}

// newCapacity uses no map, because maps draw from the random numbers that a seed replays.
func newCapacity(sc *scenario.Scenario, plan *scenario.Plan) capacity {
	c := capacity{cpu: float64(sc.Cluster.CPU), fromZero: sc.Cluster.Join.Converged}
	for node, zone := range plan.Zones {
		if zone == nil || sc.UplinkOf(*zone) == 0 {
			continue
		}
		i := slices.IndexFunc(c.uplinks, func(u uplink) bool { return u.zone == zone })
		if i < 0 {
			i = len(c.uplinks)
			c.uplinks = append(c.uplinks, uplink{zone: zone, rate: sc.UplinkOf(*zone)})
		}
		c.uplinks[i].nodes = append(c.uplinks[i].nodes, node)
	}
	return c
}

// limit puts the limits in force for the network and the nodes that have started.
func (p *play) limit() {
	for _, u := range p.capacity.uplinks {
		p.net.ShareUplink(u.nodes, int64(u.rate)/8)
	}
	for _, n := range p.nodes {
		n.mu.Lock()
		if n.endpoint != nil {
			n.endpoint.LimitCPU(p.capacity.cpu)
		}
		n.mu.Unlock()
	}
}

// cpu returns the limit for a process that starts now.
func (n *node) cpu() float64 {
	if n.play.capacity.fromZero && n.first() {
		return 0
	}
	return n.play.capacity.cpu
}
