package board

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Saved is a node's own board as it outlasts the process.
type Saved struct {
	Run   uint64      `json:"run"`
	Slots []SavedSlot `json:"slots"`
	// Departed are boards that their failed or left owners cannot gossip again.
	Departed []Departed `json:"departed,omitempty"`
}

// Departed is another member's board.
type Departed struct {
	Owner string         `json:"owner"`
	Run   uint64         `json:"run"`
	Slots []DepartedSlot `json:"slots"`
	// References identify the instances that still served.
	References []uint64 `json:"references"`
}

// DepartedSlot is a Slot as it is saved.
type DepartedSlot struct {
	Number  uint8  `json:"number"`
	Version uint32 `json:"version"`
	Kind    uint8  `json:"kind"`
	Body    []byte `json:"body"`
}

// Departed returns the board in its saved form.
func (b Board) Departed(owner string) Departed {
	d := Departed{Owner: owner, Run: b.Run}
	for _, s := range b.Slots {
		d.Slots = append(d.Slots, DepartedSlot(s))
	}
	return d
}

// Board is the inverse of Board.Departed.
func (d Departed) Board() Board {
	b := Board{Run: d.Run}
	for _, s := range d.Slots {
		b.Slots = append(b.Slots, Slot(s))
	}
	return b
}

func (d Departed) valid() bool {
	last := -1
	for _, s := range d.Slots {
		if int(s.Number) <= last || s.Number >= MaxSlots || len(s.Body) > MaxBody {
			return false
		}
		last = int(s.Number)
	}
	return true
}

// SavedSlot is a slot that is not empty.
type SavedSlot struct {
	Number uint8  `json:"number"`
	Key    string `json:"key"`
	Kind   uint8  `json:"kind"`
	Body   []byte `json:"body"`
}

// Save returns what this process has posted, written or not; false while it has posted nothing, so that what was saved before still holds.
func (w *Writer) Save() (Saved, bool) {
	if w.board.Run == 0 && len(w.waiting) == 0 {
		return Saved{}, false
	}
	saved := Saved{Run: max(w.board.Run, w.above), Slots: []SavedSlot{}}
	for key, number := range w.keys {
		s, known := w.waiting[number]
		if !known {
			s, known = w.board.slot(number)
		}
		if !known { // recalled, and not posted again yet
			s, _ = w.former.slot(number)
		}
		if s.Kind == 0 { // others know that the earlier process cleared it
			continue
		}
		saved.Slots = append(saved.Slots, SavedSlot{Number: number, Key: key, Kind: s.Kind, Body: s.Body})
	}
	slices.SortFunc(saved.Slots, func(a, b SavedSlot) int { return int(a.Number) - int(b.Number) })
	return saved, true
}

// DecodeSaved reads a saved board, and fails on one that no writer has saved.
func DecodeSaved(data []byte) (Saved, error) {
	var s Saved
	if err := json.Unmarshal(data, &s); err != nil {
		return Saved{}, err
	}
	last, keys := aboutNumber, make(map[string]bool)
	for _, slot := range s.Slots {
		if int(slot.Number) <= last || slot.Number >= MaxSlots || slot.Kind == 0 || len(slot.Body) > MaxBody || keys[slot.Key] {
			return Saved{}, fmt.Errorf("saved entry %d (key %.40q) is not valid", slot.Number, slot.Key)
		}
		last, keys[slot.Key] = int(slot.Number), true
	}
	for _, d := range s.Departed {
		if !d.valid() {
			return Saved{}, fmt.Errorf("the saved entries of member %.40q are not valid", d.Owner)
		}
	}
	return s, nil
}

// Recall takes the board of an earlier process of this node: it is shown until this one has written its own, and a key gets the slot that it had.
func (w *Writer) Recall(saved Saved, now time.Time) error {
	if w.board.Run != 0 || len(w.keys) > 0 {
		return errors.New("the saved state must be restored before the first post")
	}
	w.former = Board{Run: saved.Run}
	for _, s := range saved.Slots {
		w.former.Slots = append(w.former.Slots, Slot{Number: s.Number, Version: 1, Kind: s.Kind, Body: s.Body})
		w.keys[s.Key] = s.Number
	}
	w.above, w.until = saved.Run, now.Add(formerLasts)
	w.begin = w.until
	return nil
}

// carryAhead is the time that carried slots have to reach other members before those drop the earlier board.
const carryAhead = 500 * time.Millisecond

// Carry posts the recalled slots of one kind again, so that Save and Clear cover them from the start. Unlike Post it
// does not hasten the first write, which takes down all other slots of the earlier process.
func (w *Writer) Carry(kind uint8) {
	for _, s := range w.former.Slots {
		if s.Kind == kind {
			w.waiting[s.Number] = Slot{Number: s.Number, Kind: kind, Body: s.Body}
			w.begin = w.until.Add(-carryAhead)
		}
	}
}
