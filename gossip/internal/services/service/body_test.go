package service

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"pgregory.net/rapid"
)

var byAddr = cmp.Comparer(func(a, b netip.Addr) bool { return a == b })

func TestBodyComesBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := Body{
			Name: rapid.StringMatching(`[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}`).Draw(t, "name"), Port: rapid.Uint16().Draw(t, "port"), Weight: rapid.Uint8().Draw(t, "weight"),
			Tags:  rapid.MapOfN(rapid.StringN(1, 5, 20), rapid.StringN(0, 5, 20), 0, 10).Draw(t, "tags"),
			State: State(rapid.IntRange(int(Starting), int(Draining)).Draw(t, "state")), Reason: rapid.StringN(0, 30, MaxReason).Draw(t, "reason"),
			Since: moment(rapid.Uint32().Draw(t, "since")), Until: moment(rapid.Uint32().Draw(t, "until")), NoneIsNone: rapid.Bool().Draw(t, "none"),
		}
		if len(in.Tags) == 0 {
			in.Tags = nil
		}
		if rapid.Bool().Draw(t, "address") {
			in.Addr = netip.MustParseAddr(rapid.SampledFrom([]string{"10.0.0.1", "fd00::1"}).Draw(t, "addr"))
		}
		b, err := Encode(in)
		if err != nil {
			t.Fatal(err)
		}
		out, err := Decode(b)
		if diff := cmp.Diff(in, out, byAddr); err != nil || diff != "" {
			t.Fatalf("%v; %s", err, diff)
		}
	})
}

func TestASmallServiceIsSmall(t *testing.T) {
	b, err := Encode(Body{Name: "web", Port: 8080, Weight: 100, State: Passing, Since: time.Unix(1_800_000_000, 0)})
	if err != nil || len(b) > 25 {
		t.Errorf("it takes %d bytes: %x, %v", len(b), b, err)
	}
}

func TestALongReasonIsCutOffBetweenCharacters(t *testing.T) {
	b, err := Encode(Body{Name: "web", State: Failing, Reason: "x" + strings.Repeat("é", 100)})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Decode(b); err != nil || got.Reason != "x"+strings.Repeat("é", 59) {
		t.Errorf("%q, %v", got.Reason, err)
	}
}

// Later versions say more.
func TestUnknownFieldsAreSkipped(t *testing.T) {
	var buf bytes.Buffer
	later := map[string]any{"n": "web", "s": 2, "p": 80, "zone": map[string]any{"a": []int{1, 2}}, "z": "text"}
	if err := codec.NewEncoder(&buf, msgpack).Encode(later); err != nil {
		t.Fatal(err)
	}
	if got, err := Decode(buf.Bytes()); err != nil || got.Name != "web" || got.Port != 80 || got.State != Passing {
		t.Errorf("%+v, %v", got, err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, b := range []Body{
		{Name: "web", Port: 8080, Weight: 100, State: Passing, Since: time.Unix(1_800_000_000, 0)},
		{Name: "db-1", Addr: netip.MustParseAddr("fd00::1"), Tags: map[string]string{"version": "2.4"}, State: Failing, Reason: "http: 503, 3 times", Until: time.Unix(1, 0), NoneIsNone: true},
	} {
		encoded, err := Encode(b)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(encoded)
	}
	f.Add([]byte("\x81\xa1t\xdf\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := Decode(b)
		if err != nil {
			return
		}
		if err := got.check(); err != nil || len(got.Reason) > MaxReason {
			t.Fatalf("%+v is out of bounds: %v", got, err)
		}
		again, err := Encode(got)
		if err != nil {
			return // ours may take a byte more than what came
		}
		if second, err := Decode(again); err != nil || !cmp.Equal(got, second, byAddr) {
			t.Fatalf("%+v became %+v, %v", got, second, err)
		}
	})
}
