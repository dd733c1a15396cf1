package consul

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// The states of a check.
const (
	passing  = "passing"
	warning  = "warning"
	critical = "critical"
)

// The field names of these types are Consul's.
type (
	node struct {
		ID, Node, Address, Datacenter string
		TaggedAddresses, Meta         map[string]string
	}
	service struct {
		ID, Service, Address, Datacenter string
		Port                             uint16
		Tags                             []string
		Meta                             map[string]string
		Weights                          weights
		EnableTagOverride                bool
		TaggedAddresses                  map[string]taggedAddress `json:",omitempty"`
	}
	weights     struct{ Passing, Warning int }
	healthCheck struct {
		Node, CheckID, Name, Status, Notes, Output, ServiceID, ServiceName string
		ServiceTags                                                        []string
		Type                                                               string
	}
	instance struct {
		Node    node
		Service service
		Checks  [1]healthCheck
	}
)

// snapshot is the cluster at one moment.
type snapshot struct {
	services   *gossip.Services
	view       *membership.View
	datacenter string
}

// toNode derives the ID from the name, so that it is the same on all agents and across restarts.
func toNode(m membership.Member, datacenter string) node {
	id, address := sha256.Sum256([]byte(m.Name)), m.Addr.Addr().Unmap().String()
	if m.Tags == nil {
		m.Tags = map[string]string{}
	}
	return node{
		ID:   fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16]),
		Node: m.Name, Address: address, Datacenter: datacenter, Meta: m.Tags,
		TaggedAddresses: map[string]string{"lan": address, "wan": address},
	}
}

func toService(s gossip.Service, datacenter string) service {
	out := service{ID: s.ID, Service: s.Name, Address: s.Host, Port: s.Port, Datacenter: datacenter}
	if s.Addr.IsValid() {
		out.Address = s.Addr.String()
	}
	out.Tags, out.Meta = splitTags(s.Tags)
	out.Weights, out.TaggedAddresses = weights{int(s.Weight), warningWeight(s)}, taggedAddresses(s)
	return out
}

// toCheck says whether the instance gets traffic. There is no serfHealth check: a critical one would make clients drop
// instances that still serve while their agent is down.
func toCheck(i gossip.Instance, tags []string) healthCheck {
	c := healthCheck{
		Node: i.Node, CheckID: checkID(i.Service), Name: defaultCheckName(i.Name), Status: critical, Type: i.CheckType,
		Output: i.State.String(), ServiceID: i.ID, ServiceName: i.Name, ServiceTags: tags,
	}
	if i.Reason != "" {
		c.Output += ": " + i.Reason
	}
	switch {
	case i.State == gossip.ServiceDraining:
		c.maintenance(i.Reason)
	case i.FailOpen:
		c.Status, c.Output = passing, "gets traffic because no instance is healthy (fail-open); "+c.Output
	case i.Serving && i.State == gossip.ServiceWarning:
		c.Status = warning
	case i.Serving:
		c.Status = passing
	case i.ZeroWeight:
		c.Output = "its weight is 0; " + c.Output
	}
	return c
}

func defaultCheckName(service string) string { return "Service '" + service + "' check" }

// maintenance sets the ID and the name by which clients recognize it.
func (c *healthCheck) maintenance(reason string) {
	c.CheckID, c.Name, c.Type = "_service_maintenance:"+c.ServiceID, "Service Maintenance Mode", "maintenance"
	c.Status, c.Notes = critical, reason
}

// signal is a response that clients also use to learn that an instance was registered again, and then read the details
// elsewhere. Its index moves when those change, although the body does not show them.
type signal struct {
	body    any
	details []any
}

func (s *signal) cover(i instance) {
	s.details = append(s.details, i.Node.Node, i.Node.Address, i.Service)
}

// instances returns those that match the query, sorted by service, node and ID.
func (s snapshot) instances(q *query) []instance {
	found, nodes := []instance{}, map[string]node{}
	for name := range s.services.Names() {
		if q.service != "" && !strings.EqualFold(name, q.service) {
			continue
		}
		for _, i := range s.services.Of(name) {
			if q.node != "" && !strings.EqualFold(i.Node, q.node) {
				continue
			}
			n, known := nodes[i.Node]
			if !known {
				m, ok := s.view.Member(i.Node)
				if !ok {
					continue // it was forgotten just now
				}
				n = toNode(m, s.datacenter)
				nodes[i.Node] = n
			}
			svc := toService(i.Service, s.datacenter)
			if q.matchesNode(n) && q.matchesTags(svc.Tags) {
				found = append(found, instance{n, svc, [1]healthCheck{toCheck(i, svc.Tags)}})
			}
		}
	}
	return found
}

