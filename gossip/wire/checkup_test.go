package wire

import (
	"bytes"
	"net/netip"
	"testing"
	"time"
)

func FuzzDoctorMessages(f *testing.F) {
	key := bytes.Repeat([]byte{1}, 16)
	sealed, _ := WrapStream([]byte(AskForMembers), "shop", key)
	f.Add(sealed)
	f.Add([]byte("\x0d\x81\xa5Error\xa2no"))
	f.Add(Checkup{Size: 64, Name: "n1", Addr: netip.MustParseAddrPort("192.0.2.1:7946"), Time: time.Unix(1, 0)}.Encode(Ping, 7))
	f.Fuzz(func(t *testing.T, data []byte) {
		message, _, _ := UnwrapStream(data, "shop", [][]byte{key})
		_, _, _ = ReadListing(message)
		peeker := NewPeeker("", nil)
		_ = peeker.Peek(data, func(first Seen) {
			if first.Checkup == nil {
				return
			}
			var again *Checkup
			_ = peeker.Peek(first.Checkup.Encode(Ack, 1), func(s Seen) { again = s.Checkup })
			if again == nil || *again != *first.Checkup {
				t.Errorf("%+v became %+v", first.Checkup, again)
			}
		})
	})
}
