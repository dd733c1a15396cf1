package board

import (
	"maps"
	"slices"
	"time"
)

// Member is what a node knows of a member that may have a board.
type Member struct {
	Name string
	Up   bool   // alive or suspect
	Life uint32 // of its present process; 0 when not known
}

// Store holds the boards of all members that wrote any.
type Store struct {
	self   string
	limit  int // bytes
	boards map[string]*entry
	order  []*entry // of boards, by name; nil when some have come or gone
	owners []string // the names of order
	size   int
	expire time.Time // when the first slots of an earlier run are forgotten; zero: there are none
}

// entry is the board of one member.
type entry struct {
	Board
	member Member
	sum    uint32
	size   int
	former Board     // of the run before, shown until the new one is whole
	until  time.Time // or until then
	shown  []Shown   // of all that; nil when it has changed
}

// formerLasts is how long the slots of an earlier run are shown beside those of a new one that is not whole.
const formerLasts = 5 * time.Second

// NewStore returns the empty store of a node, for that many bytes. The node's own board always finds room.
func NewStore(self string, limit int) *Store {
	return &Store{self: self, limit: limit, boards: make(map[string]*entry)}
}

// Refusal says why a board was not taken.
type Refusal string

// The reasons to refuse a board.
const (
	Taken    Refusal = ""
	TooNew   Refusal = "clock" // its run is so high that no clock explains it
	TooLarge Refusal = "full"
)

// A run counts seconds in 32 bits, and its owner must be able to follow it with a higher one. So a writer caps its
// clock at latestClock, in 2090, and a reader refuses runs from 2100 on. Neither depends on the clocks agreeing.
const latestClock, latestRun = 3786825600, 4102444800

// tooNew moves the limit slowly with the clock, so that the owner can follow even a forged run at the limit.
func tooNew(run uint64, now time.Time) bool { return run>>32 > latestRun+runSeconds(now)/32 }

func runSeconds(now time.Time) uint64 { return uint64(min(max(now.Unix(), 0), latestClock)) }

// Take merges what is told of a member's board, and returns which slots are new here.
func (s *Store) Take(m Member, told Board, now time.Time) (fresh []Slot, refused Refusal) {
	if tooNew(told.Run, now) {
		return nil, TooNew
	}
	was := s.boards[m.Name]
	if was == nil {
		was = &entry{}
	}
	merged, fresh := Merge(was.Board, told)
	if len(fresh) == 0 && merged.Run == was.Run {
		return nil, Taken
	}
	e := &entry{Board: merged, member: m, sum: merged.Sum(m.Name), size: len(m.Name) + merged.size(), former: was.former, until: was.until}
	if merged.Run != was.Run && was.Run != 0 {
		if was.Whole() || was.former.Run == 0 {
			e.former = was.Board
		}
		e.until = now.Add(formerLasts)
	}
	if e.Whole() {
		e.former = Board{}
	}
	e.size += e.former.size()
	if !s.makeRoom(m.Name, e.size-was.size, e.size) && m.Name != s.self {
		return nil, TooLarge
	}
	s.size += e.size - was.size
	if here := s.boards[m.Name]; here != nil {
		*here = *e
	} else {
		s.boards[m.Name], s.order = e, nil
	}
	s.expireFrom(e)
	return fresh, Taken
}

// makeRoom says whether the board of that name may grow. When all is full it drops larger ones than that.
func (s *Store) makeRoom(name string, more, size int) bool {
	for s.size+more > s.limit && more > 0 {
		largest := ""
		for other, e := range s.boards {
			if other != name && other != s.self && e.size > size && (largest == "" || e.size > s.boards[largest].size) {
				largest = other
			}
		}
		if largest == "" {
			return false
		}
		s.drop(largest)
	}
	return true
}

// Forget drops another member's board, and reports whether there was one.
func (s *Store) Forget(name string) bool {
	if name == s.self || s.boards[name] == nil {
		return false
	}
	s.drop(name)
	return true
}

func (s *Store) drop(name string) {
	s.size -= s.boards[name].size
	delete(s.boards, name)
	s.order = nil
}

// sorted returns all boards by name.
func (s *Store) sorted() []*entry {
	if s.order == nil {
		s.owners = slices.Sorted(maps.Keys(s.boards))
		s.order = make([]*entry, len(s.owners))
		for i, name := range s.owners {
			s.order[i] = s.boards[name]
		}
	}
	return s.order
}

// Refresh takes what the node knows of members now, and forgets the boards of those that it does not know any more. It says whether anything changed
// that is shown.
func (s *Store) Refresh(known map[string]Member) (changed bool) {
	for name, e := range s.boards {
		if name == s.self {
			continue
		}
		m, ok := known[name]
		if !ok {
			s.drop(name)
			changed = true
			continue
		}
		if e.member != m {
			e.member, e.shown, changed = m, nil, true
		}
	}
	return changed
}

