//go:build linux

package main

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"sort"
)

// roster has all members in the order of a roll. membership/internal/roll describes the format of its pages.
type roster []place

type place struct {
	hash uint64
	lost bool
}

func newRoster(count int) (r roster) {
	for i := 1; i <= count; i++ {
		digest := fnv.New64a()
		digest.Write([]byte(name(i)))
		h := digest.Sum64()
		h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
		h = (h ^ h>>27) * 0x94d049bb133111eb
		r = append(r, place{h ^ h>>31, isLost(i)})
	}
	slices.SortFunc(r, func(a, b place) int { return cmp.Compare(a.hash, b.hash) })
	return r
}

// complete turns a page of n1 into one of n2 that has a mark for every member.
func (r roster) complete(page []byte) []byte {
	const header, segmentHeader = 7, 4
	shift, segment := 64-page[3]%16, uint64(binary.BigEndian.Uint16(page[4:]))
	next := sort.Search(len(r), func(i int) bool { return r[i].hash>>shift >= segment })
	out := append(slices.Clone(page[:header]), name(2)...)
	for rest := page[len(out):]; len(rest) > 0; segment++ {
		plane := []bool{false, true, true, true} // a plain bitmap of the present members follows
		for ; next < len(r) && r[next].hash>>shift == segment; next++ {
			plane = append(plane, !r[next].lost)
		}
		plane = append(plane, true) // all others have a mark, and none is stalled
		code := make([]byte, (len(plane)+7)/8)
		for i, set := range plane {
			if set {
				code[i/8] |= 1 << (i % 8)
			}
		}
		out = slices.Concat(out, []byte{byte(len(code))}, rest[1:segmentHeader], code)
		rest = rest[segmentHeader+int(rest[0]):]
	}
	return out
}
