package channel

import (
	"context"
	"hash/crc64"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Large packets and TCP segments vanish on a path with a small MTU, and streams where TCP is blocked. So when a large
// message may not have arrived, the sender offers it. The recipient answers with some of the pieces that it lacks, the
// sender sends those and offers again, and so on. A member that has the message, or does not answer, gets no pieces.

const (
	// smallPacket is a UDP payload that passes an MTU of 576, the least that IPv4 hosts must accept.
	smallPacket = 512
	// minPiece is the smallest piece. With very long names, its packet exceeds smallPacket.
	minPiece = 128
	// pieceFraming is what a piece's letter adds to its data and the sender's name.
	pieceFraming = 48
	window       = 32 // pieces per offer
	offerTries   = 3  // without progress

	// These bound reassembly. A transfer without progress is dropped after transferIdle.
	maxTransfers     = 64
	maxTransferBytes = 4 << 20
	transferIdle     = 10 * time.Second
	maxMessage       = wire.MaxAskBoards // the largest of all types
	maxRemembered    = 256
)

type offer struct {
	ID    uint64 `codec:"i"` // a checksum of the message
	Size  int    `codec:"s"`
	Piece int    `codec:"p"` // the size of all pieces but the last
}

// missing answers an offer. Without pieces, it confirms the message.
type missing struct {
	ID     uint64   `codec:"i"`
	Pieces []uint16 `codec:"p"`
	// Pieced says that the message has arrived in pieces, perhaps from another member. It proves nothing about the
	// path.
	Pieced bool `codec:"c,omitempty"`
}

type piece struct {
	ID    uint64 `codec:"i"`
	Index int    `codec:"n"`
	Data  []byte `codec:"d"`
}

func idOf(message []byte) uint64 { return crc64.Checksum(message, crc64.MakeTable(crc64.ECMA)) }

// MaxSmall is the size up to which a message is assumed to pass any path. A piece's letter is that small.
func (c *Channel) MaxSmall() int { return c.pieceSize() + pieceFraming + len(c.cfg.Name) }

func (c *Channel) pieceSize() int {
	return max(minPiece, smallPacket-c.cfg.Framing-pieceFraming-len(c.cfg.Name))
}

// outcome is the result of a transfer.
type outcome int

const (
	unanswered outcome = iota
	whole              // the recipient had the message already
	inPieces
)

// transfer sends the pieces of a message that the member lacks.
func (c *Channel) transfer(ctx context.Context, to membership.Member, message []byte) outcome {
	if to.State == membership.Failed {
		return unanswered
	}
	o := offer{ID: idOf(message), Size: len(message), Piece: c.pieceSize()}
	answers, id := make(chan missing, 1), transferID{to.Name, o.ID}
	c.locked(func() { c.offers[id] = answers })
	defer c.locked(func() {
		if c.offers[id] == answers { // else the caller has repeated the message, and that transfer has taken over
			delete(c.offers, id)
		}
	})
	result := whole
	var last []uint16
	for tries, rounds := 0, 0; tries < offerTries && rounds < offerTries*(1+o.Size/o.Piece); rounds++ {
		c.sendHop(to, c.letter(control{Offer: &o}))
		select {
		case <-ctx.Done():
			return unanswered
		case <-time.After(c.cfg.ProbeTimeout):
			tries++
		case answer := <-answers:
			if answer.Pieced {
				return inPieces
			}
			wanted := answer.Pieces[:min(len(answer.Pieces), window)]
			if len(wanted) == 0 {
				return result
			}
			tries++
			if !slices.Equal(wanted, last) {
				tries = 0
			}
			result, last = inPieces, wanted
			c.sendPieces(to, o, message, wanted)
			wait.For(ctx, c.cfg.ProbeTimeout/50) // memberlist handles the newest packet first
		}
	}
	return unanswered
}

func (c *Channel) sendPieces(to membership.Member, o offer, message []byte, wanted []uint16) {
	for _, index := range wanted {
		if from := int(index) * o.Piece; from < len(message) {
			data := message[from:min(from+o.Piece, len(message))]
			c.sendHop(to, c.letter(control{Piece: &piece{ID: o.ID, Index: int(index), Data: data}}))
		}
	}
}

func (c *Channel) receiveMissing(from string, m missing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case c.offers[transferID{from, m.ID}] <- m:
	default:
	}
}

