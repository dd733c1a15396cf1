// Package board is the data model of gossiped state. Each member has a board of numbered slots, which only it writes
// and all members read. The package decides which version of a slot is newer. It has no clock, network or lock.
package board

import (
	"bytes"
	"cmp"

	"heartbeat/gossip/wire"
)

const (
	// MaxSlots is how many slots a board has, numbered from 0.
	MaxSlots = wire.MaxBoardSlots
	// MaxBody is how many bytes a slot's body may have, so that a slot always fits into a packet.
	MaxBody = wire.MaxBoardBody
)

// Slot is one slot as its owner wrote it. To take something down is to write an empty slot, which is kept: so nothing comes back that was
// taken down. Version is one count for the whole board, and Body is never changed.
type Slot = wire.BoardSlot

// beats says whether the slot replaces another one of its number. At equal versions, which a machine that was set back writes, any rule does that is the
// same everywhere.
func beats(s, other Slot) bool {
	return cmp.Or(cmp.Compare(s.Version, other.Version), cmp.Compare(s.Kind, other.Kind), bytes.Compare(s.Body, other.Body)) > 0
}

// Board is what a member has written in one run of it. The zero value is that of one which has written nothing.
type Board struct {
	// Run is when the run began, in seconds since 1970, above 32 bits that another process of the member does not have.
	Run   uint64
	Slots []Slot // by number, without those never written; never changed
}

// Merge returns what is newer of two boards of one member, and which slots of b are new to a. It depends neither on the order
// in which boards are merged nor on how often.
func Merge(a, b Board) (merged Board, fresh []Slot) {
	switch {
	case a.Run > b.Run:
		return a, nil
	case a.Run < b.Run:
		return b, b.Slots
	}
	merged = Board{Run: a.Run, Slots: make([]Slot, 0, max(len(a.Slots), len(b.Slots)))}
	old := a.Slots
	for _, s := range b.Slots {
		for len(old) > 0 && old[0].Number < s.Number {
			merged.Slots, old = append(merged.Slots, old[0]), old[1:]
		}
		if len(old) > 0 && old[0].Number == s.Number {
			was := old[0]
			old = old[1:]
			if !beats(s, was) {
				merged.Slots = append(merged.Slots, was)
				continue
			}
		}
		merged.Slots, fresh = append(merged.Slots, s), append(fresh, s)
	}
	if len(fresh) == 0 {
		return a, nil
	}
	merged.Slots = append(merged.Slots, old...)
	return merged, fresh
}

// Whole says whether the owner has written all that it begins with: it writes slot 0 last.
func (b Board) Whole() bool { return len(b.Slots) > 0 && b.Slots[0].Number == 0 }

// slotOverhead is what a slot takes in memory beside its body, roughly.
const slotOverhead = 48

func (b Board) size() int {
	size := 0
	for _, s := range b.Slots {
		size += slotOverhead + len(s.Body)
	}
	return size
}
