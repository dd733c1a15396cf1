package scenario

import (
	"maps"
	"slices"
)

// maxServices bounds the services of a cluster.
const maxServices = 8

func (v *validator) services() {
	services := v.s.Cluster.Services
	if len(services) > maxServices {
		v.report("cluster.services", "has %d services: the limit is %d", len(services), maxServices)
	}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		path := join("cluster.services", name)
		if !validName().MatchString(name) {
			v.report(path, "%q is not a valid name: use at most 64 lowercase letters, digits and dashes", name)
		}
		v.named(path, services[name])
	}
}

// service reports a service that the cluster does not have.
func (v *validator) service(path, name string) bool {
	if _, known := v.s.Cluster.Services[name]; known {
		return true
	}
	v.report(path, "unknown service %q: define it in cluster.services", name)
	return false
}

func (v *validator) unwell(path string, u *Unwell) {
	v.targets(join(path, "nodes"), u.Nodes)
	if !v.service(join(path, "service"), u.Service) || u.Nodes.BySeed() || u.Nodes.Pick == PickAll {
		return
	}
	have := v.s.Cluster.Services[u.Service].fixed(v.n)
	for _, node := range u.Nodes.fixed(v.n) {
		if !slices.Contains(have, node) {
			v.report(join(path, "nodes"), "%s has no instance of %s", NodeName(node), u.Service)
		}
	}
}

func (v *validator) routing(path string, r *Routing) {
	v.service(join(path, "service"), r.Service)
	if r.P99 == 0 && r.Max == 0 {
		v.report(path, "sets no limit: specify p99 or max")
	}
}
