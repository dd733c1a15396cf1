package httpapi

import "time"

// Why is the response to GET /v1/why/{name}. It explains a member's state from the responding node's journal. All times
// are by that node's clock.
type Why struct {
	// Node, Condition and At are those of Members.
	Node      string    `json:"node"`
	Condition string    `json:"condition"`
	At        time.Time `json:"at"`
	// Name is the member's name. Member is absent if only the journal still has it.
	Name   string  `json:"name"`
	Member *Member `json:"member,omitempty"`
	// Detector is the responding node's failure detector: memberlist or verdicts.
	Detector string `json:"detector"`
	// JournalSince is when the journal about the member begins.
	JournalSince time.Time `json:"journal_since"`
	// Story is the explanation as text, with one or two sentences per element. The first gives the state and its cause.
	Story []string `json:"story"`
	// Steps tell the member's latest episode, oldest first.
	Steps []Step `json:"steps,omitempty"`
	// Present is the result of a probe for this request. It is absent if the member is alive, or the node cannot probe.
	Present *Present `json:"present,omitempty"`
	// Case is the latest accusation and what came of it; absent when the
	// journal has none.
	Case *Case `json:"case,omitempty"`
	// Rules say how it is judged, or would be if it were accused now; absent
	// when Member is.
	Rules *Rules `json:"rules,omitempty"`
	// Evidence are the entries of the journal about it, oldest first.
	Evidence []JournalEntry `json:"evidence"`
}

// Present is what a probe has found at the address of a member that is not alive.
type Present struct {
	At time.Time `json:"at"`
	// Result is answers, answers_tcp, relayed, only_sends, replaced, stalled, stopped or silent.
	Result string `json:"result"`
	// Finding and Advice are one line each, for people.
	Finding string `json:"finding"`
	Advice  string `json:"advice"`
}

// Step is a turn of events in a member's story.
type Step struct {
	At time.Time `json:"at"`
	// Kind is that of the journal entry which dates the step.
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// Case is one accusation of a member and what came of it.
type Case struct {
	Incarnation uint32 `json:"incarnation"`
	// Began is the time of the first accusation or testimony. Ended is when the member was declared failed or alive
	// again; absent while the case is open.
	Began time.Time  `json:"began"`
	Ended *time.Time `json:"ended,omitempty"`
	// TookMS is the time from Began to Ended.
	TookMS *float64 `json:"took_ms,omitempty"`
	// Outcome is the kind of the journal entry that ended the case, such as verdict (a quorum of witnesses), failed
	// (memberlist alone), refuted, lapsed, joined or left.
	Outcome string `json:"outcome,omitempty"`
	// Accusers and Testimonies have one statement per node. Abstentions and Answers are the results of the responding
	// node's own probes.
	Accusers    []Statement `json:"accusers"`
	Testimonies []Statement `json:"testimonies"`
	Abstentions []Statement `json:"abstentions"`
	Answers     []Statement `json:"answers"`
	// Hearers are the nodes that received the member's packets after the accusation. It may only be slow, so a verdict
	// waits longer.
	Hearers []Statement `json:"hearers"`
	// HeardBefore is when the responding node last learned of a packet that the member sent shortly before the
	// accusation. The journal entry's note says how shortly. A verdict waits until the silence is long enough.
	HeardBefore *time.Time `json:"heard_before,omitempty"`
	// HeldBack is when a failure reported by memberlist was held back.
	HeldBack *time.Time `json:"held_back,omitempty"`
}

// Statement is what one node said, and how long after the case began it was
// heard.
type Statement struct {
	By      string    `json:"by"`
	At      time.Time `json:"at"`
	AfterMS float64   `json:"after_ms"`
	// Late tells that it came after the case had ended.
	Late bool `json:"late"`
}

// Rules give the witnesses, quorum and timeout that apply to a member.
type Rules struct {
	// Witnesses are the members that would probe it, in rank order, in the responding node's current view. The list is
	// empty if memberlist alone decides or the member's incarnation is unknown.
	Witnesses []string `json:"witnesses"`
	// Quorum is how many witnesses must get no answer; 0 if memberlist alone decides.
	Quorum int `json:"quorum"`
	// PatienceMS is the minimum time from the first accusation to a verdict.
	PatienceMS float64 `json:"patience_ms"`
	// StallMS is the length of an earlier silence that extends PatienceMS; absent if there is none.
	StallMS float64 `json:"stall_ms,omitempty"`
	// Majority reports whether the responding node may reach a verdict: it is not on the smaller side of a partition.
	Majority bool `json:"majority"`
}
