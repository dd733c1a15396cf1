// Package engine defines the interfaces through which an engine runs a scenario and reports its events. An engine plays
// a plan; what the outcome means is the oracle's business, which it never hears of.
package engine

import (
	"context"
	"errors"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/scenario"
)

// Engine plays scenarios.
type Engine interface {
	// Name is what results call it.
	Name() string
	// RealTime says that time passes by a clock. Then seeds are played one after
	// another, and in this process.
	RealTime() bool
	// Check says what keeps it from playing the scenario, or from measuring what
	// that expects.
	Check(sc *scenario.Scenario) error
	// Play plays one seed and tells the recorder what happens, at once or when all is
	// over. passed, when not nil, is told about once a second how far the run is, in
	// time since time 0. An error that is ErrNoAgreement or ErrAgentFailed breaks the
	// run off, any other one the experiment.
	Play(ctx context.Context, sc *scenario.Scenario, seed uint64, rec Recorder, passed func(time.Duration)) (Measures, error)
}

// Measures are what an engine knows about a run as a whole.
type Measures struct {
	// CPU is the processor time that the run took; 0 when that is not known.
	CPU time.Duration
	// Clock says how far the times can be trusted; nil in virtual time, which is
	// exact.
	Clock *Clock
}

// Pause is a period in which a node's process did not run. At counts from time 0.
type Pause struct {
	Node    int
	At, For time.Duration
}

// Clock says how far times can be trusted that come from real clocks.
type Clock struct {
	// Skew is the largest difference measured between the clock of a node's host
	// and ours. Half of the question's round trip counts as part of it.
	Skew time.Duration
	// Step is how far the wall clock, which the nodes' times come from, moved
	// against the monotonic one in the course of the run.
	Step time.Duration
	// Lag is the longest time from an action's moment in the plan to its effect.
	Lag time.Duration
}

// Recorder is told what happens in a run. Its methods are called one at a
// time, with times counted from time 0 and never decreasing.
type Recorder interface {
	// Begin is called first, with the time 0 at which every node lists every other as
	// alive. The plan has the times at which its actions take effect. An error ends
	// the run.
	Begin(*scenario.Plan, Start) error
	// Acted tells that an action of the plan has just been carried out.
	Acted(scenario.Action)
	// Observed is a change of one node's view. Of its member, name and
	// incarnation are set at least.
	Observed(at time.Duration, observer int, c membership.Change)
	// Accused tells that a probe by the observer, with its indirect probes,
	// has just failed, and at which incarnation the observer knows the subject.
	Accused(at time.Duration, observer int, subject string, incarnation uint32)
	// Routed tells whether the observer's list now has traffic go to the instance of a
	// service on a node.
	Routed(at time.Duration, observer int, service string, node int, serving bool)
	// Held tells whether a node now believes that it has a lead.
	Held(at time.Duration, node int, lead string, holds bool)
	// Released tells that the observer was told to release the session of a node's client,
	// the clients of each being numbered from 0.
	Released(at time.Duration, observer, owner, client int)
	// Sent is the traffic of a node that runs, from one moment to another; it
	// is told about once a virtual second.
	Sent(node int, from, to time.Duration, load Load)
	// Used is what a process of a node holds of its machine at one moment.
	// Engines without processes never tell.
	Used(at time.Duration, node int, use Usage)
	// Notes says whether the recorder wants to be told of notes, which costs
	// time. Its answer is always the same.
	Notes() bool
	// Noted is what a node has written into its journal on the way to a verdict,
	// if NotedKind says so. It may be told late: not before the latest Passed,
	// but before other things that were told already.
	Noted(at time.Duration, observer int, e membership.Entry)
	// Passed tells, after that, how far the run is.
	Passed(at time.Duration)
	// End is called at the end of the run.
	End(at time.Duration)
}

// LinkRecorder is a Recorder that also wants the nodes' events about their links.
type LinkRecorder interface {
	// Linked reports an event of the kind gossip.EventLink.
	Linked(at time.Duration, observer int, peer string, fields map[string]string)
}

// SignalRecorder is a Recorder that also wants the early signal and the traffic by message type.
type SignalRecorder interface {
	// Reached reports an event of the kind gossip.EventUnreachable.
	Reached(at time.Duration, observer int, subject string, unreachable bool)
	// SentByType reports, just before End, the UDP bytes that all nodes have sent since time 0.
	SentByType(bytes map[string]uint64)
}

