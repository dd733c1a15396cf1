// Package partition compares the member lists of several agents, for `heartbeat partitions` and the web UI. An agent
// that responds is known to run, which is the only evidence that tells a partition from a crash.
package partition

import (
	"maps"
	"slices"
	"strings"

	"heartbeat/gossip/httpapi"
)

// Kind classifies a finding.
type Kind string

// The kinds, in order of precedence.
const (
	Complete  Kind = "partition" // groups that have lost each other
	Separate  Kind = "separate"  // groups that do not know each other
	Unsettled Kind = "unsettled" // a running agent is lost to another one, but there are no clear sides
	Partial   Kind = "partial"   // some members reach each other only through relays
	OneSided  Kind = "one_sided" // members are lost, and none of them responded
	None      Kind = "none"
)

// Finding is the result of Diagnose. All names are sorted.
type Finding struct {
	Kind    Kind       `json:"kind"`
	Summary string     `json:"summary,omitempty"`
	Groups  [][]string `json:"groups"`
	Cuts    []Cut      `json:"cuts,omitempty"`
	// Missing are the lost members that are in no group.
	Missing []string `json:"missing,omitempty"`
	// Grouped says that Cuts has whole groups, and not only the links that the queried agents have met.
	Grouped bool `json:"grouped,omitempty"`
	// Incomplete says that the agent could not find out who reaches whom.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Cut says that no member of From has a direct link to a member of To.
type Cut struct {
	From   []string `json:"from"`
	To     []string `json:"to"`
	Relays []string `json:"relays"`
}

// Divided reports whether running members are known not to reach each other directly.
func (f Finding) Divided() bool { return f.Kind != None && f.Kind != OneSided }

// Diagnose compares the views. A nil view is that of an agent that did not respond.
func Diagnose(views []*httpapi.Members) Finding {
	views = slices.DeleteFunc(slices.Clone(views), func(v *httpapi.Members) bool { return v == nil })
	agents := map[string]view{}
	var lost, relayed []string
	known := map[string]httpapi.Member{}
	for _, v := range views {
		agents[v.Node] = view{}
		for _, m := range v.Members {
			agents[v.Node][m.Name], known[m.Name] = m, m
			if isLost(m) {
				lost = append(lost, m.Name)
			} else if m.Via != "" {
				relayed = append(relayed, m.Name)
			}
		}
	}
	sides := func(groups ...[]string) string {
		var texts []string
		cluster := slices.Collect(maps.Values(known))
		for _, names := range groups {
			texts = append(texts, httpapi.DescribeGroup(names, cluster))
		}
		return strings.Join(texts, " | ")
	}
	lost = union(lost)
	connected := components(agents)
	f := Finding{Kind: None, Groups: withUnqueried(connected, agents), Cuts: cuts(views)}
	f.Missing = without(lost, union(f.Groups...))
	disputed := without(lost, without(lost, union(connected...)))
	split := len(connected) > 1 && allNoticed(connected, agents)
	switch {
	case split && len(disputed) > 0:
		f.Kind, f.Summary = Complete, "Network partition: "+sides(f.Groups...)
	case split:
		f.Kind, f.Summary = Separate, "Separate clusters, which do not know each other: "+sides(f.Groups...)
	case len(disputed) > 0:
		f.Kind, f.Summary = Unsettled, "Running, but failed or unreachable in some views: "+sides(disputed)+
			". A partition may be starting, healing or one-way."
	case len(f.Cuts) > 0:
		// An agent knows only the cut links that its probes have met, so these are not the groups.
		f.Kind, f.Summary = Partial, "Partial partition, of unknown extent: the queried agents reach "+
			sides(union(relayed))+" only through relays"
	case len(f.Missing) > 0:
		f.Kind, f.Summary = OneSided, "No contact with "+sides(f.Missing)+askBothSides
	}
	return f
}

const askBothSides = "; this may be a partition, but a crash cannot be ruled out: query both sides by repeating --address"

// With adds the incidents that an agent has found by asking all members that it reaches.
func (f Finding) With(status *httpapi.Status) Finding {
	var cuts []Cut
	for _, i := range status.Incidents {
		f.Incomplete = f.Incomplete || i.Kind == "unknown"
		if slices.Contains([]string{"broken", "one-way", "udp-blocked"}, i.Kind) {
			cuts = append(cuts, Cut{union(i.From), union(i.To), append([]string{}, union(i.Relays)...)})
		}
	}
	switch {
	case len(cuts) > 0:
		f.Kind, f.Summary, f.Cuts, f.Grouped = Partial, status.Headline, cuts, true
	case status.Headline == "" || f.Kind == Unsettled:
	case f.Kind == OneSided:
		f.Summary = status.Headline + askBothSides
	default:
		f.Summary = status.Headline
	}
	return f
}

func isLost(m httpapi.Member) bool { return m.Unreachable || m.State == "failed" && !m.Probation }

// view is an agent's members by name.
type view map[string]httpapi.Member

func (v view) alive(name string) bool { return v[name].State == "alive" || v[name].Probation }

// components groups the agents. Two are connected if one knows the other and neither has lost the other. One side's
// word is enough to separate them, because a minority doubts itself and reaches its verdicts much later.
func components(agents map[string]view) (all [][]string) {
	for a := range agents {
		connected := func(b string) bool {
			ab, ba := agents[a][b], agents[b][a]
			known := ab.Name != "" || ba.Name != ""
			return known && !isLost(ab) && !isLost(ba)
		}
		group := []string{a}
		var apart [][]string
		for _, other := range all {
			if slices.ContainsFunc(other, connected) {
				group = union(group, other)
			} else {
				apart = append(apart, other)
			}
		}
		all = append(apart, group)
	}
	slices.SortFunc(all, slices.Compare)
	return all
}

// allNoticed reports whether every group misses an agent of another. One that was merely paused misses nobody.
func allNoticed(groups [][]string, agents map[string]view) bool {
	for _, group := range groups {
		others := without(union(groups...), group)
		noticed := func(a string) bool {
			return slices.ContainsFunc(others, func(b string) bool { return !agents[a].alive(b) })
		}
		if !slices.ContainsFunc(group, noticed) {
			return false
		}
	}
	return true
}

// withUnqueried adds each member that was not queried to the group that sees it alive, if only one does.
func withUnqueried(groups [][]string, agents map[string]view) (all [][]string) {
	seen := make([][]string, len(groups))
	for i, group := range groups {
		for _, a := range group {
			for name := range agents[a] {
				if agents[name] == nil && agents[a].alive(name) {
					seen[i] = append(seen[i], name)
				}
			}
		}
	}
	for i, group := range groups {
		all = append(all, union(group, without(seen[i], union(slices.Concat(seen[:i], seen[i+1:])...))))
	}
	slices.SortFunc(all, slices.Compare)
	return all
}

// cuts lists each relayed link once, and combines the members that are cut off from the same peers.
func cuts(views []*httpapi.Members) (all []Cut) {
	peers, relays := map[string][]string{}, map[[2]string]string{}
	for _, v := range views {
		for _, m := range v.Members {
			if m.Via != "" && !isLost(m) {
				peers[v.Node], peers[m.Name] = append(peers[v.Node], m.Name), append(peers[m.Name], v.Node)
				relays[[2]string{v.Node, m.Name}] = m.Via
			}
		}
	}
	classes := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		key := strings.Join(union(peers[name]), " ")
		classes[key] = append(classes[key], name)
	}
	var listed []string
	for _, from := range slices.SortedFunc(maps.Values(classes), slices.Compare) {
		to := without(union(peers[from[0]]), listed)
		var via []string
		for _, a := range from {
			for _, b := range to {
				via = append(via, relays[[2]string{a, b}], relays[[2]string{b, a}])
			}
		}
		via = without(union(via), []string{""})
		// A relay on one of the two sides is only the first hop.
		if bridges := without(via, union(from, to)); len(bridges) > 0 {
			via = bridges
		}
		if listed = union(listed, from); len(to) > 0 {
			all = append(all, Cut{from, to, via})
		}
	}
	return all
}

func union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func without(names, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(sorted, name)
		return found
	})
}
