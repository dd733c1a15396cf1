package wire

import (
	"fmt"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// The bounds of boards.
const (
	// MaxBoardMessage bounds Boards, in bytes: a board always fits.
	MaxBoardMessage = 64 << 10
	// MaxAskBoards bounds AskBoards, in bytes.
	MaxAskBoards = 1 << 20
	// MaxBoardSlots is how many slots a board has.
	MaxBoardSlots = 64
	// MaxBoardBody bounds the body of a slot, in bytes.
	MaxBoardBody = 900
)

// Boards carries gossiped state: newly written slots in gossip, or whole boards in response to AskBoards.
type Boards struct {
	Boards []Board
	// From is the responder to an AskBoards; empty in gossip.
	From string
	// Lacks are the name hashes of boards that the requester has and From does not.
	Lacks []uint64
	// Yours is the sum of the asker's own board as From has it; 0 when it has none.
	Yours uint32
}

// Board is all or part of one member's gossiped state.
type Board struct {
	Owner string      // 1 to MaxName bytes
	Run   uint64      // of the owner's process; see package gossip/internal/boards/board
	Slots []BoardSlot // by number, each once
}

// BoardSlot is a slot of a board.
type BoardSlot struct {
	Number  uint8  // below MaxBoardSlots
	Version uint32 // not 0
	Kind    uint8  // 0 when the slot is empty
	Body    []byte // at most MaxBoardBody bytes
}

func (*Boards) kind() byte { return typeBoards }
func (*Boards) limit() int { return MaxBoardMessage }

func (b *Boards) encode(enc *codec.Encoder) error {
	body := *b // with empty lists for nil ones, as all versions send them
	body.Boards = append([]Board{}, b.Boards...)
	for i, board := range body.Boards {
		if board.Slots == nil {
			body.Boards[i].Slots = []BoardSlot{}
		}
	}
	return enc.Encode(&body)
}

func (b *Boards) decode(dec *codec.Decoder) error {
	var body struct { // pointers: what claims to be many and is nil then takes little memory
		Boards []*struct {
			Owner string
			Run   uint64
			Slots []*BoardSlot
		}
		From  string
		Lacks []uint64
		Yours uint32
	}
	if err := dec.Decode(&body); err != nil {
		return err
	}
	*b = Boards{From: body.From, Lacks: body.Lacks, Yours: body.Yours}
	for _, board := range body.Boards {
		if board == nil || len(board.Slots) > MaxBoardSlots || slices.Contains(board.Slots, nil) {
			return fmt.Errorf("a node's gossiped state is missing, has more than %d entries, or has a missing entry", MaxBoardSlots)
		}
		told := Board{Owner: board.Owner, Run: board.Run, Slots: make([]BoardSlot, len(board.Slots))}
		for i, s := range board.Slots {
			told.Slots[i] = *s
		}
		b.Boards = append(b.Boards, told)
	}
	return nil
}

func (b *Boards) validate() error {
	for _, board := range b.Boards {
		if err := checkNames("the owner's name", 1, board.Owner); err != nil {
			return err
		}
		last := -1
		for _, s := range board.Slots {
			switch {
			case int(s.Number) <= last || s.Number >= MaxBoardSlots:
				return fmt.Errorf("%w: entry %d of %q follows entry %d: entries must be in ascending order and below %d", ErrInvalid, s.Number, board.Owner, last, MaxBoardSlots)
			case s.Version == 0:
				return fmt.Errorf("%w: entry %d of %q has no version", ErrInvalid, s.Number, board.Owner)
			case len(s.Body) > MaxBoardBody:
				return fmt.Errorf("%w: entry %d of %q has %d bytes, the limit is %d", ErrInvalid, s.Number, board.Owner, len(s.Body), MaxBoardBody)
			case s.Kind == 0 && len(s.Body) > 0:
				return fmt.Errorf("%w: entry %d of %q is marked empty but has %d bytes", ErrInvalid, s.Number, board.Owner, len(s.Body))
			}
			last = int(s.Number)
		}
	}
	return checkNames("the responder's name", 0, b.From)
}
