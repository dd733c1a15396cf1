package httpapi

import "time"

// SessionRequest is the body of POST /v1/sessions.
type SessionRequest struct {
	// ID identifies the session across the cluster. A client keeps it when it reconnects to another node.
	ID string `json:"id"`
	// TTLMS is how long the session lasts without a keepalive: 1 s to 30 days.
	TTLMS int64 `json:"ttl_ms"`
	// IdleMS is how long without activity makes the session idle; 0 means never.
	IdleMS int64 `json:"idle_ms,omitempty"`
	// Note is for whoever releases what the session held; at most 256 bytes.
	Note string `json:"note,omitempty"`
}

// Session is a client's session on a node.
type Session struct {
	ID   string `json:"id"`
	Node string `json:"node"`
	// Epoch grows with each open. It is a Unix time in milliseconds.
	Epoch uint64 `json:"epoch"`
	Note  string `json:"note,omitempty"`
	// Opened is by the clock of Node.
	Opened time.Time `json:"opened"`
	TTLMS  int64     `json:"ttl_ms"`
	// LeftMS is the time until the session expires without a keepalive. Only Node knows this and the following fields.
	LeftMS int64 `json:"left_ms,omitempty"`
	// IdleSince is when the client last did something; null while it is active.
	IdleSince *time.Time `json:"idle_since,omitempty"`
	LastBeat  *time.Time `json:"last_beat,omitempty"`
}

// SessionsAnswer is the response to GET /v1/sessions: those at the answering node, sorted by id.
type SessionsAnswer struct {
	Node     string    `json:"node"`
	Sessions []Session `json:"sessions"`
	// Next is set if a limit has cut the list short. Pass it as after to get the next page.
	Next string `json:"next,omitempty"`
}

// SessionBeats is the body of POST /v1/sessions/beat.
type SessionBeats struct {
	IDs []string `json:"ids"`
	// Active are those whose clients did something; they need not be in IDs.
	Active []string `json:"active,omitempty"`
}

