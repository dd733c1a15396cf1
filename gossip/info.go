package gossip

import (
	"net"
	"strconv"
	"time"

	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Info is a summary of a node at one moment.
type Info struct {
	Name      string
	Cluster   string
	Profile   string
	Detector  string // who decides that a member failed, one of Detectors
	Bind      string // the address the sockets listen on, with port
	Advertise string // the address the others use, with port
	// AddressProblem says in one sentence what keeps the others from reaching this node at
	// Advertise, and what to do about it; empty while nothing is known to.
	AddressProblem string
	Epoch          string // names this run of the node; see Node.Epoch
	Started        time.Time
	Condition      membership.Condition
	// HealthScore is memberlist's awareness of its own health: 0 is best,
	// Config.AwarenessMax-1 worst (Lifeguard's local health multiplier).
	HealthScore int
	Members     map[membership.State]int
	Unreachable int // suspect members with Member.Unreachable
	Encrypted   bool
	Left        bool // the node has left its cluster and only waits for Close
	// PendingBroadcasts are messages of our own that wait to be gossiped.
	PendingBroadcasts int
	ViewVersion       uint64
	// Digest is that of the node's view, nil with sync.digest off. LastAgreed and LastDiffered are when a
	// peer told one that is the same, or another; zero when none has.
	Digest                   *membership.Digest
	LastAgreed, LastDiffered time.Time
}

// Info summarises the node.
func (n *Node) Info() Info {
	view := n.View()
	counts := make(map[membership.State]int, 4)
	for _, s := range []membership.State{membership.Alive, membership.Suspect, membership.Failed, membership.Left} {
		counts[s] = view.Count(s)
	}
	bind := "(given transport)"
	if n.sockets != nil {
		bind = net.JoinHostPort(n.cfg.Bind, strconv.Itoa(n.cfg.Port))
	}
	info := Info{
		Name:              n.cfg.Name,
		Cluster:           n.cfg.Cluster,
		Profile:           n.cfg.Profile,
		Detector:          n.cfg.Detector,
		Bind:              bind,
		Advertise:         view.Self().Addr.String(),
		Epoch:             n.epoch,
		Started:           n.detector.Started(),
		Condition:         view.Condition(),
		HealthScore:       n.detector.Health(),
		Members:           counts,
		Encrypted:         n.cfg.Keyring != nil,
		Left:              n.detector.Left(),
		AddressProblem:    n.detector.AddressProblem(),
		PendingBroadcasts: n.detector.PendingOrders(),
		ViewVersion:       view.Version(),
	}
	if counts[membership.Suspect] > 0 {
		for m := range view.All() {
			if m.Unreachable {
				info.Unreachable++
			}
		}
	}
	if own, ok := n.detector.Digests().Own(); ok {
		counts := n.detector.Digests().Counts()
		info.Digest, info.LastAgreed, info.LastDiffered = &own, counts.LastAgree, counts.LastDiffer
	}
	return info
}

// Stats are counters since the node's start.
type Stats struct {
	Transport transport.Stats // zero with a Transport of the caller's
	// Tap counts what was read off passing packets.
	Tap wire.Stats
	// SentBytes counts the UDP payload sent by message type: ping, indirect_ping, ack, nack, suspect, alive, dead,
	// testimony, state, unicast, other and framing.
	SentBytes map[string]uint64
	// DroppedInputs are accusations and refutations that were not looked at
	// because too many were waiting.
	DroppedInputs uint64
	// UserPackets are packets sent that hold our own messages alone, because the engine had left them no room.
	UserPackets uint64
	// DirectPackets are accusations and testimonies that were sent directly to a witness or another member, beside gossip, and goodbyes
	// repeated to accusers.
	DirectPackets uint64
	// IgnoredMembers are names that did not fit into the table.
	IgnoredMembers uint64
	// Verdicts counts what came of accusations; all 0 with DetectorMemberlist.
	Verdicts membership.Tally
	// Heard counts what was said about members, whoever decides.
	Heard membership.Counts
	// Digest counts what came of comparing digests; all 0 without sync.digest.
	Digest DigestCounts
	// Boards counts what became of boards; all 0 while nobody posts anything.
	Boards BoardStats
	// Heal counts attempts to find failed members and seeds again.
	Heal HealStats
	// Events is the ID of the newest event.
	Events uint64
	// ServiceChanges counts changes of instances, by service: those of the first
	// 200 that have any, and ServicesBeyond for all others.
	ServiceChanges map[string]uint64
}

// DigestCounts count what came of comparing digests.
type DigestCounts struct {
	Comparisons uint64 // acks whose digest was compared with this node's
	Mismatches  uint64 // those that differed
	Syncs       uint64 // exchanges of state begun here, for a difference or as the safety net
	SyncsFailed uint64 // those of them that failed, mostly because the peer had too many at once
	SyncBytes   uint64 // sent and received by them
	LastDiffer  time.Time
	LastAgree   time.Time
}

// BoardStats tell of the boards that this node has, and count what became of what was told.
type BoardStats struct {
	// Slots are those in use now on the boards of all members, by SlotKind; the first are of kinds that this version does not know.
	Slots [SlotAnnouncement + 1]int
	// Bytes is what all boards take in memory, roughly; at most Config.MaxBoardBytes.
	Bytes int
	// Written are changes of this node's slots, Received those of others.
	Written, Received uint64
	// Repairs are exchanges with a member whose boards differed that have brought something, RepairsVain those that have not.
	Repairs, RepairsVain uint64
	// Refused are boards and slots that were not taken.
	Refused BoardRefusals
}

// BoardRefusals say why boards or slots were not taken.
type BoardRefusals struct {
	Clock   uint64 // the owner's clock is years ahead
	Full    uint64 // there was no room in Config.MaxBoardBytes
	Unknown uint64 // no member has the owner's name
	Busy    uint64 // too much waited to be looked at
}

// HealStats counts what this node did to find members again that it holds
// failed, and its seeds.
type HealStats struct {
	// Attempts are addresses that were asked whether somebody is there.
	Attempts uint64
	// Reached are those that answered and exchanged state with this node.
	Reached uint64
	// Heals are the times when members came back after that.
	Heals uint64
}

// Stats returns the node's counters.
func (n *Node) Stats() Stats {
	d := n.detector.Stats()
	return Stats{
		Transport: d.Transport, Tap: d.Tap, DroppedInputs: d.DroppedInputs, UserPackets: d.UserPackets,
		DirectPackets: d.DirectPackets, IgnoredMembers: d.IgnoredMembers, Verdicts: d.Verdicts, Heard: d.Heard,
		Heal: HealStats(d.Heal), Digest: DigestCounts(n.detector.Digests().Counts()), Boards: toBoardStats(n.boards.Stats()),
		SentBytes: d.SentBytes, Events: n.events.Last(), ServiceChanges: n.services().Counts(),
	}
}

func toBoardStats(of boards.Stats) BoardStats {
	s := BoardStats{
		Bytes: of.Bytes, Written: of.Written, Received: of.Taken, Repairs: of.Repaired, RepairsVain: of.Vain,
		Refused: BoardRefusals{Clock: of.Clock, Full: of.Full, Unknown: of.Stranger, Busy: of.Crowd},
	}
	for kind, slots := range of.Kinds {
		if int(kind) >= len(s.Slots) {
			kind = 0
		}
		s.Slots[kind] += slots
	}
	return s
}

// Setting returns the value in effect of a setting, as Config.Get does.
func (n *Node) Setting(key string) (string, error) { return n.cfg.Get(key) }
