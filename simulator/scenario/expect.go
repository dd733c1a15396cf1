package scenario

import "time"

// RateWindow is the shortest time over which a packet rate is taken for Expectation.FinalOverIdle.
const RateWindow = 5 * time.Second

// Expectation is one thing that must hold for the scenario to pass. Exactly one field is set.
//
// Counts must hold in each run by itself. Times are taken over all runs together, so that percentiles mean
// something. Everything counts from time 0 on, except Joined.
type Expectation struct {
	// FalseAlarms bounds false positives: an observer declares a running, reachable node failed.
	FalseAlarms *FalseAlarms `yaml:"false_alarms,choice,alias=false_positives"`
	// Justified bounds justified verdicts: an observer declares a running but unreachable node failed.
	Justified *Justified `yaml:"justified,choice"`
	// BriefOutages bounds the justified verdicts about members that were cut off for no longer than brief_outage.
	BriefOutages *Count `yaml:"brief_outages,choice"`
	// Detected bounds the time from the kill of a node until it is declared failed.
	Detected *Detected `yaml:"detected,choice"`
	// Joined bounds the time from the first start until every node lists every other as alive.
	Joined *Within `yaml:"joined,choice"`
	// Converged bounds the time from the end of the last step until every running node's view is correct.
	Converged *Within `yaml:"converged,choice"`
	// StateAtEnd is the state in which nodes must be seen when the run ends.
	StateAtEnd *StateAtEnd `yaml:"state_at_end,choice"`
	// ViewChanges bounds the state changes that any one node's view goes through in a run.
	ViewChanges *PerNode `yaml:"view_changes,choice"`
	// Suspicions bounds how often, in a run, any node begins to suspect any other.
	Suspicions *Count `yaml:"suspicions,choice"`
	// Refutations bounds how often, in a run, any node refutes a suspicion about itself.
	Refutations *Count `yaml:"refutations,choice"`
	// Load bounds the traffic that nodes send.
	Load *LoadBounds `yaml:"load,choice"`
	// BusiestSecond bounds the packets sent in the cluster's busiest second, per running node. Only the virtual engine
	// measures it.
	BusiestSecond *Limit `yaml:"busiest_second,choice"`
	// Sockets bounds the TCP sockets that any one node holds at once, including dials in progress. Only the virtual
	// engine measures it.
	Sockets *PerNode `yaml:"sockets,choice"`
	// FinalOverIdle bounds the packet rate in the last 5s of the run, as a multiple of the rate before the first step.
	// That step must be at 5s or later. Only the virtual engine measures it.
	FinalOverIdle *Limit `yaml:"final_over_idle,choice"`
	// NeedlessWithdrawals bounds how often, in a run, any node stops sending traffic to a running, reachable member.
	NeedlessWithdrawals *Count `yaml:"needless_withdrawals,choice"`
	// Misrouted bounds how long a node lists a service instance that is unhealthy or unreachable from that node.
	Misrouted *Routing `yaml:"misrouted,choice"`
	// Missing bounds how long a node omits a service instance that is healthy and reachable from that node.
	Missing *Routing `yaml:"missing,choice"`
	// Holders bounds how many nodes consider themselves the leader at the same time.
	Holders *Holding `yaml:"holders,choice"`
	// Unheld bounds how long a lead has no leader that runs and reaches most voters.
	Unheld *Vacancy `yaml:"unheld,choice"`
	// Released bounds the release of sessions whose hosts lost power.
	Released *Released `yaml:"released,choice"`
	// Growth bounds the increase in a process's resource usage from the first third of a run to the last.
	Growth *Growth `yaml:"growth,choice"`
	// NoVerdicts requires that no node is declared failed. The value must be true.
	NoVerdicts bool `yaml:"no_verdicts,choice"`
}

func (Expectation) choice() (what, where string) { return "expectation", "per entry" }

// FalseAlarms bounds verdicts about nodes that run and that the observer can reach.
type FalseAlarms struct {
	// Max is the maximum number of false positives per run.
	Max int `yaml:"max,required"`
	// About restricts the count to false positives about healthy or about frozen (paused or slow) nodes. Default: any.
	About Health `yaml:"about"`
	// Observers restricts the count to false positives by healthy or by frozen (paused or slow) observers. Default:
	// any.
	Observers Health `yaml:"observers"`
}

// Health tells nodes apart by whether a pause or a stall holds them.
type Health string

// The kinds of nodes.
const (
	Any     Health = "any"
	Healthy Health = "healthy"
	Frozen  Health = "frozen"
)

