package httpapi

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// An autoscaled fleet lists thousands of members that have left. Encoding them by reflection into one buffer leaves
// several times the response's size as garbage, which costs a collection for each request. So the list is streamed, and
// written field by field. TestMembersEncodeLikeTheirType keeps it equal to what package json makes of Members.

// membersChunk is how many bytes are written at once.
const membersChunk = 32 << 10

// writeMembers responds with head, whose list is replaced by members.
func writeMembers(w http.ResponseWriter, head Members, members iter.Seq[Member]) {
	head.Members = []Member{}
	buf := bytes.TrimSuffix(appendJSON(nil, head), []byte("]}")) // the list is the last field
	setContentHeaders(w.Header(), typeJSON)
	separator := ""
	for m := range members {
		buf = m.appendJSON(append(buf, separator...))
		separator = ","
		if len(buf) >= membersChunk {
			if _, err := w.Write(buf); err != nil {
				return // the reader has gone
			}
			buf = buf[:0]
		}
	}
	_, _ = w.Write(append(buf, "]}\n"...))
}

func (m Member) appendJSON(b []byte) []byte {
	if m.hasRareFields() {
		return appendJSON(b, m)
	}
	b = appendString(append(b, `{"name":`...), m.Name)
	b = appendString(append(b, `,"addr":`...), m.Addr)
	b = appendTags(append(b, `,"tags":`...), m.Tags)
	b = appendString(append(b, `,"state":`...), m.State)
	b = strconv.AppendUint(append(b, `,"incarnation":`...), uint64(m.Incarnation), 10)
	b = m.Since.AppendFormat(append(b, `,"since":"`...), time.RFC3339Nano)
	b = m.FirstSeen.AppendFormat(append(b, `","first_seen":"`...), time.RFC3339Nano)
	b = strconv.AppendBool(append(b, `","forced_out":`...), m.ForcedOut)
	b = strconv.AppendBool(append(b, `,"local":`...), m.Local)
	if m.RTTMS != nil { // whole microseconds, for which package json uses no exponent either
		b = strconv.AppendFloat(append(b, `,"rtt_ms":`...), *m.RTTMS, 'f', -1, 64)
	}
	return append(b, '}')
}

func (m Member) hasRareFields() bool {
	onProbation := m.Probation || m.ProbationUntil != nil
	suspected := m.Unreachable || len(m.AccusedBy) > 0
	return onProbation || suspected || m.Via != ""
}

func appendTags(b []byte, tags map[string]string) []byte {
	if len(tags) == 0 {
		return append(b, "{}"...)
	}
	separator := byte('{')
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		b = appendString(append(b, separator), key)
		b = appendString(append(b, ':'), tags[key])
		separator = ','
	}
	return append(b, '}')
}

// appendString leaves all escaping to package json.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		switch c := s[i]; {
		case c < ' ', c > '~', c == '"', c == '\\', c == '<', c == '>', c == '&':
			return appendJSON(b, s)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func appendJSON(b []byte, value any) []byte {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err) // the types of this package can be encoded
	}
	return append(b, data...)
}
