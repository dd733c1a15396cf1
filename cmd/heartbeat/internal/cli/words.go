package cli

import (
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
)

// ago says how long before now t was, in the largest unit that leaves a number
// of at least 1 (at least 2 above a minute, so that 90 s is "90s ago").
func ago(now, t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	d := now.Sub(t)
	if d < time.Second {
		// A clock that is slightly ahead of ours is no news from the future.
		return "now"
	}
	return words.Span(d) + " ago"
}

// stamp writes a time in full, in UTC like the API.
func stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// tagList is "a=1,b=2", sorted.
func tagList(tags map[string]string) string {
	pairs := make([]string, 0, len(tags))
	for k, v := range tags {
		pairs = append(pairs, clean(k)+"="+clean(v))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

// listed is "a", "a and b", "a, b and c".
func listed(names []string) string { return words.List(names) }
