//go:build unix

package leadrun

import (
	"errors"
	"slices"

	"heartbeat/gossip/httpapi"
)

// healthyRival returns another candidate whose instance of the service is healthy, or "". A healthy host that is not a
// candidate does not count: giving way to it would leave the lead without a leader.
func (r *run) healthyRival() (string, error) {
	instances, err := r.instances()
	if err != nil {
		return "", err
	}
	healthy := healthyNodes(instances, r.Service, r.Node)
	if len(healthy) == 0 {
		return "", nil
	}
	all, err := r.Agent.Leads(r.calls)
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(all.Voters, func(v httpapi.Voter) bool { return v.Leads }) {
		return "", errors.New("no majority of the voters responds")
	}
	for _, lead := range all.Leads {
		for _, node := range healthy {
			waits := slices.Contains(lead.Waiting, node) && (len(lead.Eligible) == 0 || slices.Contains(lead.Eligible, node))
			if lead.Name == r.Name && (lead.Holder == node || waits) {
				return node, nil
			}
		}
	}
	return "", nil
}

// instances returns all instances of the required service, which may be given by the ID of this node's instance.
func (r *run) instances() ([]httpapi.ServiceInstance, error) {
	found, err := r.Agent.Service(r.calls, r.Service, httpapi.ServiceOptions{})
	if err == nil {
		return found.Instances, nil
	}
	refusal, _ := errors.AsType[*httpapi.APIError](err)
	joining := refusal != nil && refusal.Type == httpapi.ProblemUnavailable
	if !joining && !errors.Is(err, httpapi.ErrNoSuchService) {
		return nil, err
	}
	all, listErr := r.Agent.Services(r.calls)
	if listErr != nil {
		return nil, listErr
	}
	own := func(i httpapi.ServiceInstance) bool { return i.Node == r.Node && i.ID == r.Service }
	for _, s := range all.Services {
		if !slices.Contains(s.On, r.Node) && !slices.ContainsFunc(s.NotServing, own) {
			continue
		}
		found, err := r.Agent.Service(r.calls, s.Name, httpapi.ServiceOptions{})
		if err == nil && slices.ContainsFunc(found.Instances, own) {
			return found.Instances, nil
		}
	}
	return nil, err
}

// healthyNodes lists the other nodes with a healthy instance. If a node has an instance with the ID, only that counts.
func healthyNodes(instances []httpapi.ServiceInstance, id, self string) (nodes []string) {
	hasID := map[string]bool{}
	for _, i := range instances {
		hasID[i.Node] = hasID[i.Node] || i.ID == id
	}
	for _, i := range instances {
		if i.Node != self && i.Serving && !i.FailOpen && (i.ID == id || !hasID[i.Node]) {
			nodes = append(nodes, i.Node)
		}
	}
	return nodes
}
