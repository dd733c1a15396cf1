package cli

import (
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/inject/containerfault"
	"heartbeat/simulator/inject/kernelfault"
)

// metNoPacket reports whether every count is known, and zero.
func metNoPacket(counts []containerfault.Count) bool {
	return !slices.ContainsFunc(counts, func(c containerfault.Count) bool { return c.Packets == nil || *c.Packets > 0 })
}

// countsText says how many packets have met a partition, as in "dropped 41 packets to db, and 3 to app".
func countsText(r containerfault.Request, counts []containerfault.Count) string {
	switch {
	case metNoPacket(counts):
		return "no packet met the fault" + scopeText(kernelfault.Fault{Only: r.Only, Ports: r.Ports})
	case !slices.ContainsFunc(counts, func(c containerfault.Count) bool { return c.Packets != nil }):
		return "the number of packets is unknown"
	}
	direction := " to "
	if r.Effect.OnlyDuplicates() {
		direction = " from "
	}
	var parts []string
	for i, c := range counts {
		parts = append(parts, amountText(c, i == 0)+direction+clean(strings.Join(c.Group, ",")))
	}
	if last := len(parts) - 1; last > 0 {
		parts[last] = "and " + parts[last]
	}
	return countVerb(r.Effect) + " " + strings.Join(parts, ", ")
}

func amountText(c containerfault.Count, withUnit bool) (text string) {
	switch {
	case c.Packets == nil && withUnit:
		return "an unknown number of packets"
	case c.Packets == nil:
		return "an unknown number"
	case withUnit:
		text = words.Count(int(*c.Packets), "packet")
	default:
		text = strconv.FormatUint(*c.Packets, 10)
	}
	if c.AtLeast {
		return "at least " + text
	}
	return text
}

// countVerb names an effect only if it has hit every packet that was counted.
func countVerb(e kernelfault.Effect) string {
	switch {
	case e.Cut, e.Loss == 1:
		return "dropped"
	case e.Loss > 0:
		return "matched"
	case e.Reject, e.Reset:
		return "rejected"
	case e.Delay > 0 && e.Reorder == 0:
		return "delayed"
	}
	return "matched"
}
