package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/words"
)

// Zone is a named group of nodes, such as a rack or an availability zone. Its latency, jitter and loss are added to
// the network's on links to nodes outside of it. Between two zones, the larger of each value applies.
type Zone struct {
	// Nodes are the members of the zone, by name or as a size: a number, a share such as 25%, or rest for an equal part
	// of the nodes that the other zones leave. A node is in at most one zone.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Latency is added, one way, to packets that enter or leave the zone.
	Latency time.Duration `yaml:"latency"`
	// Jitter varies that latency uniformly by up to this much in either direction. It must not exceed the latency.
	Jitter time.Duration `yaml:"jitter"`
	// Loss is the share of packets lost that enter or leave the zone. It must be below 50%.
	Loss Fraction `yaml:"loss"`
	// Burst makes the loss come in bursts of this mean length, which drop all packets that enter or leave the zone.
	// Only the virtual engine has it.
	Burst time.Duration `yaml:"burst"`
	// Uplink is the bandwidth, each way and including headers, that the zone's nodes share for traffic to and from other
	// nodes. Only the virtual engine has it. Default: network.uplink.
	Uplink Rate `yaml:"uplink"`
}

const zoneNamePattern = `[a-z][a-z0-9-]{0,63}`

var validZoneName = usertext.Pattern("^" + zoneNamePattern + "$")

// isZoneName excludes the words that select nodes in another way.
func isZoneName(name string) bool {
	_, isNode := nodeNumber(name)
	return validZoneName().MatchString(name) && !isNode && !slices.Contains(pickWords, name)
}

// orZone returns parse for targets, extended by the names of the scenario's zones.
func (d *decoder) orZone(t *Targets, parse func(string) error) func(string) error {
	return func(text string) error {
		if d.zones == nil || len(*d.zones) == 0 {
			return parse(text)
		}
		name := strings.ToLower(strings.TrimSpace(text))
		zone, ok := (*d.zones)[name]
		if !isZoneName(name) {
			return parse(text)
		}
		if !ok {
			if parse(text) == nil {
				return nil
			}
			return fmt.Errorf("%q is neither a node nor a zone: the zones are %s", text, strings.Join(slices.Sorted(maps.Keys(*d.zones)), ", "))
		}
		for _, span := range zone.Nodes.Spans {
			if err := t.addSpan(span.String()); err != nil {
				return err
			}
		}
		return nil
	}
}

func (v *validator) zones() {
	zoneOf := map[int]string{}
	for _, name := range slices.Sorted(maps.Keys(v.s.Zones)) {
		zone, path := v.s.Zones[name], join("zones", name)
		if !isZoneName(name) {
			v.report(path, "is not a valid zone name: use lowercase letters, digits and dashes, but no node name and none of %s", oneOf(pickWords))
		}
		if zone.Nodes.Pick != "" {
			v.report(join(path, "nodes"), "is %s: list the nodes by name, such as n1..n3", zone.Nodes)
			continue
		}
		v.targets(join(path, "nodes"), zone.Nodes)
		for _, node := range zone.Nodes.fixed(v.n) {
			if other, taken := zoneOf[node]; taken {
				v.report(join(path, "nodes"), "%s is in the zone %s as well: a node can be in only one", NodeName(node), other)
				break
			}
			zoneOf[node] = name
		}
		v.delay(join(path, "latency"), zone.Latency)
		v.uplink(join(path, "uplink"), zone.Uplink)
		if zone.Jitter > zone.Latency {
			v.report(join(path, "jitter"), "is %s: must not exceed the zone's latency of %s", words.Duration(zone.Jitter), words.Duration(zone.Latency))
		}
		v.burst(path, zone.Burst, zone.Loss)
		if zone.Loss >= 0.5 {
			v.report(join(path, "loss"), "is %s: must be below 50%%; use a link fault for more", zone.Loss)
		}
	}
}

// zonesByNode returns Plan.Zones.
func (s *Scenario) zonesByNode() []*Zone {
	if len(s.Zones) == 0 {
		return nil
	}
	zones := make([]*Zone, s.Cluster.Nodes)
	for _, zone := range s.Zones {
		for _, node := range zone.Nodes.fixed(len(zones)) {
			zones[node] = &zone
		}
	}
	return zones
}

// BaseLink returns the link between two nodes while no fault strikes it.
func (p *Plan) BaseLink(from, to int) Link { return p.baseLink(from, to, meanEffect) }

func (p *Plan) baseLink(from, to int, effect linkEffect) Link {
	link := effect(p.Base, burstSource{networkBursts, from})
	if p.Zones == nil || p.Zones[from] == p.Zones[to] {
		return link
	}
	var more Link
	source := burstSource{fault: zoneBursts}
	for _, z := range [...]*Zone{p.Zones[from], p.Zones[to]} {
		if z == nil {
			continue
		}
		more.Delay, more.Jitter = max(more.Delay, z.Latency), max(more.Jitter, z.Jitter)
		if float64(z.Loss) > more.Loss {
			more.Loss, more.Burst = float64(z.Loss), z.Burst
			source.node = z.Nodes.Spans[0].First
		}
	}
	link.add(effect(more, source))
	return link
}

func (s *Scenario) explainZones(b *strings.Builder) {
	for _, name := range slices.Sorted(maps.Keys(s.Zones)) {
		z := s.Zones[name]
		fmt.Fprintf(b, "Zone %s: %s", name, z.Nodes)
		if more := (Link{Delay: z.Latency, Jitter: z.Jitter, Loss: float64(z.Loss), Burst: z.Burst}); more != (Link{}) {
			fmt.Fprintf(b, "; links to other nodes add %s", more)
		}
		b.WriteString(".\n")
	}
}

// ZoneMarks returns a number for each node. Two nodes have the same number if they are in the same zone, or in none.
func (t *Truth) ZoneMarks() []int {
	marks := make([]int, len(t.nodes))
	for i, zone := range t.plan.Zones {
		if zone != nil {
			marks[i] = zone.Nodes.Spans[0].First
		}
	}
	return marks
}
