// Package httpapi is a node's HTTP API: the agent's [Server], the JSON types of requests and responses, and the
// [Client] that the CLI, the simulator and embedders use.
//
// The API is versioned by its path (/v1). Within a version, fields are added but never removed or redefined, so clients
// must ignore unknown fields. The server rejects unknown fields in a request, so that a misspelled field is not
// silently skipped. docs/reference/api.md has concepts and examples, and docs/reference/openapi.yaml lists every route
// and field.
//
// Times are RFC 3339 with nanoseconds, in UTC. Fields that end in _ms are milliseconds, possibly with a fraction.
// Errors are application/problem+json (RFC 9457) with an additional field, hint, that says what to do next.
package httpapi
