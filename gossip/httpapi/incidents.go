package httpapi

import (
	"net/netip"
	"slices"

	"heartbeat/gossip/internal/base/incident"
	"heartbeat/gossip/usertext/words"
	"heartbeat/membership"
)

// Incident is one fault that explains cut links or failed members.
type Incident struct {
	// Kind is broken, one-way or udp-blocked for the links between From and To, failed for the members in From, or
	// unknown if the other incidents may be incomplete.
	Kind string   `json:"kind"`
	From []string `json:"from,omitempty"`
	To   []string `json:"to,omitempty"`
	// Relays are the members that reach both groups.
	Relays []string `json:"relays,omitempty"`
	// Measured counts the links between From and To that were tested. The others are inferred.
	Measured int    `json:"measured,omitempty"`
	Message  string `json:"message"`
}

func toIncidents(incidents []incident.Incident) (headline string, out []Incident) {
	for _, i := range incidents {
		out = append(out, Incident{i.Kind, i.From, i.To, i.Relays, i.Measured, i.Message})
	}
	return incident.Headline(incidents), out
}

// DescribeGroup names some of a cluster's members for people, as incidents do: by a tag or subnet that selects exactly
// them, and otherwise by their first names and their number.
func DescribeGroup(names []string, cluster []Member) string {
	var members []incident.Member
	for _, m := range cluster {
		if m.State != membership.Left.String() {
			addr, _ := netip.ParseAddrPort(m.Addr)
			members = append(members, incident.Member{Name: m.Name, Addr: addr.Addr(), Tags: m.Tags})
		}
	}
	return incident.NewNamer(members).Describe(slices.SortedFunc(slices.Values(names), words.Compare))
}
