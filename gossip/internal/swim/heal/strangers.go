package heal

import (
	"fmt"
	"io"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Other memberlist programs, such as Alertmanager, exchange state with any peer, which would merge the two clusters. So
// before healing exchanges state at a failed member's or seed's address, it checks that the responder belongs here.

// belongs reports whether the node at addr may be part of this cluster: it lists a heartbeat node, or a plain
// memberlist member had that address. A cluster name or key makes the check unnecessary, because others get no
// response.
func (h *Healer) belongs(addr netip.AddrPort) (bool, error) {
	if h.cfg.Apart || h.cfg.ByName || h.node.PlainAt(addr) {
		return true, nil
	}
	answer, err := h.askForMembers(addr)
	if err != nil {
		return false, fmt.Errorf("ask %v for its members: %w", addr, err)
	}
	return wire.ListsOurs(answer)
}

// askSaved checks the responder at an address from a saved member list, which may have been given away while the
// cluster was down. It is a stranger unless it lists a live member that this node knows.
func (h *Healer) askSaved(addr netip.AddrPort, who peers.Who, view *membership.View) peers.Who {
	listed, err := h.node.List(addr, h.cfg.ProbeTimeout)
	if err != nil && peers.RefusalOf(err) == peers.NotNow {
		return peers.Nobody
	}
	for _, m := range listed {
		if _, known := view.Member(m.Name); known && m.Live {
			return who
		}
	}
	return peers.Stranger
}

// askForMembers returns the beginning of the response to wire.AskForMembers.
func (h *Healer) askForMembers(addr netip.AddrPort) ([]byte, error) {
	conn, err := h.node.Dial(addr, h.cfg.ProbeTimeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(h.cfg.StreamTimeout)); err != nil {
		return nil, err
	}
	if _, err := io.WriteString(conn, wire.AskForMembers); err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(io.LimitReader(conn, wire.MaxListing))
	if len(answer) > 0 { // a later error does not matter
		return answer, nil
	}
	return nil, err
}
