package peers

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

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
	timers reflect.Value   // a map from the names of suspects to their timers
}

// openMemberTable fails unless the fields have the expected names and types.
func openMemberTable(m *memberlist.Memberlist) (*memberTable, error) {
	field := reflect.ValueOf(m).Elem().FieldByName
	config, lock, size := field("config"), field("nodeLock"), field("numNodes")
	list, byName, timers := field("nodes"), field("nodeMap"), field("nodeTimers")
	fits := hasType[*memberlist.Config](config) && hasType[sync.RWMutex](lock) &&
		(hasType[atomic.Uint32](size) || hasType[uint32](size)) &&
		holdsEntries(list, reflect.Slice) && holdsEntries(byName, reflect.Map) && timers.Kind() == reflect.Map
	if !fits {
		return nil, errors.New("cannot find the member table in this version of memberlist; build with v0.7.0")
	}
	return &memberTable{
		config: (*memberlist.Config)(config.UnsafePointer()),
		lock:   (*sync.RWMutex)(lock.Addr().UnsafePointer()),
		size:   (*atomic.Uint32)(size.Addr().UnsafePointer()),
		list:   (*[]*memberEntry)(list.Addr().UnsafePointer()),
		byName: reflect.NewAt(byName.Type(), byName.Addr().UnsafePointer()).Elem(),
		timers: reflect.NewAt(timers.Type(), timers.Addr().UnsafePointer()).Elem(),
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

// get returns the entry of a name, or nil.
func (t *memberTable) get(name string) *memberEntry {
	entry := t.byName.MapIndex(reflect.ValueOf(name))
	if !entry.IsValid() {
		return nil
	}
	return (*memberEntry)(entry.UnsafePointer())
}

// setState also ends a suspicion. Its timer still fires, and finds that the state has changed.
func (t *memberTable) setState(entry *memberEntry, state memberlist.NodeStateType) {
	t.timers.SetMapIndex(reflect.ValueOf(entry.Name), reflect.Value{})
	entry.State, entry.StateChange = state, time.Now()
}
