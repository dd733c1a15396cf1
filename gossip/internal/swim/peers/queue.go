package peers

import (
	"errors"
	"reflect"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/broadcast"
)

// gossipQueue returns memberlist's gossip queue. memberlist does not export it, so this depends on the name of a
// private field and fails if that changes.
func gossipQueue(m *memberlist.Memberlist) (*memberlist.TransmitLimitedQueue, error) {
	field := reflect.ValueOf(m).Elem().FieldByName("broadcasts")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*memberlist.TransmitLimitedQueue]() {
		return nil, errors.New("cannot find the gossip queue in this version of memberlist; build with v0.7.0")
	}
	return (*memberlist.TransmitLimitedQueue)(field.UnsafePointer()), nil
}

// ProtectBroadcasts applies [broadcast.Protect] to memberlist's gossip queue. A refutation that is lost there is never
// repeated, because memberlist ignores further accusations at the old incarnation.
func ProtectBroadcasts(m *memberlist.Memberlist) error {
	queue, err := gossipQueue(m)
	if err == nil {
		broadcast.Protect(queue)
	}
	return err
}

// DropBroadcasts empties memberlist's gossip queue.
func DropBroadcasts(m *memberlist.Memberlist) error {
	queue, err := gossipQueue(m)
	if err == nil {
		queue.Reset()
		broadcast.Protect(queue)
	}
	return err
}

// FilterBroadcasts applies [broadcast.Filter] to memberlist's gossip queue, if it can be found.
func FilterBroadcasts(m *memberlist.Memberlist, keep func(message []byte) bool) {
	if queue, err := gossipQueue(m); err == nil {
		broadcast.Filter(queue, keep)
	}
}
