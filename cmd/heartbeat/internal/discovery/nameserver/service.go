package nameserver

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"heartbeat/gossip"
)

const (
	priorityPreferred = 1
	priorityOther     = 2
	weightUnit        = 256 // HAProxy divides SRV weights by this
)

func (a *answer) service(labels []string) (exists bool) {
	instances, exists := a.zone.selectInstances(labels)
	if len(instances) == 0 {
		return exists
	}
	switch a.q.Qtype {
	case dns.TypeA, dns.TypeAAAA, dns.TypeCNAME:
		if slices.ContainsFunc(instances, func(i gossip.Instance) bool { return i.Serving && i.Host == "" }) {
			a.addServing(instances)
		} else if !strings.HasPrefix(labels[0], "_") { // a cached CNAME would hide the SRV records of that name
			a.addAlias(instances)
		}
	case dns.TypeSRV:
		a.addTargets(instances)
	case dns.TypeTXT:
		a.addSummary(instances)
	}
	return true
}

// selectInstances interprets NAME, TAG.NAME, _NAME._PROTOCOL and _NAME._TAG. Service names never begin with "_".
func (z *zone) selectInstances(labels []string) (found []gossip.Instance, hasChildren bool) {
	name, tag, protocol := labels[len(labels)-1], strings.Join(labels[:len(labels)-1], "."), ""
	if selector, ok := strings.CutPrefix(name, "_"); ok {
		if tag = selector; name == "_tcp" || name == "_udp" {
			protocol, tag = selector, ""
		}
		if len(labels) == 1 {
			return nil, protocol != "" || z.instances().tags[tag]
		}
		if name, ok = strings.CutPrefix(labels[0], "_"); !ok || len(labels) > 2 || selector == "" {
			return nil, false
		}
	}
	for _, i := range z.instancesOf(name) {
		match := tag == ""
		for _, other := range tagNames(i) {
			match, hasChildren = match || other == tag, hasChildren || tag != "" && strings.HasSuffix(other, "."+tag)
		}
		if match && (protocol == "" || protocol == cmp.Or(i.Protocol, "tcp")) {
			found = append(found, i)
		}
	}
	return found, hasChildren
}

// instancesOf merges services whose names differ only in case, since DNS cannot tell them apart (RFC 4343).
func (z *zone) instancesOf(name string) (found []gossip.Instance) {
	for other := range z.services.Names() {
		if strings.EqualFold(other, name) {
			found = append(found, z.services.Of(other)...)
		}
	}
	return found
}

// tagNames returns the TAGs that select an instance. The key of a tag with a value is not one of them, or
// "primary.db" would select an instance with primary=false.
func tagNames(i gossip.Instance) (names []string) {
	for key, value := range i.Tags {
		if strings.HasPrefix(key, "consul.") && value != "" { // a field of a registration, such as the check ID "http"
			names = append(names, strings.ToLower(value+"."+key))
		} else if key, value = strings.ToLower(key), strings.ToLower(value); value == "" {
			names = append(names, key)
		} else {
			names = append(names, value, value+"."+key)
		}
	}
	return names
}

// preferred returns a test for the instances in the client's locality. If none of them is serving, all serving
// instances pass.
func (a *answer) preferred(instances []gossip.Instance) func(gossip.Instance) bool {
	local := func(i gossip.Instance) bool {
		return i.Serving && i.Zone(a.zone.cfg.PreferTag, a.zone.members.Member) == a.locality
	}
	switch {
	case a.locality == "":
		return func(gossip.Instance) bool { return true }
	case slices.ContainsFunc(instances, local):
		return local
	}
	return func(i gossip.Instance) bool { return i.Serving }
}

func (a *answer) addServing(instances []gossip.Instance) {
	instances = slices.DeleteFunc(instances, func(i gossip.Instance) bool { return !i.Serving || !a.wants(i.Addr) })
	preferred, added := a.preferred(instances), map[netip.Addr]bool{}
	for _, i := range instances {
		if addr := i.Addr.Unmap().WithZone(""); preferred(i) && !added[addr] {
			added[addr] = true
			a.addAddress(addr)
		}
	}
}

// addAlias answers for instances that have host names. A name can have only one CNAME, so each query draws one.
func (a *answer) addAlias(instances []gossip.Instance) {
	preferred := a.preferred(instances)
	instances = slices.DeleteFunc(instances, func(i gossip.Instance) bool { return !i.Serving || !preferred(i) })
	if len(instances) > 0 {
		target := dns.CanonicalName(instances[rand.N(len(instances))].Host)
		a.Answer = []dns.RR{&dns.CNAME{Hdr: a.header(a.q.Name, dns.TypeCNAME), Target: target}}
		a.volatile = len(instances) > 1
	}
}

// addTargets includes draining instances with weight 0, so that load balancers finish the requests they have begun.
func (a *answer) addTargets(instances []gossip.Instance) {
	instances = slices.DeleteFunc(instances, func(i gossip.Instance) bool {
		return i.Port == 0 || !i.Addr.IsValid() && i.Host == "" || !i.Serving && i.State != gossip.ServiceDraining
	})
	preferred, added := a.preferred(instances), map[string]*dns.SRV{}
	for _, i := range instances {
		target := dns.CanonicalName(i.Host)
		if i.Host == "" {
			target = a.zone.hostName(i.Node, i.Addr)
			a.Extra = append(a.Extra, a.addressRecord(target, i.Addr)) // encode keeps one per target
		}
		endpoint := fmt.Sprint(target, i.Port)
		srv := added[endpoint]
		if srv == nil {
			srv = &dns.SRV{Hdr: a.header(a.q.Name, dns.TypeSRV), Priority: priorityOther, Port: i.Port, Target: target}
			added[endpoint] = srv
			a.Answer = append(a.Answer, srv)
		}
		if preferred(i) {
			srv.Priority = priorityPreferred
		}
		if i.Serving {
			srv.Weight = max(srv.Weight, uint16(max(i.Weight, 1))*weightUnit)
		}
	}
}

func (a *answer) addSummary(instances []gossip.Instance) {
	a.addText("node=" + a.zone.members.Self().Name)
	a.addText("condition=" + a.zone.members.Condition().String())
	a.addText(fmt.Sprint("instances=", len(instances)))
	serving := slices.DeleteFunc(instances, func(i gossip.Instance) bool { return !i.Serving })
	a.addText(fmt.Sprint("serving=", len(serving)))
	if slices.ContainsFunc(serving, func(i gossip.Instance) bool { return i.FailOpen }) {
		a.addText("fail_open=true")
	}
	warnings := slices.DeleteFunc(serving, func(i gossip.Instance) bool { return i.State != gossip.ServiceWarning })
	if len(warnings) > 0 {
		a.addText(fmt.Sprint("warning=", len(warnings)))
	}
	if since := a.zone.services.FrozenSince(); !since.IsZero() {
		a.addText("frozen_since=" + since.UTC().Format(time.RFC3339))
	}
}
