package wire

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"heartbeat/gossip/internal/base/pack"
)

// The header of our messages. Metadata has magic and version only.
const (
	magic      = 0xb7
	version    = 1
	headerSize = 3
)

// The types of our messages. Their numbers are part of the protocol: never reuse one.
const (
	typeForcedOut = 1
	typeStateSync = 2
	typeTestimony = 3
	typeMerged    = 4
	typeBoards    = 5
	typeAskBoards = 6
	typeBoardsSum = 7
	typeLetter    = 8
	typeDoubt     = 9
)

const (
	// MaxBroadcast bounds a standalone message, in bytes. A broadcast must also fit into a packet, which is smaller by
	// default.
	MaxBroadcast = 2048
	// MaxStateSync bounds a StateSync, in bytes.
	MaxStateSync = 1 << 20
	// MaxRecords bounds the records of a StateSync.
	MaxRecords = 4096
)

var (
	// ErrUnknown means that the bytes are not a heartbeat message of a known version and type. Callers ignore them.
	ErrUnknown = errors.New("unknown heartbeat message type")
	// ErrTooLarge means that the message or the tags exceed their limit.
	ErrTooLarge = errors.New("too large")
	// ErrInvalid means that the bytes cannot be decoded, or a field is out of bounds.
	ErrInvalid = errors.New("invalid")
)

// Message is a heartbeat message: *ForcedOut, *StateSync, *Testimony, *Doubt, *Merged, *Boards, *AskBoards, *BoardsSum
// or *Letter. Most are encoded as an array of their fields, so a new field goes last.
type Message interface {
	kind() byte
	// limit is how many bytes the encoded message may have.
	limit() int
	validate() error
}

// ForcedOut says that an operator forced a failed member out.
type ForcedOut struct {
	Subject     string `codec:"s"` // 1 to MaxName bytes
	Incarnation uint32 `codec:"i"` // of the subject, when it was forced out
	Prune       bool   `codec:"p"` // forget the member altogether
	By          string `codec:"b"` // the node where it was ordered, at most MaxName bytes
	ID          uint64 `codec:"d"` // identifies the order
	At          int64  `codec:"a"` // Unix milliseconds by the clock of By; for display only
}

func (*ForcedOut) kind() byte { return typeForcedOut }
func (*ForcedOut) limit() int { return MaxBroadcast }

func (f *ForcedOut) validate() error {
	return cmp.Or(checkNames("the subject", 1, f.Subject), checkNames("the name of the node that forced the leave", 0, f.By))
}

// Merged announces that two clusters have merged. The first release ignores it.
type Merged struct {
	Sought string `codec:"s"` // the failed member; with Via, a member of one cluster; 1 to MaxName bytes
	Found  string `codec:"f"` // the node at its address; with Via, a member of the other; 1 to MaxName bytes
	Size   uint32 `codec:"n"` // how many members its cluster had
	By     string `codec:"b"` // the node that found it, at most MaxName bytes
	ID     uint64 `codec:"d"` // identifies the message
	// Via is how the clusters met. It is empty if one's node was found at the address of the other's failed member.
	Via string `codec:"v,omitempty"`
}

// The values of Merged.Via.
const (
	ViaSeed    = "seed"
	ViaCommand = "command"
)

func (*Merged) kind() byte { return typeMerged }
func (*Merged) limit() int { return MaxBroadcast }

func (m *Merged) validate() error {
	return cmp.Or(checkNames("a name", 1, m.Sought, m.Found), checkNames("the requester's name", 0, m.By))
}

// Encode returns m with its header. It fails with ErrInvalid if a field is out of its bounds, with ErrTooLarge if the
// message as a whole is.
func Encode(m Message) ([]byte, error) {
	if err := m.validate(); err != nil {
		return nil, fmt.Errorf("encode %T: %w", m, err)
	}
	var buf bytes.Buffer
	if l, ok := m.(*Letter); ok {
		buf.Grow(len(l.Body) + len(l.From) + 16)
	}
	buf.Write([]byte{magic, version, m.kind()})
	if err := encodeBody(&buf, m); err != nil {
		return nil, fmt.Errorf("encode %T: %w", m, err)
	}
	if buf.Len() > m.limit() {
		return nil, fmt.Errorf("encode %T: %w: it takes %d bytes, at most %d are allowed", m, ErrTooLarge, buf.Len(), m.limit())
	}
	return buf.Bytes(), nil
}

func encodeBody(w io.Writer, m Message) error {
	switch m := m.(type) {
	case *ForcedOut, *Merged:
		return codec.NewEncoder(w, pack.Handle).Encode(m)
	case *StateSync:
		return m.encode(codec.NewEncoder(w, pack.Handle))
	case *Boards:
		return m.encode(codec.NewEncoder(w, pack.Arrays))
	}
	return codec.NewEncoder(w, pack.Arrays).Encode(m)
}

func decodeBody(dec *codec.Decoder, m Message) error {
	if custom, ok := m.(interface{ decode(*codec.Decoder) error }); ok {
		return custom.decode(dec)
	}
	return dec.Decode(m)
}

// checkNames checks that each name has from least to MaxName bytes.
func checkNames(what string, least int, names ...string) error {
	for _, name := range names {
		if len(name) < least || len(name) > MaxName {
			return fmt.Errorf("%w: %s has %d bytes, must be %d to %d", ErrInvalid, what, len(name), least, MaxName)
		}
	}
	return nil
}

// Decode decodes a message, which shares no memory with b. The errors are ErrUnknown, ErrTooLarge and ErrInvalid. For
// any input, it allocates memory proportional to len(b).
func Decode(b []byte) (Message, error) {
	if len(b) < headerSize || b[0] != magic || b[1] != version {
		return nil, ErrUnknown
	}
	var m Message
	switch b[2] {
	case typeForcedOut:
		m = new(ForcedOut)
	case typeStateSync:
		m = new(StateSync)
	case typeTestimony:
		m = new(Testimony)
	case typeDoubt:
		m = new(Doubt)
	case typeMerged:
		m = new(Merged)
	case typeBoards:
		m = new(Boards)
	case typeAskBoards:
		m = new(AskBoards)
	case typeBoardsSum:
		m = new(BoardsSum)
	case typeLetter:
		m = &Letter{Body: pack.Room(b)}
	default:
		return nil, fmt.Errorf("message of type %d: %w", b[2], ErrUnknown)
	}
	if len(b) > m.limit() {
		return nil, fmt.Errorf("decode %T: %w: it has %d bytes, at most %d are allowed", m, ErrTooLarge, len(b), m.limit())
	}
	body := b[headerSize:]
	dec := codec.NewDecoderBytes(body, pack.Handle)
	if err := decodeBody(dec, m); err != nil {
		return nil, fmt.Errorf("decode %T of %d bytes: %w: %w", m, len(b), ErrInvalid, err)
	}
	if rest := len(body) - dec.NumBytesRead(); rest != 0 {
		return nil, fmt.Errorf("decode %T of %d bytes: %w: %d bytes are left over", m, len(b), ErrInvalid, rest)
	}
	if err := m.validate(); err != nil {
		return nil, fmt.Errorf("decode %T of %d bytes: %w", m, len(b), err)
	}
	return m, nil
}
