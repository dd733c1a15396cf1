package wire

import (
	"encoding/binary"
	"fmt"
)

// AskBoards asks a member for the boards that it has otherwise than the sender, who gets Boards.
type AskBoards struct {
	From string // who asks, 1 to MaxName bytes
	Want Wanted
	Have BoardSums // of those that From has
}

// Wanted is which boards an AskBoards is about.
type Wanted uint8

const (
	// WantDiffering: those of members that are up.
	WantDiffering Wanted = iota
	// WantAll: those of members that are gone, too.
	WantAll
	// WantListed: those that Have lists.
	WantListed
)

// BoardSums are sums of boards by the hash of the owner's name, in the form that travels.
type BoardSums []byte

const boardSumSize = 8 + 4

// Add returns the sums with one more.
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

// BoardsSum sums up all boards that a node has of members that are up. It travels beside pings and their answers: the payload of an ack has no room for it, since
// older versions take none that is longer than theirs.
type BoardsSum struct {
	From uint32 // the lower half of the hash of the sender's name
	Sum  uint32
}

func (*BoardsSum) kind() byte { return typeBoardsSum }
func (*BoardsSum) limit() int { return MaxBroadcast }

func (*BoardsSum) validate() error { return nil }