// SessionRenewal is the response to POST /v1/sessions/beat. Open the sessions of both lists again.
type SessionRenewal struct {
	// Unknown are sessions that are not open at this node. The response also lists those of Reopen here, for programs
	// that read only this field. Client.RenewSessions removes them.
	Unknown []string `json:"unknown"`
	// Reopen is always empty.
	Reopen []string `json:"reopen,omitempty"`
	// Unconfirmed means that the node has no majority. It has renewed the sessions, but another side of a partition may
	// have released them.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// SessionsUnknown is the response to POST /v1/sessions/close.
type SessionsUnknown struct {
	// Unknown are sessions that are not open at this node.
	Unknown []string `json:"unknown"`
}

// The kinds of SessionEvent.
const (
	SessionOpened  = "opened"
	SessionIdle    = "idle"
	SessionActive  = "active"
	SessionExpired = "expired" // no keepalive came in time
	SessionClosed  = "closed"
	SessionLost    = "lost"  // its node is gone
	SessionMoved   = "moved" // the client has opened it at another node
)

// SessionEvent is a change of a session.
type SessionEvent struct {
	// EventID is the position from which to resume the stream.
	EventID string    `json:"event_id"`
	Kind    string    `json:"kind"`
	At      time.Time `json:"at"`
	// Yours means that the session has ended, and the reader of this node's events must release its resources.
	Yours bool   `json:"yours,omitempty"`
	ID    string `json:"id,omitempty"`
	// Node is where the session was.
	Node  string `json:"node,omitempty"`
	Epoch uint64 `json:"epoch,omitempty"`
	Note  string `json:"note,omitempty"`
	// Lost is the number of missed events in an events_lost notice. It is 0 if they were lost in a restart of the
	// agent.
	Lost uint64 `json:"lost,omitempty"`
}

// SessionEventsLost is the kind of a notice that events are missing.
const SessionEventsLost = "events_lost"

// SessionBatch is the body of POST /v1/sessions/open.
type SessionBatch struct {
	Sessions []SessionRequest `json:"sessions"`
}

// SessionEpochs is the response to POST /v1/sessions/open.
type SessionEpochs struct {
	Node string `json:"node"`
	// Epochs are in the order of the request.
	Epochs []uint64 `json:"epochs"`
}

// SessionIDs is the body of POST /v1/sessions/close, whose response is SessionsUnknown.
type SessionIDs struct {
	IDs []string `json:"ids"`
}

// PendingRelease is an ended session that no releaser has acknowledged. It has the fields of a SessionEvent, so one
// program can read both.
type PendingRelease struct {
	// EventID is the same in every attempt and on every node. It is no position in the event stream.
	EventID string    `json:"event_id"`
	Kind    string    `json:"kind"` // SessionExpired or SessionLost
	At      time.Time `json:"at"`
	Yours   bool      `json:"yours"` // always true
	ID      string    `json:"id"`
	Node    string    `json:"node"`
	Epoch   uint64    `json:"epoch"`
	Note    string    `json:"note,omitempty"`
	// Attempts counts the claims since the agent started. LastError is why the last one failed.
	Attempts  int    `json:"attempts"`
	LastError string `json:"last_error,omitempty"`
	// Claimed and RetryAt are set only in a list.
	Claimed bool       `json:"claimed,omitempty"`
	RetryAt *time.Time `json:"retry_at,omitempty"`
}

// Key identifies the release in a ReleaseOutcome.
func (r PendingRelease) Key() ReleaseKey { return ReleaseKey{r.ID, r.Epoch} }

// Event returns the release as an event.
func (r PendingRelease) Event() SessionEvent {
	return SessionEvent{
		EventID: r.EventID, Kind: r.Kind, At: r.At, Yours: r.Yours, ID: r.ID, Node: r.Node, Epoch: r.Epoch, Note: r.Note,
	}
}

// PendingReleases is the response of GET /v1/sessions/releases.
type PendingReleases struct {
	Node     string           `json:"node"`
	Pending  int              `json:"pending"`  // all, also those beyond the limit
	Releases []PendingRelease `json:"releases"` // oldest first
}

// ReleaseClaim is the body of POST /v1/sessions/releases/claim.
type ReleaseClaim struct {
	Max     int   `json:"max,omitempty"`      // 1 to 10,000; default 1
	LeaseMS int64 `json:"lease_ms,omitempty"` // 1 s to 24 h; default 1 min
	WaitMS  int64 `json:"wait_ms,omitempty"`  // for a release to become due; up to 10 s
}

// ClaimedReleases is the response to POST /v1/sessions/releases/claim.
type ClaimedReleases struct {
	Releases []PendingRelease `json:"releases"`
}

// ReleaseKey identifies a release.
type ReleaseKey struct {
	ID    string `json:"id"`
	Epoch uint64 `json:"epoch"`
}

// FailedRelease is a release to retry.
type FailedRelease struct {
	ID    string `json:"id"`
	Epoch uint64 `json:"epoch"`
	Error string `json:"error,omitempty"`
}

// ReleaseOutcome is the body of POST /v1/sessions/releases/ack.
type ReleaseOutcome struct {
	Done   []ReleaseKey    `json:"done,omitempty"`
	Failed []FailedRelease `json:"failed,omitempty"`
	// Extend lists releases that are still in progress. They stay claimed for another LeaseMS.
	Extend  []ReleaseKey `json:"extend,omitempty"`
	LeaseMS int64        `json:"lease_ms,omitempty"`
}

// ReleasesUnknown is the response to POST /v1/sessions/releases/ack.
type ReleasesUnknown struct {
	// Unknown releases are not pending on this node: they were acknowledged, discarded or dropped before.
	Unknown []ReleaseKey `json:"unknown"`
}

// ReleaseSelection is the body of POST /v1/sessions/releases/retry and /discard. It has either IDs or All.
type ReleaseSelection struct {
	IDs []string `json:"ids,omitempty"`
	All bool     `json:"all,omitempty"`
}

// ReleasesChanged is the response to a ReleaseSelection.
type ReleasesChanged struct {
	Count   int      `json:"count"`
	Unknown []string `json:"unknown"` // IDs without a pending release
}
