package swim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// OccupantOf asks whoever has a member's address for its member list, until the deadline of ctx. That changes no view.
func (d *Detector) OccupantOf(ctx context.Context, m membership.Member) cause.Occupant {
	deadline, _ := ctx.Deadline()
	conn, err := d.dial(membership.Target{Name: m.Name, Addr: m.Addr}, time.Until(deadline))
	if err != nil {
		return cause.Occupant{Refused: NobodyThere(Explain(err))}
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	found := cause.Occupant{Accepted: true}
	response, err := d.pullOn(conn, wire.MaxListing)
	var listed []wire.Listed
	if err == nil {
		listed, err = readListing(response)
	}
	switch {
	case ctx.Err() != nil: // the response may be incomplete
	case err != nil:
		found.Stranger = peers.Responder(err)
	default:
		found.Member, found.Stranger = identifyListed(m, listed)
	}
	return found
}

// identifyListed relies on every node listing itself as live. Behind NAT it may do so under another address.
func identifyListed(m membership.Member, listed []wire.Listed) (isMember bool, stranger string) {
	live := slices.DeleteFunc(listed, func(l wire.Listed) bool { return !l.Live })
	there := slices.IndexFunc(live, func(l wire.Listed) bool { return l.Addr == m.Addr })
	named := slices.ContainsFunc(live, func(l wire.Listed) bool { return l.Name == m.Name })
	switch {
	case there < 0 && named:
		return false, ""
	case there < 0:
		return false, "a node with another name"
	case slices.ContainsFunc(live, func(l wire.Listed) bool { return l.Name == m.Name && l.Addr == m.Addr }):
		return true, ""
	case live[there].Ours:
		return false, fmt.Sprintf("an agent named %.64q", live[there].Name)
	}
	return false, fmt.Sprintf("another memberlist program, named %.64q", live[there].Name)
}
