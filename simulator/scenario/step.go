package scenario

import "time"

// Step is one entry of the timeline: one fault, when it strikes, and how long it lasts.
//
// Partition, link, pause, stall and unwell last: they need For. Kill, start, leave and restart happen at once and
// must not have it. To add a fault, follow "Adding a fault" in ARCHITECTURE.md.
type Step struct {
	// At is when the fault starts, counted from time 0.
	At time.Duration `yaml:"at,required"`
	// For is how long the fault lasts before it is removed. With a range such as 500ms..3s, each occurrence draws its
	// duration uniformly.
	For DurationRange `yaml:"for"`
	// Flap turns a lasting fault on and off for the duration of the step.
	Flap *Flap `yaml:"flap"`
	// Every repeats the step at this interval. Randomly chosen nodes are chosen again each time.
	Every time.Duration `yaml:"every"`
	// Times is the total number of times that a step with Every runs: 2 to 10000.
	Times int `yaml:"times"`

	// Partition splits the network into groups that cannot reach each other.
	Partition *Partition `yaml:"partition,choice"`
	// Link degrades or cuts links, in one direction or both.
	Link *LinkFault `yaml:"link,choice"`
	// Pause pauses nodes: they neither read nor send packets, while their timers keep running. Queued packets are read
	// when the pause ends.
	Pause *Pause `yaml:"pause,choice"`
	// Stall makes nodes slow: each packet waits before it is read, while timers run and sending works.
	Stall *Stall `yaml:"stall,choice"`
	// Unwell makes a service's health checks fail on some nodes, which themselves stay healthy.
	Unwell *Unwell `yaml:"unwell,choice"`
	// Kill crashes nodes.
	Kill *Crash `yaml:"kill,choice"`
	// Start starts stopped nodes, which then join again.
	Start *NodeChange `yaml:"start,choice"`
	// Leave makes nodes leave gracefully and stop. A paused node cannot leave, so it just stops.
	Leave *NodeChange `yaml:"leave,choice"`
	// Restart stops nodes and starts them again.
	Restart *Restart `yaml:"restart,choice"`
}

func (Step) choice() (what, where string) { return "fault", "per step" }

// Flap makes a fault come and go: it is on for Down, then off for Up, and so on, beginning with on.
type Flap struct {
	// Down is how long the fault is active in each cycle.
	Down time.Duration `yaml:"down,required"`
	// Up is how long the fault is inactive in each cycle.
	Up time.Duration `yaml:"up,required"`
}

// Partition cuts the network into parts. Nodes in different parts do not reach each other; packets are dropped
// or rejected. What shapes leave open is drawn by the seed.
type Partition struct {
	// Shape selects how the network is partitioned. Default: bridge if via is set, otherwise groups if groups is set.
	Shape Shape `yaml:"shape"`
	// Groups lists the sides of the partition for the shapes groups and bridge, each as a list of node names. With the
	// shape groups, all remaining nodes form one more group.
	Groups []Targets `yaml:"groups"`
	// Via lists the bridge nodes, which can reach both sides.
	Via Targets `yaml:"via"`
	// Nodes are the nodes that the shape isolate cuts off, each from all other nodes. Default: one.
	Nodes Targets `yaml:"nodes,alias=node"`
	// Only restricts the partition to one protocol: udp or tcp.
	Only Protocol `yaml:"only"`
	// Reject makes the receiving host answer with ICMP errors, like a firewall's reject rule, instead of dropping
	// silently. Linux sends each peer six errors at once, and then one per second. Open connections stall.
	Reject bool `yaml:"reject"`
	// Reset is like reject, but answers TCP with resets, which have no rate limit and also end open connections.
	Reset bool `yaml:"reset"`
}

// Shape names a way to cut a network, with Jepsen's words.
type Shape string

// The shapes of a partition.
const (
	// Halves cuts into two halves; of an odd number the second is larger by one.
	Halves Shape = "halves"
	// MajorityShape cuts the largest minority off from the smallest majority.
	MajorityShape Shape = "majority"
	// MinorityShape is the same cut as MajorityShape.
	MinorityShape Shape = "minority"
	// MinorityThird cuts fewer than a third of the nodes off from the rest.
	MinorityThird Shape = "minority-third"
	// Isolate cuts the given nodes off, each from everybody.
	Isolate Shape = "isolate"
	// Bridge cuts into two sides, with nodes between them that see both.
	Bridge Shape = "bridge"
	// MajoritiesRing lets every node see a majority, no two of them the same one.
	MajoritiesRing Shape = "majorities-ring"
	// GroupsShape cuts into the groups given.
	GroupsShape Shape = "groups"
)

func (Shape) values() []string {
	return []string{
		string(Halves), string(MajorityShape), string(MinorityShape), string(MinorityThird),
		string(Isolate), string(Bridge), string(MajoritiesRing), string(GroupsShape),
	}
}

// Protocol restricts a fault or a count to UDP or TCP. The zero value means both.
type Protocol string

// The protocols between nodes.
const (
	UDP Protocol = "udp"
	TCP Protocol = "tcp"
)

func (Protocol) values() []string { return []string{string(UDP), string(TCP)} }

// covers says whether a fault restricted to p strikes a packet of protocol q.
func (p Protocol) covers(q Protocol) bool { return p == "" || p == q }

