package service

import (
	"maps"
	"slices"
	"strings"
)

// Change is what became of one instance.
type Change struct {
	Before, After *Instance // nil: there was none, or there is none any more
}

// Changes returns what is different, by service and node. Reasons and times are not: who acts on changes must not do so because a check
// words its output differently.
func Changes(before, after *List) []Change {
	var changes []Change
	for _, name := range union(before.Names, after.Names) {
		old, now := before.Of(name), after.Of(name)
		for len(old) > 0 || len(now) > 0 {
			var c Change
			if len(now) == 0 || len(old) > 0 && compare(old[0], now[0]) <= 0 {
				c.Before = &old[0]
			}
			if len(old) == 0 || len(now) > 0 && compare(now[0], old[0]) <= 0 {
				c.After = &now[0]
			}
			if c.Before != nil {
				old = old[1:]
			}
			if c.After != nil {
				now = now[1:]
			}
			if c.Before == nil || c.After == nil || !same(c.Before, c.After) {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

func same(a, b *Instance) bool {
	return a.State == b.State && a.Serving == b.Serving && a.FailOpen == b.FailOpen && a.Address() == b.Address() &&
		(a.Body == b.Body || a.Port == b.Port && a.Host == b.Host && a.UDP == b.UDP &&
			a.Weight == b.Weight && a.ZeroWeight == b.ZeroWeight && maps.Equal(a.Tags, b.Tags))
}

// union merges two sorted lists.
func union(a, b []string) []string {
	if slices.Equal(a, b) {
		return a
	}
	all := slices.Concat(a, b)
	slices.SortFunc(all, strings.Compare)
	return slices.Compact(all)
}
