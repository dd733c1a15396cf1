package peers

import (
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// EncodeAlive returns the message by which memberlist announces the node at that incarnation.
func EncodeAlive(n *memberlist.Node, incarnation uint32) ([]byte, error) {
	var body []byte
	err := codec.NewEncoderBytes(&body, &codec.MsgpackHandle{}).Encode(struct {
		Incarnation     uint32
		Node            string
		Port            uint16
		Addr, Meta, Vsn []byte
	}{incarnation, n.Name, n.Port, n.Addr, n.Meta, []byte{n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur}})
	return append([]byte{byte(wire.Alive)}, body...), err
}
