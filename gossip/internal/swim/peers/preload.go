package peers

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// aliveHandle is shared, because a handle builds its tables at its first use, and each join is encoded once.
var aliveHandle codec.MsgpackHandle

// EncodeAlive returns the message by which memberlist announces the node at that incarnation.
func EncodeAlive(n *memberlist.Node, incarnation uint32) ([]byte, error) {
	var body []byte
	err := codec.NewEncoderBytes(&body, &aliveHandle).Encode(struct {
		Incarnation     uint32
		Node            string
		Port            uint16
		Addr, Meta, Vsn []byte
	}{incarnation, n.Name, n.Port, n.Addr, n.Meta, []byte{n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur}})
	return append([]byte{byte(wire.Alive)}, body...), err
}

// Preload adds members to memberlist's table and calls its delegates, as their alive messages would, but gossips
// nothing. Members that it already has are skipped.
//
// A simulation has an entry for each pair of nodes. Messages would cost several kilobytes of garbage for each entry,
// and give it copies of the name, address and metadata, which are shared here. memberlist never changes those in place.
func Preload(m *memberlist.Memberlist, members []memberlist.Node, incarnation uint32) error {
	t, err := openMemberTable(m)
	if err != nil {
		return err
	}
	t.lock.Lock()
	defer t.lock.Unlock()
	// Growth by append would leave unused capacity in every simulated node.
	*t.list = append(make([]*memberEntry, 0, len(*t.list)+len(members)), *t.list...)
	now := time.Now()
	for i := range members {
		member := &members[i]
		name := reflect.ValueOf(&member.Name).Elem()
		if t.byName.MapIndex(name).IsValid() {
			continue
		}
		if err := errors.Join(t.config.IPAllowed(member.Addr), t.config.Alive.NotifyAlive(member)); err != nil {
			return fmt.Errorf("it does not admit %s: %w", member.Name, err)
		}
		entry := &memberEntry{Node: *member, Incarnation: incarnation, State: memberlist.StateAlive, StateChange: now}
		t.add(name, entry)
		t.config.Events.NotifyJoin(&entry.Node)
	}
	return nil
}
