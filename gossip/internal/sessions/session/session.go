package session

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// The bounds of a session.
const (
	MaxID   = 128 // bytes
	MaxNote = 256 // bytes
	MinTTL  = time.Second
	MaxTTL  = 30 * 24 * time.Hour

	maxEpoch = 253402300799999 // in the year 9999: JSON has no later times
)

// Session is a client that has opened one at a node, its owner.
type Session struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool   `codec:",toarray"`
	tag     uint32 // tagOf(ID), which spares a scan of a shard most string comparisons; 0 if not computed
	ID      string
	Epoch   uint64        // when it was last opened, in milliseconds since 1970, or more if another owner has more
	TTL     time.Duration // it expires after so long without a beat
	Idle    time.Duration // it is idle after so long without an active beat; 0: never
	Note    string
	Before  uint64 // it was opened so many milliseconds before Epoch; to be shown only
}

// Check says what is wrong with a session that somebody wants to open.
func (s *Session) Check() error {
	switch {
	case s.ID == "" || len(s.ID) > MaxID || !utf8.ValidString(s.ID) || strings.ContainsFunc(s.ID, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return fmt.Errorf("the ID must be 1 to %d bytes of UTF-8 without control characters (got %d bytes)", MaxID, len(s.ID))
	case len(s.Note) > MaxNote || !utf8.ValidString(s.Note):
		return fmt.Errorf("the note must be at most %d bytes of UTF-8 (got %d bytes)", MaxNote, len(s.Note))
	case s.TTL < MinTTL || s.TTL > MaxTTL:
		return fmt.Errorf("the TTL must be %v to %v, not %v", MinTTL, MaxTTL, s.TTL)
	case s.Idle < 0 || s.Idle > MaxTTL:
		return fmt.Errorf("the idle timeout must be 0 to %v, not %v", MaxTTL, s.Idle)
	case s.Epoch > maxEpoch:
		return fmt.Errorf("the epoch must be at most %d, not %d", uint64(maxEpoch), s.Epoch)
	case s.Before > s.Epoch:
		return fmt.Errorf("it was opened %d ms before its epoch %d, which is before 1970", s.Before, s.Epoch)
	}
	return nil
}

// Opened is when the session was opened, by its owner's clock.
func (s *Session) Opened() time.Time { return time.UnixMilli(int64(s.Epoch - s.Before)) }

// CheckNew is Check for a session that a client opens. It also rejects what could not be handed back: no environment
// variable carries a NUL, and no route matches a lone slash. Replicas and files accept both: stored sessions may have
// them.
func (s *Session) CheckNew() error {
	if s.ID == "/" {
		return errors.New(`the ID must not be "/"`)
	}
	if strings.Contains(s.Note, "\x00") {
		return errors.New("the note must not contain a NUL character")
	}
	return s.Check()
}

func tagOf(id string) uint32 { return uint32(hash(id, 0)) }

func (s *Session) is(id string, tag uint32) bool { return (s.tag == tag || s.tag == 0) && s.ID == id }

// indexOf returns the position of a session in a shard, or -1.
func indexOf(sessions []Session, id string, tag uint32) int {
	for i := range sessions {
		if sessions[i].is(id, tag) {
			return i
		}
	}
	return -1
}

// Kind is what has become of a session.
type Kind string

// The kinds of changes.
const (
	Opened  Kind = "opened"
	Idled   Kind = "idle"
	Awoken  Kind = "active"
	Expired Kind = "expired" // no beat came in time
	Closed  Kind = "closed"
	Lost    Kind = "lost"  // its owner is gone
	Moved   Kind = "moved" // the client has opened it at another node
)

// Change is something that has become of a session.
type Change struct {
	Kind    Kind
	Owner   string
	Session Session
	Yours   bool // it has ended, and this node is to release what it held
}
