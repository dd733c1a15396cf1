package swim

import (
	"context"
	"math"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/swim/outbox"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Config configures a Detector.
type Config struct {
	// Config is the owner's memberlist configuration, with its transport and delegates. The detector observes the
	// delegates' calls and passes them on. Without Logger and LogOutput, memberlist's lines go to Log.
	*memberlist.Config
	// Adjust may change the final configuration, after the detector has installed its own delegates.
	Adjust func(*memberlist.Config)
	// Sockets is Transport if the owner opened it on this host. The detector then follows the host's address.
	Sockets *transport.Transport
	// Networks is CIDRsAllowed in the form that packets are checked against.
	Networks []netip.Prefix
	// Keys returns the keys of Keyring, the primary one first. It is nil without encryption.
	Keys func() [][]byte

	// CarryInAcks leaves user messages and ack payloads to the owner. The detector then gossips its messages itself, in
	// acks that plain memberlist ignores (see carried.go). Otherwise the owner calls Broadcasts and Receive.
	CarryInAcks bool
	// AdmitAny leaves admission to memberlist and the owner's AliveDelegate. Otherwise a member needs a printable name,
	// a usable address and an agent's protocol versions.
	AdmitAny bool
	// VerifyNames assumes that a silent member's address may have passed to a stranger who cannot be told apart in any
	// other way. Healing then pings by name, and an unreachable member's address gets no gossip about others.
	VerifyNames bool
	// ReplyAddress puts the advertised address into the detector's pings. A transport over TCP cannot answer at a
	// packet's source.
	ReplyAddress bool
	// SendMayBlock sends the detector's packets in the background, for a transport that dials in WriteTo.
	SendMayBlock bool
	// HoldInbound leaves packets and streams in the transport's queues until Detector.ReleaseInbound.
	HoldInbound bool

	// Verdicts has the rules' settings. If it is nil, memberlist alone declares members failed.
	Verdicts *membership.Verdicts
	// HealInterval is the mean time between the cluster's attempts to reach failed members; 0 disables healing.
	HealInterval time.Duration
	// Digests enables anti-entropy, with a full state exchange after SyncInterval at the latest. The owner must put
	// Detector.DigestPayload into its acks.
	Digests      bool
	SyncInterval time.Duration

	MaxMembers               int
	ForgetFailed, ForgetLeft time.Duration
	JournalSize              int
	Log                      zerolog.Logger
}

// Hooks connect a Detector to its owner. Only Identify is required.
type Hooks struct {
	// Identify reads a member's metadata. It runs under memberlist's lock.
	Identify func(*memberlist.Node) Identity
	// OnChange gets every change of the view, in order. It runs under Detector.mu, so it must not block and may call no
	// method of the detector but Go.
	OnChange func(membership.Change)
	// OnReachability gets every change of Member.Unreachable, under the same rules.
	OnReachability func(membership.Reachability)
	// OnRoute is called at every change of Member.Via, under the same rules.
	OnRoute func()
	// OnSave is called for each membership.Save, under the same rules.
	OnSave func()
	// OnProposal is called for each membership.Proposal, under the same rules. Identity.KnowsRemovals requires it.
	OnProposal func(membership.Proposal)
	// OnProbe gets the outcome of each routine direct ping to a member that is not suspected.
	OnProbe func(member string, rtt time.Duration, answered bool)
	// Excluded reports whether the owner keeps a former member out. Healing then neither contacts it nor answers its
	// pings. It needs Config.VerifyNames, is called under no lock, and may block.
	Excluded func(name string) bool
	// MayExchange is asked, under the same rules, before the detector exchanges state with a member.
	MayExchange func(membership.Target) bool
	// OnUnwitnessedLeave gets a member whose leave this node has missed, if it hears of that from a node that has
	// restarted since. The member's last changes may be lost. It is called under no lock.
	OnUnwitnessedLeave func(name string)
	// OnAddressProblem is called when Detector.AddressProblem changes. It must not block.
	OnAddressProblem func()
	// OnOtherCluster gets an address at which Detector.List has met another key or cluster name. It must not block.
	OnOtherCluster func(netip.AddrPort)
	// OnCheckup gets a request of `heartbeat doctor`. It must not block.
	OnCheckup func(from netip.AddrPort, seqNo uint32, request wire.Checkup)
	// State is gossiped in the room that the detector's messages leave.
	State outbox.State
	// Seeds interprets the seeds given to SetSeeds and AddSeeds. Without it, healing tries only failed members.
	Seeds Seeds
}

// Identity is what a member's metadata says about it.
type Identity struct {
	Tags  map[string]string
	Life  uint32 // distinguishes this process from earlier ones of the same name; 0 if unknown
	Agent bool   // the member understands the detector's messages
	Watch bool   // its transport accepts a connection that stays open (transport.Transport.Watch)
	Rolls bool   // it takes part in the rounds of a mass failure, so it needs no gossip about each member

	KnowsRemovals bool // as in membership.Joined
}

// Seeds interprets seed addresses for healing.
type Seeds interface {
	// IsSelf returns a test for this node's own addresses.
	IsSelf() func(netip.AddrPort) bool
	// Literal returns the address of a seed that needs no lookup.
	Literal(seed string) (netip.AddrPort, bool)
	Resolve(ctx context.Context, seed string) ([]netip.AddrPort, error)
}

// longestSuspicion bounds memberlist's suspicion timeout in a cluster of that size: SuspicionMaxTimeoutMult *
// SuspicionMult * max(1, log10(N)) * ProbeInterval (Lifeguard, section IV.B), plus one probe interval of slack.
func (c Config) longestSuspicion(members int) time.Duration {
	return time.Duration(c.SuspicionMaxTimeoutMult)*c.shortestSuspicion(members) + c.ProbeInterval
}

// shortestSuspicion is that timeout once other members have confirmed the suspicion.
func (c Config) shortestSuspicion(members int) time.Duration {
	scale := max(1, math.Log10(float64(members)))
	return time.Duration(float64(c.SuspicionMult) * scale * float64(c.ProbeInterval))
}

// deadRetention bounds how long memberlist keeps a dead member in a cluster of that size. It removes dead members after
// GossipToTheDeadTime, but only between rounds of probes. The result is doubled for slow nodes.
func (c Config) deadRetention(members int) time.Duration {
	round := float64(members+1) * float64(c.ProbeInterval)
	return 2 * (c.GossipToTheDeadTime + time.Duration(min(round, float64(maxRound))))
}

// maxRound keeps the duration of a round of probes from overflowing.
const maxRound = 365 * 24 * time.Hour
