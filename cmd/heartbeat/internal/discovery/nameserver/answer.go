package nameserver

import (
	"net/netip"
	"strings"
	"time"

	"github.com/miekg/dns"

	"heartbeat/membership"
)

// The labels directly below the zone.
const (
	serviceLabel = "service"
	nodeLabel    = "node"
	addrLabel    = "addr"
	leadLabel    = "lead"
)

// answer collects the records for one question. Its lookup methods report whether the name exists, which includes a
// name that only has names below it: resolvers take NXDOMAIN to cover the whole subtree (RFC 8020).
type answer struct {
	dns.Msg
	zone     *zone
	q        dns.Question
	locality string
	volatile bool // can change while the snapshot stays the same
}

// answer takes a question whose name is in lower case.
func (z *zone) answer(q dns.Question, locality string) *answer {
	a := &answer{Question: []dns.Question{q}, zone: z, q: q, locality: locality}
	transfer := q.Qtype == dns.TypeAXFR || q.Qtype == dns.TypeIXFR
	if !dns.IsSubDomain(z.name, q.Name) || q.Qclass != dns.ClassINET && q.Qclass != dns.ClassANY || transfer {
		a.Rcode = dns.RcodeRefused
		return a
	}
	a.Authoritative = true
	labels := dns.SplitDomainName(q.Name)
	if !a.lookUp(labels[:len(labels)-dns.CountLabel(z.name)]) {
		a.Rcode = dns.RcodeNameError
	} else if q.Qtype == dns.TypeANY { // a minimal response is useless for amplification
		a.Answer = []dns.RR{&dns.HINFO{Hdr: a.header(q.Name, dns.TypeHINFO), Cpu: "RFC8482"}}
	}
	if len(a.Answer) == 0 {
		a.Ns = []dns.RR{z.soa()}
	}
	return a
}

func (a *answer) lookUp(labels []string) (exists bool) {
	if len(labels) == 0 {
		switch a.q.Qtype {
		case dns.TypeSOA:
			a.Answer = []dns.RR{a.zone.soa()}
		case dns.TypeNS:
			a.Answer = []dns.RR{&dns.NS{Hdr: a.header(a.q.Name, dns.TypeNS), Ns: a.zone.server()}}
		}
		return true
	}
	if last := len(labels) - 1; labels[last] == a.zone.cfg.Datacenter {
		if labels = labels[:last]; last == 0 {
			return true
		}
	}
	if strings.HasPrefix(labels[len(labels)-1], "_") { // as in Consul, these names may omit "service"
		return a.service(labels)
	}
	kind, labels := labels[len(labels)-1], labels[:len(labels)-1]
	switch kind {
	case serviceLabel:
		return len(labels) == 0 || a.service(labels)
	case nodeLabel:
		return len(labels) == 0 || a.node(strings.Join(labels, "."))
	case leadLabel:
		return len(labels) == 0 || len(labels) == 1 && a.lead(labels[0])
	case addrLabel:
		return len(labels) == 0 || len(labels) == 1 && a.addr(labels[0])
	}
	return false
}

// node resolves a member in any state, because the client wants that particular host. Names that differ only in case
// are one name, as those of services are.
func (a *answer) node(name string) (exists bool) {
	members, ok := a.zone.nodes().byName[name]
	for _, m := range members {
		a.addMember(m)
	}
	return ok || a.zone.nodes().parents[name]
}

// lead has no records while the leader is down, although it holds the lead until its lease expires.
func (a *answer) lead(name string) (exists bool) {
	a.volatile = true
	for _, l := range a.zone.cfg.Leads() {
		if strings.EqualFold(l.Lead, name) {
			if leader, ok := a.zone.members.Member(l.Node); ok && isUp(leader) {
				a.addMember(leader)
			}
			return true // the newest term comes first
		}
	}
	return false
}

// addr resolves only the addresses of instances. A name for any address would enable DNS rebinding.
func (a *answer) addr(label string) (exists bool) {
	addr, err := netip.ParseAddr(strings.ReplaceAll(label, "-", "."))
	if err != nil {
		addr, err = netip.ParseAddr(strings.ReplaceAll(label, "-", ":"))
	}
	if err != nil || !a.zone.instances().addrs[addr.Unmap()] {
		return false
	}
	a.addAddress(addr)
	return true
}

func (a *answer) addMember(m membership.Member) {
	a.addAddress(m.Addr.Addr())
	a.addText("state=" + m.State.String())
}

// addText adds a record of its own, because clients concatenate the strings of one record.
func (a *answer) addText(text string) {
	if a.q.Qtype == dns.TypeTXT {
		a.Answer = append(a.Answer, &dns.TXT{Hdr: a.header(a.q.Name, dns.TypeTXT), Txt: []string{text}})
	}
}

func (a *answer) addAddress(addr netip.Addr) {
	if a.wants(addr) {
		a.Answer = append(a.Answer, a.addressRecord(a.q.Name, addr))
	}
}

// wants reports whether the question asks for addresses of that family.
func (a *answer) wants(addr netip.Addr) bool {
	return a.q.Qtype == dns.TypeA && addr.Unmap().Is4() || a.q.Qtype == dns.TypeAAAA && addr.Unmap().Is6()
}

func (a *answer) addressRecord(name string, addr netip.Addr) dns.RR {
	if addr = addr.Unmap(); addr.Is4() {
		return &dns.A{Hdr: a.header(name, dns.TypeA), A: addr.AsSlice()}
	}
	return &dns.AAAA{Hdr: a.header(name, dns.TypeAAAA), AAAA: addr.AsSlice()}
}

func (a *answer) header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: uint32(a.zone.cfg.TTL / time.Second)}
}
