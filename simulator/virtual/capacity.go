package virtual

import "heartbeat/simulator/scenario"

// capacity holds a scenario's limits on CPU and uplinks.
type capacity struct {
	cpu     float64
	uplinks []scenario.Uplink
	// fromZero postpones the limits until time 0. A scenario that skips joining must not limit the arms that still
	// have to join.
	fromZero bool
}

// limit puts the limits in force for the network and the nodes that have started.
func (p *play) limit() {
	for _, u := range p.capacity.uplinks {
		p.net.ShareUplink(u.Nodes, int64(u.Rate)/8)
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
