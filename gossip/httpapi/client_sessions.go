package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
)

// OpenSession opens a session on the agent's node, or updates an open one.
func (c *Client) OpenSession(ctx context.Context, s SessionRequest) (*Session, error) {
	var out Session
	return answer(&out, c.call(ctx, c.timeout, http.MethodPost, "/v1/sessions", nil, s, &out))
}

func sessionPath(id, action string) string { return "/v1/sessions/" + pathSegment(id) + "/" + action }

// CloseSession ends a session of the agent's node.
func (c *Client) CloseSession(ctx context.Context, id string) error {
	return c.call(ctx, c.timeout, http.MethodPost, sessionPath(id, "close"), nil, struct{}{}, &struct{}{})
}

// Sessions returns the sessions of the agent's node. It reads them in pages, so one that opens or ends meanwhile may
// be missing.
func (c *Client) Sessions(ctx context.Context) (*SessionsAnswer, error) {
	all, err := c.SessionPage(ctx, "", maxSessionPage)
	if refused, ok := errors.AsType[*APIError](err); ok && refused.Type == ProblemBadRequest { // it predates paging
		var out SessionsAnswer
		return answer(&out, c.call(ctx, c.timeout, http.MethodGet, "/v1/sessions", nil, nil, &out))
	}
	for err == nil && all.Next != "" {
		var page *SessionsAnswer
		if page, err = c.SessionPage(ctx, all.Next, maxSessionPage); err == nil {
			all.Sessions, all.Next = append(all.Sessions, page.Sessions...), page.Next
		}
	}
	return answer(all, err)
}

// SessionPage returns up to limit sessions (1 to 10,000) of the agent's node whose IDs sort after the given one.
func (c *Client) SessionPage(ctx context.Context, after string, limit int) (*SessionsAnswer, error) {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	if after != "" {
		query.Set("after", after)
	}
	var out SessionsAnswer
	return answer(&out, c.call(ctx, c.timeout, http.MethodGet, "/v1/sessions", query, nil, &out))
}

// FindSession returns a session wherever in the cluster it is.
func (c *Client) FindSession(ctx context.Context, id string) (*Session, error) {
	var out Session
	return answer(&out, c.call(ctx, c.timeout, http.MethodGet, sessionPath(id, "owner"), nil, nil, &out))
}

// SessionEvents calls handle with each session event, in order: those of the agent's node, and those of failed nodes
// for which it is a replica. It starts after the event ID since, or with the next event if that is empty. It reconnects
// until ctx ends, but the first connection must succeed.
func (c *Client) SessionEvents(ctx context.Context, since string, handle func(SessionEvent) error) error {
	return c.follow(ctx, streamRequest{path: "/v1/sessions/events", position: since}, FollowOptions{}, decoded(c, handle))
}
