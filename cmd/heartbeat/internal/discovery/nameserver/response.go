package nameserver

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/miekg/dns"
)

// response is the encoded answer to one question. It is immutable, and serves any spelling of the name, any transport
// and any size limit.
type response struct {
	rcode         int
	authoritative bool
	negative      bool       // the only record is the SOA, for the authority section
	groups        [][]record // in order of preference; each group is rotated for every query
	size          int        // approximate bytes of memory
}

// record is an encoded resource record. Its compression pointers refer to the question, so it can stand anywhere.
type record struct {
	data []byte
	glue []byte // for SRV, the address record of the target, without its owner name
}

const recordOverhead = 128 // approximate bytes of bookkeeping per record and per response

// encode packs the records of a message one by one. questionSize is the encoded size of its question.
func encode(m *dns.Msg, questionSize int) (*response, error) {
	r := &response{rcode: m.Rcode, authoritative: m.Authoritative, negative: len(m.Answer) == 0, size: recordOverhead}
	var failed error
	pack := func(rr dns.RR) []byte {
		packed, err := (&dns.Msg{Compress: true, Question: m.Question, Answer: []dns.RR{rr}}).Pack()
		if err != nil {
			failed = err
			return nil
		}
		r.size += len(packed) + recordOverhead
		return packed[headerSize+questionSize:]
	}
	glue := map[string]dns.RR{}
	for _, rr := range m.Extra {
		glue[rr.Header().Name] = rr
		rr.Header().Name = m.Question[0].Name // packs as a pointer, which appendGlue replaces
	}
	records := slices.Concat(m.Answer, m.Ns)
	// Rotation keeps neighbors together. Shuffling gives every agent different ones.
	rand.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	slices.SortStableFunc(records, func(a, b dns.RR) int { return cmp.Compare(rank(a), rank(b)) })
	for n, rr := range records {
		if n == 0 || rank(rr) != rank(records[n-1]) {
			r.groups = append(r.groups, nil)
		}
		next := record{data: pack(rr)}
		if srv, ok := rr.(*dns.SRV); ok && glue[srv.Target] != nil {
			if packed := pack(glue[srv.Target]); packed != nil {
				next.glue = packed[2:]
			}
			delete(glue, srv.Target)
		}
		r.groups[len(r.groups)-1] = append(r.groups[len(r.groups)-1], next)
	}
	return r, failed
}

// rank orders SRV records for clients that just take the first: by priority, and draining instances last.
func rank(rr dns.RR) int {
	srv, ok := rr.(*dns.SRV)
	switch {
	case !ok:
		return 0
	case srv.Weight == 0:
		return priorityOther + 1
	}
	return int(srv.Priority)
}

// rotated returns a group in two parts, starting at the given fraction of 2^32.
func rotated(group []record, turn uint32) [2][]record {
	start := uint64(turn) * uint64(len(group)) >> 32
	return [2][]record{group[start:], group[:start]}
}

// write builds a message of at most limit bytes in buf.
func (r *response) write(buf []byte, q *query, limit int) (out []byte, truncated bool) {
	if q.edns {
		limit -= optSize
	}
	out = append(append(buf[:0], make([]byte, headerSize)...), q.question...)
	// A counter would fall into step with clients that take turns, or that repeat each query over TCP.
	turn := rand.Uint32()
	var answers, authorities, additionals int
	out, answers, truncated = r.appendRecords(out, turn, limit)
	if r.negative {
		answers, authorities = 0, answers
	}
	flags := flagResponse | q.flags&flagsEchoed | uint16(r.rcode&0xf)
	if r.authoritative {
		flags |= flagAuthoritative
	}
	if truncated {
		flags |= flagTruncated
	} else if answers > 0 && wire.Uint16(q.question[len(q.question)-4:]) == dns.TypeSRV {
		out, additionals = r.appendGlue(out, headerSize+len(q.question), turn, limit)
	}
	if q.edns {
		out = wire.AppendUint16(wire.AppendUint16(append(out, 0), dns.TypeOPT), maxPacket)
		out = append(wire.AppendUint32(out, uint32(r.rcode>>4)<<24|q.ednsTTL&flagDNSSECOK), 0, 0)
		additionals++
	}
	for i, field := range [...]int{int(q.id), int(flags), min(len(q.question), 1), answers, authorities, additionals} {
		wire.PutUint16(out[2*i:], uint16(field))
	}
	return out, truncated
}

func (r *response) appendRecords(out []byte, turn uint32, limit int) (_ []byte, count int, truncated bool) {
	for _, group := range r.groups {
		for _, part := range rotated(group, turn) {
			for i := range part {
				if len(out)+len(part[i].data) > limit {
					return out, count, true
				}
				out = append(out, part[i].data...)
				count++
			}
		}
	}
	return out, count, false
}

// appendGlue adds as many target addresses as fit; omitting some is not truncation (RFC 2181 section 9). The SRV
// records begin at pos. Their targets are never compressed (RFC 2782), so the addresses can point to them.
func (r *response) appendGlue(out []byte, pos int, turn uint32, limit int) (_ []byte, count int) {
	for _, group := range r.groups {
		for _, part := range rotated(group, turn) {
			for i := range part {
				srv, target, end := &part[i], pos+srvTargetPos, len(out)
				pos += len(srv.data)
				switch {
				case srv.glue == nil:
					continue
				case target <= maxPointer:
					out = wire.AppendUint16(out, pointerBits|uint16(target))
				default:
					out = append(out, srv.data[srvTargetPos:]...)
				}
				if out = append(out, srv.glue...); len(out) > limit {
					return out[:end], count
				}
				count++
			}
		}
	}
	return out, count
}
