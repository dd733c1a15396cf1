package gossip

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// delegate is the engine's side of a Node. The engine calls most of it under
// its own lock, so nothing here waits, calls the engine back or takes Node.mu;
// it reads what it needs and queues an input. Only LocalState, which the
// engine calls without its lock, looks into the core, and NotifyPingComplete waits, which is likewise.
type delegate struct{ n *Node }

var (
	_ memberlist.Delegate         = delegate{}
	_ memberlist.EventDelegate    = delegate{}
	_ memberlist.AliveDelegate    = delegate{}
	_ memberlist.ConflictDelegate = delegate{}
	_ memberlist.MergeDelegate    = delegate{}
	_ memberlist.PingDelegate     = delegate{}
)

// NotifyAlive refuses members that no table should hold: their alive message
// may come from anyone who can send a packet.
func (d delegate) NotifyAlive(m *memberlist.Node) error {
	if m.Name == d.n.cfg.Name {
		if d.n.sockets != nil && d.n.own.entry == nil { // the engine is being made: see ownAddress
			if m.Port != 0 {
				return errEarlierLife
			}
			return nil
		}
		if err := d.n.own.changeEntry(); err != nil {
			return err
		}
	}
	if err := peers.CheckPeer(m); err != nil {
		return err
	}
	if !d.n.allowed(peers.PeerAddr(m).Addr()) {
		return fmt.Errorf("%v is in none of the allowed networks", m.Addr)
	}
	if !d.n.book.Admit(m.Name, time.Now()) {
		return fmt.Errorf("the table is full (members.max = %d)", d.n.cfg.MaxMembers)
	}
	return nil
}

// errEarlierLife refuses what others still tell of this node before the engine has its entry: it would answer by telling them what it knows of
// this node, which is no more than what they have said.
var errEarlierLife = errors.New("it concerns an earlier run of this node, which is still starting")

// NotifyJoin reports a member that the engine holds alive from now on.
func (d delegate) NotifyJoin(m *memberlist.Node) {
	if m.Name == d.n.cfg.Name && m.Port == 0 {
		d.n.own.adopt(m)
	}
	if failed := d.n.book.Joined(m.Name, peers.AddrOf(m)); !failed.IsZero() {
		d.n.healer.Returned(failed)
	}
	if m.Name != d.n.cfg.Name {
		d.n.book.Settle(m.Name, wire.IsOurs(m.Meta))
	}
	tags, life := peers.MetaOf(m)
	d.n.book.Live(m.Name, life)
	d.n.inbox.Put(membership.Joined{Name: m.Name, Addr: peers.PeerAddr(m), Tags: tags, Life: life})
	d.n.book.Retell(m.Name)
}

// NotifyUpdate reports changed tags.
func (d delegate) NotifyUpdate(m *memberlist.Node) {
	tags, life := peers.MetaOf(m)
	d.n.book.Live(m.Name, life)
	d.n.inbox.Put(membership.Updated{Name: m.Name, Addr: peers.PeerAddr(m), Tags: tags, Life: life})
	d.n.book.Retell(m.Name)
}

// NotifyLeave reports that the engine gave the member up, for one of three
// reasons that it does not tell apart: a dead message, its own suspicion timer,
// or a full exchange of state. The tap has seen the first, and the suspicion
// before the second.
func (d delegate) NotifyLeave(m *memberlist.Node) {
	d.n.digests.Forget(m.Name)
	why, incarnation := d.n.book.Gone(m.Name, time.Now())
	if why == membership.Failed && m.Name != d.n.cfg.Name {
		d.n.inbox.Put(membership.EngineFailed{Name: m.Name, Incarnation: incarnation})
		return
	}
	d.n.inbox.Put(membership.EngineLeft{Name: m.Name, Incarnation: incarnation})
}

// NotifyConflict reports that two nodes use one name, as the engine does for
// every message of the other one. One process at two addresses is a node that moves (see ownAddress), whose news arrive in any order.
func (d delegate) NotifyConflict(existing, other *memberlist.Node) {
	_, ours := peers.MetaOf(existing)
	_, theirs := peers.MetaOf(other)
	d.n.inbox.Offer(membership.Conflict{Name: existing.Name, Ours: peers.PeerAddr(existing), Theirs: peers.PeerAddr(other), Moved: ours != 0 && ours == theirs})
}

// NotifyMerge refuses to join a cluster in which somebody else has this node's
// name.
func (d delegate) NotifyMerge(others []*memberlist.Node) error {
	d.n.digests.Exchanged()
	d.n.healer.Met(heldBy(others))
	own := d.n.address()
	for _, p := range others {
		held := p.State == memberlist.StateAlive || p.State == memberlist.StateSuspect
		if p.Name == d.n.cfg.Name && held && peers.PeerAddr(p) != own {
			return fmt.Errorf("%w: %q is the node at %s; give this node (%s) another name", ErrNameConflict, p.Name, peers.PeerAddr(p), own)
		}
		if held && d.n.book.Disputed(p.Name, 0) {
			d.n.healer.Disputed(p.Name)
			if wire.IsOurs(p.Meta) {
				d.n.tap.Vouch(peers.PeerAddr(p))
			}
		}
	}
	return nil
}

