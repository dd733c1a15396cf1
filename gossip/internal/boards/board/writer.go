package board

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Writer writes a node's own board. It limits the rate of writes, so that a flapping check costs the cluster little.
// A write takes all waiting slots, so none starves and related changes stay together. Bad news is exempt from the
// limit: see Change.Offers.
type Writer struct {
	life    uint32
	about   []byte // of slot 0, which is written last when a run begins
	keys    map[string]uint8
	waiting map[uint8]Slot // the newest content of slots that are to be written, by number
	board   Board
	version uint32
	begin   time.Time // when the first slots are written; zero while there is nothing to write
	began   time.Time // when they were

	former Board     // what an earlier process of this node has written
	until  time.Time // so long it is shown
	above  uint64    // the highest run heard of

	offers, offered map[uint8][]string // of each slot as posted, and as written
	flush           bool               // the waiting slots are exempt from the limit
	first           time.Time          // of the first post
	hurried         time.Time          // when the limit was last bypassed

	spent   float64       // writes of the burst
	counted time.Time     // when spent was
	renew   bool          // a new run is to begin, because others tell of what this one has not written
	renewed time.Time     // when one last was
	pause   time.Duration // least time until the next
}

const (
	// about is the number and the kind of the slot about the node itself.
	aboutNumber, aboutKind = 0, 1

	burst = 16              // writes without a pause
	pace  = 2 * time.Second // between further ones
	// urgentPace is the time between writes that bypass the limit. It merges a wave of failures into a few messages.
	urgentPace = 200 * time.Millisecond

	// collectFor is how long a node waits after its first slot for others, so that they travel together.
	collectFor = 50 * time.Millisecond
	// collectAtMost bounds that wait, which each further post renews: the first write replaces the whole board of
	// the previous process.
	collectAtMost = time.Second
	// The least time between two new runs of one process. It doubles while they go on: two nodes that use one name would begin them for ever.
	minRenewal = 10 * time.Second
	maxRenewal = 10 * time.Minute
)

// ErrNoSlot: all slots of a board are in use.
var ErrNoSlot = errors.New("the gossiped state is full")

// NewWriter returns the writer of a process of that life.
func NewWriter(life uint32) *Writer {
	return &Writer{life: life, keys: make(map[string]uint8), waiting: make(map[uint8]Slot), offers: map[uint8][]string{}}
}

// Change sets the slot of a key, or empties it if Kind is 0.
type Change struct {
	Key  string
	Kind uint8
	Body []byte
	// Offers name what readers rely on, such as a healthy endpoint. Withdrawing an offer that was written is bad news.
	Offers []string
}

// Post has the slot of that key hold the body, which it keeps. It fails with ErrNoSlot.
func (w *Writer) Post(key string, kind uint8, body []byte, now time.Time) error {
	return w.Apply([]Change{{Key: key, Kind: kind, Body: body}}, now)
}

// Apply makes all changes, or fails with ErrNoSlot and makes none.
func (w *Writer) Apply(changes []Change, now time.Time) error {
	free := w.Free()
	for _, c := range changes {
		if w.inUse(c.Key) {
			free++
		}
		if c.Kind != 0 {
			free--
		}
	}
	if free < 0 {
		return fmt.Errorf("%w: all %d of the node's entries are in use", ErrNoSlot, MaxSlots-1)
	}
	for _, c := range changes {
		if c.Kind == 0 {
			w.Clear(c.Key, now)
		}
	}
	for _, c := range changes {
		if c.Kind == 0 {
			continue
		}
		number, known := w.keys[c.Key]
		if !known {
			number = w.takeNumber()
			w.keys[c.Key] = number
		}
		w.offers[number] = c.Offers
		w.put(Slot{Number: number, Kind: c.Kind, Body: c.Body}, now)
	}
	return nil
}