// PauseRecorder is a Recorder that also wants the pauses that the plan did not order, as on an overloaded machine.
type PauseRecorder interface {
	// Unplanned reports, just before End, a pause that an agent has noticed.
	Unplanned(Pause)
}

// FormationObserver follows a run before time 0, which takes minutes in a large cluster.
type FormationObserver interface {
	// Forming reports a new stage, such as "412 of 1000 nodes started".
	Forming(stage string)
}

// TellOptIn passes a node's opt-in event to a recorder that wants its kind.
func TellOptIn(rec Recorder, at time.Duration, observer int, kind, peer string, fields map[string]string) {
	if links, ok := rec.(LinkRecorder); ok && kind == gossip.EventLink {
		links.Linked(at, observer, peer, fields)
	}
	if signals, ok := rec.(SignalRecorder); ok && kind == gossip.EventUnreachable {
		signals.Reached(at, observer, peer, fields["state"] == "unreachable")
	}
}

// NotedKind says whether a journal's entry is one that recorders are told of:
// what witnesses found and what was done with it. All others are changes of a
// view or accusations, which have methods of their own.
func NotedKind(k membership.EntryKind) bool {
	switch k {
	case membership.EntryJoined, membership.EntryUpdated, membership.EntryAccused, membership.EntryRefuted, membership.EntryLapsed,
		membership.EntryFailed, membership.EntryLeft, membership.EntryForcedOut, membership.EntryRemoved,
		membership.EntryCondition, membership.EntryConflict, membership.EntryVerdict:
		return false
	}
	return true
}

// Start says how the cluster came together, before time 0.
type Start struct {
	// Agreed is the time from the first node's start until every node listed every other as alive.
	Agreed time.Duration
	// Load is the traffic of each node up to then.
	Load []Load
	// Samples divide that traffic into periods of about a second, counted from the first start. Only the virtual engine
	// has them, and only if the nodes have joined.
	Samples []Sample
}

// Sample is one node's traffic in a period.
type Sample struct {
	Node     int
	From, To time.Duration
	Load     Load
}

// Load is one node's traffic, over all its lives. Bytes are payload.
type Load struct {
	PacketsOut, PacketsIn   uint64
	UDPBytesOut, UDPBytesIn uint64
	TCPBytesOut, TCPBytesIn uint64
	SegmentsOut, SegmentsIn uint64 // TCP segments but pure acknowledgements
	// Sockets is the most TCP sockets open at once during a sample. It is no counter, so Plus and Minus leave it out.
	Sockets int
}

// Usage is what one process holds of its machine.
type Usage struct {
	// Process counts the node's processes, from 0.
	Process                 int
	Goroutines, Descriptors int
	// Resident is the memory that the machine gives, Heap what Go's heap holds of
	// it, garbage included; in bytes.
	Resident, Heap uint64
}

// ErrNoAgreement: the nodes did not all come to list each other, so time 0 never
// came.
var ErrNoAgreement = errors.New("the nodes did not converge")

// ErrAgentFailed: an agent ended without being told to, or wrote of a panic.
var ErrAgentFailed = errors.New("an agent failed")

// Plus adds two loads.
func (l Load) Plus(o Load) Load {
	return Load{
		PacketsOut: l.PacketsOut + o.PacketsOut, PacketsIn: l.PacketsIn + o.PacketsIn,
		UDPBytesOut: l.UDPBytesOut + o.UDPBytesOut, UDPBytesIn: l.UDPBytesIn + o.UDPBytesIn,
		TCPBytesOut: l.TCPBytesOut + o.TCPBytesOut, TCPBytesIn: l.TCPBytesIn + o.TCPBytesIn,
		SegmentsOut: l.SegmentsOut + o.SegmentsOut, SegmentsIn: l.SegmentsIn + o.SegmentsIn,
	}
}

// Minus is what has come since o.
func (l Load) Minus(o Load) Load {
	return Load{
		PacketsOut: l.PacketsOut - o.PacketsOut, PacketsIn: l.PacketsIn - o.PacketsIn,
		UDPBytesOut: l.UDPBytesOut - o.UDPBytesOut, UDPBytesIn: l.UDPBytesIn - o.UDPBytesIn,
		TCPBytesOut: l.TCPBytesOut - o.TCPBytesOut, TCPBytesIn: l.TCPBytesIn - o.TCPBytesIn,
		SegmentsOut: l.SegmentsOut - o.SegmentsOut, SegmentsIn: l.SegmentsIn - o.SegmentsIn,
	}
}
