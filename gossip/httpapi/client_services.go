package httpapi

import (
	"context"
	"net/http"
)

// ServiceOptions select and sort the instances of a service. The zero value selects all, sorted by node.
type ServiceOptions struct {
	// Serving selects only instances that should get traffic.
	Serving bool
	// Tags are patterns of values by key; an instance needs all of them.
	Tags map[string]string
	// For sorts by preference for a key. A key has the same first instance on every node, as long as that one serves.
	For string
	// Prefer names a tag such as "zone". While an instance that shares the agent's value of it is serving, instances
	// with other values are left out.
	Prefer string
}

// Services returns all services with their counts, sorted by name.
func (c *Client) Services(ctx context.Context) (*ServicesAnswer, error) {
	return fetch[ServicesAnswer](ctx, c, c.timeout, http.MethodGet, "/v1/services", nil, nil)
}

// Service returns the instances of one service. If it is unknown, the error matches ErrNoSuchService.
func (c *Client) Service(ctx context.Context, name string, opts ServiceOptions) (*ServiceAnswer, error) {
	q := Filter{Tags: opts.Tags}.query()
	if opts.Serving {
		q.Set("serving", "true")
	}
	if opts.For != "" {
		q.Set("for", opts.For)
	}
	if opts.Prefer != "" {
		q.Set("prefer", opts.Prefer)
	}
	return fetch[ServiceAnswer](ctx, c, c.timeout, http.MethodGet, "/v1/services/"+pathSegment(name), q, nil)
}

// Checks returns the last run of each health check on the agent's host, with its output. It needs the admin role.
func (c *Client) Checks(ctx context.Context) (*CheckResults, error) {
	return fetch[CheckResults](ctx, c, c.timeout, http.MethodGet, "/v1/checks", nil, nil)
}
