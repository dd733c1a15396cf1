package memberlist

import (
	"net"

	upstream "github.com/hashicorp/memberlist"
)

// These types are upstream's, so values pass freely between the two packages.
type (
	Address              = upstream.Address
	AliveDelegate        = upstream.AliveDelegate
	Broadcast            = upstream.Broadcast
	ChannelEventDelegate = upstream.ChannelEventDelegate
	Config               = upstream.Config
	ConflictDelegate     = upstream.ConflictDelegate
	Delegate             = upstream.Delegate
	EventDelegate        = upstream.EventDelegate
	//lint:ignore SA1019 programs that use the name must keep compiling
	IngestionAwareTransport = upstream.IngestionAwareTransport
	Keyring                 = upstream.Keyring
	MergeDelegate           = upstream.MergeDelegate
	MockAddress             = upstream.MockAddress
	MockNetwork             = upstream.MockNetwork
	MockTransport           = upstream.MockTransport
	NamedBroadcast          = upstream.NamedBroadcast
	NetTransport            = upstream.NetTransport
	NetTransportConfig      = upstream.NetTransportConfig
	NoPingResponseError     = upstream.NoPingResponseError
	Node                    = upstream.Node
	NodeAwareTransport      = upstream.NodeAwareTransport
	NodeEvent               = upstream.NodeEvent
	NodeEventType           = upstream.NodeEventType
	NodeStateType           = upstream.NodeStateType
	Packet                  = upstream.Packet
	PingDelegate            = upstream.PingDelegate
	TransmitLimitedQueue    = upstream.TransmitLimitedQueue
	Transport               = upstream.Transport
	UniqueBroadcast         = upstream.UniqueBroadcast
)

// These constants are upstream's.
const (
	LabelMaxSize               = upstream.LabelMaxSize
	MetaMaxSize                = upstream.MetaMaxSize
	NodeJoin                   = upstream.NodeJoin
	NodeLeave                  = upstream.NodeLeave
	NodeUpdate                 = upstream.NodeUpdate
	ProtocolVersion2Compatible = upstream.ProtocolVersion2Compatible
	ProtocolVersionMax         = upstream.ProtocolVersionMax
	ProtocolVersionMin         = upstream.ProtocolVersionMin
	StateAlive                 = upstream.StateAlive
	StateDead                  = upstream.StateDead
	StateLeft                  = upstream.StateLeft
	StateSuspect               = upstream.StateSuspect
)

// AddLabelHeaderToPacket prefixes a packet with the label, unless that is empty.
func AddLabelHeaderToPacket(buf []byte, label string) ([]byte, error) {
	return upstream.AddLabelHeaderToPacket(buf, label)
}

// AddLabelHeaderToStream writes the label to a stream, unless it is empty.
func AddLabelHeaderToStream(conn net.Conn, label string) error {
	return upstream.AddLabelHeaderToStream(conn, label)
}

// DefaultLANConfig returns upstream's settings for a local network.
func DefaultLANConfig() *Config { return upstream.DefaultLANConfig() }

// DefaultLocalConfig returns upstream's settings for processes on one host.
func DefaultLocalConfig() *Config { return upstream.DefaultLocalConfig() }

// DefaultWANConfig returns upstream's settings for several sites.
func DefaultWANConfig() *Config { return upstream.DefaultWANConfig() }

// LogAddress formats an address for a log line.
func LogAddress(addr net.Addr) string { return upstream.LogAddress(addr) }

// LogConn formats a connection's remote address for a log line.
func LogConn(conn net.Conn) string { return upstream.LogConn(conn) }

// LogStringAddress formats an address for a log line.
func LogStringAddress(addr string) string { return upstream.LogStringAddress(addr) }

// NewKeyring returns a keyring that encrypts with primaryKey and decrypts with any key.
func NewKeyring(keys [][]byte, primaryKey []byte) (*Keyring, error) {
	return upstream.NewKeyring(keys, primaryKey)
}

// NewNetTransport opens upstream's sockets. They report no closed ports, so leave Config.Transport nil if you can.
func NewNetTransport(config *NetTransportConfig) (*NetTransport, error) {
	return upstream.NewNetTransport(config)
}

// ParseCIDRs parses networks for Config.CIDRsAllowed.
func ParseCIDRs(v []string) ([]net.IPNet, error) { return upstream.ParseCIDRs(v) }

// RemoveLabelHeaderFromPacket splits a packet into its content and its label.
func RemoveLabelHeaderFromPacket(buf []byte) (newBuf []byte, label string, err error) {
	return upstream.RemoveLabelHeaderFromPacket(buf)
}

// RemoveLabelHeaderFromStream reads a stream's label and returns the rest of the stream.
func RemoveLabelHeaderFromStream(conn net.Conn) (net.Conn, string, error) {
	return upstream.RemoveLabelHeaderFromStream(conn)
}

// ValidateKey returns an error unless the key has 16, 24 or 32 bytes.
func ValidateKey(key []byte) error { return upstream.ValidateKey(key) }
