package wire

import (
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// MaxLetter bounds a Letter, in bytes.
const MaxLetter = 128<<10 + 512

// What letters are about. Their numbers are part of the protocol.
const (
	AboutLeads    = 1 // see package gossip/internal/leading/lead
	AboutSessions = 2 // see package gossip/internal/sessions/session
)

// Letter carries what one member has to tell another alone. Nodes of versions that do not know it, or what it is about, ignore it.
type Letter struct {
	About uint8
	From  string // 1 to MaxName bytes
	Body  []byte
}

// letterBody is a Letter as it is encoded, in this order. What a later version adds comes behind.
type letterBody struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	About   uint8
	From    string
	Body    []byte
}

func (*Letter) kind() byte { return typeLetter }
func (*Letter) limit() int { return MaxLetter }

func (l *Letter) encode(enc *codec.Encoder) error {
	return enc.Encode(&letterBody{About: l.About, From: l.From, Body: l.Body})
}

func (l *Letter) decode(dec *codec.Decoder) error {
	var body letterBody
	err := dec.Decode(&body)
	*l = Letter{About: body.About, From: body.From, Body: body.Body}
	return err
}

func (l *Letter) validate() error {
	if len(l.From) == 0 || len(l.From) > MaxName {
		return fmt.Errorf("%w: who has written a letter has %d bytes, must be 1 to %d", ErrInvalid, len(l.From), MaxName)
	}
	return nil
}
