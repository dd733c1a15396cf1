package httpapi

import (
	"context"
	"net/http"
)

// ServiceOptions select and sort the instances of a service; the zero value is all of
// them by node.
type ServiceOptions struct {
	// Serving lets only those through that are to get traffic.
	Serving bool
	// Tags are patterns of values by key; an instance needs all of them.
	Tags map[string]string
	// For sorts by a key: the first instance is the same for equal keys, at whichever
	// node one asks, as long as it serves.
	For string
	// Prefer names a tag such as "zone". While an instance that shares the agent's value of it is serving, instances
	// with other values are left out.
	Prefer string
}

// Services returns all services with their counts, sorted by name.
func (c *Client) Services(ctx context.Context) (*ServicesAnswer, error) {
	var out ServicesAnswer
	return answer(&out, c.call(ctx, c.timeout, http.MethodGet, "/v1/services", nil, nil, &out))
}

// Service returns the instances of one service; an unknown one is an error that is
// ErrNoSuchService.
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
	var out ServiceAnswer
	return answer(&out, c.call(ctx, c.timeout, http.MethodGet, "/v1/services/"+pathSegment(name), q, nil, &out))
}
