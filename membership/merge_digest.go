package membership

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"maps"
	"slices"
)

// Digest is a checksum of the members that are alive, suspect or on probation, including this node. Equal digests mean
// equal names, addresses and tags. Suspicion is excluded because it is local and transient. Failed and left members are
// excluded because each node forgets them at a different time. A member that is alive in one view and gone in another
// still changes the digest.
type Digest struct {
	// Sum is the sum, modulo 2^64, of the members' hashes. It is independent of order and history, and is updated in
	// O(1). The hash is truncated SHA-256, so different views collide with probability 2^-64, barring a deliberate
	// search.
	Sum uint64
	// Held is the number of members in the digest.
	Held int
}

// Digest returns the digest of the table as of the last Step, in O(1).
func (c *Core) Digest() Digest { return c.table.digest }

// print returns the member's contribution to Digest.Sum. Strings are length-prefixed, so the encoding is unambiguous.
func (f *fact) print() uint64 {
	h := sha256.New()
	write(h, f.name)
	write(h, string(f.addr.Addr().Unmap().AsSlice()))
	var port [2]byte
	binary.BigEndian.PutUint16(port[:], f.addr.Port())
	h.Write(port[:])
	for _, key := range slices.Sorted(maps.Keys(f.tags)) {
		write(h, key)
		write(h, f.tags[key])
	}
	var sum [sha256.Size]byte
	return binary.BigEndian.Uint64(h.Sum(sum[:0]))
}

func write(h hash.Hash, text string) {
	var size [4]byte
	binary.BigEndian.PutUint32(size[:], uint32(len(text)))
	h.Write(size[:])
	h.Write([]byte(text))
}

// sameDigest tells whether two facts of one name, both held, contribute the same.
func sameDigest(a, b *fact) bool { return a.addr == b.addr && maps.Equal(a.tags, b.tags) }
