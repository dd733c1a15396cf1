package boards

import (
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Gossip misses a node now and then, and after a partition each side lacks what the other one has posted. So nodes send
// a sum of all their boards with pings and acks, and exchange the boards that differ.

// toldSum is the sum that this node tells, and how often. The engine's goroutines read it.
type toldSum struct {
	sum  atomic.Uint32 // 0: there are no boards, so nothing is told
	last atomic.Int64  // when it was told last, as a stamp
	// Others may need it from one moment to another, as a stamp.
	from, until atomic.Int64
	urgent      atomic.Int64 // until then, they need it even while boards change
}

// The pace at which a node tells its sum, in probe intervals.
const (
	sumRest = 16 // while nothing changes, so that sums are little more than 1 % of what it sends
	sumBusy = 4  // while boards change all the time, and sums with them
	// For so long it tells one in each interval: after a change, which gossip has brought to nearly all, and after somebody has come, who may lack everything.
	sumAfterChange, sumAfterJoin = 2, 5
)

// need has the sum told in each of so many probe intervals from then on.
func (t *toldSum) need(from time.Time, intervals int, probeInterval time.Duration) {
	t.from.Store(stamp(from))
	t.until.Store(max(t.until.Load(), stamp(from.Add(time.Duration(intervals)*probeInterval))))
}

// due says whether the sum is to be told now, and takes that it is.
func (t *toldSum) due(now time.Time, probeInterval time.Duration) bool {
	last, at := t.last.Load(), stamp(now)
	pace := sumRest * probeInterval
	switch urgent := at < t.urgent.Load(); {
	case !urgent && at < t.from.Load():
		pace = sumBusy * probeInterval
	case urgent, at < t.until.Load():
		pace = probeInterval * 9 / 10 // a ping comes a little early now and then
	}
	return at-last >= int64(pace) && t.last.CompareAndSwap(last, at)
}

// sumSize is what a wire.BoardsSum takes at most.
const sumSize = 16

// Sum returns the message with the sum of all boards when it is time to tell it and there is that much room; else nil.
func (k *Replicator) Sum(room int) []byte {
	if k.told.sum.Load() == 0 || room < sumSize || !k.told.due(time.Now(), k.cfg.ProbeInterval) {
		return nil
	}
	message, err := wire.Encode(k.sumMessage())
	if err != nil {
		return nil // two numbers are always encoded
	}
	return message
}

func (k *Replicator) sumMessage() *wire.BoardsSum {
	return &wire.BoardsSum{From: uint32(board.HashName(k.cfg.Name)), Sum: k.told.sum.Load()}
}

// compare takes the sum that somebody has told, and asks him for the boards that differ if it is worth it.
func (k *Replicator) compare(s *look, view *membership.View, theirs *wire.BoardsSum) {
	k.noteSum(theirs.From, theirs.Sum == k.told.sum.Load(), s.now)
	if !k.repair.Compare(theirs.Sum, s.now) {
		return
	}
	for m := range view.All() {
		if !m.Local && uint32(board.HashName(m.Name)) == theirs.From {
			s.letters = append(s.letters, letter{m.Name, k.question(wire.WantDiffering)})
			return
		}
	}
}

// question is the one for boards that others have otherwise.
func (k *Replicator) question(want wire.Wanted) *wire.AskBoards {
	ask := &wire.AskBoards{From: k.cfg.Name, Want: want}
	k.mu.Lock()
	defer k.mu.Unlock()
	if want == wire.WantListed {
		ask.Have = ask.Have.Add(board.HashName(k.cfg.Name), k.store.SumOf(k.cfg.Name))
		return ask
	}
	for owner, sum := range k.store.Sums {
		ask.Have = ask.Have.Add(owner, sum)
	}
	return ask
}

// answerLocked answers a question for boards.
func (k *Replicator) answerLocked(s *look, ask *wire.AskBoards) {
	sums := ask.Have.Map()
	answer := &wire.Boards{From: k.cfg.Name, Yours: k.store.SumOf(ask.From)}
	differing, lacking := k.store.Compare(sums, ask.Want == wire.WantAll)
	answer.Lacks = lacking
	if ask.Want == wire.WantAll && k.syncing() {
		answer.Lacks = append(lacking, partialMarker)
	}
	var owners []string
	for _, owner := range differing {
		if _, listed := sums[board.HashName(owner)]; listed || ask.Want != wire.WantListed {
			owners = append(owners, owner)
		}
	}
	k.tellLocked(s, ask.From, answer, owners)
}

// bringLocked brings somebody who has answered what is newer here, and what he lacks.
func (k *Replicator) bringLocked(s *look, answer *wire.Boards) {
	var owners []string
	for _, told := range answer.Boards {
		if here := k.store.SumOf(told.Owner); here != 0 && here != fromWire(told).Sum(told.Owner) {
			owners = append(owners, told.Owner)
		}
	}
	if len(answer.Lacks) > 0 {
		lacks := make(map[uint64]bool, len(answer.Lacks))
		for _, hash := range answer.Lacks {
			lacks[hash] = true
		}
		for _, owner := range k.store.Owners() {
			if lacks[board.HashName(owner)] {
				owners = append(owners, owner)
			}
		}
	}
	if len(owners) > 0 {
		k.tellLocked(s, answer.From, &wire.Boards{From: k.cfg.Name, Yours: k.store.SumOf(answer.From)}, owners)
	}
}

// tellLocked sends somebody whole boards, in as many messages as it takes.
func (k *Replicator) tellLocked(s *look, to string, message *wire.Boards, owners []string) {
	room := wire.MaxBoardMessage - letterFrame - 9*len(message.Lacks)
	for _, owner := range owners {
		told := onWire(owner, k.store.Board(owner))
		size := boardFrame + len(owner)
		for _, slot := range told.Slots {
			size += slotFrame + len(slot.Body)
		}
		if size > room && len(message.Boards) > 0 {
			s.letters = append(s.letters, letter{to, message})
			message = &wire.Boards{From: message.From, Yours: message.Yours}
			room = wire.MaxBoardMessage - letterFrame
		}
		message.Boards = append(message.Boards, told)
		room -= size
	}
	s.letters = append(s.letters, letter{to, message})
}

// What the parts of a message with boards take at most beside names and bodies.
const (
	letterFrame = 2*wire.MaxName + 32
	boardFrame  = 24
	slotFrame   = 16
)

// epoch has a monotonic reading. The offset keeps stamps positive in virtual time, which begins before it.
var epoch = time.Now()

const stampOffset = 100 * 365 * 24 * time.Hour

// stamp is a time for an atomic variable, where 0 means never. It does not follow a step of the wall clock.
func stamp(t time.Time) int64 { return int64(t.Sub(epoch) + stampOffset) }

func since(at int64) time.Duration { return time.Duration(stamp(time.Now()) - at) }
