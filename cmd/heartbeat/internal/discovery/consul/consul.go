// Package consul serves the discovery part of Consul's HTTP API, and converts Consul's service definitions.
//
// It has no service state. A read renders the node's current snapshot, and a write calls the agent's own services,
// which save the change before they return. Consul fields that heartbeat lacks are stored in tags (tags.go). Roles,
// limits and the audit log are those of httpapi. The package records only when each response last changed (index.go).
package consul

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// Config is what an API is made of.
type Config struct {
	Node       *gossip.Node
	Own        *services.Services
	Server     *httpapi.Server
	Datacenter string
	// Ready reports whether the node knows its whole cluster. Until it first does, a response could omit instances.
	Ready func() bool
}

// API is made by New and serves once.
type API struct {
	cfg      Config
	wasReady atomic.Bool
	indexes  indexes
	resolve  func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// New returns an API that does not serve yet.
func New(cfg Config) *API { return &API{cfg: cfg, resolve: net.DefaultResolver.LookupNetIP} }

// Routes lists the routes that work.
func (a *API) Routes() []httpapi.AdapterRoute {
	type handler = func(http.ResponseWriter, *http.Request) error
	route := func(method, path string, role httpapi.Role, audited bool, handle handler) httpapi.AdapterRoute {
		checked := func(w http.ResponseWriter, r *http.Request) error {
			err := a.checkScope(r)
			if err == nil {
				err = handle(w, r)
			}
			if err == nil && method == http.MethodPut {
				w.WriteHeader(http.StatusOK) // the audit log and the metrics see only an explicit status
			}
			return err
		}
		rt := httpapi.Route{Method: method, Path: "/v1/" + path, Handle: checked}
		return httpapi.AdapterRoute{Route: rt, Role: role, Audited: audited}
	}
	get := func(path string, handle handler) httpapi.AdapterRoute {
		return route(http.MethodGet, path, httpapi.RoleRead, false, handle)
	}
	change := func(path string, handle handler) httpapi.AdapterRoute {
		return route(http.MethodPut, "agent/"+path, httpapi.RoleApp, true, handle)
	}
	ttl := func(path string, handle handler) httpapi.AdapterRoute { // as frequent as beats, so not audited either
		return route(http.MethodPut, "agent/check/"+path+"/{id...}", httpapi.RoleApp, false, handle)
	}
	return []httpapi.AdapterRoute{
		get("agent/self", a.agentSelf),
		get("agent/services", a.agentServices),
		get("agent/checks", a.agentChecks),
		get("status/leader", a.statusLeader),
		get("catalog/datacenters", a.datacenters),
		get("catalog/nodes", a.blocking(catalogNodes)),
		get("catalog/node/{node}", a.blocking(catalogNode)),
		get("catalog/services", a.blocking(catalogServices)),
		get("catalog/service/{service}", a.blocking(catalogService)),
		get("health/service/{service}", a.blocking(healthService)),
		get("health/checks/{service}", a.blocking(healthChecks)),
		get("health/state/{state}", a.blocking(healthChecks)),
		get("kv/{key...}", a.blocking(nil)),
		change("service/register", a.register),
		change("service/deregister/{id}", a.deregister),
		change("service/maintenance/{id}", a.maintenance),
		change("service/deregister/{id}/{rest...}", a.deregister),
		change("service/maintenance/{id}/{rest...}", a.maintenance),
		change("check/register", a.registerCheck),
		change("check/deregister/{id...}", a.deregisterCheck),
		ttl("pass", a.setCheck(passing)),
		ttl("warn", a.setCheck(warning)),
		ttl("fail", a.setCheck(critical)),
		ttl("update", a.updateCheck),
	}
}

// Serve serves on the listener until ctx ends.
func (a *API) Serve(ctx context.Context, ln net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	var follower sync.WaitGroup
	defer follower.Wait()
	defer cancel()
	events := a.cfg.Node.Watch(0) // before the first query, which must not miss a change
	follower.Go(func() { a.follow(ctx, events) })
	return a.cfg.Server.ServeAdapter(ctx, ln, httpapi.Adapter{
		Routes: a.Routes(), Token: token, WriteError: writeError,
		UnauthorizedStatus: http.StatusForbidden, // to Consul's clients, 401 means that ACLs are disabled
	})
}

// ready returns an error until the node has first been synchronized. Clients keep their last list after a 500.
func (a *API) ready() error {
	if !a.wasReady.Load() && !a.cfg.Ready() {
		return failure(http.StatusInternalServerError, "this agent has not synchronized with its cluster yet; try again")
	}
	a.wasReady.Store(true)
	return nil
}

// token ignores Basic credentials, as Consul does. Some clients send empty ones.
func token(r *http.Request) string {
	if token := r.Header.Get("X-Consul-Token"); token != "" {
		return token
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return token
	}
	return r.URL.Query().Get("token")
}

func failure(status int, format string, args ...any) error {
	return httpapi.NewProblem(status, "", "", fmt.Sprintf(format, args...), "")
}

// unsupported names features by the first segment of their paths.
var unsupported = map[string]string{
	"kv": "writes to the KV store", "txn": "transactions", "session": "sessions and locks", "acl": "Consul's ACLs",
	"connect": "Connect", "query": "prepared queries",
}

// writeError writes plain text, as Consul does.
func writeError(w http.ResponseWriter, r *http.Request, p httpapi.Problem) {
	path := strings.TrimPrefix(r.URL.Path, "/v1/")
	section, _, _ := strings.Cut(path, "/")
	if strings.Contains(path, "/connect/") {
		section = "connect"
	}
	feature := unsupported[section]
	switch {
	case p.Type == httpapi.ProblemNoSuchRoute, p.Type == httpapi.ProblemMethod && feature != "":
		feature = cmp.Or(feature, "this route")
		// Not 404, which clients take for an empty result.
		p.Status, p.Detail, p.Hint = http.StatusNotImplemented, "heartbeat does not support "+feature, "see docs/features/consul.md"
	case p.Type == httpapi.ProblemUnauthorised:
		p.Detail = "Permission denied: " + p.Detail
	}
	if p.Hint != "" {
		p.Detail += "; " + p.Hint
	}
	http.Error(w, p.Detail, p.Status)
}
