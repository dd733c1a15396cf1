package boards

import (
	"iter"
	"slices"

	"heartbeat/gossip/internal/boards/board"
)

// Snapshot has the boards of all members as the node knew them at one moment. It is never changed, and neither is what it returns.
type Snapshot struct {
	owners []string        // sorted, those whose boards are empty included
	slots  [][]board.Shown // of each owner; what is the same later is the same slice
}

// Len is how many boards there are, those that are empty included.
func (s *Snapshot) Len() int { return len(s.owners) }

// All yields one owner after the other, sorted by name, with the slots by number: the same slice as before when they are the same.
func (s *Snapshot) All() iter.Seq2[string, []board.Shown] {
	return func(yield func(string, []board.Shown) bool) {
		for i, owner := range s.owners {
			if !yield(owner, s.slots[i]) {
				return
			}
		}
	}
}

// Of returns the slots of a member by number.
func (s *Snapshot) Of(owner string) []board.Shown {
	if i, known := slices.BinarySearch(s.owners, owner); known {
		return s.slots[i]
	}
	return nil
}

// Snapshot returns what all members have on their boards now: the same one as long as nothing changes.
func (k *Replicator) Snapshot() *Snapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.shown != nil {
		return k.shown
	}
	shown := &Snapshot{owners: k.store.Owners(), slots: k.store.ShowAll()}
	own, written := slices.BinarySearch(shown.owners, k.cfg.Name)
	if !written {
		shown.owners = slices.Insert(slices.Clone(shown.owners), own, k.cfg.Name)
		shown.slots = slices.Insert(shown.slots, own, nil)
	}
	shown.slots[own] = k.own.Show()
	k.shown = shown
	return shown
}
