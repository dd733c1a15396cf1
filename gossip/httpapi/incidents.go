package httpapi

import (
	"net/netip"
	"slices"

	"heartbeat/gossip/internal/incident"
	"heartbeat/gossip/usertext/words"
	"heartbeat/membership"
)

// Incident is one fault that explains faulty links or failed members.
type Incident struct {
	// Kind is the State of a LinkProblem for the links between From and To, failed for the members in From, or
	// unknown if the other incidents may be incomplete.
	Kind string   `json:"kind"`
	From []string `json:"from,omitempty"`
	To   []string `json:"to,omitempty"`
	// Relays are the members that reach both groups.
	Relays []string `json:"relays,omitempty"`
	// Measured counts the links between From and To that were tested. The others are inferred.
	Measured int    `json:"measured,omitempty"`
	Message  string `json:"message"`
	// Directed means that only packets from From to To are affected.
	Directed bool `json:"directed,omitempty"`
	// Scattered means that the members in From failed at different times, so no single cut explains them.
	Scattered bool `json:"scattered,omitempty"`
}

func toIncidents(incidents []incident.Incident) (headline string, out []Incident) {
	for _, i := range incidents {
		out = append(out, Incident{i.Kind, i.From, i.To, i.Relays, i.Measured, i.Message, i.Directed, i.Scattered})
	}
	return incident.Headline(incidents), out
}

// dateLinkIncidents takes from the recorded incidents the start that a fresh inquiry cannot know.
func dateLinkIncidents(incidents []incident.Incident, recorded []incident.Brief) {
	for k, i := range incidents {
		if same := slices.IndexFunc(recorded, i.Brief().Same); same >= 0 && i.Since.IsZero() {
			incidents[k].Since = recorded[same].Since
		}
	}
}

var descIncident = describe("incident_members", "Size of the group that each current incident affects.",
	"kind", "group", "peers")

func collectIncidents(m *scrape, present []incident.Brief) {
	sizes := make(map[[3]string]int) // abbreviated labels can coincide
	for _, b := range present {
		group, peers := b.From, b.To
		if group.Label == incident.Others {
			group, peers = peers, group
		}
		sizes[[3]string{b.Kind, group.Label, peers.Label}] += group.Size
	}
	for labels, size := range sizes {
		m.gauge(descIncident, float64(size), labels[:]...)
	}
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
