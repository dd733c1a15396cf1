// Package incident reduces many cut links or failed members to one sentence for each cause. It has no clock and does
// no I/O. `heartbeat status`, `links`, `partitions` and the web UI all show its text.
//
// Invariants:
//   - A member is in a group of a cut only if its own link to the other group was measured.
//   - No cut is named that a measurement contradicts. Whatever is left over is reported as Unknown.
//   - A tag or subnet names a group only if it selects exactly the group's members.
package incident

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
)

// Member is a member that has not left.
type Member struct {
	Name string
	Addr netip.Addr
	Tags map[string]string
	// Lost says that it has failed or is unreachable, since that time.
	Lost  bool
	Since time.Time
	// Doubted says that it did not respond just now.
	Doubted bool
}

// The kinds of incidents. Those of cuts are also the names of link states.
const (
	Broken     = "broken"
	OneWay     = "one-way" // packets from From do not reach To
	UDPBlocked = "udp-blocked"
	Failed     = "failed"  // the members in From
	Unknown    = "unknown" // the other incidents may be incomplete
)

// Incident is one fault. Its lists of members are sorted by words.Compare.
type Incident struct {
	Kind     string
	From, To []string
	Relays   []string // the members that reach both groups
	Measured int      // links between From and To
	Message  string

	FromName, ToName string // a tag or subnet; empty if there is none
}

// IsCut reports whether the incident is about the links between two groups.
func (i Incident) IsCut() bool { return len(i.To) > 0 }

// Separates reports whether a is in From and b in To.
func (i Incident) Separates(a, b string) bool { return has(i.From, a) && has(i.To, b) }

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearchFunc(sorted, name, words.Compare)
	return found
}

// Explain returns the incidents of a cluster: cuts, then failures, then what is unknown.
func Explain(members []Member, cuts Cuts) (all []Incident) {
	running := NewNamer(slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Lost }))
	for _, cut := range cuts.Found {
		all = append(all, running.describeCut(cut))
	}
	all = append(all, failures(members)...)

	var doubted, unknown []string
	for _, m := range members {
		if !m.Lost && (m.Doubted || has(cuts.Unplaced, m.Name)) {
			doubted = append(doubted, m.Name)
		}
	}
	slices.SortFunc(doubted, words.Compare)
	if cuts.Unexplained > 0 {
		unknown = append(unknown, "the groups behind "+count(cuts.Unexplained, "cut link"))
	}
	// A few silent members alone are routine.
	if len(doubted) > listed || len(doubted) > 0 && len(all) > 0 {
		unknown = append(unknown, "who reaches "+running.Describe(doubted))
	}
	if len(unknown) > 0 {
		all = append(all, Incident{Kind: Unknown, From: doubted, Message: "still unknown: " + strings.Join(unknown, ", and ")})
	}
	return all
}

// Headline joins incidents into one line. It never omits what is unknown.
func Headline(incidents []Incident) string {
	const shown = 3
	var parts, unknown []string
	for _, i := range incidents {
		if i.Kind == Unknown {
			unknown = append(unknown, i.Message)
		} else {
			parts = append(parts, i.Message)
		}
	}
	if len(parts) > shown {
		parts = append(parts[:shown], count(len(parts)-shown, "more incident"))
	}
	if len(parts) > 1 {
		parts = []string{strings.Join(parts, ". Also, ")}
	}
	return strings.Join(append(parts, unknown...), "; ")
}

func (n *Namer) describeCut(cut Incident) Incident {
	cut.FromName, cut.ToName = n.exact(cut.From), n.exact(cut.To)
	from, to := n.Describe(cut.From), n.describe(cut.To, "")
	switch cut.Kind {
	case OneWay:
		cut.Message = fmt.Sprintf("packets from %s do not reach %s", from, to)
	case UDPBlocked:
		cut.Message = fmt.Sprintf("%s and %s reach each other only by TCP", from, to)
	default:
		cut.Message = fmt.Sprintf("%s and %s cannot reach each other", from, to)
	}
	switch {
	case len(cut.Relays) == 1 || n.exact(cut.Relays) != "":
		cut.Message += "; " + n.describe(cut.Relays, "") + " reaches both"
	case len(cut.Relays) > 1:
		cut.Message += "; " + n.describe(cut.Relays, "") + " reach both"
	}
	if links := len(cut.From) * len(cut.To); cut.Measured < links {
		cut.Message += fmt.Sprintf(" (%d of %d links measured)", cut.Measured, links)
	}
	return cut
}

// together is the longest time between two failures that count as one incident.
const together = 30 * time.Second

// failures groups the lost members by tag or subnet, and the rest by time. The largest group comes first.
func failures(members []Member) (all []Incident) {
	n := NewNamer(members)
	var lost []string
	since := make(map[string]time.Time)
	for _, m := range members {
		if m.Lost {
			lost, since[m.Name] = append(lost, m.Name), m.Since
		}
	}
	slices.SortFunc(lost, words.Compare)
	whole, rest := n.cover(lost)
	for _, s := range whole {
		all = append(all, n.describeFailure(s.members))
	}
	slices.SortStableFunc(rest, func(a, b string) int { return since[b].Compare(since[a]) })
	for len(rest) > 0 {
		end := 1
		for end < len(rest) && since[rest[end-1]].Sub(since[rest[end]]) <= together {
			end++
		}
		all = append(all, n.describeFailure(slices.SortedFunc(slices.Values(rest[:end]), words.Compare)))
		rest = rest[end:]
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return len(b.From) - len(a.From) })
	return all
}

func (n *Namer) describeFailure(names []string) Incident {
	const failed = " have failed or are unreachable"
	i := Incident{Kind: Failed, From: names, FromName: n.exact(names)}
	switch {
	case len(names) == 1:
		i.Message = names[0] + " has failed or is unreachable"
	case strings.Contains(i.FromName, "="):
		i.Message = fmt.Sprintf("all %d members with %s%s", len(names), i.FromName, failed)
	case i.FromName != "":
		i.Message = fmt.Sprintf("all %d members in %s%s", len(names), i.FromName, failed)
	default:
		i.Message = fmt.Sprintf("%d members%s: %s", len(names), failed, list(names))
	}
	return i
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
