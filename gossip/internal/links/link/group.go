package link

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/incident"
)

// All stands for every other member in a Finding.
const All = "*"

// Finding is a problem that one or more links share.
type Finding struct {
	State State
	// From and To are All, a tag as key=value, a subnet, or names. If Directed, only packets from From to To are affected.
	From, To               string
	Directed               bool
	FromMembers, ToMembers []string
	// Links counts the links that have the problem, and Measured those between From and To that have recent evidence.
	Links, Measured int
	Loss            float64       // mean
	RTT             time.Duration // median
	Since, At       time.Time     // the first and the latest evidence
	Message         string
}

// A group is named after a host or tag only if at least this many of its links are faulty for each healthy one.
const faultyPerHealthy = 4

// grouping turns the edges of one state into findings, from the widest explanation to the narrowest.
type grouping struct {
	members  map[string]*Member
	faulty   []edge // not yet in a finding
	healthy  []edge // evidence against a group
	findings []Finding
}

func group(edges []edge, members map[string]*Member) (findings []Finding) {
	for _, state := range Problems {
		for _, directed := range []bool{false, true} {
			g := grouping{members: members}
			var onset time.Time
			for _, e := range edges {
				if e.State == state && e.directed() == directed {
					if g.faulty = append(g.faulty, e); len(g.faulty) == 1 || e.Since.Before(onset) {
						onset = e.Since
					}
				}
			}
			if len(g.faulty) == 0 {
				continue
			}
			for _, e := range edges {
				// A link that was healthy before the fault began says nothing about its extent.
				if e.State == OK && !e.At.Before(onset.Add(-time.Second)) {
					g.healthy = append(g.healthy, e)
				}
			}
			g.byHost()
			g.byTag()
			g.bySubnet()
			g.byPeers()
			findings = append(findings, g.findings...)
		}
	}
	return findings
}

// byIncident makes one finding of each cut. It returns the edges in the findings, and those outside all cuts. Edges that
// disagree with their cut are older than the inquiry, and are dropped.
func byIncident(edges []edge, incidents []incident.Incident, members int) (findings []Finding, cut, rest []edge) {
	rest = edges
	for _, i := range incidents {
		// byHost says more about one host's firewall: it knows the direction.
		oneHost := min(len(i.From), len(i.To)) == 1 && len(i.From)+len(i.To) == members
		if !i.IsCut() || oneHost {
			continue
		}
		var faulty []edge
		rest = slices.DeleteFunc(rest, func(e edge) bool {
			if i.Separates(e.b, e.a) {
				e = e.reversed()
			}
			separated := i.Separates(e.a, e.b)
			if separated && e.State.String() == i.Kind {
				faulty = append(faulty, e)
			}
			return separated
		})
		if len(faulty) > 0 {
			f := describe(cmp.Or(i.FromName, label(i.From)), cmp.Or(i.ToName, label(i.To)), faulty, 0)
			f.Directed = i.Kind == incident.OneWay
			findings = append(findings, f)
		}
		for _, e := range faulty {
			if e.directed() && e.In {
				e = e.reversed()
			}
			cut = append(cut, e)
		}
	}
	return findings, cut, rest
}

// side selects members.
type side struct {
	label string
	has   func(name string) bool
}

var everyone = side{All, func(string) bool { return true }}

func named(names ...string) side {
	return side{label(names), func(name string) bool { return slices.Contains(names, name) }}
}

// between returns the edges that lead from one side to the other, in that orientation.
func between(edges []edge, from, to side) (found []edge) {
	for _, e := range edges {
		if from.has(e.a) && to.has(e.b) {
			found = append(found, e)
		} else if !e.directed() && from.has(e.b) && to.has(e.a) {
			found = append(found, e.reversed())
		}
	}
	return found
}

// claim makes a finding of the faulty links between two sides, if there are at least that many and few healthy ones.
func (g *grouping) claim(from, to side, least int) bool {
	faulty := between(g.faulty, from, to)
	if len(faulty) < least {
		return false
	}
	healthy := len(between(g.healthy, from, to))
	if len(faulty) < faultyPerHealthy*healthy {
		return false
	}
	g.findings = append(g.findings, describe(from.label, to.label, faulty, healthy))
	g.faulty = slices.DeleteFunc(g.faulty, func(e edge) bool { return len(between([]edge{e}, from, to)) > 0 })
	return true
}

// degrees returns the members of the edges, those with the most edges first.
func degrees(edges []edge) (names []string, degree map[string]int) {
	degree = make(map[string]int)
	for _, e := range edges {
		degree[e.a]++
		degree[e.b]++
	}
	return slices.SortedFunc(maps.Keys(degree), func(x, y string) int {
		return cmp.Or(degree[y]-degree[x], strings.Compare(x, y))
	}), degree
}

func (g *grouping) byHost() {
	if len(g.members) <= 2 {
		return
	}
	hosts, degree := degrees(g.faulty)
	if len(hosts) > 2 && degree[hosts[0]] < len(g.faulty) && !g.faulty[0].directed() {
		g.claim(everyone, everyone, 3)
	}
	_, healthy := degrees(g.healthy)
	for _, host := range hosts {
		if degree[host] < faultyPerHealthy*healthy[host] {
			continue
		}
		least := 2
		if len(g.faulty) == 1 && g.faulty[0].directed() {
			// A host that is cut off one way may have a single link with evidence, whose far end cannot report.
			// If the near end has healthy links, the far end is that host; otherwise it is the near end.
			near, far := g.faulty[0].a, g.faulty[0].b
			if !g.members[near].Reported {
				near, far = far, near
			}
			if !g.members[far].Reported && (host == far) == (healthy[near] > 0) {
				least = 1
			}
		}
		if !g.claim(everyone, named(host), least) {
			g.claim(named(host), everyone, least)
		}
	}
}

