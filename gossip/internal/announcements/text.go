package announcements

import (
	"encoding/binary"
	"fmt"
	"time"
	"unicode/utf8"
)

// Announcement is a text that a member tells all others, as gossip.Announcement says.
type Announcement struct {
	Node, Key string
	Text      string
	At        time.Time
}

// Bounds of announcements.
const (
	Most    = 16  // of one member
	MaxKey  = 64  // bytes
	MaxText = 512 // bytes
)

// An announcement travels as its form (1), seconds since 1970 in 4 bytes, the length of the key in one, the key and the text.
const (
	form = 1
	head = 6
)

// Encode returns the body of the slot. The error says which bound is exceeded.
func Encode(a Announcement) ([]byte, error) {
	switch {
	case a.Key == "" || len(a.Key) > MaxKey:
		return nil, fmt.Errorf("announce %.80q: the key has 1 to %d bytes", a.Key, MaxKey)
	case len(a.Text) > MaxText:
		return nil, fmt.Errorf("announce %s: the text has %d bytes; the limit is %d, so announce a link to the rest", a.Key, len(a.Text), MaxText)
	case !utf8.ValidString(a.Key) || !utf8.ValidString(a.Text):
		return nil, fmt.Errorf("announce %q: it is not UTF-8 text", a.Key)
	}
	body := binary.BigEndian.AppendUint32([]byte{form}, uint32(a.At.Unix()))
	body = append(body, byte(len(a.Key)))
	return append(append(body, a.Key...), a.Text...), nil
}

// decode reads what anybody may have written; ok is false for what is none.
func decode(body []byte) (a Announcement, ok bool) {
	if len(body) < head || body[0] != form || len(body) < head+int(body[5]) {
		return a, false
	}
	key, text := body[head:head+int(body[5])], body[head+int(body[5]):]
	a = Announcement{Key: string(key), Text: string(text), At: time.Unix(int64(binary.BigEndian.Uint32(body[1:5])), 0)}
	_, err := Encode(a)
	return a, err == nil && a.Text != ""
}
