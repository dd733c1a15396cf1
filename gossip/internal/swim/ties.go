package swim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// Incarnations start again with each process. A node that has missed a member's restart can therefore hold the old
// process at the very incarnation that the new one has reached. memberlist then keeps both entries, however often third
// parties exchange them. Only the member itself breaks the tie: it refutes an entry that is not its own.

// tieLasts is how many gossip intervals a disagreement must last. Gossip settles all others sooner.
const tieLasts = 10

// disagreement is a member of which a peer holds another process than this node.
type disagreement struct {
	member       membership.Target
	ours, theirs uint32
}

// tie is a disagreement and the time of its first sighting. It is immutable.
type tie struct {
	disagreement
	since time.Time
}

// breakTie exchanges state with a member about which a peer's list disagrees just as an earlier one did.
func (d *Detector) breakTie(others []*memberlist.Node) {
	last := d.tie.Load()
	var found []disagreement
	for _, m := range others {
		addr, held := d.table.AddressOf(m.Name)
		if !held || m.State != memberlist.StateAlive || addr != peers.PeerAddr(m) {
			continue
		}
		ours, theirs := d.lifeOf(m.Name), d.hooks.Identify(m).Life
		if ours != theirs && m.Name != d.cfg.Name {
			found = append(found, disagreement{membership.Target{Name: m.Name, Addr: addr}, ours, theirs})
		}
	}
	switch {
	case len(found) == 0:
	case last == nil || !slices.Contains(found, last.disagreement):
		d.tie.Store(&tie{found[rand.N(len(found))], time.Now()})
	case time.Since(last.since) >= tieLasts*d.cfg.GossipInterval:
		d.tie.Store(nil)
		d.reconcile(last.member)
	}
}
