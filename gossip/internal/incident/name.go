package incident

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"heartbeat/gossip/usertext/words"
)

const (
	// listed is how many members a sentence names.
	listed = 5
	// leastNamed is the smallest group that is named by a tag or subnet. Two members often share one by chance.
	leastNamed = 3
)

// The prefix lengths that may name a group, in order of preference. The first usualPrefixes may also name a part of one.
var (
	prefixes4 = []int{24, 16, 20, 22, 23, 21, 19, 18, 17, 25, 26, 27, 28, 12, 8}
	prefixes6 = []int{64, 48, 56, 60, 80, 96, 112, 32}
)

const usualPrefixes = 2

// selector is a tag or subnet with its members.
type selector struct {
	name    string
	rank    int // 0 for a tag, and from 1 for a subnet
	members []string
}

// Namer names groups of a cluster's members. Groups must be sorted by words.Compare.
type Namer struct {
	size      int
	selectors func() []*selector // largest first; lazy, because a healthy cluster needs none
}

// NewNamer returns the Namer for these members.
func NewNamer(members []Member) *Namer {
	return &Namer{len(members), sync.OnceValue(func() []*selector { return selectorsOf(members) })}
}

func selectorsOf(members []Member) []*selector {
	byName := make(map[string]*selector)
	add := func(name string, rank int, m Member) {
		if byName[name] == nil {
			byName[name] = &selector{name: name, rank: rank}
		}
		byName[name].members = append(byName[name].members, m.Name)
	}
	subnets := make(map[netip.Prefix]string) // every node names a lost zone at once, and formatting is most of that
	inOrder := func(a, b Member) int { return words.Compare(a.Name, b.Name) }
	members = slices.Clone(members)
	slices.SortFunc(members, inOrder)
	for _, m := range members {
		for key, value := range m.Tags {
			add(key+"="+value, 0, m)
		}
		addr, lengths := m.Addr.Unmap(), prefixes6
		if addr.Is4() {
			lengths = prefixes4
		}
		for i, bits := range lengths {
			if subnet, _ := addr.Prefix(bits); subnet.IsValid() {
				if subnets[subnet] == "" {
					subnets[subnet] = subnet.String()
				}
				add(subnets[subnet], 1+i, m)
			}
		}
	}
	maps.DeleteFunc(byName, func(_ string, s *selector) bool { return len(s.members) < leastNamed })
	return slices.SortedFunc(maps.Values(byName), func(a, b *selector) int {
		return cmp.Or(len(b.members)-len(a.members), a.rank-b.rank, words.Compare(a.name, b.name))
	})
}

// exact returns the tag or subnet that selects exactly the group, or "".
func (n *Namer) exact(group []string) string {
	if len(group) < leastNamed {
		return ""
	}
	for _, s := range n.selectors() {
		if slices.Equal(s.members, group) {
			return s.name
		}
	}
	return ""
}

// cover splits a group into whole tags or subnets, and the remaining members.
func (n *Namer) cover(group []string) (whole []*selector, rest []string) {
	rest = slices.Clone(group)
	if len(group) <= listed {
		return nil, rest
	}
	outside := func(name string) bool { return !has(rest, name) }
	for _, s := range n.selectors() {
		likely := s.rank <= usualPrefixes && len(s.members) > listed
		if likely && !slices.ContainsFunc(s.members, outside) {
			whole = append(whole, s)
			rest = slices.DeleteFunc(rest, func(name string) bool { return has(s.members, name) })
		}
	}
	return whole, rest
}

// Describe names a group, as in "n1, n2", "zone=c (33 members)" or "n1, n2, n3, n4, ... (12 members)".
func (n *Namer) Describe(group []string) string { return n.describe(group, " members") }

func (n *Namer) describe(group []string, unit string) string {
	if n.exact(group) == "" && len(group) <= listed {
		return list(group)
	}
	return fmt.Sprintf("%s (%d%s)", list(n.parts(group)), len(group), unit)
}

// parts returns the tags, subnets and members that make up a group.
func (n *Namer) parts(group []string) (parts []string) {
	if name := n.exact(group); name != "" {
		return []string{name}
	}
	whole, rest := n.cover(group)
	for _, s := range whole {
		parts = append(parts, s.name)
	}
	return append(parts, rest...)
}

func (n *Namer) label(group []string) string { return Label(n.parts(group)) }

// Label abbreviates a list of names for a table or a metric.
func Label(names []string) string {
	if len(names) > listed {
		return fmt.Sprintf("%s,+%d", strings.Join(names[:listed-1], ","), len(names)-listed+1)
	}
	return strings.Join(names, ",")
}

// Ends names the links between two groups by their labels, as in "between n1, n2 and zone=b".
func Ends(from, to string) string {
	if from == Others && to == Others {
		return "between the members"
	}
	if from == Others {
		from, to = to, from
	}
	if to == Others {
		to = "the others"
	}
	return strings.ReplaceAll("between "+from+" and "+to, ",", ", ")
}

// Names lists the members of a small group, and counts those of a large one.
func Names(g Group) string {
	if g.Size <= listed && len(g.Names) == g.Size {
		return words.List(g.Names)
	}
	return fmt.Sprintf("%d members (%s)", g.Size, list(g.Names))
}

// list has no "and", which stands between two groups.
func list(names []string) string {
	if len(names) > listed {
		return strings.Join(names[:listed-1], ", ") + ", ..."
	}
	return strings.Join(names, ", ")
}