// maxTagGroups bounds the work for tags such as an ID, which group nothing.
const maxTagGroups = 64

func (g *grouping) byTag() {
	counts := make(map[[3]string]int) // key, value at a, value at b
	for _, e := range g.faulty {
		for key, from := range g.members[e.a].Tags {
			if to, ok := g.members[e.b].Tags[key]; ok && (e.directed() || from <= to) {
				counts[[3]string{key, from, to}]++
			} else if ok {
				counts[[3]string{key, to, from}]++
			}
		}
	}
	candidates := slices.SortedFunc(maps.Keys(counts), func(x, y [3]string) int {
		return cmp.Or(counts[y]-counts[x], slices.Compare(x[:], y[:]))
	})
	tagged := func(key, value string) side {
		return side{key + "=" + value, func(name string) bool {
			has, ok := g.members[name].Tags[key]
			return ok && has == value
		}}
	}
	for _, c := range candidates[:min(len(candidates), maxTagGroups)] {
		g.claim(tagged(c[0], c[1]), tagged(c[0], c[2]), 2)
	}
}

// bySubnet tries the pairs of different /24 or /64 subnets.
func (g *grouping) bySubnet() {
	subnet := func(name string) netip.Prefix {
		addr, bits := g.members[name].Addr.Unmap(), 64
		if addr.Is4() {
			bits = 24
		}
		prefix, _ := addr.Prefix(bits)
		return prefix
	}
	within := func(p netip.Prefix) side {
		return side{p.String(), func(name string) bool { return subnet(name) == p }}
	}
	const least = 6
	tried := make(map[[2]netip.Prefix]bool)
	for _, e := range slices.Clone(g.faulty) {
		ends := [2]netip.Prefix{subnet(e.a), subnet(e.b)}
		if ends[0] != ends[1] && !tried[ends] && len(tried) < maxTagGroups {
			tried[ends] = true
			g.claim(within(ends[0]), within(ends[1]), least)
		}
	}
}

// maxFindings bounds the findings of one state that list names. One more finding covers the remaining links.
const maxFindings = 32

// byPeers joins the members that have the problem with the same peers.
func (g *grouping) byPeers() {
	for len(g.faulty) > 0 && len(g.findings) < maxFindings {
		peers := make(map[string][]string)
		for _, e := range g.faulty {
			if peers[e.a] = append(peers[e.a], e.b); !e.directed() {
				peers[e.b] = append(peers[e.b], e.a)
			}
		}
		for _, names := range peers {
			slices.Sort(names)
		}
		to := peers[g.faulty[0].a]
		from := slices.DeleteFunc(slices.Sorted(maps.Keys(peers)), func(n string) bool { return !slices.Equal(peers[n], to) })
		g.healthy = nil
		g.claim(named(from...), named(to...), 1)
	}
	if len(g.faulty) > 0 {
		g.findings = append(g.findings, describe("others", "others", g.faulty, 0))
	}
}

func describe(from, to string, edges []edge, healthy int) Finding {
	first := edges[0]
	f := Finding{
		State: first.State, From: from, To: to, Directed: first.directed(),
		Links: len(edges), Measured: len(edges) + healthy, Since: first.Since, At: first.At,
	}
	var trips []time.Duration
	bothWays := true
	for _, e := range edges {
		f.FromMembers, f.ToMembers, trips = append(f.FromMembers, e.a), append(f.ToMembers, e.b), append(trips, e.RTT)
		f.Loss += e.Loss / float64(len(edges))
		bothWays = bothWays && e.Out
		if e.Since.Before(f.Since) {
			f.Since = e.Since
		}
		if e.At.After(f.At) {
			f.At = e.At
		}
	}
	slices.Sort(f.FromMembers)
	slices.Sort(f.ToMembers)
	f.FromMembers, f.ToMembers, f.RTT = slices.Compact(f.FromMembers), slices.Compact(f.ToMembers), median(trips)
	f.Message = Message(f.State, from, to, bothWays, f.Loss, f.RTT)
	if f.Measured > 1 || from == All || to == All {
		f.Message += fmt.Sprintf(" (%d of %d pairs)", f.Links, f.Measured)
	}
	return f
}

// Message describes a state in words. known says that packets from from to to are known to fail.
func Message(s State, from, to string, known bool, loss float64, rtt time.Duration) string {
	firewall := fmt.Sprintf("the firewalls between %s and %s", from, to)
	switch {
	case from == All && to == All:
		firewall = "the firewalls of all members"
	case from == All:
		firewall = "the firewall on " + to
	case to == All:
		firewall = "the firewall on " + from
	}
	others := func(name string) string {
		if name == All {
			return "other members"
		}
		return name
	}
	switch s {
	case NoAnswer:
		return "no answer from " + to
	case Broken:
		if !known {
			return "broken in at least one direction, although both ends are running"
		}
		return "broken in both directions, although both ends are running"
	case OneWay:
		return fmt.Sprintf("one-way: packets from %s do not reach %s", others(from), others(to))
	case UDPBlocked:
		return "UDP blocked, TCP works: check " + firewall
	case TCPBlocked:
		return "TCP blocked, UDP works: check " + firewall
	case Lossy:
		return fmt.Sprintf("%.0f%% round-trip loss", 100*loss)
	case Slow:
		return fmt.Sprintf("slow: a round trip takes %v", rtt.Round(time.Millisecond))
	}
	return s.String()
}
