package board

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
)

// An agent would discard the sample's departed member for its age, so the format is tested here.
func TestSampleOfRelease070(t *testing.T) {
	file, err := os.ReadFile("../../../../cmd/heartbeat/internal/test/promises/testdata/old/0.7.0/board")
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := bytes.Cut(file, []byte("\n"))
	var stored struct{ Board json.RawMessage }
	if err := json.Unmarshal(body, &stored); err != nil {
		t.Fatal(err)
	}
	saved, err := DecodeSaved(stored.Board)
	if err != nil || len(saved.Departed) != 1 {
		t.Fatalf("got %+v, %v", saved, err)
	}
	if again, _ := json.Marshal(saved); !bytes.Equal(again, stored.Board) {
		t.Errorf("it was:\n%s\nand is:\n%s", stored.Board, again)
	}
}
