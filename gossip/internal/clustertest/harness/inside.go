package harness

import (
	"fmt"
	"reflect"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/keyring"
	"heartbeat/gossip/internal/majority"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/transport"
)

// field returns an unexported field of the struct that owner points to, so that package gossip exports nothing for
// tests. It panics if the field was renamed or has another type.
func field[T any](owner any, path ...string) T {
	v := reflect.ValueOf(owner).Elem()
	for _, name := range path {
		if v = v.FieldByName(name); !v.IsValid() {
			panic(fmt.Sprintf("%T has no field %v; update harness/inside.go", owner, path))
		}
	}
	return *reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Interface().(*T)
}

// ConfigOf returns the configuration in use.
func ConfigOf(n *gossip.Node) gossip.Config { return field[gossip.Config](n, "cfg") }

// Name returns the node's name. Unlike Node.Self, it neither locks the core nor drains its inbox.
func Name(n *gossip.Node) string { return field[string](n, "cfg", "Name") }

// Detector returns the node's failure detector.
func Detector(n *gossip.Node) *swim.Detector { return field[*swim.Detector](n, "detector") }

// Parts returns the parts of the node's failure detector.
func Parts(n *gossip.Node) swim.Parts { return Detector(n).Parts() }

// Joiner returns the part of the node that joins, and that restores saved members.
func Joiner(n *gossip.Node) *joining.Joiner { return field[*joining.Joiner](n, "joins") }

// Replicator returns the part of the node that gossips its state.
func Replicator(n *gossip.Node) *boards.Replicator { return field[*boards.Replicator](n, "boards") }

// Poller returns the part of the node that asks members to confirm its majority.
func Poller(n *gossip.Node) *majority.Poller { return field[*majority.Poller](n, "majority") }

// ConfirmMajority runs the check that precedes a release of sessions. Unlike Node.ConfirmMajority, it polls the members
// whatever the view says.
func ConfirmMajority(n *gossip.Node) bool {
	return field[func() bool](n.Sessions(), "majority", "confirm")()
}

// Sockets returns the node's real sockets, or nil in virtual time.
func Sockets(n *gossip.Node) *transport.Transport { return field[*transport.Transport](n, "sockets") }

// Events returns the node's event log.
func Events(n *gossip.Node) *eventlog.Log[gossip.Event] {
	return field[*eventlog.Log[gossip.Event]](n, "events")
}

// Reader returns the watcher's position in the event log, which can be polled without blocking.
func Reader(w *gossip.Watcher) *eventlog.Reader[gossip.Event] {
	return field[*eventlog.Reader[gossip.Event]](w, "events")
}

// Ring returns the keys behind a keyring.
func Ring(k *gossip.Keyring) *keyring.Ring { return field[*keyring.Ring](k, "ring") }

// NodeDelegate is the interface through which memberlist calls a node.
type NodeDelegate interface {
	memberlist.Delegate
	memberlist.PingDelegate
}

// Delegate returns the node's delegate.
func Delegate(n *gossip.Node) NodeDelegate {
	return field[swim.Config](Detector(n), "cfg").Delegate.(NodeDelegate)
}

// NodeOf returns the node behind the delegate that Config.Engine is given, before Start has returned it.
func NodeOf(d memberlist.Delegate) *gossip.Node {
	addressable := reflect.New(reflect.TypeOf(d))
	addressable.Elem().Set(reflect.ValueOf(d))
	return field[*gossip.Node](addressable.Interface(), "n")
}
