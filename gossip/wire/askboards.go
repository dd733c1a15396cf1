package wire

import (
	"encoding/binary"
	"fmt"
)

// AskBoards is an anti-entropy request for the boards whose checksums differ from the sender's. The response is Boards.
type AskBoards struct {
	From string // the sender, 1 to MaxName bytes
	Want Wanted
	Have BoardSums // checksums of the sender's boards
}

// Wanted selects the boards that an AskBoards requests.
type Wanted uint8

const (
	// WantDiffering requests the differing boards of live members.
	WantDiffering Wanted = iota
	// WantAll includes members that have failed or left.
	WantAll
	// WantListed requests only the boards that Have lists.
	WantListed
)

// BoardSums is an encoded list of board checksums, keyed by the hash of the owner's name.
type BoardSums []byte

const boardSumSize = 8 + 4

// Add appends a checksum and returns the result.
func (s BoardSums) Add(owner uint64, sum uint32) BoardSums {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(s, owner), sum)
}

// Map returns the sums by the hash of the owner's name.
func (s BoardSums) Map() map[uint64]uint32 {
	sums := make(map[uint64]uint32, len(s)/boardSumSize)
	for ; len(s) >= boardSumSize; s = s[boardSumSize:] {
		sums[binary.BigEndian.Uint64(s)] = binary.BigEndian.Uint32(s[8:])
	}
	return sums
}

func (*AskBoards) kind() byte { return typeAskBoards }
func (*AskBoards) limit() int { return MaxAskBoards }

func (a *AskBoards) validate() error {
	if len(a.Have)%boardSumSize != 0 {
		return fmt.Errorf("%w: the state checksums have %d bytes, not a multiple of %d", ErrInvalid, len(a.Have), boardSumSize)
	}
	return checkNames("the requester's name", 1, a.From)
}

// BoardsSum is a checksum of a node's boards of all live members. It is piggybacked on pings and acks as a separate
// message, because the ack's payload has a fixed length.
type BoardsSum struct {
	From uint32 // the lower half of the hash of the sender's name
	Sum  uint32
}

func (*BoardsSum) kind() byte { return typeBoardsSum }
func (*BoardsSum) limit() int { return MaxBroadcast }

func (*BoardsSum) validate() error { return nil }
