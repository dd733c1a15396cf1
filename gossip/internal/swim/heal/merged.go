package heal

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Two clusters with the same name, or with none, cannot be distinguished. If an address passes from one to the other,
// healing finds the other cluster's node at a failed member's address, and the clusters merge. Operators on both sides
// need to know, so the merge is gossiped. Package joining notices the other ways to merge.

// encounter is the node that was found at a failed member's address.
type encounter struct {
	found   string   // its name; empty if there was none
	members []string // its live members before the exchange, including itself
}

// seek records which node sends its member list from addr, until the returned function is called for the result.
func (h *Healer) seek(addr netip.AddrPort) (met func() (found string, members []string)) {
	e := &encounter{}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sought == nil {
		h.sought = make(map[netip.AddrPort]*encounter)
	}
	h.sought[addr] = e
	return func() (string, []string) {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.sought, addr)
		return e.found, e.members
	}
}

// Met receives the live members of a peer that exchanges state with this node, which may be at an address that is being
// tried. It does not block.
func (h *Healer) Met(members iter.Seq2[string, netip.AddrPort]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.sought) == 0 {
		return
	}
	var found []*encounter
	var names []string
	for name, addr := range members {
		names = append(names, name)
		if e := h.sought[addr]; e != nil {
			e.found = name
			found = append(found, e)
		}
	}
	for _, e := range found {
		e.members = names
	}
}

// tellMerged gossips that another cluster's node was found at a failed member's address. It does nothing if any of that
// node's members was already known, because the node is then only a new member of this cluster.
func (h *Healer) tellMerged(sought, found string, members []string, before *membership.View) {
	if slices.ContainsFunc(members, func(name string) bool { _, known := before.Member(name); return known }) {
		return
	}
	h.node.AnnounceMerge(wire.Merged{Sought: sought, Found: found, Size: uint32(len(members)), By: h.cfg.Name})
}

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