// nodes omits members that have left, unless instances of theirs are still listed.
func (s snapshot) nodes(q *query) []node {
	hasInstances := map[string]bool{}
	if s.view.Count(membership.Left) > 0 {
		for _, instances := range s.services.All() {
			for _, i := range instances {
				hasInstances[i.Node] = true
			}
		}
	}
	found := []node{}
	for m := range s.view.All() {
		if q.node != "" && !strings.EqualFold(m.Name, q.node) || m.State == membership.Left && !hasInstances[m.Name] {
			continue
		}
		if n := toNode(m, s.datacenter); q.matchesNode(n) {
			found = append(found, n)
		}
	}
	return found
}

func catalogNodes(s snapshot, q *query) any { return s.nodes(q) }

func catalogNode(s snapshot, q *query) any {
	nodes := s.nodes(q)
	if len(nodes) == 0 {
		return nil
	}
	n := nodes[max(0, slices.IndexFunc(nodes, func(n node) bool { return n.Node == q.node }))]
	byID := map[string]service{}
	for _, i := range s.instances(q) {
		if i.Node.Node == n.Node {
			byID[i.Service.ID] = i.Service
		}
	}
	return map[string]any{"Node": n, "Services": byID}
}

func catalogServices(s snapshot, q *query) any {
	tags := map[string][]string{}
	out := signal{body: tags}
	for _, i := range s.instances(q) {
		out.cover(i)
		tags[i.Service.Service] = append(tags[i.Service.Service], i.Service.Tags...)
	}
	for name, all := range tags {
		slices.Sort(all)
		tags[name] = append([]string{}, slices.Compact(all)...)
	}
	return out
}

func catalogService(s snapshot, q *query) any {
	type row struct {
		ID, Node, Address, Datacenter          string
		TaggedAddresses, NodeMeta, ServiceMeta map[string]string
		ServiceID, ServiceName, ServiceAddress string
		ServicePort                            uint16
		ServiceTags                            []string
		ServiceWeights                         weights
		ServiceEnableTagOverride               bool
		ServiceTaggedAddresses                 map[string]taggedAddress `json:",omitempty"`
	}
	rows := []row{}
	for _, i := range s.instances(q) {
		n, svc := i.Node, i.Service
		rows = append(rows, row{
			ID: n.ID, Node: n.Node, Address: n.Address, Datacenter: n.Datacenter, TaggedAddresses: n.TaggedAddresses,
			NodeMeta: n.Meta, ServiceID: svc.ID, ServiceName: svc.Service, ServiceAddress: svc.Address,
			ServicePort: svc.Port, ServiceTags: svc.Tags, ServiceMeta: svc.Meta, ServiceWeights: svc.Weights,
			ServiceTaggedAddresses: svc.TaggedAddresses,
		})
	}
	return rows
}

func healthService(s snapshot, q *query) any {
	return slices.DeleteFunc(s.instances(q), func(i instance) bool { return q.passing && i.Checks[0].Status != passing })
}

func healthChecks(s snapshot, q *query) any {
	var out signal
	checks, state := []healthCheck{}, cmp.Or(q.state, "any")
	for _, i := range s.instances(q) {
		if state == "any" || state == i.Checks[0].Status {
			checks = append(checks, i.Checks[0])
			out.cover(i)
		}
	}
	out.body = checks
	return out
}

func (a *API) agentSelf(w http.ResponseWriter, _ *http.Request) error {
	self := a.cfg.Node.Self()
	n := toNode(self, a.cfg.Datacenter)
	httpapi.WriteJSON(w, map[string]any{
		"Config": map[string]any{"Datacenter": n.Datacenter, "NodeName": n.Node, "NodeID": n.ID, "Server": false},
		"Member": map[string]any{"Name": n.Node, "Addr": n.Address, "Port": self.Addr.Port(), "Tags": n.Meta, "Status": 1},
		"Meta":   n.Meta,
	})
	return nil
}

// agentServices reads the agent's own definitions, so it includes every registration that was acknowledged.
func (a *API) agentServices(w http.ResponseWriter, _ *http.Request) error {
	byID := map[string]service{}
	for _, own := range a.cfg.Own.Instances() {
		byID[own.ID] = toService(own.Service, a.cfg.Datacenter)
	}
	httpapi.WriteJSON(w, byID)
	return nil
}

// statusLeader names this agent. There are no servers, and clients only ask whether the catalog can be read.
func (a *API) statusLeader(w http.ResponseWriter, _ *http.Request) error {
	err := a.ready()
	if err == nil {
		httpapi.WriteJSON(w, a.cfg.Node.Self().Addr)
	}
	return err
}

func (a *API) datacenters(w http.ResponseWriter, _ *http.Request) error {
	httpapi.WriteJSON(w, []string{a.cfg.Datacenter})
	return nil
}
