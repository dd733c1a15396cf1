// Package broadcast queues heartbeat's own messages until memberlist has room for them in its gossip packets.
package broadcast

import (
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
)

// Queue holds messages that wait to be gossiped. Its methods are safe for concurrent use.
type Queue struct {
	list  memberlist.TransmitLimitedQueue
	most  int
	named sync.Map // the waiting *latest, by subject
}

// New returns a queue that sends each message mult times the logarithm of the cluster's size, rounded up, and holds so many at most: the oldest are
// dropped beyond.
func New(mult int, nodes func() int, most int) *Queue {
	q := &Queue{list: memberlist.TransmitLimitedQueue{RetransmitMult: mult, NumNodes: nodes}, most: most}
	Protect(&q.list)
	return q
}

// Protect keeps a memberlist queue from losing messages. The queue tells messages of equal length apart by a counter
// that restarts whenever it is empty, even for an instant while it replaces or hands out a message. A new message can
// then overwrite a waiting one (hashicorp/memberlist#263). Protect adds an entry that fits in no packet, so the queue
// is never empty. Prune removes that entry last.
func Protect(list *memberlist.TransmitLimitedQueue) { list.QueueBroadcast(single(unsendable[:])) }

var unsendable [1 << 17]byte

// Put queues a message, which must not be changed any more. It replaces an older one about the same; about nothing it replaces none.
func (q *Queue) Put(about string, message []byte) {
	if about == "" {
		q.list.QueueBroadcast(single(message))
	} else {
		m := &latest{about, message, q}
		q.named.Store(about, m)
		q.list.QueueBroadcast(m)
	}
	if q.Len() > q.most {
		q.list.Prune(q.most + 1)
	}
}

// Remove withdraws the waiting message about a subject. memberlist's queue cannot delete, so an empty message takes its
// place, which Take skips.
func (q *Queue) Remove(about string) {
	if _, waits := q.named.Load(about); waits {
		q.Put(about, nil)
	}
}

// Take hands out messages for a packet with that much room, of which each takes the overhead beside its own length.
func (q *Queue) Take(overhead, room int) [][]byte {
	if q.Len() == 0 { // GetBroadcasts would allocate
		return nil
	}
	messages := q.list.GetBroadcasts(overhead, min(room, len(unsendable)-1))
	return slices.DeleteFunc(messages, func(m []byte) bool { return len(m) == 0 })
}

// Len is how many messages wait.
func (q *Queue) Len() int { return q.list.NumQueued() - 1 }

// latest is a message that replaces an older one about the same.
type latest struct {
	about string
	bytes []byte
	queue *Queue
}

var _ memberlist.NamedBroadcast = (*latest)(nil)

func (m *latest) Name() string { return m.about }
func (m *latest) Invalidates(other memberlist.Broadcast) bool {
	o, ok := other.(*latest)
	return ok && o.about == m.about
}
func (m *latest) Message() []byte { return m.bytes }
func (m *latest) Finished()       { m.queue.named.CompareAndDelete(m.about, m) }

// single is a message that neither replaces another nor is replaced.
type single []byte

var _ memberlist.UniqueBroadcast = single(nil)

func (single) Invalidates(memberlist.Broadcast) bool { return false }
func (m single) Message() []byte                     { return m }
func (single) Finished()                             {}
func (single) UniqueBroadcast()                      {}

// Filter removes the messages that keep refuses from a protected queue. Unlike Reset, it loses none that are queued
// meanwhile. The others get all their transmissions again.
func Filter(list *memberlist.TransmitLimitedQueue, keep func(message []byte) bool) {
	var kept [][]byte
	seen := map[string]bool{}
	for {
		batch := list.GetBroadcasts(0, len(unsendable)-1) // the queue deletes only what it has handed out often enough
		if len(batch) == 0 {
			break
		}
		for _, message := range batch {
			if seen[string(message)] {
				continue
			}
			seen[string(message)] = true
			if keep(message) {
				kept = append(kept, message)
			}
		}
	}
	for _, message := range kept {
		list.QueueBroadcast(single(message))
	}
}