func (Health) values() []string { return []string{string(Any), string(Healthy), string(Frozen)} }

func (f *FalseAlarms) setDefaults() { f.About, f.Observers = Any, Any }

// Justified bounds verdicts about nodes that run but that the observer cannot reach.
type Justified struct {
	// Min is the minimum number of justified verdicts per run.
	Min int `yaml:"min"`
	// Max is the maximum number of justified verdicts per run. Default: no limit.
	Max *int `yaml:"max"`
}

// Detected bounds the time from the kill of a node to its verdict. A verdict that never comes before the run
// ends, or the node starts again, breaks every bound.
type Detected struct {
	// Nodes are the nodes that must be detected. Default: all that were killed.
	Nodes Targets `yaml:"nodes,alias=node"`
	// By selects the observers whose verdicts count. Default: all-live.
	By By `yaml:"by"`
	// P50 is the limit for the median.
	P50 time.Duration `yaml:"p50"`
	// P99 is the limit for the 99th percentile.
	P99 time.Duration `yaml:"p99"`
	// Max is the limit for the longest time.
	Max time.Duration `yaml:"max"`
}

// By says whose verdicts make a detection.
type By string

// Who must have noticed.
const (
	// AllLive takes the time of every node that runs and is not cut off: one value an observer.
	AllLive By = "all-live"
	// First takes the time of the first observer.
	First By = "first"
	// Majority takes the time at which more than half of the live nodes have noticed.
	Majority By = "majority"
)

func (By) values() []string { return []string{string(AllLive), string(First), string(Majority)} }

func (d *Detected) setDefaults() { d.By, d.Nodes = AllLive, Targets{Pick: PickAll} }

// Within bounds one time.
type Within struct {
	// Within is the time limit.
	Within time.Duration `yaml:"within,required"`
}

// StateAtEnd says as what nodes must be seen when the run ends, by every node that runs then.
type StateAtEnd struct {
	// Nodes are the nodes whose final state is checked.
	Nodes Targets `yaml:"nodes,required,alias=node"`
	// Is is the state that these nodes must have in every running node's view.
	Is State `yaml:"is,required"`
}

// State is what a node takes another to be.
type State string

// The states of a member.
const (
	StateAlive   State = "alive"
	StateSuspect State = "suspect"
	StateFailed  State = "failed"
	StateLeft    State = "left"
)

func (State) values() []string {
	return []string{string(StateAlive), string(StateSuspect), string(StateFailed), string(StateLeft)}
}

// PerNode bounds a count for each node by itself.
type PerNode struct {
	// MaxPerNode is the maximum count for any one node in a run.
	MaxPerNode int `yaml:"max_per_node,required"`
}

// Count bounds a count over all nodes.
type Count struct {
	// Max is the maximum count per run.
	Max int `yaml:"max,required"`
}

// LoadBounds bounds what nodes send, from time 0 to the end of the run, as the mean over the nodes and the time
// that they run.
type LoadBounds struct {
	// Only counts one protocol: udp or tcp. Default: both together.
	Only Protocol `yaml:"only"`
	// PacketsPerNodeSecond bounds the packets sent per node per second: datagrams for UDP, writes for TCP.
	PacketsPerNodeSecond *Limit `yaml:"packets_per_node_second"`
	// BytesPerNodeSecond bounds the payload bytes sent per node per second.
	BytesPerNodeSecond *Limit `yaml:"bytes_per_node_second"`
}

// Growth bounds by how much a process that runs through may grow: from its median in calm moments of the first third of a
// run to that of the last third. Calm is from 10 s after an action on, while no fault is on. Only real processes have it.
type Growth struct {
	// Goroutines is the allowed growth in goroutines. Default: no limit.
	Goroutines *int `yaml:"goroutines"`
	// Descriptors is the allowed growth in file descriptors. Default: no limit.
	Descriptors *int `yaml:"descriptors"`
	// Memory is the allowed growth of resident memory and of the heap, such as 10%. Default: no limit.
	Memory *Fraction `yaml:"memory"`
}

// Routing bounds for how long a node's list of who serves is wrong about an instance. Each time counts once for each node.
type Routing struct {
	// Service is one of the cluster's services.
	Service string `yaml:"service,required"`
	// P99 is the limit for the 99th percentile.
	P99 time.Duration `yaml:"p99"`
	// Max is the limit for the longest time.
	Max time.Duration `yaml:"max"`
}

// Limit bounds a measured number.
type Limit struct {
	// Max is the upper limit.
	Max float64 `yaml:"max,required"`
}
