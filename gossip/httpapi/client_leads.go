package httpapi

import (
	"context"
	"net/http"
)

// Leads returns the leads, their leaders and the voters, as the node knows them.
func (c *Client) Leads(ctx context.Context) (*LeadsAnswer, error) {
	return fetch[LeadsAnswer](ctx, c, c.timeout, http.MethodGet, "/v1/leads", nil, nil)
}

// NameVoters bootstraps or reconfigures the Raft voters.
func (c *Client) NameVoters(ctx context.Context, req VotersRequest) (*LeadsAnswer, error) {
	return fetch[LeadsAnswer](ctx, c, max(c.timeout, slowTimeout), http.MethodPost, "/v1/leads/voters", nil, req)
}

// HoldLead campaigns for a lead and renews it until ctx ends. It calls handle with each event, in order, until ctx
// ends, handle fails or the connection breaks, and returns the cause as Events does. Renewals then stop, but another
// node can acquire the lead only after the lease expires or ReleaseLead releases it.
func (c *Client) HoldLead(ctx context.Context, name string, req HoldRequest, handle func(LeadEvent) error) error {
	return c.stream(ctx, streamRequest{path: leadPath(name, "hold"), body: req}, decoded(c, handle))
}

// BeatLead is a heartbeat of this node's candidate: see HoldRequest.Watchdog. Call it from the working loop.
func (c *Client) BeatLead(ctx context.Context, name string) error {
	return c.call(ctx, c.timeout, http.MethodPost, leadPath(name, "beat"), nil, struct{}{}, &struct{}{})
}

// ConfirmFence tells the agent that the holder of a lead has no predecessor left to fence: see HoldRequest.Fence.
func (c *Client) ConfirmFence(ctx context.Context, name string, req FencedRequest) error {
	return c.call(ctx, c.timeout, http.MethodPost, leadPath(name, "fenced"), nil, req, &struct{}{})
}

// ReleaseLead releases a lead. Call it after the work has stopped. Unless it returns nil, the voters may not know of
// the release, and other candidates wait for the lease to expire.
func (c *Client) ReleaseLead(ctx context.Context, name string, req ReleaseRequest) error {
	return c.call(ctx, c.timeout, http.MethodPost, leadPath(name, "release"), nil, req, &struct{}{})
}

// MoveLead asks the leader to hand over to the node to, or to any candidate if to is empty. It returns the lead with
// its new leader.
func (c *Client) MoveLead(ctx context.Context, name, to string) (*Lead, error) {
	return fetch[Lead](ctx, c, max(c.timeout, slowTimeout), http.MethodPost, leadPath(name, "move"), nil, MoveRequest{To: to})
}

// StartRun records that the leader starts a run of a scheduled job, unless a run already covers the invocation.
// Like the other writes to a lead's record, it returns after the voters have committed it, and can be repeated.
func (c *Client) StartRun(ctx context.Context, name string, req StartRunRequest) (*RunAnswer, error) {
	var out RunAnswer
	return answer(&out, c.writeRecord(ctx, name, "run/start", req, &out))
}

// ConfirmRun records that the command of a started run has been executed.
func (c *Client) ConfirmRun(ctx context.Context, name string, req ConfirmRunRequest) (*RunAnswer, error) {
	var out RunAnswer
	return answer(&out, c.writeRecord(ctx, name, "run/confirm", req, &out))
}

// FinishRun records the end of a run.
func (c *Client) FinishRun(ctx context.Context, name string, req FinishRunRequest) (*RunAnswer, error) {
	var out RunAnswer
	return answer(&out, c.writeRecord(ctx, name, "run/finish", req, &out))
}

// SetEligible replaces a lead's eligible set under the leader's fencing token.
func (c *Client) SetEligible(ctx context.Context, name string, req EligibleRequest) error {
	return c.writeRecord(ctx, name, "eligible", req, &struct{}{})
}

// OverrideEligible replaces the eligible set of a lead that has no leader.
func (c *Client) OverrideEligible(ctx context.Context, name string, req OverrideRequest) error {
	return c.writeRecord(ctx, name, "override", req, &struct{}{})
}

// ForgetLead deletes the runs and the eligible set of a lead that has no leader, and removes it from the list.
func (c *Client) ForgetLead(ctx context.Context, name string) error {
	return c.writeRecord(ctx, name, "forget", struct{}{}, &struct{}{})
}

func (c *Client) writeRecord(ctx context.Context, name, what string, req, out any) error {
	return c.call(ctx, max(c.timeout, slowTimeout), http.MethodPost, leadPath(name, what), nil, req, out)
}

// HoldsLead reports whether the agent's node is the leader of a lead.
func (c *Client) HoldsLead(ctx context.Context, name string) (bool, error) {
	var out LeadCheckAnswer
	err := c.check(ctx, "/lead/"+pathSegment(name), &out)
	return out.Held, err
}

// ServesHere returns the health of the agent's own instance of a service.
func (c *Client) ServesHere(ctx context.Context, name string) (*ServiceCheckAnswer, error) {
	var out ServiceCheckAnswer
	return answer(&out, c.check(ctx, "/check/"+pathSegment(name), &out))
}

func leadPath(name, what string) string { return "/v1/leads/" + pathSegment(name) + "/" + what }
