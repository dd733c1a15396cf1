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
	const header, segmentHeader, silent, present = 7, 4, 1, 3
	shift, segment := 64-page[3]%16, uint64(binary.BigEndian.Uint16(page[4:]))
	next := sort.Search(len(r), func(i int) bool { return r[i].hash>>shift >= segment })
	for rest := page[header+copy(page[header:], name(2)):]; len(rest) > 0; segment++ {
		marks := rest[segmentHeader:][:rest[0]]
		clear(marks)
		for k := 0; next < len(r) && r[next].hash>>shift == segment; k, next = k+1, next+1 {
			mark := byte(present)
			if r[next].lost {
				mark = silent
			}
			marks[k/4] |= mark << (k % 4 * 2)
		}
		rest = rest[segmentHeader+len(marks):]
	}
	return page
}
