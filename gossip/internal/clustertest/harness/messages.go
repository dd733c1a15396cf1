package harness

import (
	"bytes"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The engine's messages as they travel, for tests that play the network.
type (
	AliveBody struct {
		Incarnation uint32
		Node        string
		Addr        []byte
		Port        uint16
		Meta        []byte
		Vsn         []uint8
	}
	AccusationBody struct {
		Incarnation uint32
		Node        string
		From        string
	}
)

// EngineMessage encodes a message of memberlist.
func EngineMessage(t testing.TB, kind wire.Kind, body any) []byte {
	t.Helper()
	var buf bytes.Buffer
	buf.WriteByte(byte(kind))
	if err := codec.NewEncoder(&buf, &codec.MsgpackHandle{}).Encode(body); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

// AliveAt says that a member is alive where nobody answers.
func AliveAt(t testing.TB, name string, incarnation uint32) []byte {
	return EngineMessage(t, wire.Alive, AliveBody{
		Incarnation: incarnation, Node: name, Addr: SilentAt(t).IP.To4(), Port: uint16(SilentAt(t).Port), Vsn: []uint8{1, 5, 2, 0, 0, 0},
	})
}

// SilentAt is the address of members that exist only in messages. Nothing there answers or refuses a packet.
func SilentAt(t testing.TB) *net.UDPAddr {
	if NetworkOf(t) != nil {
		return &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 19} // no host has it
	}
	return silent.LocalAddr().(*net.UDPAddr)
}

var silent = func() *net.UDPConn {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		panic(err)
	}
	return conn
}()

// Arrive lets messages reach the node, each in a packet of its own. All pass
// the tap before the engine gets the first one, as on a node that was stopped
// for a moment.
func Arrive(t testing.TB, n *gossip.Node, messages ...[]byte) {
	t.Helper()
	var packets []*memberlist.Packet
	for _, m := range messages {
		buf, err := wire.Wrap(m, ConfigOf(n).Cluster, nil)
		if err != nil {
			t.Fatal(err)
		}
		p := &memberlist.Packet{Buf: buf, From: SilentAt(t), Timestamp: time.Now()}
		if p = Parts(n).Tap.Inbound(p); p != nil {
			packets = append(packets, p)
		}
	}
	for _, p := range packets {
		Parts(n).Tap.Inject(p)
	}
}

// WantState is a check for Eventually: the node lists the member in that state.
func WantState(n *gossip.Node, name string, want membership.State) error {
	if m, _ := n.View().Member(name); m.State != want {
		return fmt.Errorf("%s is %v, want %v", name, m.State, want)
	}
	return nil
}

// Slow is a node that probes nobody within a test, so that only the messages
// of the test decide.
func Slow(name string) gossip.Config {
	c := Quick(name)
	c.ProbeInterval, c.ProbeTimeout = time.Minute, 30*time.Second
	return c
}
