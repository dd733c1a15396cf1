package consul

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Consul's bounds for a blocking query.
const (
	defaultWait = 5 * time.Minute
	maxWait     = 10 * time.Minute
)

// query is everything that a response depends on, apart from the cluster.
type query struct {
	route                string
	service, node, state string // from the path; service is in lower case
	tags                 []string
	nodeMeta             []string // KEY:VALUE
	passing              bool
	render               func(snapshot, *query) any // nil: a read of the KV store, which is empty
}

type queryKey [sha256.Size]byte

func (q *query) key() queryKey {
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %q %t",
		q.route, q.service, q.node, q.state, q.tags, q.nodeMeta, q.passing))
}

// checkScope refuses the parameters that would make a response wrong if they were ignored. Others, such as stale,
// cached, consistent and near, are accepted and have no effect.
func (a *API) checkScope(r *http.Request) error {
	params, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return failure(http.StatusBadRequest, "the query string is not URL-encoded")
	}
	if dc := cmp.Or(params.Get("dc"), params.Get("datacenter")); dc != "" && !strings.EqualFold(dc, a.cfg.Datacenter) {
		return failure(http.StatusBadRequest, "No path to datacenter %.64q: heartbeat serves only %q (consul.datacenter)",
			dc, a.cfg.Datacenter)
	}
	if params.Get("filter") != "" {
		return failure(http.StatusBadRequest, "heartbeat does not support filter; use tag, node-meta and passing")
	}
	for _, name := range []string{"ns", "partition", "peer", "sameness-group"} {
		if value := params.Get(name); value != "" && (value != "default" || name != "ns" && name != "partition") {
			return failure(http.StatusBadRequest, "heartbeat does not support the %s parameter; omit it", name)
		}
	}
	return nil
}

// readQuery also returns the client's index, which is 0 if it has none, and how long it wants to wait.
func readQuery(r *http.Request) (q *query, index uint64, wait time.Duration, err error) {
	params := r.URL.Query()
	q = &query{
		route: r.Pattern, service: strings.ToLower(r.PathValue("service")), node: r.PathValue("node"),
		state: r.PathValue("state"), nodeMeta: params["node-meta"],
		tags: slices.DeleteFunc(params["tag"], func(tag string) bool { return tag == "" }),
	}
	invalid := func(name, want string) error {
		return failure(http.StatusBadRequest, "%s=%.40q is not %s", name, params.Get(name), want)
	}
	if !slices.Contains([]string{"", "any", passing, warning, critical}, q.state) {
		return nil, 0, 0, failure(http.StatusBadRequest, "the state must be any, passing, warning or critical")
	}
	if params.Has("passing") {
		if q.passing, err = strconv.ParseBool(cmp.Or(params.Get("passing"), "true")); err != nil {
			return nil, 0, 0, invalid("passing", "true or false")
		}
	}
	if index, err = strconv.ParseUint(cmp.Or(params.Get("index"), "0"), 10, 64); err != nil {
		return nil, 0, 0, invalid("index", "the X-Consul-Index of an earlier response")
	}
	if wait, err = time.ParseDuration(cmp.Or(params.Get("wait"), "0")); err != nil || wait < 0 {
		return nil, 0, 0, invalid("wait", "a duration such as 30s")
	}
	return q, index, min(cmp.Or(wait, defaultWait), maxWait), nil
}

func (q *query) matchesNode(n node) bool {
	for _, pair := range q.nodeMeta {
		key, want, _ := strings.Cut(pair, ":")
		if value, ok := n.Meta[key]; !ok || value != want {
			return false
		}
	}
	return true
}

func (q *query) matchesTags(tags []string) bool {
	for _, want := range q.tags {
		if !slices.ContainsFunc(tags, func(tag string) bool { return strings.EqualFold(tag, want) }) {
			return false
		}
	}
	return true
}