// LinkFault makes the links from some nodes to others worse. Several faults on one link add up: delays and
// jitters are summed, losses combine as independent, the lowest rate counts.
type LinkFault struct {
	// From are the senders.
	From Targets `yaml:"from,required"`
	// To are the receivers. Random selection excludes the nodes in From.
	To Targets `yaml:"to,required"`
	// Both applies the fault in both directions.
	Both bool `yaml:"both"`
	// Only restricts the fault to one protocol: udp or tcp.
	Only Protocol `yaml:"only"`
	// Cut silently drops all traffic.
	Cut bool `yaml:"cut"`
	// Reject makes the receiving host answer with ICMP errors, like a firewall's reject rule, instead of dropping
	// silently. Linux sends each peer six errors at once, and then one per second. Open connections stall.
	Reject bool `yaml:"reject"`
	// Reset is like reject, but answers TCP with resets, which have no rate limit and also end open connections.
	Reset bool `yaml:"reset"`
	// Loss is the share of packets lost: independently, unless burst is set.
	Loss Fraction `yaml:"loss"`
	// Burst makes the loss come in bursts of this mean length. Each node in From has its own bursts, which drop all
	// packets on its links of this fault. Only the virtual engine has it.
	Burst time.Duration `yaml:"burst"`
	// Delay is added to the latency.
	Delay time.Duration `yaml:"delay"`
	// Jitter is added to the network's jitter. The sum must not exceed latency plus delay.
	Jitter time.Duration `yaml:"jitter"`
	// Duplicate is the share of UDP packets that arrive twice.
	Duplicate Fraction `yaml:"duplicate"`
	// Reorder is the share of UDP packets that skip latency and delay and so overtake others.
	Reorder Fraction `yaml:"reorder"`
	// Rate is the bandwidth of each link, such as 10mbit.
	Rate Rate `yaml:"rate"`
}

// blocks reports whether the fault drops or rejects all traffic by a rule.
func (l *LinkFault) blocks() bool { return l.Cut || l.Reject || l.Reset }

// Pause freezes nodes.
type Pause struct {
	// Nodes are the nodes to pause. Random selection picks only running nodes.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Machine pauses the whole host, like a suspended virtual machine: packets to it are lost and connections time out.
	// Otherwise only the process is paused, and its kernel still accepts connections.
	Machine bool `yaml:"machine"`
}

// Stall makes nodes read late.
type Stall struct {
	// Nodes are the slow nodes. Random selection picks only running nodes.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Late is how long each packet waits before it is read, drawn uniformly from a range such as 500ms..2.5s.
	Late DurationRange `yaml:"late,required"`
}

// Unwell makes the checks of a service fail.
type Unwell struct {
	// Service is one of the cluster's services.
	Service string `yaml:"service,required"`
	// Nodes are the nodes whose instance becomes unhealthy. Random selection picks only nodes that have an instance of
	// the service.
	Nodes Targets `yaml:"nodes,required,alias=node"`
}

// Crash stops nodes without a goodbye.
type Crash struct {
	// Nodes are the nodes to kill. Random selection picks only running nodes.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Stagger is the delay between nodes. Default: all at once.
	Stagger time.Duration `yaml:"stagger"`
	// Machine powers off the whole host, so packets and connections are silently dropped instead of refused. Otherwise
	// only the process exits. Starting the node again also powers its host back on.
	Machine bool `yaml:"machine"`
}

// NodeChange starts nodes, or lets them leave.
type NodeChange struct {
	// Nodes are the nodes that start or leave. Random selection picks only stopped nodes for start, and only running
	// nodes for leave.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Stagger is the delay between nodes. Default: all at once.
	Stagger time.Duration `yaml:"stagger"`
}

// Restart stops nodes and starts them again.
type Restart struct {
	// Nodes are the nodes to restart. Random selection picks only running nodes.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Stagger is the delay between nodes. Default: all at once.
	Stagger time.Duration `yaml:"stagger"`
	// Down is how long each node is stopped.
	Down time.Duration `yaml:"down,required"`
	// Graceful makes each node leave the cluster instead of being killed.
	Graceful bool `yaml:"graceful"`
}

// lasting says whether the step's fault has a duration.
func (st *Step) lasting() bool {
	return st.Partition != nil || st.Link != nil || st.Pause != nil || st.Stall != nil || st.Unwell != nil
}

// change returns what a step that starts or stops nodes has in common: the nodes, the time from one to the
// next, and how long each is down. ok is false for lasting faults.
func (st *Step) change() (nodes Targets, stagger, down time.Duration, ok bool) {
	if c := st.Kill; c != nil {
		return c.Nodes, c.Stagger, 0, true
	}
	for _, c := range []*NodeChange{st.Start, st.Leave} {
		if c != nil {
			return c.Nodes, c.Stagger, 0, true
		}
	}
	if r := st.Restart; r != nil {
		return r.Nodes, r.Stagger, r.Down, true
	}
	return Targets{}, 0, 0, false
}

// times returns how often the step happens.
func (st *Step) times() int { return max(1, st.Times) }

// length returns how long one occurrence of the step takes at most in a cluster of n nodes.
func (st *Step) length(n int) time.Duration {
	nodes, stagger, down, ok := st.change()
	if !ok {
		return st.For.Max
	}
	return time.Duration(max(0, nodes.Size(n)-1))*stagger + down
}

// end returns when the last occurrence of the step is over.
func (st *Step) end(n int) time.Duration {
	return st.At + time.Duration(st.times()-1)*st.Every + st.length(n)
}

// actions returns into how many actions the step unfolds at most in a cluster of n nodes.
func (st *Step) actions(n int) int {
	each := 2
	if nodes, _, down, ok := st.change(); ok {
		each = nodes.Size(n)
		if down > 0 {
			each *= 2
		}
	} else if f := st.Flap; f != nil && f.Up+f.Down > 0 {
		each = 2 * int(st.For.Max/(f.Up+f.Down)+1)
	}
	return st.times() * each
}
