package probe

import (
	"hash/fnv"
	"iter"
	"slices"

	"heartbeat/membership"
)

// Successor returns whom the node of that name probes in its turns: of the others who are alive to it, the one whose place follows its own, but for some that it
// has probed already. false when there is none. Who is suspect is passed over, and so does not hide whoever stands behind.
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

// place is where the member of that name stands in the ring. All nodes must agree on it, whatever their version.
func place(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name)) // never fails
	sum := h.Sum64()
	// FNV leaves names that differ at their end close together: n11 to n19, which often are one rack, would be neighbours.
	sum ^= sum >> 33
	sum *= 0xff51afd7ed558ccd
	return sum ^ sum>>33
}
