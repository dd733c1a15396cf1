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

// Boards tells slots of boards: one that was written just now, by gossip, or whole boards to somebody who lacks them.
type Boards struct {
	Boards []Board
	// From is who answers an AskBoards; empty in gossip.
	From string
	// Lacks are hashes of the names that the asker has a board of and From has none.
	Lacks []uint64
	// Yours is the sum of the asker's own board as From has it; 0 when it has none.
	Yours uint32
}

// Board is what is told of a member's board.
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

// boardsBody is Boards as it is encoded, in this order, and so are the parts of it. What a later version adds comes behind.
type boardsBody struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool         `codec:",toarray"`
	Boards  []*boardBody // pointers: what claims to be many and is nil then takes little memory
	From    string
	Lacks   []uint64
	Yours   uint32
}

type boardBody struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Owner   string
	Run     uint64
	Slots   []*slotBody
}

type slotBody struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Number  uint8
	Version uint32
	Kind    uint8
	Body    []byte
}

func (*Boards) kind() byte { return typeBoards }
func (*Boards) limit() int { return MaxBoardMessage }

func (b *Boards) encode(enc *codec.Encoder) error {
	body := boardsBody{Boards: make([]*boardBody, len(b.Boards)), From: b.From, Lacks: b.Lacks, Yours: b.Yours}
	for i, board := range b.Boards {
		slots := make([]*slotBody, len(board.Slots))
		for j, s := range board.Slots {
			slots[j] = &slotBody{Number: s.Number, Version: s.Version, Kind: s.Kind, Body: s.Body}
		}
		body.Boards[i] = &boardBody{Owner: board.Owner, Run: board.Run, Slots: slots}
	}
	return enc.Encode(&body)
}

func (b *Boards) decode(dec *codec.Decoder) error {
	var body boardsBody
	if err := dec.Decode(&body); err != nil {
		return err
	}
	*b = Boards{From: body.From, Lacks: body.Lacks, Yours: body.Yours}
	for _, board := range body.Boards {
		if board == nil || len(board.Slots) > MaxBoardSlots || slices.Contains(board.Slots, nil) {
			return fmt.Errorf("a board is missing or has more than %d slots, or one of them is missing", MaxBoardSlots)
		}
		told := Board{Owner: board.Owner, Run: board.Run, Slots: make([]BoardSlot, len(board.Slots))}
		for i, s := range board.Slots {
			told.Slots[i] = BoardSlot{Number: s.Number, Version: s.Version, Kind: s.Kind, Body: s.Body}
		}
		b.Boards = append(b.Boards, told)
	}
	return nil
}

func (b *Boards) validate() error {
	if len(b.From) > MaxName {
		return fmt.Errorf("%w: who answers has %d bytes, at most %d fit", ErrInvalid, len(b.From), MaxName)
	}
	for _, board := range b.Boards {
		if len(board.Owner) == 0 || len(board.Owner) > MaxName {
			return fmt.Errorf("%w: the owner of a board has %d bytes, must be 1 to %d", ErrInvalid, len(board.Owner), MaxName)
		}
		last := -1
		for _, s := range board.Slots {
			switch {
			case int(s.Number) <= last || s.Number >= MaxBoardSlots:
				return fmt.Errorf("%w: slot %d of %q comes after %d, and there are %d", ErrInvalid, s.Number, board.Owner, last, MaxBoardSlots)
			case s.Version == 0:
				return fmt.Errorf("%w: slot %d of %q has no version", ErrInvalid, s.Number, board.Owner)
			case len(s.Body) > MaxBoardBody:
				return fmt.Errorf("%w: slot %d of %q has %d bytes, at most %d fit", ErrInvalid, s.Number, board.Owner, len(s.Body), MaxBoardBody)
			case s.Kind == 0 && len(s.Body) > 0:
				return fmt.Errorf("%w: slot %d of %q is empty and has %d bytes", ErrInvalid, s.Number, board.Owner, len(s.Body))
			}
			last = int(s.Number)
		}
	}
	return nil
}
