package engine

import (
	"errors"
	"reflect"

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

// DropBroadcasts empties memberlist's gossip queue. memberlist does not export the queue, so this depends on the name
// of a private field and fails if that changes. Agents never call it.
func DropBroadcasts(m *memberlist.Memberlist) error {
	field := reflect.ValueOf(m).Elem().FieldByName("broadcasts")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*memberlist.TransmitLimitedQueue]() {
		return errors.New("cannot find the gossip queue in this version of memberlist; let the nodes join instead")
	}
	(*memberlist.TransmitLimitedQueue)(field.UnsafePointer()).Reset()
	return nil
}
