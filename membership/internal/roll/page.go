package roll

import (
	"encoding/binary"
	"math"
)

// A page has consecutive segments of a sheet, and fits into one packet. Numbers are big-endian.
//
//	4 bytes  the round
//	2 bytes  the index of the first segment
//	1 byte   the length of the sender's name, and then the name
//	for each segment:
//	  1 byte   the length of its marks in bytes
//	  3 bytes  its checksum
//	  its marks, four to a byte, the first in the lowest bits
const (
	pageHeader    = 7
	segmentHeader = 4
)

// Page is a peer's page. It refers to the bytes that it was parsed from.
type Page struct {
	Round    Round
	Sender   string
	first    int
	segments []byte
}

// Parse reads a page, and reports whether it is well-formed.
func Parse(b []byte) (Page, bool) {
	if len(b) < pageHeader || len(b) < pageHeader+int(b[6]) {
		return Page{}, false
	}
	body := pageHeader + int(b[6])
	p := Page{Round(binary.BigEndian.Uint32(b)), string(b[pageHeader:body]), int(binary.BigEndian.Uint16(b[4:])), b[body:]}
	at, end := 0, p.first
	for ; at < len(p.segments); end++ {
		at += segmentHeader + int(p.segments[at])
	}
	return p, at == len(p.segments) && end <= 1<<p.Round.depth()
}

func (g segment) bytes() int { return (g.to - g.from + marksPerByte - 1) / marksPerByte }

// Pages encodes the sheet in pages of at most size bytes. A segment that fits into no page is sent without marks, and
// so merges nowhere.
func (s *Sheet) Pages(sender string, size int) (pages [][]byte) {
	if len(sender) > math.MaxUint8 {
		return nil
	}
	var page []byte
	for i, g := range s.segments {
		if g.bytes() > min(math.MaxUint8, size-pageHeader-len(sender)-segmentHeader) {
			g.to = g.from
		}
		if page != nil && len(page)+segmentHeader+g.bytes() > size {
			pages, page = append(pages, page), nil
		}
		if page == nil {
			page = binary.BigEndian.AppendUint32(page, uint32(s.round))
			page = binary.BigEndian.AppendUint16(page, uint16(i))
			page = append(append(page, byte(len(sender))), sender...)
		}
		page = binary.BigEndian.AppendUint32(page, uint32(g.bytes())<<24|g.checksum)
		start := len(page)
		page = append(page, make([]byte, g.bytes())...)
		for k, m := range s.marks[g.from:g.to] {
			page[start+k/marksPerByte] |= byte(m) << (k % marksPerByte * 2)
		}
	}
	return append(pages, page)
}

// Merge raises the sheet's marks to those of a page of the same round, and calls present for each member that was not
// present before. It reports whether the sender lacks a mark although this sheet is complete.
func (s *Sheet) Merge(p Page, present func(i int)) (behind bool) {
	if p.Round != s.round {
		return false
	}
	for i, rest := p.first, p.segments; len(rest) > 0; i++ {
		g, header, marks := &s.segments[i], binary.BigEndian.Uint32(rest), rest[segmentHeader:][:rest[0]]
		rest = rest[segmentHeader+len(marks):]
		if len(marks) != g.bytes() || header&(1<<24-1) != g.checksum {
			g.differed = true
			continue
		}
		g.merged = true
		for k := range g.to - g.from {
			m := Mark(marks[k/marksPerByte]>>(k%marksPerByte*2)) & Present
			behind = behind || m < s.marks[g.from+k]
			if s.Raise(g.from+k, m) && m == Present {
				present(g.from + k)
			}
		}
	}
	return behind && s.counts[Unknown] == 0
}
