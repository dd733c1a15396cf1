package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"

	"heartbeat/gossip/usertext"
	"heartbeat/membership"
)

// TargetGroup is one target as Prometheus's http_sd_configs read them.
type TargetGroup struct {
	// Targets are host:port, here always one.
	Targets []string `json:"targets"`
	// Labels begin with __meta_heartbeat_: relabelling keeps what is wanted.
	Labels map[string]string `json:"labels"`
}

// getDiscovery lists members at a port, or the instances of a service. Those that have failed stay in, with their state as a label: else no alert about them would
// ever fire. Before the node is part of its cluster there is no answer, nor about a service that nobody tells of, for Prometheus keeps the list that it has then.
func (s *Server) getDiscovery(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	filter, err := readFilter(q)
	if err != nil {
		return err
	}
	if ready, reason := s.cfg.Ready(); !ready {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node does not know its cluster yet: "+reason, "whoever has asked before keeps the list that he has")
	}
	if q.Has("service") {
		return s.discoverService(w, q.Get("service"), filter)
	}
	port, err := usertext.Int(q.Get("port"))
	if err != nil || port < 1 || port > 65535 {
		return badRequest(fmt.Sprintf("port %.32q is none", q.Get("port")), "give the port at which each member is to be asked, such as port=9100, or a service in its place")
	}
	targets := []TargetGroup{}
	for m := range s.cfg.Node.View().All() {
		if m.State != membership.Left && m.Addr.IsValid() && filter.match(m) {
			targets = append(targets, target(m.Addr.Addr().Unmap().String(), port, m.Name, m.State.String(), m.Tags))
		}
	}
	WriteJSON(w, targets)
	return nil
}

func (s *Server) discoverService(w http.ResponseWriter, name string, filter memberFilter) error {
	services, err := s.services()
	if err != nil {
		return err
	}
	instances := services.Of(name)
	if len(instances) == 0 {
		return noSuchService(name)
	}
	targets := []TargetGroup{}
	for _, i := range instances {
		if i.Port != 0 && i.Addr.IsValid() && filter.matchTags(i.Tags) {
			t := target(i.Addr.String(), int(i.Port), i.Node, i.State.String(), i.Tags)
			t.Labels["__meta_heartbeat_service"] = name
			targets = append(targets, t)
		}
	}
	WriteJSON(w, targets)
	return nil
}

func target(host string, port int, node, state string, tags map[string]string) TargetGroup {
	labels := map[string]string{"__meta_heartbeat_node": node, "__meta_heartbeat_state": state}
	for k, v := range tags {
		labels["__meta_heartbeat_tag_"+notLabel.ReplaceAllString(k, "_")] = v
	}
	return TargetGroup{Targets: []string{net.JoinHostPort(host, strconv.Itoa(port))}, Labels: labels}
}

// notLabel matches what the names of Prometheus's labels cannot have.
var notLabel = regexp.MustCompile(`[^a-zA-Z0-9_]`)