// inUse reports whether this process has posted the key. A key that is only recalled gives way to new ones.
func (w *Writer) inUse(key string) bool {
	number, known := w.keys[key]
	return known && (w.board.Run != 0 || w.waiting[number].Kind != 0)
}

// Free is the number of further keys that can be posted.
func (w *Writer) Free() int {
	free := MaxSlots - 1
	for key := range w.keys {
		if w.inUse(key) {
			free--
		}
	}
	return free
}

// Flush exempts the slots that wait now from the rate limit.
func (w *Writer) Flush() { w.flush = len(w.waiting) > 0 }

func (w *Writer) urgent() bool {
	for number := range w.waiting {
		withdrawn := func(offer string) bool { return !slices.Contains(w.offers[number], offer) }
		if w.flush || slices.ContainsFunc(w.offered[number], withdrawn) {
			return true
		}
	}
	return false
}

// Describe has the node say that about itself.
func (w *Writer) Describe(about []byte, now time.Time) {
	if w.about = about; w.board.Run != 0 {
		w.put(Slot{Number: aboutNumber, Kind: aboutKind, Body: about}, now)
	}
}

// Begin is Describe that also starts a board on which nothing has been posted.
func (w *Writer) Begin(about []byte, now time.Time) {
	w.about = about
	w.put(Slot{Number: aboutNumber, Kind: aboutKind, Body: about}, now)
}

// Clear empties the slot of that key, if there is one.
func (w *Writer) Clear(key string, now time.Time) {
	if number, known := w.keys[key]; known {
		delete(w.keys, key)
		delete(w.offers, number)
		w.put(Slot{Number: number}, now)
	}
}

// takeNumber requires that Free is positive.
func (w *Writer) takeNumber() uint8 {
	var used [MaxSlots]bool
	for _, number := range w.keys {
		used[number] = true
	}
	if free := slices.Index(used[aboutNumber+1:], false); free >= 0 {
		return uint8(free + aboutNumber + 1)
	}
	recalled := slices.Max(slices.DeleteFunc(slices.Collect(maps.Keys(w.keys)), w.inUse))
	number := w.keys[recalled]
	delete(w.keys, recalled)
	return number
}

func (w *Writer) put(s Slot, now time.Time) {
	if was, written := w.board.slot(s.Number); written && was.Kind == s.Kind && bytes.Equal(was.Body, s.Body) {
		delete(w.waiting, s.Number)
		return
	}
	w.waiting[s.Number] = s
	if w.first.IsZero() {
		w.first = now
	}
	if w.board.Run == 0 && now.Sub(w.first) < collectAtMost && (w.begin.IsZero() || now.Before(w.begin)) {
		w.begin = now.Add(collectFor)
	}
}

func (b Board) slot(number uint8) (Slot, bool) {
	i, found := slices.BinarySearchFunc(b.Slots, number, func(s Slot, n uint8) int { return int(s.Number) - int(n) })
	if !found {
		return Slot{}, false
	}
	return b.Slots[i], true
}

