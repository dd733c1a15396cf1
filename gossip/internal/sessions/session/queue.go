package session

import (
	"cmp"
	"container/heap"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Release is a session that has ended, and whose resources a releaser must free.
type Release struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Lost    bool // with its node; otherwise it expired
	Session Session
	Owner   string // the node that had the session
	At      uint64 // when it ended, in Unix milliseconds
}

// Key identifies the release.
func (r *Release) Key() Key { return Key{r.Session.ID, r.Session.Epoch} }

// Kind is Expired or Lost.
func (r *Release) Kind() Kind {
	if r.Lost {
		return Lost
	}
	return Expired
}

// Ended is when the session ended, by the clock of the node that noticed.
func (r *Release) Ended() time.Time { return time.UnixMilli(int64(r.At)) }

func (r *Release) size() int { return r.Session.size() + len(r.Owner) + 16 }

func (r *Release) check() error {
	if r.At > maxEpoch || len(r.Owner) > maxOwnerName || r.Session.Epoch == 0 {
		return errors.New("a release has an invalid time, node name or epoch")
	}
	return r.Session.Check()
}

// Pending is a release in this node's queue. Only the Release is replicated and stored.
type Pending struct {
	Release
	Attempts int       // how often it was claimed
	Claimed  bool      // a releaser is working on it
	Next     time.Time // when it can be claimed
	Error    string    // of the last failed attempt
}

const (
	// retryFirst is the backoff after the first failure. It doubles up to retryMost.
	retryFirst = time.Second
	retryMost  = 15 * time.Second
	// maxEndedBytes keeps a shard within one message. Only an ID that ends hundreds of times comes near it, and
	// roomToEnd refuses that ID long before.
	maxEndedBytes = 72 << 10
	maxOwnerName  = 512
	maxError      = 256
)

// QueueStats are counts since the start of the process.
type QueueStats struct {
	Acknowledged, Failed, Discarded uint64
	Overflowed, Aged                uint64 // dropped
}

type queued struct {
	Release
	version  uint64
	next     time.Duration // since Table.base: the end of its backoff or claim
	failure  string
	attempts int32
	places   [2]int32 // in the two heaps
	claimed  bool
}

type queue struct {
	ready  releaseHeap[byNext]
	oldest releaseHeap[byAge]
	stats  QueueStats
}

func (t *Table) pending(key Key) *queued {
	if sh := t.shards[PageOf(key.ID)]; sh != nil {
		for _, q := range sh.ended {
			if q.Key() == key {
				return q
			}
		}
	}
	return nil
}

// pendingEpoch is the highest epoch with which a session waits for its release here, or 0.
func (t *Table) pendingEpoch(id string) (epoch uint64) {
	if len(t.queue.ready) == 0 {
		return 0
	}
	for _, q := range t.pendingOf(id) {
		epoch = max(epoch, q.Session.Epoch)
	}
	return epoch
}

func (t *Table) pendingOf(id string) (all []*queued) {
	if sh, tag := t.shards[PageOf(id)], tagOf(id); sh != nil {
		for _, q := range sh.ended {
			if q.Session.is(id, tag) {
				all = append(all, q)
			}
		}
	}
	return all
}

// Enqueue adds a release unless it is pending already. It does so even above Limits.Pending, which Room enforces by
// refusing new sessions.
func (t *Table) Enqueue(now time.Time, r Release) {
	if t.limits.Pending == 0 || t.pending(r.Key()) != nil {
		return
	}
	if e := t.byID[r.Session.ID]; e != nil && r.Owner == t.self && e.Epoch == r.Session.Epoch {
		t.remove(e) // restored from a state in which it had not ended yet
	}
	r.Session.tag = tagOf(r.Session.ID)
	sh := t.change(PageOf(r.Session.ID))
	q := &queued{Release: r, version: sh.version, next: now.Sub(t.base)}
	sh.ended, sh.endedBytes = append(sh.ended, q), sh.endedBytes+r.size()
	heap.Push(&t.queue.ready, q)
	heap.Push(&t.queue.oldest, q)
	for ; sh.endedBytes > maxEndedBytes; t.queue.stats.Overflowed++ {
		t.dequeue(t.pendingOf(r.Session.ID)[0])
	}
}

// QueueFull reports whether new sessions are refused until releases are acknowledged.
func (t *Table) QueueFull() bool { return t.limits.Pending > 0 && t.Backlog() >= t.limits.Pending }

// roomToEnd returns ErrQueueFull unless the queue can take the release of a new session.
func (t *Table) roomToEnd(id string) error {
	if t.QueueFull() {
		return fmt.Errorf("%w: this node has %d, and sessions.max_pending is %d", ErrQueueFull, t.Backlog(), t.limits.Pending)
	}
	// The other half of the shard is for open sessions, and for the releases of lost owners.
	if sh := t.shards[PageOf(id)]; sh != nil && sh.endedBytes > maxEndedBytes/2 {
		if pending := len(t.pendingOf(id)); pending > 0 {
			return fmt.Errorf("%w: session %.80q has %d", ErrQueueFull, id, pending)
		}
	}
	return nil
}

func (t *Table) dequeue(q *queued) {
	heap.Remove(&t.queue.ready, int(q.places[0]))
	heap.Remove(&t.queue.oldest, int(q.places[1]))
	sh := t.change(PageOf(q.Session.ID))
	sh.ended, sh.endedBytes = without(sh.ended, q), sh.endedBytes-q.size()
	sh.removed(q.Key())
}

