package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"heartbeat/gossip/usertext"
)

// History is the response to GET /v1/history: the state changes of all members, as the node saw them.
type History struct {
	Node      string `json:"node"`
	Condition string `json:"condition"`
	// EventID is the newest event that the history reflects. Pass it as EventOptions.Since to follow later changes.
	EventID string    `json:"event_id"`
	At      time.Time `json:"at"`
	// Since is the time from which the history is complete.
	Since time.Time `json:"since"`
	// Conditions are those of the answering node itself, oldest first.
	Conditions []StateAt `json:"conditions"`
	// Members have the states of each member by its name, oldest first.
	Members map[string][]StateAt `json:"members"`
}

// StateAt is a state or condition and the time at which it began. In JSON it is a list of two elements.
type StateAt struct {
	At time.Time
	// State is "unknown" while the member was not in the view, or the node was not running.
	State string
}

// MarshalJSON returns [At, State].
func (s StateAt) MarshalJSON() ([]byte, error) { return json.Marshal([]any{s.At, s.State}) }

// UnmarshalJSON is the inverse of MarshalJSON. It passes over further elements.
func (s *StateAt) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[2]any{&s.At, &s.State})
}

// HistorySource records the state changes of a node's members.
type HistorySource interface {
	// History returns the changes after since, as far back as it has them, and the number of the newest event that they
	// reflect. The server fills in Node, Condition, EventID and At. It must not block.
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