// Write writes what is due and returns what is new to others. next is when there is more to write; zero: not before something is posted.
func (w *Writer) Write(now time.Time) (fresh Board, next time.Time) {
	switch {
	case w.begin.IsZero():
		return Board{}, time.Time{}
	case w.board.Run == 0:
		if now.Before(w.begin) {
			return Board{}, w.begin
		}
		w.waiting[aboutNumber] = Slot{Number: aboutNumber, Kind: aboutKind, Body: w.about}
		w.board = Board{Run: w.nextRun(now)}
		maps.DeleteFunc(w.keys, func(_ string, number uint8) bool { return w.waiting[number].Kind == 0 }) // recalled, and not posted again
		w.write(slices.Sorted(maps.Keys(w.waiting)))
		w.former, w.began = Board{}, now
		return w.board, time.Time{}
	case w.renew && now.Sub(w.renewed) >= w.pause:
		if w.pause = min(2*w.pause, maxRenewal); now.Sub(w.renewed) > 2*w.pause {
			w.pause = minRenewal
		}
		w.renew, w.renewed = false, now
		w.write(slices.Sorted(maps.Keys(w.waiting)))
		w.board.Run = w.nextRun(now)
		return w.board, time.Time{}
	}
	w.spent = max(0, w.spent-max(0, now.Sub(w.counted)).Seconds()/pace.Seconds()) // a machine set back to a snapshot may have an earlier clock
	w.counted = now
	fresh = Board{Run: w.board.Run}
	if len(w.waiting) > 0 {
		wait := time.Duration((w.spent - burst + 1) * float64(pace))
		if wait > 0 && w.urgent() {
			if wait = min(wait, urgentPace-now.Sub(w.hurried).Abs()); wait <= 0 {
				w.hurried = now
			}
		}
		if wait > 0 {
			next = now.Add(wait + time.Millisecond) // it may be rounded down
		} else {
			w.spent = min(w.spent+1, burst)
			fresh.Slots = w.write(slices.Sorted(maps.Keys(w.waiting)))
		}
	}
	if again := w.renewed.Add(w.pause); w.renew && (next.IsZero() || again.Before(next)) {
		next = again
	}
	return fresh, next
}

// write moves slots from those that wait to the board.
func (w *Writer) write(numbers []uint8) (written []Slot) {
	for _, number := range numbers {
		s := w.waiting[number]
		delete(w.waiting, number)
		w.version++
		s.Version = w.version
		written = append(written, s)
	}
	w.offered, w.flush = maps.Clone(w.offers), false
	w.board, _ = Merge(w.board, Board{Run: w.board.Run, Slots: written})
	return written
}

// nextRun is above all runs of this node's name that were heard of, should the clock have been set back.
func (w *Writer) nextRun(now time.Time) uint64 {
	seconds := max(runSeconds(now), max(w.above, w.board.Run)>>32+1)
	return seconds<<32 | uint64(w.life)
}

// Hear takes what others tell of this node's own board, and says whether anything follows. When it is newer than what this process has written, or not the same, a
// new run is to begin, as an accusation is refuted by an incarnation. What an earlier process has written is shown for a while, when it is heard of early enough.
func (w *Writer) Hear(told Board, now time.Time) bool {
	early := w.board.Run == 0 || now.Sub(w.began) < formerLasts
	earlier := early && uint32(told.Run) != w.life && (told.Run > w.above || told.Run == w.former.Run)
	if earlier {
		if told.Run > w.above {
			w.until = now.Add(formerLasts)
		}
		w.former, _ = Merge(w.former, told)
	}
	w.above = max(w.above, told.Run)
	if w.board.Run == 0 {
		if w.begin.IsZero() {
			w.begin = now.Add(formerLasts)
		}
		return true
	}
	if _, fresh := Merge(w.board, told); told.Run <= w.board.Run && len(fresh) == 0 {
		return earlier
	}
	w.renew = true
	return true
}

// Expire forgets what an earlier process has written when it was shown for long enough, and says whether it does.
func (w *Writer) Expire(now time.Time) bool {
	if w.former.Run == 0 || now.Before(w.until) {
		return false
	}
	w.former = Board{}
	return true
}

// Board is what this process has written.
func (w *Writer) Board() Board { return w.board }

// Waiting is how many slots are to be written.
func (w *Writer) Waiting() int { return len(w.waiting) }

// Show returns the slots as this node itself sees them: what it has posted last, be it written or not, and for a while what an earlier
// process has written.
func (w *Writer) Show() (shown []Shown) {
	for number := range uint8(MaxSlots) {
		s, waits := w.waiting[number]
		if !waits {
			s, _ = w.board.slot(number)
		}
		if s.Kind != 0 {
			shown = append(shown, Shown{Slot: s})
		}
	}
	for _, s := range w.former.Slots {
		if s.Kind != 0 {
			shown = append(shown, Shown{Slot: s, Old: true})
		}
	}
	return shown
}
