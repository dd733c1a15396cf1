package heal

import (
	"fmt"
	"io"
	"net/netip"
	"time"

	"heartbeat/gossip/wire"
)

// Other programs that gossip by memberlist, such as Alertmanager, exchange state with anybody, and both clusters would be one from then on. So before healing does so at an address
// where a member has failed or a seed was, it makes sure that this is not all that is there.

// belongs says whether whoever answers at the address may be of this cluster: it knows a node of ours, or a plain memberlist was a
// member there. Within a name or a key nobody has to be asked, for others do not get that far.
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

// askForMembers returns the beginning of what somebody answers to wire.AskForMembers.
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
	if len(answer) > 0 { // an error behind it does not matter
		return answer, nil
	}
	return nil, err
}
