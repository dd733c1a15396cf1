package sessions

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"heartbeat/gossip/internal/sessions/journal"
)

func TestSampleOfARelease(t *testing.T) {
	packed, err := os.Open("../../../cmd/heartbeat/internal/test/promises/testdata/old/0.11.0/sessions.db.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(unpacked)
	if err != nil {
		t.Fatal(err)
	}
	s := &store{
		file: journal.File{Path: filepath.Join(t.TempDir(), "sessions.db")},
		last: header{Node: "n1", Cluster: "samples"},
	}
	if err := os.WriteFile(s.file.Path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.file.Read(s.readHeader, func([]byte) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if s.last.Members != 3 || s.last.Ephemeral != 1 {
		t.Errorf("the header has %d members and %d ephemeral ones, want 3 and 1", s.last.Members, s.last.Ephemeral)
	}
}
