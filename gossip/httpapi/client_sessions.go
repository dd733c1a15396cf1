package httpapi

import (
	"context"
	"net/http"
)

// OpenSession opens a session at the agent's node, or gives an open one new terms.
func (c *Client) OpenSession(ctx context.Context, s SessionRequest) (*Session, error) {
	var out Session
	return answer(&out, c.call(ctx, c.timeout, http.MethodPost, "/v1/sessions", nil, s, &out))
}

func sessionPath(id, action string) string { return "/v1/sessions/" + pathSegment(id) + "/" + action }

// CloseSession ends a session of the agent's node.
func (c *Client) CloseSession(ctx context.Context, id string) error {
	return c.call(ctx, c.timeout, http.MethodPost, sessionPath(id, "close"), nil, struct{}{}, &struct{}{})
}

// Sessions returns the sessions of the agent's node.
func (c *Client) Sessions(ctx context.Context) (*SessionsAnswer, error) {
	var out SessionsAnswer
	return answer(&out, c.call(ctx, c.timeout, http.MethodGet, "/v1/sessions", nil, nil, &out))
}

// FindSession returns a session wherever in the cluster it is.
func (c *Client) FindSession(ctx context.Context, id string) (*Session, error) {
	var out Session
	return answer(&out, c.call(ctx, c.timeout, http.MethodGet, sessionPath(id, "owner"), nil, nil, &out))
}

// SessionEvents calls handle with what becomes of sessions, in order, one at a time: those of the agent's node, and those of dead nodes of which it keeps copies. It begins
// after the event of the id since, or with the next one when that is empty, and goes on after a broken connection for as long as ctx lives. The first connection must succeed.
func (c *Client) SessionEvents(ctx context.Context, since string, handle func(SessionEvent) error) error {
	return c.follow(ctx, streamRequest{path: "/v1/sessions/events", position: since}, FollowOptions{}, decoded(c, handle))
}
