package scenario

import "time"

// Limits of what a scenario may ask for. They keep a mistyped number from taking the machine down.
const (
	// MinNodes is the smallest cluster in which there is anything to detect.
	MinNodes = 2
	// MaxNodes is the largest cluster.
	MaxNodes = 5000
	// MaxSeeds bounds the number of runs of one scenario.
	MaxSeeds = 10_000
	// MaxTime bounds every time and duration, and with them the length of a run.
	MaxTime = 7 * 24 * time.Hour
	// MaxDelay bounds what one link setting may add to the way of a packet.
	MaxDelay = time.Hour
	// MaxSteps bounds the timeline, and separately the list of expectations.
	MaxSteps = 1000
	// MaxActions bounds the actions into which one timeline unfolds.
	MaxActions = 100_000
	// MaxFileSize bounds a scenario file, in bytes.
	MaxFileSize = 1 << 20
)

// afterLastStep is how long a run goes on after its last step when the scenario gives no duration: time
// enough to see what the last fault leads to with memberlist's LAN settings.
const afterLastStep = 60 * time.Second

// DefaultBriefOutage applies when Scenario.BriefOutage is 0.
const DefaultBriefOutage = 5 * time.Second

// Scenario is one experiment: a cluster, a network, faults over time, and what must hold.
type Scenario struct {
	// Version of the file format. It is 1.
	Version int `yaml:"version,required"`
	// Name identifies the scenario in reports: at most 64 lowercase letters, digits and dashes.
	Name string `yaml:"name,required"`
	// Description tells readers what the scenario demonstrates.
	Description string `yaml:"description"`
	// Cluster describes the nodes and their settings.
	Cluster Cluster `yaml:"cluster,required"`
	// Zones names groups of nodes, with the latency and loss between them. A zone's name selects its nodes wherever a
	// node's name does.
	Zones map[string]Zone `yaml:"zones"`
	// Network describes every link while there is no fault. Default: instant and lossless.
	Network Network `yaml:"network"`
	// Seeds are the random seeds, with one run per seed. Default: 1.
	Seeds Seeds `yaml:"seeds"`
	// Timeline lists the faults, in any order.
	Timeline []Step `yaml:"timeline"`
	// Duration is the length of the run after time 0. Default: until 60s after the last step ends.
	Duration time.Duration `yaml:"duration"`
	// BriefOutage is the longest loss of connectivity whose verdicts are counted as brief outages. Default: 5s.
	BriefOutage time.Duration `yaml:"brief_outage"`
	// Expect lists the expectations. Counts must hold in every run; times are taken over all runs together.
	Expect []Expectation `yaml:"expect"`

	check   checks
	pos     positions
	sized   sizedFile
	removed map[string]string
}

// Cluster describes the nodes and their settings.
type Cluster struct {
	// Nodes is the size of the cluster, 2 to 5000. The nodes are called n1, n2 and so on.
	Nodes int `yaml:"nodes,required"`
	// Profile is the set of defaults that the nodes start from: lan, wan or local. Default: lan.
	Profile Profile `yaml:"profile"`
	// Detector is the failure detector: verdicts, memberlist (a heartbeat node that leaves the decision to memberlist),
	// upstream (memberlist alone) or replacement (heartbeat's drop-in replacement for it). Default: verdicts.
	Detector string `yaml:"detector"`
	// Upstream names the nodes that run memberlist alone whatever the detector, as during a migration. Such a cluster
	// has no services, leads or sessions. Only the virtual engine has it. Default: none.
	Upstream Targets `yaml:"upstream"`
	// Encryption encrypts gossip with a key that all nodes share. Default: true, except on the compose engine.
	Encryption bool `yaml:"encryption"`
	// CPU is the share of one core that each node has for its traffic, such as 1%. Every packet, byte and connection
	// then takes time, and full queues drop packets. Only the virtual engine has it. Default: no limit.
	CPU Fraction `yaml:"cpu"`
	// Settings overrides settings of the nodes, by name, on top of the profile.
	Settings map[string]string `yaml:"settings"`
	// Services lists the nodes that run an instance of each service, such as {web: n1..n6}. At most 8 services.
	Services map[string]Targets `yaml:"services"`
	// Leads lists the voters and candidates of leader elections. A lead is a named lease, and its holder is the leader.
	// Time 0 is not reached until every lead has a leader.
	Leads Leads `yaml:"leads"`
	// Sessions describes the client sessions on each node. Default: none.
	Sessions Sessions `yaml:"sessions"`
	// Join says how the nodes start.
	Join Join `yaml:"join"`
	// Warmup is the idle time before time 0. It starts when every node lists every other as alive. Default: 5s.
	Warmup time.Duration `yaml:"warmup"`
}

