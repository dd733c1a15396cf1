package wire

import (
	"bytes"
	"testing"
)

func TestTrafficAccountsForEveryByte(t *testing.T) {
	testimony, err := Encode(&Testimony{Subject: "n2", Witnesses: []string{"n3"}})
	if err != nil {
		t.Fatal(err)
	}
	messages := map[string][]byte{
		"ping": EncodePing(1, "n1"), "suspect": EncodeSuspect("n2", "n1", 1),
		"testimony": EncodeUsers([][]byte{testimony}), "other": EncodeUsers([][]byte{[]byte("hello")}),
	}
	var all [][]byte
	framing := 0
	for _, m := range messages {
		all, framing = append(all, m), framing-len(m)
	}
	key := bytes.Repeat([]byte{1}, 16)
	packet, err := Wrap(compoundOf(all), "blue", key)
	if err != nil {
		t.Fatal(err)
	}
	var traffic Traffic
	p := NewPeeker("blue", func() [][]byte { return [][]byte{key} })
	p.Count(packet, &traffic)
	if err := p.PeekAndCount(packet, func(Seen) {}, &traffic); err != nil {
		t.Fatal(err)
	}
	for name, got := range traffic.Bytes() {
		want := len(messages[name])
		if name == "framing" {
			want = len(packet) + framing
		}
		if got != uint64(2*want) {
			t.Errorf("%s: %d bytes in two packets, want %d", name, got, 2*want)
		}
	}
}