type transferID struct {
	peer    string
	message uint64
}

// reassembly is the receiving side. Channel.mu guards it.
type reassembly struct {
	partial map[transferID]*partial
	arrived []arrival // of the latest large messages, oldest first
}

type arrival struct {
	id     uint64
	at     time.Time
	pieced bool
}

type partial struct {
	offer
	data     []byte
	have     []bool
	lacking  int
	progress time.Time
}

// noteWhole remembers a large message, for an offer that may follow.
func (c *Channel) noteWhole(message []byte, pieced bool) {
	a := arrival{idOf(message), time.Now(), pieced}
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.incoming
	r.arrived = append(r.arrived[max(0, len(r.arrived)-maxRemembered+1):], a)
}

func (c *Channel) receiveOffer(from membership.Member, o offer) {
	if o.Size <= 0 || o.Size > maxMessage || o.Piece < minPiece || o.Piece > smallPacket {
		return
	}
	answer := missing{ID: o.ID}
	var room bool
	c.locked(func() {
		answer.Pieces, room = c.incoming.wants(from.Name, o)
		answer.Pieced = c.incoming.recent(o.ID).pieced
	})
	if room {
		c.sendHop(from, c.letter(control{Missing: &answer}))
	}
}

// recent returns the zero value unless the message has just arrived.
func (r *reassembly) recent(id uint64) arrival {
	for _, a := range r.arrived {
		if a.id == id && time.Since(a.at) < maxAge {
			return a
		}
	}
	return arrival{}
}

// wants returns the next pieces to ask for. It is false if there is no room for the message.
func (r *reassembly) wants(from string, o offer) (wanted []uint16, room bool) {
	maps.DeleteFunc(r.partial, func(_ transferID, p *partial) bool { return time.Since(p.progress) > transferIdle })
	id := transferID{from, o.ID}
	if !r.recent(o.ID).at.IsZero() {
		delete(r.partial, id)
		return nil, true
	}
	p := r.partial[id]
	if p == nil {
		bytes := o.Size
		for _, other := range r.partial {
			bytes += other.Size
		}
		if len(r.partial) >= maxTransfers || bytes > maxTransferBytes {
			return nil, false
		}
		count := (o.Size + o.Piece - 1) / o.Piece
		p = &partial{offer: o, data: make([]byte, o.Size), have: make([]bool, count), lacking: count, progress: time.Now()}
		r.partial[id] = p
	}
	for i := 0; i < len(p.have) && len(wanted) < window; i++ {
		if !p.have[i] {
			wanted = append(wanted, uint16(i))
		}
	}
	return wanted, true
}

func (c *Channel) receivePiece(from string, p piece) {
	var message []byte
	c.locked(func() { message = c.incoming.add(from, p) })
	if message == nil || idOf(message) != p.ID {
		return
	}
	if msg, err := wire.Decode(message); err == nil {
		c.noteWhole(message, true)
		c.receive(msg, len(message))
	}
}

// add returns the message when its last piece has arrived.
func (r *reassembly) add(from string, in piece) []byte {
	id := transferID{from, in.ID}
	p := r.partial[id]
	if p == nil || in.Index < 0 || in.Index >= len(p.have) || p.have[in.Index] {
		return nil
	}
	copy(p.data[in.Index*p.Piece:min((in.Index+1)*p.Piece, p.Size)], in.Data)
	p.have[in.Index], p.progress = true, time.Now()
	p.lacking--
	if p.lacking > 0 {
		return nil
	}
	delete(r.partial, id)
	return p.data
}
