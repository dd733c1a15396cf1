package heal

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Two clusters without a name, or with the same one, cannot be told apart. When an address passes from one to the other, healing finds a node of the
// other one where a member has failed, and both become one. Whoever operates them must hear of it on either side, so everybody is told. Of a seed that
// leads to others nobody is: it was given for that.

// encounter is who was met at an address where a failed member was sought.
type encounter struct {
	found   string   // empty for nobody
	members []string // held alive there before the two exchanged their lists, the one who was found among them
}

// seek notes who tells this node his list of members at that address, until the function that it returns is called for the outcome.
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

// Met takes the members that somebody holds, with their addresses, who exchanges state with this node: he may be at an address where a failed member is
// sought. It waits for nothing.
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

// tellMerged tells all members that somebody else was found where a member was sought, unless one of those with him was known before: then he is
// of this cluster, and only new.
func (h *Healer) tellMerged(sought, found string, members []string, before *membership.View) {
	if slices.ContainsFunc(members, func(name string) bool { _, known := before.Member(name); return known }) {
		return
	}
	message := &wire.Merged{Sought: sought, Found: found, Size: uint32(len(members)), By: h.cfg.Name, ID: rand.Uint64()}
	if buf, err := wire.Encode(message); err == nil {
		h.node.Spread(message.ID, buf, Merged(message))
	}
}

// Merged is what the message means to a node's subscribers.
func Merged(m *wire.Merged) membership.Merged {
	reason := fmt.Sprintf("%s looked for the failed member %s and found %s at its address, ", m.By, m.Sought, m.Found)
	if m.Size > 1 {
		reason += fmt.Sprintf("of another cluster with %d members: the two clusters have merged; give each its own cluster.name to prevent this", m.Size)
	} else {
		reason += "which was alone and is a member now"
	}
	return membership.Merged{Found: m.Found, By: m.By, Reason: reason}
}
