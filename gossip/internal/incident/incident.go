// Package incident reduces many faulty links or failed members to one sentence for each cause. It has no clock and
// does no I/O. `heartbeat status`, `links`, `partitions`, the events and the web UI all show its text.
//
// An Inquiry selects tests (inquiry.go), keeps their results (evidence.go) and finds groups in them (model.go,
// conclude.go). Explain adds the lost members (burst.go, failure.go) and the words (sentence.go, name.go). Outages and a
// History follow the incidents over time.
//
// Invariants:
//   - A running member is in a group only if its own link to the other group was measured.
//   - No fault is named that a measurement contradicts. Whatever is left over is reported as Unknown.
//   - A tag or subnet names a group only if it selects exactly the group's members, apart from those lost earlier.
package incident

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/usertext/words"
)

// Member is a member that has not left.
type Member struct {
	Name      string
	Addr      netip.Addr
	Tags      map[string]string
	FirstSeen time.Time
	// Lost says that it has failed or is unreachable, since that time.
	Lost  bool
	Since time.Time
	// Silent says that its host has not refused packets, as it would after a crash of the process.
	Silent bool
	// Late says that this node may have noticed the loss late, because it is cut off itself.
	Late bool
	// Doubted says that it did not respond just now.
	Doubted bool
	// Heard says that its packets arrive at some member, whose own packets it does not answer.
	Heard bool
	// QuietFor is the age of the last of those packets, if it is too old to show that the member can still send.
	QuietFor time.Duration
	// Evidence is that of its verdict, if it has one.
	Evidence cause.Evidence
}

// The kinds of incidents. Those of links are also the names of link states.
const (
	Broken     = "broken"
	OneWay     = "one-way"
	UDPBlocked = "udp-blocked"
	TCPBlocked = "tcp-blocked"
	LargeLost  = "large-lost"
	Lossy      = "lossy"
	Slow       = "slow"
	Failed     = "failed"  // the members in From
	Unknown    = "unknown" // the other incidents may be incomplete
)

// Others is the label of a group that has every member outside the opposite group, and possibly those inside.
const Others = "*"

// Incident is one fault. Its lists of members are sorted by words.Compare.
type Incident struct {
	Kind     string
	Fault    Fault // that an inquiry has found, or 0
	From, To []string
	Directed bool     // only packets from From to To are affected
	Relays   []string // the members that reach both groups
	Lost     []string // the lost members that it accounts for
	Side     []string // the remaining members, if they are fewer than Lost

	Scattered bool // the members in Lost failed at different times
	Newcomers int  // how many of those joined after the first had failed

	Evidence cause.Evidence // that all members in Lost have in common, if any

	Measured int           // links between From and To
	Loss     float64       // of their round trips, on average
	RTT      time.Duration // their median
	Since    time.Time     // zero if unknown

	Message            string
	FromLabel, ToLabel string // Others, a tag, a subnet or some names
}

// OfLinks reports whether the incident is about the links between two groups.
func (i Incident) OfLinks() bool { return len(i.To) > 0 }

// Separates reports whether a is in From and b in To.
func (i Incident) Separates(a, b string) bool { return has(i.From, a) && has(i.To, b) }

// Between reports whether the incident affects some direction of the link between two members.
func (i Incident) Between(a, b string) bool { return i.Separates(a, b) || i.Separates(b, a) }

// Explains reports whether the incident accounts for a faulty link between two members. silent says that the link has
// no answer at all, which a delay between regions must not hide.
func (i Incident) Explains(a, b string, silent bool) bool {
	if silent && i.Fault&passable != 0 {
		return false
	}
	return i.Between(a, b)
}

// Involves reports whether the member is in one of the groups.
func (i Incident) Involves(member string) bool { return has(i.From, member) || has(i.To, member) }

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearchFunc(sorted, name, words.Compare)
	return found
}

// Explain returns the incidents of a cluster: those of links, then failures, then what is unknown.
func Explain(members []Member, c Conclusion) (all []Incident) {
	running := NewNamer(slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Lost }))
	for _, i := range c.Found {
		all = append(all, running.describeLinks(i))
	}
	all = append(all, failures(members)...)

	var doubted, unknown []string
	for _, m := range members {
		if !m.Lost && (m.Doubted || has(c.Unplaced, m.Name)) {
			doubted = append(doubted, m.Name)
		}
	}
	slices.SortFunc(doubted, words.Compare)
	if links := len(c.Unexplained) + c.Untested; links > 0 {
		unknown = append(unknown, "the groups behind "+words.Count(links, "bad link"))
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
		parts = append(parts[:shown], words.Count(len(parts)-shown, "more incident"))
	}
	if len(parts) > 1 {
		parts = []string{strings.Join(parts, ". Also, ")}
	}
	return strings.Join(append(parts, unknown...), "; ")
}
