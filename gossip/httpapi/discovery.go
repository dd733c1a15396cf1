package httpapi

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
	"heartbeat/membership"
)

// TargetGroup is a target in the format of Prometheus's http_sd_configs.
type TargetGroup struct {
	// Targets are host:port, here always one.
	Targets []string `json:"targets"`
	// Labels begin with __meta_heartbeat_. Use relabeling to keep the ones that you need.
	Labels map[string]string `json:"labels"`
}

// getDiscovery lists members, or the instances of a service. Failed ones stay listed, or no alert about them would
// fire. When the node cannot know the list it returns an error, which makes Prometheus keep its targets.
func (s *Server) getDiscovery(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	for _, name := range []string{"port", "service"} {
		if len(q[name]) > 1 {
			return badRequest(name+" is given more than once", "use one entry in http_sd_configs for each")
		}
	}
	var port int
	var err error
	if q.Has("port") || !q.Has("service") {
		if port, err = usertext.Int(q.Get("port")); err != nil || port < 1 || port > 65535 {
			return badRequest(fmt.Sprintf("port %.32q is not a number from 1 to 65535", q.Get("port")),
				"give the port to scrape, such as port=9100, or a service, such as service=web")
		}
	}
	discover := s.discoverMembers
	if q.Has("service") {
		discover = s.discoverService
	}
	if ready, reason := s.cfg.Ready(); !ready {
		return targetsUnknown(reason)
	}
	targets, err := discover(q, port)
	if err == nil {
		WriteJSON(w, targets)
	}
	return err
}

func targetsUnknown(reason string) error {
	return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node does not know its cluster yet: "+reason,
		"try again; Prometheus keeps its current targets meanwhile")
}

func (s *Server) discoverMembers(q url.Values, port int) ([]TargetGroup, error) {
	filter, err := readFilter(q)
	if err != nil {
		return nil, err
	}
	targets := []TargetGroup{}
	for m := range s.cfg.Node.View().All() {
		if (m.State != membership.Left || q.Has("state")) && m.Addr.IsValid() && filter.match(m) {
			targets = append(targets, target(m.Addr.Addr().Unmap().String(), port, m.Name, m.State.String(), m.Tags))
		}
	}
	return targets, nil
}

// discoverService lists instances at the given port, or at their own if it is 0.
func (s *Server) discoverService(q url.Values, port int) ([]TargetGroup, error) {
	match, err := s.readInstanceFilter(q)
	if err != nil {
		return nil, err
	}
	services := s.cfg.Node.Services()
	if services.Incomplete() {
		return nil, targetsUnknown("it is still fetching the services")
	}
	instances := services.Of(q.Get("service"))
	if len(instances) == 0 {
		return nil, noSuchService(q.Get("service"))
	}
	targets := []TargetGroup{}
	for _, i := range instances {
		if port != 0 {
			i.Port = uint16(port)
		}
		if i.Port != 0 && (i.Addr.IsValid() || i.Host != "") && match(i) {
			t := target(cmp.Or(i.Host, i.Addr.String()), int(i.Port), i.Node, i.State.String(), i.Tags)
			t.Labels["__meta_heartbeat_service"] = i.Name
			t.Labels["__meta_heartbeat_service_id"] = i.ID
			t.Labels["__meta_heartbeat_service_protocol"] = cmp.Or(i.Protocol, "tcp")
			targets = append(targets, t)
		}
	}
	return targets, nil
}

// readInstanceFilter applies name to an instance's node, tag to the instance, and state to either.
func (s *Server) readInstanceFilter(q url.Values) (match func(gossip.Instance) bool, err error) {
	var states []gossip.ServiceState
	rest := url.Values{"name": q["name"], "tag": q["tag"]}
	for _, list := range q["state"] {
		for name := range strings.SplitSeq(strings.ToLower(strings.ReplaceAll(list, " ", "")), ",") {
			var state gossip.ServiceState
			if state.UnmarshalText([]byte(name)) == nil {
				states = append(states, state)
			} else if _, err := membership.ParseState(name); err == nil {
				rest.Add("state", name)
			} else {
				return nil, badRequest(fmt.Sprintf("unknown state %.32q", name),
					"use starting, passing, warning, failing, draining, lost or unwatched; or alive, suspect, failed or left")
			}
		}
	}
	filter, err := readFilter(rest)
	view := s.cfg.Node.View()
	return func(i gossip.Instance) bool {
		node, _ := view.Member(i.Node)
		node.Name, node.Tags = i.Node, i.Tags
		return filter.match(node) && (states == nil || slices.Contains(states, i.State))
	}, err
}

// target resolves colliding labels in favor of the tag whose key needs no change, or else the first in sort order.
func target(host string, port int, node, state string, tags map[string]string) TargetGroup {
	const prefix = "__meta_heartbeat_tag_"
	labels := map[string]string{"__meta_heartbeat_node": node, "__meta_heartbeat_state": state}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		name := notLabel().ReplaceAllString(key, "_")
		if _, taken := labels[prefix+name]; !taken || name == key {
			labels[prefix+name] = tags[key]
		}
		if tags[key] == "" { // Prometheus treats an empty label as absent
			labels["__meta_heartbeat_tagpresent_"+name] = "true"
		}
	}
	return TargetGroup{Targets: []string{net.JoinHostPort(host, strconv.Itoa(port))}, Labels: labels}
}

// notLabel matches what the names of Prometheus's labels cannot have.
var notLabel = usertext.Pattern(`[^a-zA-Z0-9_]`)
