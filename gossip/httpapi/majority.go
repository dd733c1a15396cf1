package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// Majority is the response to GET /v1/majority: whether the node's side of a possible partition may act. See
// membership.Majority.
type Majority struct {
	Node string `json:"node"`
	// Result is won, lost or pending.
	Result string `json:"result"`
	// Reason is isolated, minority, tie, readmission, suspects or unseen. It is absent if Result is won.
	Reason string `json:"reason,omitempty"`
	// Pair says that the node knows of at most one other member, which has no majority by itself.
	Pair bool `json:"pair,omitempty"`
}

func (s *Server) getMajority(w http.ResponseWriter, r *http.Request) error {
	text := r.URL.Query().Get("confirm")
	confirm, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return badRequest(fmt.Sprintf("confirm %.32q is neither true nor false", text), "use confirm=true")
	}
	view := s.cfg.Node.View()
	m := view.Majority()
	if confirm {
		m = s.cfg.Node.ConfirmMajority()
	}
	WriteJSON(w, Majority{Node: view.Self().Name, Result: string(m.Result), Reason: string(m.Reason), Pair: m.Pair})
	return nil
}

// Majority returns whether the agent's side of a possible partition may act. With confirm, the agent first checks its
// view by probes, as gossip.Node.ConfirmMajority does.
func (c *Client) Majority(ctx context.Context, confirm bool) (*Majority, error) {
	q := url.Values{"confirm": {strconv.FormatBool(confirm)}}
	return fetch[Majority](ctx, c, max(c.timeout, slowTimeout), http.MethodGet, "/v1/majority", q, nil)
}
