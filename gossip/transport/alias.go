package transport

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// Alias is a second label that a transport accepts while a cluster is renamed. Its packets and streams reach memberlist
// as if they had Config.Label. Outbound ones always have Config.Label.
type Alias struct {
	label string
	keys  func() [][]byte
}

// NewAlias returns an alias. keys returns the encryption keys, the primary one first, or none without encryption.
func NewAlias(label string, keys func() [][]byte) *Alias {
	return &Alias{label: label, keys: keys}
}

func (a *Alias) is(label string) bool { return a != nil && a.label == label }

// relabel returns the packet with the label own if it has the alias, and otherwise unchanged.
func (a *Alias) relabel(data []byte, own string) []byte {
	if a == nil {
		return data
	}
	if relabeled, ok := wire.Relabel(data, a.label, own, a.keys()); ok {
		return relabeled
	}
	return data
}

// aliased is an inbound stream that has the alias. It carries one request and at most one response.
type aliased struct {
	net.Conn
	keys    func() [][]byte
	own     string
	head    head
	request io.Reader // nil until the first Read, which must wait for the stream's turn
}

// Foreign is that of the underlying stream.
func (s *aliased) Foreign() bool {
	inner, ok := s.Conn.(*stream)
	return ok && inner.Foreign()
}

func (s *aliased) Read(p []byte) (int, error) {
	if s.request == nil {
		request, err := s.relabelRequest()
		if err != nil {
			return 0, err
		}
		s.request = request
	}
	return s.request.Read(p)
}

func (s *aliased) relabelRequest() (io.Reader, error) {
	if _, err := io.CopyN(io.Discard, s.Conn, int64(s.head.prefix)); err != nil {
		return nil, err
	}
	header, err := memberlist.AddLabelHeaderToPacket(nil, s.own)
	if err != nil || s.head.kind != msgEncrypt {
		return io.MultiReader(bytes.NewReader(header), s.Conn), err
	}
	var message bytes.Buffer // the guard has bounded its length
	if _, err := io.CopyN(&message, s.Conn, 5); err != nil {
		return nil, err
	}
	if _, err := io.CopyN(&message, s.Conn, int64(binary.BigEndian.Uint32(message.Bytes()[1:]))); err != nil {
		return nil, err
	}
	relabeled, err := wire.RelabelStream(message.Bytes(), s.head.label, s.own, s.keys())
	if err != nil {
		relabeled = message.Bytes() // memberlist cannot open it either, and tells the peer
	}
	return bytes.NewReader(append(header, relabeled...)), nil
}

// Write relies on memberlist writing a response in one call.
func (s *aliased) Write(p []byte) (int, error) {
	response, err := wire.RelabelStream(p, s.own, s.head.label, s.keys())
	if err != nil {
		return 0, err
	}
	if _, err := s.Conn.Write(response); err != nil {
		return 0, err
	}
	return len(p), nil
}