// DropAged drops the releases that have outlived the retention, and returns when the next one will have.
func (t *Table) DropAged(now time.Time) (next time.Time) {
	for ; t.limits.Retention > 0 && len(t.queue.oldest) > 0; t.queue.stats.Aged++ {
		q := t.queue.oldest[0]
		if end := q.Ended().Add(t.limits.Retention); end.After(now) {
			return end
		}
		t.dequeue(q)
	}
	return time.Time{}
}

func (t *Table) postpone(q *queued, until time.Time) {
	q.next = until.Sub(t.base)
	heap.Fix(&t.queue.ready, int(q.places[0]))
}

func (t *Table) show(now time.Time, q *queued) Pending {
	next := t.base.Add(q.next)
	return Pending{q.Release, int(q.attempts), q.claimed && next.After(now), next, q.failure}
}

// Claim reserves up to most releases for the lease, which must be positive. If none is due, it returns when the next
// one is, or the zero time.
func (t *Table) Claim(now time.Time, most int, lease time.Duration) (claimed []Pending, next time.Time) {
	for at := now.Sub(t.base); len(t.queue.ready) > 0 && len(claimed) < most; {
		q := t.queue.ready[0]
		if q.next > at {
			return claimed, t.base.Add(q.next)
		}
		if q.claimed {
			q.failure = "the releaser did not respond within its lease"
			t.queue.stats.Failed++
		}
		q.claimed = true
		q.attempts++
		t.postpone(q, now.Add(lease))
		claimed = append(claimed, t.show(now, q))
	}
	return claimed, time.Time{}
}

// Acknowledge removes a release that is done. Like Fail and Extend, it reports whether the release was pending.
func (t *Table) Acknowledge(key Key) bool {
	q := t.pending(key)
	if q != nil {
		t.dequeue(q)
		t.queue.stats.Acknowledged++
	}
	return q != nil
}

// Fail has a release retried after a backoff.
func (t *Table) Fail(now time.Time, key Key, reason string) bool {
	q := t.pending(key)
	if q != nil {
		if len(reason) > maxError {
			reason = strings.ToValidUTF8(reason[:maxError], "") + "..."
		}
		q.claimed, q.failure = false, reason
		t.postpone(q, now.Add(min(retryFirst<<min(max(q.attempts-1, 0), 8), retryMost)))
		t.queue.stats.Failed++
	}
	return q != nil
}

// Extend renews the claim on a release, or restores one that a restart forgot.
func (t *Table) Extend(now time.Time, key Key, lease time.Duration) bool {
	q := t.pending(key)
	if q != nil && (q.claimed || q.attempts == 0) {
		q.claimed = true
		t.postpone(q, now.Add(lease))
	}
	return q != nil
}

// choose returns the releases of some sessions or of all, and the IDs that have none.
func (t *Table) choose(ids []string, all bool) (chosen []*queued, unknown []string) {
	if all {
		return slices.Clone(t.queue.oldest), nil
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		of := t.pendingOf(id)
		if chosen = append(chosen, of...); len(of) == 0 {
			unknown = append(unknown, id)
		}
	}
	return chosen, unknown
}

// Retry makes releases due now, also if they are claimed.
func (t *Table) Retry(now time.Time, ids []string, all bool) (count int, unknown []string) {
	chosen, unknown := t.choose(ids, all)
	for _, q := range chosen {
		q.claimed = false
		t.postpone(q, now)
	}
	return len(chosen), unknown
}

// Discard removes releases that an operator gives up on.
func (t *Table) Discard(ids []string, all bool) (count int, unknown []string) {
	chosen, unknown := t.choose(ids, all)
	for _, q := range chosen {
		t.dequeue(q)
	}
	t.queue.stats.Discarded += uint64(len(chosen))
	return len(chosen), unknown
}

// Backlog is the number of pending releases.
func (t *Table) Backlog() int { return len(t.queue.oldest) }

// QueueStats returns the queue's counters.
func (t *Table) QueueStats() QueueStats { return t.queue.stats }

// Oldest returns up to most pending releases, oldest first.
func (t *Table) Oldest(now time.Time, most int) (list []Pending) {
	sorted := t.queue.oldest
	if most > 1 {
		sorted = slices.SortedFunc(slices.Values(sorted), func(a, b *queued) int {
			return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.version, b.version))
		})
	}
	for _, q := range sorted[:min(most, len(sorted))] {
		list = append(list, t.show(now, q))
	}
	return list
}

// order is that of one of the queue's heaps.
type order interface {
	slot() int
	less(a, b *queued) bool
}

type (
	byNext struct{}
	byAge  struct{}
)

func (byNext) slot() int { return 0 }
func (byAge) slot() int  { return 1 }
func (byNext) less(a, b *queued) bool {
	return a.next < b.next || a.next == b.next && a.version < b.version
}
func (byAge) less(a, b *queued) bool { return a.At < b.At || a.At == b.At && a.version < b.version }

type releaseHeap[O order] []*queued

func (h releaseHeap[O]) Len() int { return len(h) }
func (h releaseHeap[O]) Less(i, j int) bool {
	var o O
	return o.less(h[i], h[j])
}
func (h releaseHeap[O]) Swap(i, j int) {
	var o O
	h[i], h[j] = h[j], h[i]
	h[i].places[o.slot()], h[j].places[o.slot()] = int32(i), int32(j)
}
func (h *releaseHeap[O]) Push(x any) {
	var o O
	q := x.(*queued)
	q.places[o.slot()] = int32(len(*h))
	*h = append(*h, q)
}
func (h *releaseHeap[O]) Pop() any {
	last := len(*h) - 1
	q := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return q
}
