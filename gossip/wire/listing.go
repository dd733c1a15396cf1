package wire

import (
	"bytes"
	"compress/lzw"
	"fmt"
	"io"
	"math"
	"net/netip"
)

// AskForMembers is a push/pull request with an empty member list. It gets a peer's members without adding any.
const AskForMembers = "\x06\x83\xa5Nodes\x00\xacUserStateLen\x00\xa4Join\xc2"

// MaxListing is how many bytes of a response to AskForMembers to read. It is enough for 30,000 members.
const MaxListing = 8 << 20

// ListsOurs reports whether a response to AskForMembers lists a live heartbeat node. The response may be truncated
// after the list. An encrypted response counts as an empty list.
func ListsOurs(answer []byte) (bool, error) {
	c, kind, err := expandStream(answer)
	if err != nil {
		return false, err
	}
	switch {
	case c.err != nil:
		return false, fmt.Errorf("list of members: %w", c.err)
	case kind == typeEncrypt:
		return false, nil
	case kind != typePushPull:
		return false, fmt.Errorf("expected a list of members, got a message of type %d", kind)
	}
	for members := c.listLen(); members > 0 && c.err == nil; members-- {
		if m := c.listed(); c.err == nil && m.Ours && m.Live {
			return true, nil
		}
	}
	if c.err != nil {
		return false, fmt.Errorf("list of members: %w", c.err)
	}
	return false, nil
}

// listLen reads the header of an exchange of state, and returns how many members the list behind it has.
func (c *cursor) listLen() (members uint64) {
	for range c.mapLen() {
		if string(c.bytes()) == "Nodes" {
			members = c.uint(math.MaxInt32)
			continue
		}
		c.skip()
	}
	return members
}

// Listed is a member in the answer to AskForMembers.
type Listed struct {
	Name string
	Addr netip.AddrPort
	Ours bool // it runs heartbeat
	Live bool // alive or suspect
	Left bool
}

// States of members in a list.
const (
	listedAlive   = 0
	listedSuspect = 1
	listedLeft    = 3
)

func (c *cursor) listed() (m Listed) {
	var ip netip.Addr
	var port, state uint64
	for range c.mapLen() {
		switch string(c.bytes()) {
		case "Name":
			m.Name = string(c.bytes())
		case "Addr":
			ip, _ = netip.AddrFromSlice(c.bytes())
		case "Port":
			port = c.uint(math.MaxUint16)
		case "Meta":
			m.Ours = IsOurs(c.bytes())
		case "State":
			state = c.uint(math.MaxInt32)
		default:
			c.skip()
		}
		if c.err != nil {
			break
		}
	}
	m.Addr = netip.AddrPortFrom(ip.Unmap(), uint16(port))
	m.Live, m.Left = state == listedAlive || state == listedSuspect, state == listedLeft
	return m
}

// expandStream returns the type of a decrypted stream's message, and a cursor at its body.
func expandStream(stream []byte) (c cursor, kind byte, err error) {
	c = cursor{b: stream}
	if kind = c.first(); kind != typeCompress {
		return c, kind, nil
	}
	packed, err := readCompressed(c.b)
	if err != nil {
		return c, 0, err
	}
	c.b, err = io.ReadAll(io.LimitReader(lzw.NewReader(bytes.NewReader(packed), lzw.LSB, 8), MaxListing))
	if err != nil {
		return c, 0, fmt.Errorf("compressed list of members: %w", err)
	}
	kind = c.first()
	return c, kind, nil
}

// ReadListing returns the members in an answer to AskForMembers that UnwrapStream has opened, or else the text with
// which the peer refused.
func ReadListing(answer []byte) (members []Listed, refusal string, err error) {
	const typeError = 13
	c, kind, err := expandStream(answer)
	switch {
	case err != nil:
		return nil, "", err
	case kind == typeError && c.mapLen() == 1:
		c.skip()
		refusal = string(c.bytes())
	case kind == typePushPull:
		// The bound is what fits: an entry can be as short as one byte, and takes far more memory than that.
		for n := min(c.listLen(), MaxListing/64); n > 0 && c.err == nil; n-- {
			members = append(members, c.listed())
		}
	case c.err == nil:
		c.err = fmt.Errorf("unexpected message of type %d", kind)
	}
	if c.err != nil {
		return nil, "", fmt.Errorf("list of members: %w", c.err)
	}
	return members, refusal, nil
}

// ReadListedState returns the state that follows the members in such an answer. It is empty if there is none, or
// the answer is malformed.
func ReadListedState(answer []byte) StateSync {
	c, kind, err := expandStream(answer)
	if err != nil || kind != typePushPull {
		return StateSync{}
	}
	for n := c.listLen(); n > 0 && c.err == nil; n-- {
		c.listed()
	}
	msg, _ := Decode(c.b)
	if state, ok := msg.(*StateSync); ok && c.err == nil {
		return *state
	}
	return StateSync{}
}