// Join says how the nodes start and find each other.
type Join struct {
	// Within is the period over which node starts are spread, uniformly at random by the run's seed. Default: 1s.
	Within time.Duration `yaml:"within"`
	// Seeds is the number of seed nodes, counted from n1. They start first, and the others join through them. Default:
	// 1.
	Seeds int `yaml:"seeds"`
	// Timeout is how long the cluster may take to form after the first start. The run is aborted if it takes longer.
	// Default: 10m.
	Timeout time.Duration `yaml:"timeout"`
	// Converged skips joining in virtual time: every node is given the full member list. Joining takes most of the CPU
	// time of a large run. Limits on CPU and uplinks then start at time 0. Real engines ignore this key.
	Converged bool `yaml:"converged"`
}

// Network describes every link while there is no fault.
type Network struct {
	// Latency is the time a packet takes, one way.
	Latency time.Duration `yaml:"latency"`
	// Jitter varies the latency uniformly by up to this much in either direction. It must not exceed the latency.
	Jitter time.Duration `yaml:"jitter"`
	// Loss is the share of packets lost, each way: independently, unless burst is set.
	Loss Fraction `yaml:"loss"`
	// Burst makes the loss come in bursts of this mean length. Each node has its own bursts, which drop all packets
	// that it sends. Only the virtual engine has it.
	Burst time.Duration `yaml:"burst"`
	// Duplicate is the share of UDP packets that arrive twice.
	Duplicate Fraction `yaml:"duplicate"`
	// Reorder is the share of UDP packets that skip the latency and so overtake others.
	Reorder Fraction `yaml:"reorder"`
	// Rate is the bandwidth of a link in each direction, such as 10mbit. Default: no limit.
	Rate Rate `yaml:"rate"`
	// Uplink is the uplink of every zone that does not set its own, such as 2mbit. Default: no limit.
	Uplink Rate `yaml:"uplink"`
	// Proxy puts a proxy on every host that accepts each outgoing TCP connection before it connects, as in a service
	// mesh. The value is its connect timeout, such as 10s. Only the virtual engine has it. Default: no proxy.
	Proxy time.Duration `yaml:"proxy"`
}

// Profile names the set of defaults that nodes start from.
type Profile string

// The profiles.
const (
	LAN   Profile = "lan"
	WAN   Profile = "wan"
	Local Profile = "local"
)

func (Profile) values() []string { return []string{string(LAN), string(WAN), string(Local)} }

// defaults is the scenario that a file fills in.
func defaults() Scenario {
	return Scenario{
		Cluster: Cluster{
			Profile:  LAN,
			Detector: "verdicts",
			Leads:    Leads{Lease: 10 * time.Second},
			Join:     Join{Within: time.Second, Seeds: 1, Timeout: 10 * time.Minute},
			Warmup:   5 * time.Second,
		},
		Seeds: Seeds{{First: 1, Last: 1}},
	}
}

// End returns when the run ends, counted from time 0: Duration, or else 60 s after the last step is over.
func (s *Scenario) End() time.Duration {
	if s.Duration != 0 {
		return s.Duration
	}
	return s.lastStepEnd() + afterLastStep
}

// lastStepEnd returns when the last step is over.
func (s *Scenario) lastStepEnd() time.Duration {
	var end time.Duration
	for i := range s.Timeline {
		end = max(end, s.Timeline[i].end(s.Cluster.Nodes))
	}
	return end
}
