package wire

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// exchange returns what memberlist sends to exchange state, with that metadata for each of its members.
func exchange(user []byte, metas ...[]byte) []byte {
	buf := bytes.NewBuffer([]byte{typePushPull})
	enc := codec.NewEncoder(buf, oldSpec)
	write := func(v any) {
		if err := enc.Encode(v); err != nil {
			panic(err)
		}
	}
	write(struct {
		Nodes, UserStateLen int
		Join                bool
	}{len(metas), len(user), true})
	for i, meta := range metas {
		write(struct {
			Name        string
			Addr        []byte
			Port        uint16
			Meta        []byte
			Incarnation uint32
			State       int
			Vsn         []uint8
		}{fmt.Sprint("n", i), []byte{10, 0, 0, byte(i)}, 7946, meta, 1, 0, []uint8{1, 5, 2, 0, 0, 0}})
	}
	buf.Write(user)
	return buf.Bytes()
}

func TestWhoOpensAnExchange(t *testing.T) {
	ours, err := EncodeMeta(map[string]string{"role": "web"}, 7)
	if err != nil {
		t.Fatal(err)
	}
	full, err := EncodeMeta(map[string]string{"a": string(bytes.Repeat([]byte("x"), 200)), "b": string(bytes.Repeat([]byte("x"), 200))}, 7)
	if err != nil {
		t.Fatal(err)
	}
	memory, err := Encode(&StateSync{Records: []Record{goodRecord()}})
	if err != nil {
		t.Fatal(err)
	}
	empty, err := Encode(&StateSync{})
	if err != nil {
		t.Fatal(err)
	}
	plain := []byte("role=web")
	many := [][]byte{ours, plain, full, full, full, full, full, full}
	for _, tc := range []struct {
		name   string
		stream []byte
		want   bool
	}{
		{"one of ours with a memory", exchange(memory, many...), true},
		{"one of ours without", exchange(empty, ours), true},
		{"a newcomer that does not know whom it asks", exchange(nil, ours), true},
		{"the same with the most metadata and a label", append([]byte{typeLabel, 4, 'b', 'l', 'u', 'e'}, exchange(nil, full)...), true},
		{"a member that does not know whom it asks", exchange(nil, ours, full), true},
		{"a plain member that lists itself last", exchange(nil, ours, full, plain), false},
		{"a request for the list", []byte(AskForMembers), true},
		{"a plain newcomer", exchange(nil, plain), false},
		{"a plain one without metadata", exchange(nil, nil), false},
		{"a plain member that knows ours", exchange([]byte("its own state"), many...), false},
		{"a plain member without a state", exchange(nil, many...), false},
		{"an encrypted one", []byte{typeEncrypt, 0, 0, 0, 1, 1}, true},
		{"a ping", EncodeAck(1), false},
		{"nothing", nil, false},
		{"the beginning of one", exchange(nil, ours)[:30], false},
	} {
		for _, size := range []int{1, 3, 5, 7, 1024, 1 << 20} {
			var o Opening
			for rest := tc.stream; len(rest) > 0; rest = rest[min(size, len(rest)):] {
				_, _ = o.Write(rest[:min(size, len(rest))])
			}
			if got := o.FromAgent(); got != tc.want {
				t.Errorf("%s, read by %d bytes: %v", tc.name, size, got)
			}
		}
	}
}

func FuzzOpening(f *testing.F) {
	f.Add(exchange(nil, []byte{magic, version}))
	f.Add([]byte{typeLabel, 255})
	f.Fuzz(func(_ *testing.T, stream []byte) {
		var o Opening
		_, _ = o.Write(stream)
		o.FromAgent()
	})
}

// Without a key, a peer that is not recognized gets no records in the response.
func TestEveryStateSyncIdentifiesAnAgent(t *testing.T) {
	for _, state := range []StateSync{
		{}, {Stable: []uint32{1}}, {Sought: []uint32{1}}, {Stable: []uint32{1}, Suspects: map[uint32]uint32{1: 2}, Stale: true},
	} {
		encoded, err := Encode(&state)
		if err != nil {
			t.Fatal(err)
		}
		var opening Opening
		for _, b := range append([]byte{typePushPull}, encoded...) {
			_, _ = opening.Write([]byte{b})
		}
		if !opening.FromAgent() {
			t.Errorf("%+v is taken for another program's state", state)
		}
	}
}
