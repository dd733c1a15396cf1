package heal

import (
	"fmt"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Package joining notices a merge of two clusters, and gossips it. A notice without Via comes from a member list that
// 0.12.0 or an earlier release has saved.

// Merged converts the message to an input for the core.
func Merged(m *wire.Merged) membership.Merged {
	reason := fmt.Sprintf("%s looked for the failed member %s and found %s at its address, ", m.By, m.Sought, m.Found)
	if m.Via != "" {
		how := "through a seed or a saved address"
		if m.Via == wire.ViaCommand {
			how = "by a join command"
		}
		reason = fmt.Sprintf("the clusters of %s and of %s have merged, %s, as seen by %s; "+
			"if that was not intended, give each its own cluster.name", m.Sought, m.Found, how, m.By)
	} else if m.Size > 1 {
		reason += fmt.Sprintf("of another cluster with %d members: the two clusters have merged; give each its own cluster.name to prevent this", m.Size)
	} else {
		reason += "which was alone and is a member now"
	}
	return membership.Merged{Found: m.Found, By: m.By, Reason: reason}
}
