package nameserver

import (
	"iter"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// Members is implemented by membership.View.
type Members interface {
	Self() membership.Member
	Member(name string) (membership.Member, bool)
	All() iter.Seq[membership.Member]
	Condition() membership.Condition
}

// Services is implemented by gossip.Services.
type Services interface {
	Names() iter.Seq[string]
	Of(name string) []gossip.Instance
	FrozenSince() time.Time
}

// zone is one snapshot of the cluster. Its indexes are built on first use, and their names are in lower case.
type zone struct {
	cfg      *Config
	name     string // with the final dot
	members  Members
	services Services

	nodes     func() *nodeIndex
	instances func() *instanceIndex
}

type nodeIndex struct {
	byName      map[string][]membership.Member // those that are up, or else one other
	ambiguous   map[string]bool                // names that several members share in different case
	parents     map[string]bool                // "b" for a member named "a.b"
	localities  map[netip.Addr]string
	ownLocality string
}

type instanceIndex struct {
	addrs map[netip.Addr]bool
	tags  map[string]bool
}

func newZone(cfg *Config, services Services) *zone {
	z := &zone{cfg: cfg, name: dns.CanonicalName(cfg.Zone), members: cfg.Members(), services: services}
	z.nodes, z.instances = sync.OnceValue(z.indexNodes), sync.OnceValue(z.indexInstances)
	return z
}

func (z *zone) indexNodes() *nodeIndex {
	self := z.members.Self()
	x := &nodeIndex{
		byName: map[string][]membership.Member{}, ambiguous: map[string]bool{}, parents: map[string]bool{},
		localities: map[netip.Addr]string{}, ownLocality: self.Tags[z.cfg.PreferTag],
	}
	for m := range z.members.All() {
		name := strings.ToLower(m.Name)
		others, taken := x.byName[name]
		if taken {
			x.ambiguous[name] = true
		}
		switch {
		case !taken, isUp(m) && !isUp(others[0]):
			x.byName[name] = []membership.Member{m}
		case isUp(m):
			x.byName[name] = append(others, m)
		}
		for _, parent, ok := strings.Cut(name, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
			x.parents[parent] = true
		}
		if value := m.Tags[z.cfg.PreferTag]; value != "" && isUp(m) {
			x.localities[m.Addr.Addr().Unmap()] = value
		}
	}
	// Clients on this host belong to this agent, even if other agents run here too.
	for _, addr := range []netip.Addr{self.Addr.Addr().Unmap(), netip.AddrFrom4([4]byte{127, 0, 0, 1})} {
		delete(x.localities, addr)
	}
	return x
}

func (z *zone) indexInstances() *instanceIndex {
	x := &instanceIndex{addrs: map[netip.Addr]bool{}, tags: map[string]bool{}}
	for name := range z.services.Names() {
		for _, i := range z.services.Of(name) {
			x.addrs[i.Addr.Unmap().WithZone("")] = true
			for _, tag := range tagNames(i) {
				x.tags[tag] = true
			}
		}
	}
	return x
}

// locality returns the client's value of Config.PreferTag: that of the member at its address, or else this node's.
func (z *zone) locality(client netip.Addr) string {
	if z.cfg.PreferTag == "" {
		return ""
	}
	if value, ok := z.nodes().localities[client]; ok {
		return value
	}
	return z.nodes().ownLocality
}

func isUp(m membership.Member) bool {
	return m.State == membership.Alive || m.State == membership.Suspect
}

// hostName returns a name that resolves to addr and nothing else: the node's if possible.
func (z *zone) hostName(node string, addr netip.Addr) string {
	if m, ok := z.members.Member(node); ok && m.Addr.Addr().Unmap() == addr.Unmap() {
		if name, ok := z.nodeName(node); ok {
			return name
		}
	}
	// The short form of an IPv6 address could begin or end with a hyphen, which a host name must not.
	return hyphens.Replace(addr.Unmap().WithZone("").StringExpanded()) + "." + addrLabel + "." + z.name
}

var hyphens = strings.NewReplacer(".", "-", ":", "-")

// nodeName returns a member's DNS name, and whether it is a valid host name that no other member has.
func (z *zone) nodeName(node string) (name string, ok bool) {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"
	for label := range strings.SplitSeq(node, ".") {
		if label == "" || len(label) > maxLabel || strings.Trim(label, "-") != label || strings.Trim(label, letters) != "" {
			return "", false
		}
	}
	name = node + "." + nodeLabel + "." + z.name
	return name, len(name) < maxName && !z.nodes().ambiguous[strings.ToLower(node)]
}

// server is the name of this node in SOA and NS records.
func (z *zone) server() string {
	if name, ok := z.nodeName(z.members.Self().Name); ok {
		return name
	}
	return z.name
}

// negativeTTL is short because a service can appear at any moment.
const negativeTTL = 1

func (z *zone) soa() dns.RR {
	return &dns.SOA{
		Hdr: dns.RR_Header{Name: z.name, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: negativeTTL},
		Ns:  z.server(), Mbox: "hostmaster." + z.name, Serial: 1, Refresh: 3600, Retry: 600, Expire: 86400, Minttl: negativeTTL,
	}
}
