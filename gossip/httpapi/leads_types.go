package httpapi

import "time"

// LeadsAnswer answers GET /v1/leads.
type LeadsAnswer struct {
	// Node is the name of the answering node: this is what it knows.
	Node string `json:"node"`
	// Leads are sorted by name.
	Leads []Lead `json:"leads"`
	// Voters decide who leads; empty when nobody has named any yet.
	Voters []Voter `json:"voters"`
	// LeaseMS is how long a holder may go on without a majority of the voters.
	LeaseMS float64 `json:"lease_ms"`
	// PreviousLeaseMS is the lease of earlier voters that new ones wait out. It is 0 after their first grant.
	PreviousLeaseMS float64 `json:"previous_lease_ms,omitempty"`
}

// Lead is something of which there is one, and who has it.
type Lead struct {
	Name string `json:"name"`
	// Holder is the node that has it; empty when nobody does, or nobody can tell.
	Holder string `json:"holder"`
	// Term grows with each holder, also when all voters have lost their disks: whoever is written to can refuse an older one.
	Term uint64 `json:"term"`
	// Since is when the holder took it, by the clock of the voter that tells; null without a holder.
	Since *time.Time `json:"since"`
	// Waiting are the nodes that would take it: the first 16 by name.
	Waiting []string `json:"waiting"`
	// LeaseMS is the lease of the current or last leader.
	LeaseMS float64 `json:"lease_ms"`
	// Cause and Reason say why there is no leader, and what to do. They are empty if there is one or none is expected.
	Cause  string `json:"cause,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Run is the last run if the lead is a scheduled job; otherwise null.
	Run *LeadRun `json:"run"`
	// Eligible are the only nodes that may lead; empty if the lead has no eligible set.
	Eligible []string `json:"eligible"`
	// Position is what the leader stored with the eligible set, if anything.
	Position string `json:"position,omitempty"`
}

// Why a candidate waits, or a lead has no leader.
const (
	LeadCauseNoVoters    = "no_voters"
	LeadCauseNoQuorum    = "no_quorum"
	LeadCauseHeld        = "held"
	LeadCauseExpiring    = "expiring" // an earlier lease, or another candidate's head start, has to end first
	LeadCauseNotEligible = "not_eligible"
	LeadCauseNoCandidate = "no_candidate"
	LeadCauseOldVoters   = "old_voters" // the request needs all voters to be upgraded
	LeadCauseFull        = "full"       // the voters are at their limit of leads
)

// Voter is a member that has a voice in who leads.
type Voter struct {
	Name string `json:"name"`
	// Answers says whether it has answered the node of late.
	Answers bool `json:"answers"`
	// Leads: it counts the voices at present.
	Leads bool `json:"leads"`
	// Reason says what is the matter with one that has no voice, and what to do.
	Reason string `json:"reason,omitempty"`
}

// VotersRequest is the body of POST /v1/leads/voters.
type VotersRequest struct {
	// Names are 1, 3 or 5 members.
	Names []string `json:"names"`
	// New founds the voters: once, or again when more than half of them are gone for good.
	New bool `json:"new,omitempty"`
	// Gone are voters of an earlier group that will never come back. A new group is refused as long as others that do not answer may still decide.
	Gone []string `json:"gone,omitempty"`
	// Lease is how long a holder may go on without a majority, 3s to 10m; empty: 10s. Only together with New.
	Lease string `json:"lease,omitempty"`
	// PreviousLease is the longest lease that earlier voters granted, 1s to 10m. The new voters wait out this or the
	// longest that a member remembers. With Gone, if no member remembers any, the default is 10m. Only with New.
	PreviousLease string `json:"previous_lease,omitempty"`
}

// HoldRequest is the body of POST /v1/leads/{name}/hold, whose answer is a stream of LeadEvent that lasts for as long as the lead is wanted. When the connection
// ends, nobody renews the lead, and it runs out.
type HoldRequest struct {
	// Wait lets others go first for that long.
	Wait string `json:"wait,omitempty"`
	// Apart is a group of leads; a node that has one of them waits one lease longer for another.
	Apart string `json:"apart,omitempty"`
	// Number, Term, Stamp and Until are those of the last LeadEvent of somebody who holds the lead and comes back, perhaps to an agent that was started again.
	Number string `json:"number,omitempty"`
	Term   uint64 `json:"term,omitempty"`
	Stamp  int64  `json:"stamp,omitempty"`
	Until  int64  `json:"until,omitempty"`

	// Lease is 1s to 10m; the default is the cluster's. It and the fields below wait with LeadCauseOldVoters until all
	// voters run this release.
	Lease string `json:"lease,omitempty"`
	// Priority is 0 to 255. The candidate with the highest gets a free lead first.
	Priority int `json:"priority,omitempty"`
	// Preempt is 1s to 1h. After waiting that long without a break, the candidate asks a leader of lower priority to
	// hand over, unless a job is running. The default is never.
	Preempt string `json:"preempt,omitempty"`
	// Eligible makes the candidate wait while the lead has no eligible set. An existing set binds every candidate.
	Eligible bool `json:"eligible,omitempty"`

	// Fence means that the client fences its predecessors. Until it has sent a FencedRequest, the node does not report
	// itself as the leader, and a successor inherits the nodes to fence.
	Fence bool `json:"fence,omitempty"`
}

// What a LeadEvent tells; also the name of the event in the stream.
const (
	LeadWaiting = "waiting" // somebody else has the lead, or nobody can get it: Holder and Reason say so
	LeadHeld    = "held"    // it is the client's from now on, until Until
	LeadRenewed = "renewed" // it still is, until a later Until
	LeadAsked   = "asked"   // somebody wants another node to take it: stop, and release it
	LeadLost    = "lost"    // it is somebody else's or has run out: stop at once
)

// LeadEvent is what becomes of a lead that a client waits for or holds.
type LeadEvent struct {
	// State is one of LeadWaiting to LeadLost.
	State string `json:"state"`
	Name  string `json:"name"`
	// Holder is who has it, as far as the node knows.
	Holder string `json:"holder,omitempty"`
	Term   uint64 `json:"term,omitempty"`
	// Number names this attempt to hold it, for HoldRequest and ReleaseRequest.
	Number string `json:"number,omitempty"`
	// Stamp is when this renewal was asked for, and Until when the lead ends if no other one comes: in ns, by the clock of the agent's machine (gossip.Clock). A client on
	// that machine stops by Until and not by LeftMS, which was right when the event was sent.
	Stamp int64 `json:"stamp,omitempty"`
	Until int64 `json:"until,omitempty"`
	// Clock names the run of the machine whose clock that is (gossip.ClockID).
	Clock  string  `json:"clock,omitempty"`
	LeftMS float64 `json:"left_ms,omitempty"`
	// LeaseMS is the length of a lease.
	LeaseMS float64 `json:"lease_ms,omitempty"`
	// Reason says in a few words why, for people.
	Reason string `json:"reason,omitempty"`
	// To is the node that is to have the lead, with LeadAsked, if somebody has named one: ReleaseRequest takes it.
	To string `json:"to,omitempty"`
	// Cause is one of LeadCauseNoVoters to LeadCauseFull, with LeadWaiting.
	Cause string `json:"cause,omitempty"`
	// Previous is the previous leader, with LeadHeld and LeadRenewed, if the voters know one. It can be this node.
	Previous string `json:"previous,omitempty"`
	// Released is true if Previous stopped its work and released the lead, so that it needs no fencing.
	Released bool `json:"released,omitempty"`
	// Unfenced is true if no Previous is known, and the last holder released the lead before its fence succeeded.
	// Fencing is still due, but not of that holder, which never started its work.
	Unfenced bool `json:"unfenced,omitempty"`
	// Backlog is nil unless leaders before Previous must be fenced too. It is a pointer to keep LeadEvent comparable.
	Backlog *FenceBacklog `json:"backlog,omitempty"`
	// Fencing is true while the agent waits for a FencedRequest, which it does again after a resume.
	Fencing bool `json:"fencing,omitempty"`
}

// FenceBacklog lists the leaders whose successors lost the lead before they had fenced them.
type FenceBacklog struct {
	// Nodes are up to 16 names, oldest first. An additional empty name stands for leaders that are unknown.
	Nodes []string `json:"nodes"`
}

// FencedRequest is the body of POST /v1/leads/{name}/fenced: no predecessor is left to fence.
type FencedRequest struct {
	// Number is that of the last LeadEvent.
	Number string `json:"number"`
}

// ReleaseRequest is the body of POST /v1/leads/{name}/release: the work has ended, and others may begin theirs. It is answered once the voters have agreed.
type ReleaseRequest struct {
	// Number is that of the last LeadEvent.
	Number string `json:"number"`
	// To is a node that is to have the lead first; empty: whoever comes.
	To string `json:"to,omitempty"`
	// Unfenced means that the previous leader could not be fenced. The next leader inherits Previous and Released.
	Unfenced bool `json:"unfenced,omitempty"`
	// Done means that the work is complete, so the missing leader is not reported as a problem.
	Done bool `json:"done,omitempty"`
}

// MoveRequest is the body of POST /v1/leads/{name}/move, which may be left out.
type MoveRequest struct {
	// To is the node that is to take the lead; empty: whichever waits for it.
	To string `json:"to,omitempty"`
}

// LeadCheckAnswer answers GET /lead/{name}, with 200 when the node holds the lead and has no predecessor left to
// fence, and 503 when not.
type LeadCheckAnswer struct {
	Name string `json:"name"`
	Held bool   `json:"held"`
}
