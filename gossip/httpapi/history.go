package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"heartbeat/gossip/usertext"
)

// History answers GET /v1/history: what became of all members, as the answering
// node saw it.
type History struct {
	Node      string `json:"node"`
	Condition string `json:"condition"`
	// EventID is the newest event that the history has. What happens afterwards is
	// read by EventOptions.Since.
	EventID string    `json:"event_id"`
	At      time.Time `json:"at"`
	// Since is from when on nothing is missing.
	Since time.Time `json:"since"`
	// Conditions are those of the answering node itself, oldest first.
	Conditions []StateAt `json:"conditions"`
	// Members have the states of each member by its name, oldest first.
	Members map[string][]StateAt `json:"members"`
}

// StateAt tells since when a state, or a condition, was the current one. In JSON it
// is a list of the two.
type StateAt struct {
	At time.Time
	// State may also be "unknown": the member was not on the list any more, or
	// nobody was there to see it.
	State string
}

// MarshalJSON returns [At, State].
func (s StateAt) MarshalJSON() ([]byte, error) { return json.Marshal([]any{s.At, s.State}) }

// UnmarshalJSON is the inverse of MarshalJSON. It passes over further elements.
func (s *StateAt) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[2]any{&s.At, &s.State})
}

// HistorySource remembers what became of the members of a node.
type HistorySource interface {
	// History returns what happened after since, or as far back as it remembers,
	// and the number of the newest event that it has taken in. Node, Condition,
	// EventID and At are left to the server. It must not block.
	History(since time.Time) (answer History, newest uint64)
}

func (s *Server) getHistory(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	last := time.Hour
	if q.Has("for") {
		var err error
		if last, err = usertext.Duration(q.Get("for")); err != nil || last <= 0 {
			return badRequest(fmt.Sprintf("for %.32q is not a duration", q.Get("for")), "use a value such as for=1h")
		}
	}
	if s.cfg.History == nil {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node keeps no history", "read its journal")
	}
	view, now := s.cfg.Node.View(), s.now()
	out, newest := s.cfg.History.History(now.Add(-last))
	out.Node, out.Condition, out.At = view.Self().Name, view.Condition().String(), now.UTC()
	out.EventID = eventID(s.cfg.Node.Info().Epoch, newest)
	WriteJSON(w, out)
	return nil
}