// heldBy returns the members that somebody holds, with their addresses.
func heldBy(others []*memberlist.Node) iter.Seq2[string, netip.AddrPort] {
	return func(yield func(string, netip.AddrPort) bool) {
		for _, p := range others {
			if (p.State == memberlist.StateAlive || p.State == memberlist.StateSuspect) && !yield(p.Name, peers.PeerAddr(p)) {
				return
			}
		}
	}
}

// NodeMeta returns the encoded tags; Validate and UpdateTags keep them within
// the limit.
func (d delegate) NodeMeta(int) []byte { return d.n.tags.Load().meta }

// NotifyMsg takes a user message. What is of another version is ignored, and what is not ours is for others, so that mixed clusters do no
// harm.
func (d delegate) NotifyMsg(b []byte) {
	msg, err := wire.Decode(b)
	if err != nil {
		if !wire.IsOurs(b) {
			d.n.outbox.PassOn(b)
		}
		return
	}
	switch msg := msg.(type) {
	case *wire.ForcedOut:
		if peers.CheckName(msg.Subject) == nil && peers.CheckName(msg.By) == nil {
			d.n.outbox.Spread(msg.ID, b, membership.ForcedOut{Subject: msg.Subject, Incarnation: msg.Incarnation, Prune: msg.Prune, By: msg.By})
		}
	case *wire.Testimony:
		d.n.outbox.HearTestimony(msg)
	case *wire.Merged:
		if peers.CheckName(msg.Sought) == nil && peers.CheckName(msg.Found) == nil && peers.CheckName(msg.By) == nil {
			d.n.outbox.Spread(msg.ID, b, heal.Merged(msg))
		}
	case *wire.Boards, *wire.AskBoards, *wire.BoardsSum:
		d.n.boards.Hear(msg, len(b))
	case *wire.Letter:
		d.n.dispatch(msg)
	}
}

// GetBroadcasts hands out our messages that wait to be gossiped.
func (d delegate) GetBroadcasts(overhead, limit int) [][]byte {
	d.n.awake()
	return d.n.outbox.Broadcasts(overhead, limit)
}

// LocalState carries what the engine does not: failed and left members, which
// it forgets. It is for nodes of this package alone (see peers.Hush).
func (d delegate) LocalState(bool) []byte {
	n := d.n
	if n.tap.Hush.Now() {
		return nil
	}
	n.mu.Lock()
	records := n.core.Records(time.Now())
	n.mu.Unlock()
	out := make([]wire.Record, 0, len(records))
	for _, r := range records {
		meta, err := wire.EncodeTags(r.Tags)
		if err != nil {
			continue
		}
		out = append(out, wire.Record{
			Name: r.Name, Addr: r.Addr, Incarnation: r.Incarnation, State: uint8(r.State), Meta: meta,
			AgeMillis: r.Age.Milliseconds(), ForcedOut: r.ForcedOut, Pruned: r.Pruned,
		})
	}
	buf, err := wire.Encode(&wire.StateSync{Records: wire.Fit(out)})
	if err != nil {
		n.log.Warn().Err(err).Msg("cannot encode the records of failed members; this state exchange omits them")
		return nil
	}
	return buf
}

// MergeRemoteState takes in another node's memory.
func (d delegate) MergeRemoteState(buf []byte, _ bool) {
	d.n.digests.Exchanged()
	msg, err := wire.Decode(buf)
	if err != nil {
		return
	}
	sync, ok := msg.(*wire.StateSync)
	if !ok {
		return
	}
	for _, r := range sync.Records {
		if peers.CheckName(r.Name) != nil {
			continue
		}
		tags, _ := wire.DecodeTags(r.Meta)
		d.n.inbox.Offer(membership.Record{
			Name: r.Name, Addr: r.Addr, Tags: tags, Incarnation: r.Incarnation, State: membership.State(r.State),
			Age: time.Duration(r.AgeMillis) * time.Millisecond, ForcedOut: r.ForcedOut, Pruned: r.Pruned,
		})
	}
}

// AckPayload tells the digest of this node's view with each ack.
func (d delegate) AckPayload() []byte { return d.n.digests.Payload() }

// NotifyPingComplete measures a member, and this node's own health with it. The
// score counts only when somebody answers: one that rises while nobody does says
// more about them than about this node, and nothing would lower it again.
// The digest that came with the ack is compared. The engine probes nobody else until this returns, which is how it shares its turns with the ring.
func (d delegate) NotifyPingComplete(m *memberlist.Node, rtt time.Duration, payload []byte) {
	d.n.book.Answered(m.Name, rtt)
	d.n.noteHealth()
	d.n.digests.Compare(m.Name, peers.PeerAddr(m), payload)
	d.n.ring.Load().Yield(d.n.ctx)
}

// noteHealth tells the core when this node's health changed. It runs when a
// probe was answered, for which the engine lowers the score by one right afterwards.
func (n *Node) noteHealth() {
	if !n.running.Load() {
		return // the engine is still being made
	}
	if score, changed := n.health.Note(max(n.engine.GetHealthScore()-1, 0), n.cfg.AwarenessMax); changed {
		n.inbox.Put(membership.Health{Score: score})
	}
}
