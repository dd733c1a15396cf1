package nameserver

import (
	"encoding/binary"

	"github.com/miekg/dns"
)

// The wire format, from RFC 1035 section 4.1 and RFC 6891 section 6.1.
const (
	headerSize   = 12
	optSize      = 11 // an OPT record without options
	maxLabel     = 63
	maxName      = 255
	pointerBits  = 0xc000
	maxPointer   = 0x3fff
	srvTargetPos = 18 // in a record whose owner name is a pointer

	flagResponse      = 1 << 15
	maskOpcode        = 0xf << 11
	flagAuthoritative = 1 << 10
	flagTruncated     = 1 << 9
	flagsEchoed       = maskOpcode | 1<<8 | 1<<4 // with RD and CD
	flagDNSSECOK      = 1 << 15
)

var wire = binary.BigEndian

// query is the part of a request on which the response depends.
type query struct {
	id, flags uint16
	question  []byte // name, type and class as the client wrote them; nil if malformed
	edns      bool
	ednsTTL   uint32 // version and flags
	udpSize   int
}

// parseQuery reads a packet of at least headerSize bytes. It does not allocate for an ordinary query.
func parseQuery(packet []byte) (q query, rcode int) {
	q = query{id: wire.Uint16(packet), flags: wire.Uint16(packet[2:]), question: question(packet)}
	valid := q.question != nil && q.parseEDNS(packet)
	q.udpSize = min(max(q.udpSize, dns.MinMsgSize), maxPacket)
	switch {
	case q.flags&maskOpcode != 0:
		return q, dns.RcodeNotImplemented
	case !valid:
		return q, dns.RcodeFormatError
	case uint8(q.ednsTTL>>16) != 0:
		return q, dns.RcodeBadVers
	}
	return q, dns.RcodeSuccess
}

// question returns the only question of a packet, or nil. The first name in a message cannot be compressed.
func question(packet []byte) []byte {
	body, end := packet[headerSize:], 0
	for end < len(body) && body[end] != 0 && body[end] <= maxLabel {
		end += 1 + int(body[end])
	}
	if wire.Uint16(packet[4:]) != 1 || end >= maxName || end+5 > len(body) || body[end] != 0 {
		return nil
	}
	return body[:end+5]
}

func (q *query) parseEDNS(packet []byte) (valid bool) {
	rest := packet[headerSize+len(q.question):]
	switch counts := wire.Uint64(packet[4:]) & (1<<48 - 1); { // of the answer, authority and additional sections
	case counts == 0:
		return true
	case counts == 1 && len(rest) >= optSize && rest[0] == 0 && wire.Uint16(rest[1:]) == dns.TypeOPT:
		q.edns, q.udpSize, q.ednsTTL = true, int(wire.Uint16(rest[3:])), wire.Uint32(rest[5:])
		return int(wire.Uint16(rest[9:])) <= len(rest)-optSize
	}
	var m dns.Msg
	if m.Unpack(packet) != nil {
		return false
	}
	for _, rr := range m.Extra {
		if opt, ok := rr.(*dns.OPT); ok {
			if q.edns {
				return false
			}
			q.edns, q.udpSize, q.ednsTTL = true, int(opt.UDPSize()), opt.Hdr.Ttl
		}
	}
	return true
}

// appendFolded appends a question with its name in lower case. Label lengths are below 'A', so they are not affected.
func appendFolded(out, question []byte) []byte {
	name := len(question) - 4
	for _, c := range question[:name] {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		out = append(out, c)
	}
	return append(out, question[name:]...)
}
