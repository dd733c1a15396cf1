package simulator

import (
	"cmp"
	"encoding/binary"
	"hash"
	"slices"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
)

// recorder hands what an engine reports to the oracle and to the trace.
type recorder struct {
	experiment *Experiment
	judge      *oracle.Judge  // nil before time 0
	index      map[string]int // nodes of the plan by name
	trace      *tracer
	hash       hash.Hash // of the trace, and of what a trace leaves out
	err        error     // the first input that the oracle refused
	ended      bool
	plan       *scenario.Plan
	links      []oracle.LinkReport
}

var _ engine.Recorder = (*recorder)(nil)

// judge follows a run of the plan.
func (e *Experiment) judge(plan *scenario.Plan) (*oracle.Judge, error) {
	return oracle.New(plan, e.timing)
}

// note keeps the first error: a history that the oracle refuses makes the
// whole run worthless.
func (r *recorder) note(err error) {
	r.err = cmp.Or(r.err, err)
}

// digest adds to the hash what the trace has no line for.
func (r *recorder) digest(values ...uint64) {
	var buffer [64]byte
	data := buffer[:0]
	for _, v := range values {
		data = binary.LittleEndian.AppendUint64(data, v)
	}
	r.hash.Write(data)
}

// Begin implements engine.Recorder.
func (r *recorder) Begin(plan *scenario.Plan, s engine.Start) error {
	judge, err := r.experiment.judge(plan)
	if err != nil {
		return err
	}
	r.plan = plan
	r.judge, r.index = judge, make(map[string]int, len(plan.Nodes))
	for i, name := range plan.Nodes {
		r.index[name] = i
	}
	r.judge.Joined(s.Agreed)
	var joining []oracle.LoadSample
	for _, sample := range s.Samples {
		joining = append(joining, loadSample(sample.Node, sample.From, sample.To, sample.Load))
	}
	r.judge.JoinLoad(joining)
	r.trace.began(s.Agreed)
	return nil
}

// Acted implements engine.Recorder. The oracle follows the plan by itself.
func (r *recorder) Acted(a scenario.Action) { r.trace.acted(a) }

// Observed implements engine.Recorder.
func (r *recorder) Observed(at time.Duration, observer int, c membership.Change) {
	before := r.judge.FalsePositives()
	defer func() { r.trace.observed(at, observer, c, r.judge.FalsePositives() > before) }()
	subject, known := r.index[c.Member.Name]
	if !known || c.Kind == membership.ChangeCondition {
		return
	}
	// A suspicion that starts with a refusal is an accusation too, although no probe has timed out.
	if c.Kind == membership.ChangeSuspected && slices.Equal(c.By, []string{scenario.NodeName(observer)}) && subject != observer {
		r.note(r.judge.Accuse(oracle.Accusation{At: at, Accuser: observer, Subject: subject, Incarnation: c.Member.Incarnation}))
	}
	r.note(r.judge.Observe(oracle.Observation{
		At: at, Observer: observer, Subject: subject, Kind: c.Kind, Incarnation: c.Member.Incarnation, Reason: c.Reason,
		Cause: c.Cause, Evidence: c.CauseArgs["evidence"],
	}))
}

// Accused implements engine.Recorder.
func (r *recorder) Accused(at time.Duration, observer int, subject string, incarnation uint32) {
	r.trace.accused(at, observer, subject, incarnation)
	if i, known := r.index[subject]; known {
		r.note(r.judge.Accuse(oracle.Accusation{At: at, Accuser: observer, Subject: i, Incarnation: incarnation}))
	}
}

// Routed implements engine.Recorder.
func (r *recorder) Routed(at time.Duration, observer int, service string, node int, serving bool) {
	r.digest(uint64(at), uint64(observer), uint64(node))
	r.note(r.judge.Route(oracle.Route{At: at, Observer: observer, Service: service, Node: node, Serving: serving}))
}

// Held implements engine.Recorder.
func (r *recorder) Held(at time.Duration, node int, lead string, holds bool) {
	r.trace.held(at, node, lead, holds)
	r.note(r.judge.Hold(oracle.Hold{At: at, Node: node, Lead: lead, Holds: holds}))
}

// Released implements engine.Recorder.
func (r *recorder) Released(at time.Duration, observer, owner, client int) {
	ruling, err := r.judge.Release(oracle.Release{At: at, Observer: observer, Owner: owner, Client: client})
	r.trace.released(at, observer, owner, client, ruling)
	r.note(err)
}

// Linked implements engine.LinkRecorder.
func (r *recorder) Linked(at time.Duration, observer int, peer string, fields map[string]string) {
	r.links = append(r.links, oracle.LinkReport{
		At: at, Observer: observer, Peer: peer, State: fields["state"], Direction: fields["direction"],
	})
}

// Reached implements engine.SignalRecorder.
func (r *recorder) Reached(at time.Duration, observer int, subject string, unreachable bool) {
	r.trace.reached(at, observer, subject, unreachable)
	if i, known := r.index[subject]; known {
		r.note(r.judge.Reach(oracle.Reachability{At: at, Observer: observer, Subject: i, Unreachable: unreachable}))
	}
}

// SentByType implements engine.SignalRecorder.
func (r *recorder) SentByType(bytes map[string]uint64) { r.judge.SentByType(bytes) }

// Unplanned implements engine.PauseRecorder.
func (r *recorder) Unplanned(p engine.Pause) { r.judge.Unplanned(p.Node, p.At, p.For) }

// Sent implements engine.Recorder.
func (r *recorder) Sent(node int, from, to time.Duration, l engine.Load) {
	r.digest(uint64(to), uint64(node), l.PacketsOut, l.UDPBytesOut, l.UDPBytesIn, l.TCPBytesOut)
	r.note(r.judge.Load(loadSample(node, from, to, l)))
}

func loadSample(node int, from, to time.Duration, l engine.Load) oracle.LoadSample {
	return oracle.LoadSample{
		Node: node, From: from, To: to, Sockets: l.Sockets,
		UDP: oracle.Traffic{PacketsOut: l.PacketsOut, PacketsIn: l.PacketsIn, BytesOut: l.UDPBytesOut, BytesIn: l.UDPBytesIn},
		TCP: oracle.Traffic{PacketsOut: l.SegmentsOut, PacketsIn: l.SegmentsIn, BytesOut: l.TCPBytesOut, BytesIn: l.TCPBytesIn},
	}
}

// Notes implements engine.Recorder: the story of a suspicion has the testimonies.
func (r *recorder) Notes() bool { return true }

// Noted implements engine.Recorder.
func (r *recorder) Noted(at time.Duration, observer int, e membership.Entry) {
	r.trace.noted(at, observer, e)
}

// Used implements engine.Recorder.
func (r *recorder) Used(at time.Duration, node int, use engine.Usage) {
	r.note(r.judge.Use(oracle.UseSample{
		At: at, Node: node, Process: use.Process, Goroutines: use.Goroutines, Descriptors: use.Descriptors, Resident: use.Resident, Heap: use.Heap,
	}))
}

// Passed implements engine.Recorder.
func (r *recorder) Passed(time.Duration) { r.trace.passed() }

// End implements engine.Recorder.
func (r *recorder) End(at time.Duration) {
	r.trace.unreleased(at, r.judge)
	r.Passed(at)
	r.ended = true
}
