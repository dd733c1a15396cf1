package wire

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"
)

// Most bodies are arrays, so the order of a message's fields is part of the protocol. The file was written by f3e54e8.
func TestMessagesKeepTheirBytes(t *testing.T) {
	text, err := os.ReadFile("testdata/messages.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	for i, m := range []Message{
		&ForcedOut{Subject: "s", Incarnation: 1, Prune: true, By: "b", ID: 2, At: 300},
		&Merged{Sought: "s", Found: "f", Size: 1, By: "b", ID: 2},
		&StateSync{Records: []Record{{Name: "n", State: StateLeft, Pruned: true}}},
		&Testimony{Subject: "s", Before: 1},
		&Testimony{Subject: "s", Incarnation: 1, Age: 200, Witnesses: []string{"w"}, Hearers: []string{"h"},
			Before: 3, Refused: 5, Asker: "a"},
		&Boards{},
		&Boards{From: "f", Lacks: []uint64{1}, Yours: 2, Boards: []Board{{Owner: "e"},
			{Owner: "o", Run: 3, Slots: []BoardSlot{{Version: 1}, {Number: 4, Version: 5, Kind: 6, Body: []byte("b")}}}}},
		&AskBoards{From: "f"},
		&AskBoards{From: "f", Have: BoardSums{}},
		&AskBoards{From: "f", Want: WantListed, Have: BoardSums{}.Add(1, 2)},
		&BoardsSum{From: 1, Sum: 1 << 31},
		&Letter{From: "f"},
		&Letter{About: AboutSessions, From: "f", Body: []byte("b")},
	} {
		b, err := Encode(m)
		if err != nil {
			t.Fatal(err)
		}
		want, err := hex.DecodeString(strings.Fields(lines[i])[1])
		got := bytes.Clone(b)
		if err == nil && got[headerSize]&0xf0 == 0x90 && want[headerSize]&0xf0 == 0x90 && got[headerSize] > want[headerSize] {
			got[headerSize] = want[headerSize] // an array may have gained fields at its end
			got = got[:min(len(got), len(want))]
		}
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %x, want %s (%v)", b, lines[i], err)
		}
		back, err := Decode(b)
		if err != nil || fmt.Sprint(back) != fmt.Sprint(m) {
			t.Errorf("%v was decoded as %v, %v", m, back, err)
		}
	}
}
