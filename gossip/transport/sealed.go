package transport

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"io"

	"heartbeat/gossip/wire"
)

// mostExpanded is memberlist's limit for a compressed stream. It bounds the work of checkContent too.
const mostExpanded = 2 * mostUserState

// SetKeys sets a function that returns the encryption keys. The transport then also rejects encrypted streams whose
// content could crash memberlist or exhaust its memory: an empty message, or a field that claims gigabytes.
func (t *Transport) SetKeys(keys func() [][]byte) { t.keys.Store(&keys) }

// sealedReader delivers an encrypted message unchanged, after checking its content.
type sealedReader struct {
	stream  *stream
	head    head
	keys    func() [][]byte
	checked io.Reader // nil until the first Read, which must wait for the stream's turn
}

func (r *sealedReader) Read(p []byte) (int, error) {
	if r.checked == nil {
		message, err := r.load()
		if err != nil {
			return 0, err
		}
		r.checked = io.MultiReader(bytes.NewReader(message), r.stream.src)
	}
	return r.checked.Read(p)
}

func (r *sealedReader) load() ([]byte, error) {
	s, h := r.stream, r.head
	header, err := s.src.Peek(h.prefix + 5)
	if err != nil {
		return nil, err
	}
	message := make([]byte, len(header)+int(binary.BigEndian.Uint32(header[h.prefix+1:]))) // the guard has bounded it
	if _, err := io.ReadFull(s.src, message); err != nil {
		return nil, err
	}
	if s.dir == outbound { // a response has no label header
		h.label = s.t.cfg.Label
	}
	content, _, err := wire.UnwrapStream(message[h.prefix:], h.label, r.keys())
	if err != nil {
		return message, nil // memberlist cannot open it either, and tells the peer
	}
	opening, err := checkContent(content, s.dir)
	s.foreign.Store(opening != nil && !opening.FromAgent())
	return message, err
}

// Foreign reports whether the stream has delivered an encrypted push/pull from another program than heartbeat.
func (s *stream) Foreign() bool { return s.foreign.Load() }

// checkContent checks a decrypted message. Its sender has a key, so only memberlist's own limits apply. For an inbound
// push/pull, it also returns the opening.
func checkContent(message []byte, dir direction) (opening *wire.Opening, err error) {
	h, err := limits{members: mostMembers, userState: mostUserState}.inspect(message, dir)
	if err != nil {
		return nil, err
	}
	opensExchange := h.kind == msgPushPull && dir == inbound
	if h.packed == 0 {
		if opensExchange {
			opening = wire.OpeningOf(message)
		}
		_, err := h.members.feed(message)
		return opening, err
	}
	if opensExchange {
		opening = new(wire.Opening)
	}
	expander := expanders.Get().(*lzw.Reader)
	defer expanders.Put(expander)
	expander.Reset(bytes.NewReader(message[h.start:]), lzw.LSB, lzwLitWidth)
	buf := make([]byte, 4<<10)
	for total := 0; total <= mostExpanded; {
		n, end := expander.Read(buf)
		if opening != nil {
			_, _ = opening.Write(buf[:n]) // it never fails
		}
		if _, err := h.members.feed(buf[:n]); err != nil || end != nil { // memberlist reports corrupt data
			return opening, err
		}
		total += n
	}
	return nil, refuse("it expands to more than %d bytes", mostExpanded)
}
