package result

import "heartbeat/simulator/oracle"

// Fault is what one fault led to in all runs. Each run's own figures are in its Faults.
type Fault struct {
	// Label is the fault's letter in the timeline. The line for what no fault accounts for has none.
	Label string `json:"label,omitempty"`
	// Steps are the indexes of the timeline's steps with this fault. The line for what no fault accounts for has none.
	Steps []int `json:"steps"`
	// At is when the fault first began.
	At oracle.Number `json:"at_s"`
	// Fault names the fault.
	Fault string `json:"fault"`
	// Kind is dead-host, killed-process, frozen-host or paused-process. Other faults have none.
	Kind string `json:"kind,omitempty"`
	// Occurrences counts how often it began, in all runs. Each cut of a flapping fault counts, and each node that
	// stops, unless there was no view to change.
	Occurrences int `json:"occurrences,omitempty"`
	// Unobserved is true if no occurrence had a view to change: the nodes were down, or no longer listed.
	Unobserved bool `json:"unobserved,omitempty"`
	// Rows has the views of each group of nodes that the fault changed.
	Rows []Row `json:"rows,omitempty"`
	// Leaderless, Misrouted and Missing are the longest of any run.
	Leaderless oracle.Gap `json:"leaderless,omitzero"`
	Misrouted  oracle.Gap `json:"misrouted,omitzero"`
	Missing    oracle.Gap `json:"missing,omitzero"`
	// LeaderlessIn, MisroutedIn and MissingIn count the runs that had such a gap.
	LeaderlessIn int `json:"leaderless_in,omitempty"`
	MisroutedIn  int `json:"misrouted_in,omitempty"`
	MissingIn    int `json:"missing_in,omitempty"`
	// Result gives the main figures as phrases.
	Result []string `json:"result"`
	// Running counts the verdicts on running nodes, justified or not.
	Running int `json:"running"`
}

// The values of Fault.Kind.
const (
	DeadHost      = "dead-host"
	KilledProcess = "killed-process"
	FrozenHost    = "frozen-host"
	PausedProcess = "paused-process"
)

// Row sums up the views that one group of nodes has of another.
type Row struct {
	// ViewOf names the subjects, and SeenBy the observers.
	ViewOf string `json:"view_of"`
	SeenBy string `json:"seen_by,omitempty"`
	// Excused marks observers of a crash that were paused or cut off meanwhile. The expectation detected omits them.
	Excused bool `json:"excused,omitempty"`
	// Inherited marks observers that detected nothing: they started, and copied the record of an earlier failure.
	Inherited   bool  `json:"inherited,omitempty"`
	Unreachable State `json:"unreachable,omitzero"`
	Failed      State `json:"failed,omitzero"`
	// FailedBy is the share of the views that had a verdict, in the occurrences that had any. It is 0 for nodes that
	// the fault did not touch.
	FailedBy float64 `json:"failed_by,omitempty"`
	// Left is the time until a view saw a graceful leave.
	Left Times `json:"left,omitzero"`
	// Back is the time from the last repair until the last view listed the node again.
	Back Times `json:"back,omitzero"`
	// StoppedAgain means that Back is null only because a later step stopped the node first. That step, or the start
	// after it, may well have been followed by a recovery.
	StoppedAgain bool `json:"stopped_again,omitempty"`
	// Running counts the verdicts on running nodes, and FalsePositives the wrong ones among them.
	Running        int `json:"running"`
	FalsePositives int `json:"false_positives"`
	// Late counts the verdicts whose cause had ended, and Needless the needless withdrawals.
	Late     int `json:"late,omitempty"`
	Needless int `json:"needless,omitempty"`
}

// State says how often, how soon and for how long views had a node in one state.
type State struct {
	// In counts the occurrences in which any view had the state.
	In int `json:"in"`
	// Nodes is the most nodes that had the state in one run. It is 0 if that is all of the row's nodes.
	Nodes int `json:"nodes,omitempty"`
	// After counts from the start of the occurrence.
	After Times `json:"after,omitzero"`
	// For is null where the state lasted until the end of the run.
	For Times `json:"for,omitzero"`
}

// Times sums up times over all runs. A null value means never.
type Times struct {
	// Count is the number of runs that have such a time, added up over the steps.
	Count int `json:"count"`
	// Median is the median of the runs' medians.
	Median oracle.Number `json:"median_s"`
	Max    oracle.Number `json:"max_s"`
}

// Timeline is the worst run over time. The arms of a comparison share the seed of the worst run in any of them.
type Timeline struct {
	Seed uint64 `json:"seed"`
	// Faults says when each labeled fault was active. A node that stays down has a span without length.
	Faults []Lane `json:"faults,omitempty"`
	// Groups has the nodes that any view had as unreachable or failed.
	Groups []Group `json:"groups,omitempty"`
	// Leaders says when each node had each lead.
	Leaders []Lane `json:"leaders,omitempty"`
}

// Span is a start and an end time.
type Span = [2]oracle.Number

// Lane is one fault or one leader in a timeline.
type Lane struct {
	Label string `json:"label"`
	Spans []Span `json:"spans_s"`
}

// Group is some nodes in a timeline, with the periods in which any view had any of them in each state.
type Group struct {
	Name        string `json:"name"`
	Unreachable []Span `json:"unreachable_s,omitempty"`
	Failed      []Span `json:"failed_s,omitempty"`
	// Nodes is the size of the group.
	Nodes int `json:"nodes,omitempty"`
	// AllUnreachable and AllFailed are the periods in which every one of the nodes had that state in some view.
	AllUnreachable []Span `json:"all_unreachable_s,omitempty"`
	AllFailed      []Span `json:"all_failed_s,omitempty"`
}
