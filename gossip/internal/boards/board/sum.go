package board

import (
	"encoding/binary"
	"hash/fnv"
)

// Sum is a hash of a member's board: equal sums mean that two nodes know the same of it. An empty board has the sum 0.
func (b Board) Sum(owner string) uint32 {
	if b.Run == 0 {
		return 0
	}
	h := fnv.New64a()
	var head [14]byte
	binary.BigEndian.PutUint64(head[:], b.Run)
	h.Write(head[:8])
	for _, s := range b.Slots {
		head[0], head[1] = s.Number, s.Kind
		binary.BigEndian.PutUint32(head[2:], s.Version)
		binary.BigEndian.PutUint64(head[6:], uint64(len(s.Body)))
		h.Write(head[:])
		h.Write(s.Body)
	}
	h.Write([]byte(owner))
	return max(uint32(mix(h.Sum64())), 1)
}

// HashName is how lists name a member.
func HashName(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	return mix(h.Sum64())
}

// mix spreads what differs in a few bits over all, so that sums of hashes can be compared (the finalizer of MurmurHash3).
func mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}
