package gossip

import (
	"net"
	"strconv"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Info is a summary of a node at one moment.
type Info struct {
	Name      string
	Cluster   string
	Profile   string
	Detector  string // the failure detector, one of Detectors
	Bind      string // the address the sockets listen on, with port
	Advertise string // the address the others use, with port
	// AddressProblem explains in one sentence why other members cannot reach this node at Advertise, or it cannot reach
	// their address family, and what to do. It is empty if no problem is known.
	AddressProblem string
	// Confirming means that a seed has responded to a Join, which is still checking whether the cluster lists this node
	// and reaches it. The view already has the cluster's members.
	Confirming bool
	// StateMissing means that the cluster has gossiped state that has not reached this node since it joined.
	StateMissing bool
	// Refusal explains why the cluster that this node has joined does not list it as a member. It is empty if it does.
	Refusal   string
	Epoch     string // names this run of the node; see Node.Epoch
	Started   time.Time
	Condition membership.Condition
	// HealthScore is memberlist's awareness of its own health: 0 is best,
	// Config.AwarenessMax-1 worst (Lifeguard's local health multiplier).
	HealthScore int
	Members     map[membership.State]int
	Unreachable int // suspect members with Member.Unreachable
	Vanished    int // failed members that are ephemeral
	Encrypted   bool
	Left        bool // the node has left its cluster and only waits for Close
	// PendingBroadcasts is the number of heartbeat's own messages that wait to be gossiped.
	PendingBroadcasts int
	ViewVersion       uint64
	// Digest is the digest of the node's view; nil if sync.digest is off. LastAgreed and LastDiffered are when a peer
	// last reported an equal or a different digest; zero if none has.
	Digest                   *membership.Digest
	LastAgreed, LastDiffered time.Time
}

// Info returns a summary of the node.
func (n *Node) Info() Info {
	view := n.View()
	counts := make(map[membership.State]int, 4)
	for _, s := range []membership.State{membership.Alive, membership.Suspect, membership.Failed, membership.Left} {
		counts[s] = view.Count(s)
	}
	bind := "(given transport)"
	if n.sockets != nil {
		bind = net.JoinHostPort(n.cfg.Bind, strconv.Itoa(n.cfg.Port))
		if n.sockets.DualStack() {
			bind = net.JoinHostPort("::", strconv.Itoa(n.cfg.Port))
		}
	}
	join := n.JoinState() // before the results that end a confirmation
	info := Info{
		StateMissing:      n.boards.Missing(),
		Confirming:        join.Phase == joining.Confirming,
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
	if join.Phase == JoinRefused {
		info.Refusal = join.Reason.Error()
	}
	info.Unreachable, info.Vanished = view.CountAbsent()
	if own, ok := n.detector.Digests().Own(); ok {
		counts := n.detector.Digests().Counts()
		info.Digest, info.LastAgreed, info.LastDiffered = &own, counts.LastAgree, counts.LastDiffer
	}
	return info
}

// Stats are counters since the node's start.
type Stats struct {
	Transport transport.Stats // zero if the caller supplied Config.Transport
	// Tap counts the memberlist messages that the node has inspected.
	Tap wire.Stats
	// SentBytes counts the UDP payload sent by message type: ping, indirect_ping, ack, nack, suspect, alive, dead,
	// testimony, state, unicast, other and framing.
	SentBytes map[string]uint64
	// DroppedInputs counts accusations and refutations that were dropped because the queue was full.
	DroppedInputs uint64
	// UserPackets counts extra packets sent for heartbeat's own messages, because memberlist's had no room for them.
	UserPackets uint64
	// DirectPackets counts accusations and testimonies sent directly to a member in addition to gossip, and leave
	// messages repeated to accusers.
	DirectPackets uint64
	// IgnoredMembers are names that did not fit into the table.
	IgnoredMembers uint64
	// Verdicts counts the outcomes of accusations; all 0 with DetectorMemberlist.
	Verdicts membership.Tally
	// Heard counts the evidence received about members, with either detector.
	Heard membership.Counts
	// Digest counts digest comparisons and their results; all 0 without sync.digest.
	Digest DigestCounts
	// Boards describes the gossiped state; all 0 until a member posts an entry.
	Boards BoardStats
	// Budget describes the limit on what failure detection, healing and diagnosis send.
	Budget BudgetStats
	// Heal counts attempts to find failed members and seeds again.
	Heal HealStats
	// Events is the ID of the newest event.
	Events uint64
	// ServiceChanges counts changes of instances by service. Services after the first 200 are counted under
	// ServicesBeyond.
	ServiceChanges map[string]uint64
}

// DigestCounts count digest comparisons and the state exchanges that follow.
type DigestCounts = swim.DigestCounts

// BoardStats describe the gossiped state on this node and count its updates.
type BoardStats struct {
	// Slots counts the current entries of all members, by SlotKind. Index 0 counts all other kinds.
	Slots [SlotAnnouncement + 1]int
	// Bytes is the approximate memory use of all boards; at most Config.MaxBoardBytes.
	Bytes int
	// Written counts changes of this node's entries, and Received those of other members.
	Written, Received uint64
	// Repairs counts anti-entropy exchanges that brought new entries, and RepairsVain those that did not.
	Repairs, RepairsVain uint64
	// Refused counts rejected boards and entries.
	Refused BoardRefusals
}

// BoardRefusals count rejected boards and entries by cause.
type BoardRefusals struct {
	Clock   uint64 // the owner's run is dated after the year 2100
	Full    uint64 // there was no room in Config.MaxBoardBytes
	Unknown uint64 // no member has the owner's name
	Busy    uint64 // the receive queue was full
}

// HealStats counts this node's attempts to reconnect to failed members and seeds.
type HealStats struct {
	// Attempts counts the addresses that were probed.
	Attempts uint64
	// Reached counts those that responded and exchanged state with this node.
	Reached uint64
	// Heals counts how often members returned as a result.
	Heals uint64
}

// BudgetStats describes the scheduler of the packets that a node sends beyond memberlist's own.
type BudgetStats = budget.Stats

// Stats returns the node's counters.
func (n *Node) Stats() Stats {
	d := n.detector.Stats()
	return Stats{
		Transport: d.Transport, Tap: d.Tap, DroppedInputs: d.DroppedInputs, UserPackets: d.UserPackets,
		DirectPackets: d.DirectPackets, IgnoredMembers: d.IgnoredMembers, Verdicts: d.Verdicts, Heard: d.Heard,
		Heal: HealStats(d.Heal), Digest: n.detector.Digests().Counts(), Boards: toBoardStats(n.boards.Stats()),
		SentBytes: d.SentBytes, Events: n.events.Last(), ServiceChanges: n.services().Counts(),
		Budget: d.Scheduler,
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
