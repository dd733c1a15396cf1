package peers

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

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

// Preload adds members to memberlist's table and calls its delegates, as their alive messages would, but gossips
// nothing. Members that it already has are skipped.
//
// A simulation has an entry for each pair of nodes. Messages would cost several kilobytes of garbage for each entry, and
// give it copies of the name, address and metadata, which are shared here. memberlist never changes those in place.
func Preload(m *memberlist.Memberlist, members []memberlist.Node, incarnation uint32) error {
	t, err := openMemberTable(m)
	if err != nil {
		return err
	}
	t.lock.Lock()
	defer t.lock.Unlock()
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

// memberEntry has the fields of memberlist's private nodeState.
type memberEntry struct {
	memberlist.Node
	Incarnation uint32
	State       memberlist.NodeStateType
	StateChange time.Time
}

// memberTable gives access to private fields of memberlist.
type memberTable struct {
	config *memberlist.Config
	lock   *sync.RWMutex
	size   *atomic.Uint32
	list   *[]*memberEntry // in the order of probing
	byName reflect.Value   // a map from names to the same entries
}

// openMemberTable fails unless the fields have the expected names and types.
func openMemberTable(m *memberlist.Memberlist) (*memberTable, error) {
	field := reflect.ValueOf(m).Elem().FieldByName
	config, lock, size := field("config"), field("nodeLock"), field("numNodes")
	list, byName := field("nodes"), field("nodeMap")
	fits := hasType[*memberlist.Config](config) && hasType[sync.RWMutex](lock) &&
		(hasType[atomic.Uint32](size) || hasType[uint32](size)) &&
		holdsEntries(list, reflect.Slice) && holdsEntries(byName, reflect.Map)
	if !fits {
		return nil, errors.New("cannot find the member table in this version of memberlist; build with v0.6.0 or v0.7.0")
	}
	return &memberTable{
		config: (*memberlist.Config)(config.UnsafePointer()),
		lock:   (*sync.RWMutex)(lock.Addr().UnsafePointer()),
		size:   (*atomic.Uint32)(size.Addr().UnsafePointer()),
		list:   (*[]*memberEntry)(list.Addr().UnsafePointer()),
		byName: reflect.NewAt(byName.Type(), byName.Addr().UnsafePointer()).Elem(),
	}, nil
}

func hasType[T any](v reflect.Value) bool { return v.IsValid() && v.Type() == reflect.TypeFor[T]() }

func holdsEntries(v reflect.Value, container reflect.Kind) bool {
	return v.Kind() == container && v.Type().Elem().ConvertibleTo(reflect.TypeFor[*memberEntry]())
}

// add inserts the entry at a random position, as memberlist does, so that nodes probe in different orders.
func (t *memberTable) add(name reflect.Value, entry *memberEntry) {
	t.byName.SetMapIndex(name, reflect.NewAt(t.byName.Type().Elem().Elem(), reflect.ValueOf(entry).UnsafePointer()))
	list := append(*t.list, entry)
	last, other := len(list)-1, rand.IntN(len(list))
	list[last], list[other] = list[other], list[last]
	*t.list = list
	t.size.Add(1)
}
