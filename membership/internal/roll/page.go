package roll

import (
	"encoding/binary"
	"math"
	"slices"
)

// A page has consecutive segments of a sheet, and fits into one packet. Numbers are big-endian.
//
//	4 bytes  the round
//	2 bytes  the index of the first segment
//	1 byte   the length of the sender's name, and then the name
//	for each segment:
//	  1 byte   the length of its marks in bytes
//	  3 bytes  its checksum
//	  its marks (code.go)
const (
	pageHeader    = 7
	segmentHeader = 4
	checksumBits  = 1<<24 - 1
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

// code returns the coded marks of a segment.
func (s *Sheet) code(g *segment) []byte {
	if g.raised {
		g.code, g.raised = encode(g.code[:0], s.marks[g.from:g.to]), false
	}
	return g.code
}

// Pages encodes the sheet in pages of at most size bytes. A segment that fits into no page is sent without marks and
// with a wrong checksum, and so merges nowhere.
func (s *Sheet) Pages(sender string, size int) (pages [][]byte) {
	if len(sender) > math.MaxUint8 {
		return nil
	}
	var page []byte
	for i := range s.segments {
		code, checksum := s.code(&s.segments[i]), s.segments[i].checksum
		if len(code) > min(math.MaxUint8, size-pageHeader-len(sender)-segmentHeader) {
			code, checksum = nil, checksum^1
		}
		if page != nil && len(page)+segmentHeader+len(code) > size {
			pages, page = append(pages, page), nil
		}
		if page == nil {
			page = binary.BigEndian.AppendUint32(page, uint32(s.round))
			page = binary.BigEndian.AppendUint16(page, uint16(i))
			page = append(append(page, byte(len(sender))), sender...)
		}
		page = append(binary.BigEndian.AppendUint32(page, uint32(len(code))<<24|checksum), code...)
	}
	return append(pages, page)
}

// Covers reports whether a page of the sheet's round has the member's segment, with the same roster.
func (s *Sheet) Covers(p Page, member int) bool {
	g := s.segmentOf(member)
	for i, rest := p.first, p.segments; p.Round == s.round && len(rest) > 0; i++ {
		if &s.segments[i] == g {
			return binary.BigEndian.Uint32(rest)&checksumBits == g.checksum
		}
		rest = rest[segmentHeader+int(rest[0]):]
	}
	return false
}

// Merge raises the sheet's marks to those of a page of the same round, and calls present for each member that was not
// present before. It reports whether the sender lacks a mark although this sheet is complete.
func (s *Sheet) Merge(p Page, present func(i int)) (behind bool) {
	if p.Round != s.round {
		return false
	}
	var marks []Mark
	for i, rest := p.first, p.segments; len(rest) > 0; i++ {
		g, header, code := &s.segments[i], binary.BigEndian.Uint32(rest), rest[segmentHeader:][:rest[0]]
		rest = rest[segmentHeader+len(code):]
		if header&checksumBits != g.checksum {
			g.differed = true
			continue
		}
		g.merged = true
		if !g.raised && slices.Equal(code, g.code) {
			continue
		}
		marks = slices.Grow(marks[:0], g.to-g.from)[:g.to-g.from]
		decode(marks, code)
		for k, m := range marks {
			behind = behind || m < s.marks[g.from+k]
			if s.raise(g, g.from+k, m) && m == Present {
				present(g.from + k)
			}
		}
	}
	return behind && s.counts[Unknown] == 0
}
