package probe

import (
	"hash/fnv"
	"iter"
	"slices"

	"heartbeat/membership"
)

// Successor returns the live member that follows the named node in the ring, skipping those in but, or false if there
// is none. Suspects are skipped too, so they do not hide the members behind them.
func Successor(name string, members iter.Seq[membership.Member], but ...string) (next membership.Member, ok bool) {
	return closest(name, members, but, func(self, other uint64) uint64 { return other - self })
}

// Predecessor returns the live member whose successor is the node of that name.
func Predecessor(name string, members iter.Seq[membership.Member]) (membership.Member, bool) {
	return closest(name, members, nil, func(self, other uint64) uint64 { return self - other })
}

func closest(
	name string, members iter.Seq[membership.Member], but []string, between func(self, other uint64) uint64,
) (next membership.Member, ok bool) {
	self, nearest := place(name), uint64(0)
	for m := range members {
		if m.State != membership.Alive || m.Name == name || slices.Contains(but, m.Name) {
			continue
		}
		if distance := between(self, place(m.Name)); !ok || distance < nearest {
			next, nearest, ok = m, distance, true
		}
	}
	return next, ok
}

// place returns a member's position in the ring. All releases must compute the same value.
func place(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name)) // never fails
	sum := h.Sum64()
	// FNV clusters names that differ only at the end: n11 to n19, often one rack, would be neighbors.
	sum ^= sum >> 33
	sum *= 0xff51afd7ed558ccd
	return sum ^ sum>>33
}
