// Package transport carries a node's packets and streams over UDP and TCP, with bounded memory. [Transport] implements
// memberlist.NodeAwareTransport, so memberlist never opens a socket itself.
//
// The implementation is heartbeat/gossip/internal/base/transport, whose documentation lists the methods and the limits.
package transport

import (
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/logline/zerologger"
	"heartbeat/gossip/internal/base/transport"
)

// Config sets a Transport's address and limits. Zero fields take their defaults.
type Config struct {
	// Bind is the address to listen on: an IP, "0.0.0.0" (every IPv4 address, the default), "::" (every IPv6 and IPv4
	// address), or the name of an interface, of which the first suitable address is taken.
	Bind string
	// DualStack makes "0.0.0.0" include IPv6 if the host has it. Unlike with "::", an IPv6 address is then advertised
	// only if there is no suitable IPv4 address.
	DualStack bool
	// Port is for UDP and TCP alike; 0 picks one that is free for both.
	Port int
	// MaxStreams bounds the open inbound streams, including those that wait; default 1024. Each costs about 10 KiB. Too
	// low a limit rejects peers when many join at once.
	MaxStreams int
	// MaxStreamBytes bounds what is read from one stream, before expansion; default 64 MiB. The limits below are
	// usually reached first.
	MaxStreamBytes int64
	// StreamTimeout is the maximum lifetime of an inbound stream, including waiting, and the write timeout of a stream
	// without a deadline; default 30 s. It should be at least memberlist's TCPTimeout.
	StreamTimeout time.Duration
	// MaxMembers bounds the members that a peer may announce in one push/pull; default 16384.
	MaxMembers int
	// MaxUserState bounds, in bytes, the user state of a push/pull and a user message on a stream. The default is 4 MiB
	// for unknown peers. For members and for nodes that this one dials, it is memberlist's own limit of 20 MiB, because
	// other memberlist programs send that much. The memory budget for decoding is 8 MiB for small streams and
	// 192*MaxMembers+MaxUserState bytes, by default 7 MiB, for large ones. A stream that needs more is the only large
	// one decoded at that time.
	MaxUserState int
	// Label is the cluster label; it must be the same as memberlist.Config.Label. Streams and packets with another
	// label, or with one when this is empty, are turned away here.
	Label string
	// Alias, if not nil, is a second label to accept.
	Alias *Alias
	// Logger gets at most one line a second for each reason that the network can cause.
	Logger zerolog.Logger
}

// Transport sends and receives over one UDP socket and one TCP listener on the same port. All methods are safe for
// concurrent use.
type Transport = transport.Transport

// New opens the sockets and starts receiving. After an error, nothing stays open. The error names the address and port,
// and wraps syscall.EADDRINUSE if they are in use.
func New(c Config) (*Transport, error) {
	return transport.New(transport.Config{
		Bind: c.Bind, DualStack: c.DualStack, Port: c.Port, Label: c.Label, Alias: c.Alias,
		MaxStreams: c.MaxStreams, MaxStreamBytes: c.MaxStreamBytes, StreamTimeout: c.StreamTimeout,
		MaxMembers: c.MaxMembers, MaxUserState: c.MaxUserState, Logger: zerologger.New(c.Logger),
	})
}

// Alias is a second label that a transport accepts while a cluster is renamed. Its packets and streams reach memberlist
// as if they had Config.Label. Outbound ones always have Config.Label.
type Alias = transport.Alias

// NewAlias returns an alias. keys returns the encryption keys, the primary one first, or none without encryption.
func NewAlias(label string, keys func() [][]byte) *Alias { return transport.NewAlias(label, keys) }

var (
	// ErrAddressGone means that the advertised address is no longer on any interface.
	ErrAddressGone = transport.ErrAddressGone
	// ErrNoInterface means that a name is neither an IP address nor an interface.
	ErrNoInterface = transport.ErrNoInterface
)

type (
	// Stats is a snapshot of a Transport's counters since New, in total and by class of peer.
	Stats = transport.Stats
	// Traffic counts packets, streams and their bytes.
	Traffic = transport.Traffic
	// Peer is a class of peer. It indexes [Stats].Peers.
	Peer = transport.Peer
	// Drop is a reason for which a packet or a stream was not delivered. It indexes [Stats].Drops.
	Drop = transport.Drop
)

// The classes of peer.
const (
	PeerUnknown = transport.PeerUnknown
	PeerMember  = transport.PeerMember
	PeerSelf    = transport.PeerSelf
	NumPeers    = transport.NumPeers
)

// The reasons. Those named Packet count packets, those named Stream inbound streams.
const (
	PacketQueueFull    = transport.PacketQueueFull
	PacketForeignLabel = transport.PacketForeignLabel
	PacketMalformed    = transport.PacketMalformed
	PacketTooLarge     = transport.PacketTooLarge
	PacketByTap        = transport.PacketByTap
	PacketReceiveError = transport.PacketReceiveError
	PacketSendLost     = transport.PacketSendLost
	StreamFull         = transport.StreamFull
	StreamDisplaced    = transport.StreamDisplaced
	StreamForeignLabel = transport.StreamForeignLabel
	StreamRefused      = transport.StreamRefused
	StreamNoHead       = transport.StreamNoHead
	StreamNoTurn       = transport.StreamNoTurn
	StreamAcceptError  = transport.StreamAcceptError
	NumDrops           = transport.NumDrops
)