// Expire forgets what was shown of earlier runs for long enough, and says whether there was any.
func (s *Store) Expire(now time.Time) (changed bool) {
	if s.expire.IsZero() || now.Before(s.expire) {
		return false
	}
	s.expire = time.Time{}
	for name, e := range s.boards {
		if name != s.self && e.former.Run != 0 && !now.Before(e.until) {
			size := e.former.size()
			e.former, e.shown = Board{}, nil
			e.size -= size
			s.size -= size
			changed = true
		}
		s.expireFrom(e)
	}
	return changed
}

// Unfinished returns the restarted members whose new board has lacked slots for half of formerLasts.
func (s *Store) Unfinished(now time.Time) (owners []string) {
	if s.expire.IsZero() {
		return nil
	}
	for _, e := range s.sorted() {
		if e.former.Run != 0 && e.until.Sub(now) < formerLasts/2 {
			owners = append(owners, e.member.Name)
		}
	}
	return owners
}

// expireFrom has Expire look when an entry needs it.
func (s *Store) expireFrom(e *entry) {
	if e.former.Run != 0 && (s.expire.IsZero() || e.until.Before(s.expire)) {
		s.expire = e.until
	}
}

// Sum sums up the boards of all members that are up; 0 when there are none. It depends neither on their order nor on how they came to be.
func (s *Store) Sum() uint32 {
	sum, up := uint32(0), false
	for _, e := range s.sorted() {
		if e.member.Up {
			sum, up = sum+e.sum, true
		}
	}
	if up {
		return max(sum, 1)
	}
	return 0
}

// Sums yields the sums of the boards of members that are up, by the hash of their names.
func (s *Store) Sums(yield func(owner uint64, sum uint32) bool) {
	for name, e := range s.boards {
		if e.member.Up && !yield(HashName(name), e.sum) {
			return
		}
	}
}

// SumOf is that of one member's board; 0 when there is none.
func (s *Store) SumOf(name string) uint32 {
	if e := s.boards[name]; e != nil {
		return e.sum
	}
	return 0
}

// Compare returns whose boards are here and not the same in a list of sums, and what the list has that is not here. gone: those of members
// that are not up count as well.
func (s *Store) Compare(sums map[uint64]uint32, gone bool) (differing []string, lacking []uint64) {
	here := make(map[uint64]bool, len(s.boards))
	for name, e := range s.boards {
		hash := HashName(name)
		here[hash] = true
		if sum, listed := sums[hash]; sum != e.sum && (listed || gone || e.member.Up) {
			differing = append(differing, name)
		}
	}
	for hash := range sums {
		if !here[hash] {
			lacking = append(lacking, hash)
		}
	}
	slices.Sort(differing)
	return differing, lacking
}

// Board returns a member's board; the zero one when nothing is known.
func (s *Store) Board(name string) Board {
	if e := s.boards[name]; e != nil {
		return e.Board
	}
	return Board{}
}

// Size is what all boards take, in bytes.
func (s *Store) Size() int { return s.size }

// Kinds yields how many slots there are of each kind, but for empty ones.
func (s *Store) Kinds(yield func(kind uint8, slots int) bool) {
	kinds := make(map[uint8]int)
	for _, e := range s.boards {
		for _, slot := range e.Slots {
			kinds[slot.Kind]++
		}
	}
	for kind, slots := range kinds {
		if kind != 0 && !yield(kind, slots) {
			return
		}
	}
}

// Owners are the members that have a board here, sorted. The slice must not be changed.
func (s *Store) Owners() []string {
	s.sorted()
	return s.owners
}

// Shown is a slot as readers get it.
type Shown struct {
	Slot
	Old bool // written by an earlier run of the member
	// Life is the process that wrote a slot that is not Old, or 0. Old follows a restart only at the next Refresh.
	Life uint32
}

// ShowAll returns, for each of the Owners, the slots that are not empty, by number. While the present run is not whole,
// they include those of the run before whose number is not used again. The slices must not be changed, and stay the
// same until something else is shown.
func (s *Store) ShowAll() [][]Shown {
	all := make([][]Shown, len(s.boards), len(s.boards)+1)
	for i, e := range s.sorted() {
		all[i] = e.show()
	}
	return all
}

func (e *entry) show() []Shown {
	if e.shown != nil {
		return e.shown
	}
	var shown []Shown
	old := e.member.Life != 0 && uint32(e.Run) != 0 && uint32(e.Run) != e.member.Life
	var used [MaxSlots]bool
	for _, slot := range e.Slots {
		used[slot.Number] = true
		if slot.Kind != 0 {
			shown = append(shown, Shown{Slot: slot, Old: old, Life: uint32(e.Run)})
		}
	}
	for _, slot := range e.former.Slots {
		if slot.Kind != 0 && !used[slot.Number] {
			shown = append(shown, Shown{Slot: slot, Old: true})
		}
	}
	slices.SortFunc(shown, func(a, b Shown) int { return int(a.Number) - int(b.Number) })
	e.shown = shown
	return shown
}
