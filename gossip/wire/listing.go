package wire

import (
	"bytes"
	"compress/lzw"
	"fmt"
	"io"
	"math"
)

// AskForMembers is what somebody sends over a stream to get the list of members of whoever is there, and to tell nothing: an exchange of state
// by one that holds nobody.
const AskForMembers = "\x06\x83\xa5Nodes\x00\xacUserStateLen\x00\xa4Join\xc2"

// MaxListing is how many bytes of the answer to AskForMembers are of use. It is enough for 30,000 members.
const MaxListing = 8 << 20

// ListsOurs says whether the answer to AskForMembers lists a node of ours that runs. What is behind the list may be missing. An encrypted
// answer, which only those understand who have the key, lists nobody.
func ListsOurs(answer []byte) (bool, error) {
	c := cursor{b: answer}
	kind := c.first()
	if kind == typeCompress {
		packed, err := readCompressed(c.b)
		if err != nil {
			return false, err
		}
		list, err := io.ReadAll(io.LimitReader(lzw.NewReader(bytes.NewReader(packed), lzw.LSB, 8), MaxListing))
		if err != nil {
			return false, fmt.Errorf("compressed list of members: %w", err)
		}
		c = cursor{b: list}
		kind = c.first()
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
		if c.listed() {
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

// Of the states that the engine gives members in a list, these two are of those that run.
const (
	listedAlive   = 0
	listedSuspect = 1
)

// listed reads a member of a list and says whether it is a node of ours that runs.
func (c *cursor) listed() bool {
	ours, state := false, uint64(listedAlive)
	for range c.mapLen() {
		switch string(c.bytes()) {
		case "Meta":
			ours = IsOurs(c.bytes())
		case "State":
			state = c.uint(math.MaxInt32)
		default:
			c.skip()
		}
	}
	return c.err == nil && ours && (state == listedAlive || state == listedSuspect)
}
