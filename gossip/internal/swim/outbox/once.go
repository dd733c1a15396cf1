package outbox

import "sync"

// maxSeenIDs is how many messages are remembered so that each is handed on once.
const maxSeenIDs = 4096

// once remembers the newest messages by their IDs. Its zero value is ready.
type once struct {
	mu   sync.Mutex
	seen map[uint64]struct{} // guarded by mu
	ring []uint64            // guarded by mu; the IDs in seen, a ring once full
	next int                 // guarded by mu
}

// knows reports whether a message with that ID was seen before.
func (o *once) knows(id uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, known := o.seen[id]
	return known
}

func (o *once) firstTime(id uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, again := o.seen[id]; again {
		return false
	}
	if o.seen == nil {
		o.seen = make(map[uint64]struct{})
	}
	o.seen[id] = struct{}{}
	if len(o.ring) < maxSeenIDs {
		o.ring = append(o.ring, id)
		return true
	}
	delete(o.seen, o.ring[o.next])
	o.ring[o.next] = id
	o.next = (o.next + 1) % maxSeenIDs
	return true
}
