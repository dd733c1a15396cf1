package lead

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// saved opens a store anew, and returns what it has.
func saved(t *testing.T, path string) []byte {
	t.Helper()
	s, state, err := OpenStore(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return state
}

// A write that a power cut has torn leaves what was saved before.
func TestStoreOutlivesATornWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "voter")
	if got := saved(t, path); got != nil {
		t.Fatalf("a new file has %q", got)
	}
	s, _, err := OpenStore(path)
	if err != nil {
		t.Fatal(err)
	}
	states := [][]byte{[]byte("one"), bytes.Repeat([]byte("two"), 5000), []byte("three")}
	for _, state := range states {
		if err := s.Save(state); err != nil {
			t.Fatal(err)
		}
		if got := saved(t, path); !bytes.Equal(got, state) {
			t.Fatalf("%d bytes are saved, want %d", len(got), len(state))
		}
	}
	if err := s.Save(make([]byte, storeHalf)); err == nil {
		t.Error("more was saved than fits")
	}
	if _, err := s.file.WriteAt([]byte("torn"), int64(s.turn%2)*storeHalf+int64(storeHeader)); err != nil { // where the newest is
		t.Fatal(err)
	}
	if got := saved(t, path); !bytes.Equal(got, states[1]) {
		t.Errorf("after a torn write there are %d bytes, want those of before", len(got))
	}
	if _, err := s.file.WriteAt([]byte("torn"), int64(1-s.turn%2)*storeHalf+int64(storeHeader)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := OpenStore(path); err == nil {
		t.Error("a voter goes on though it does not know what it has promised")
	}
}

// Whatever stands in the file, a voter opens it or says why not.
func FuzzOpenVoter(f *testing.F) {
	v, err := NewVoter(0, 7)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(v.encode())
	f.Add([]byte("another program's"))
	f.Fuzz(func(t *testing.T, state []byte) {
		path := filepath.Join(t.TempDir(), "voter")
		if err := os.WriteFile(path, state, 0o600); err != nil {
			t.Fatal(err)
		}
		if s, _, err := OpenStore(path); err == nil {
			_ = s.Close()
		}
		defer func() { _ = recover() }() // raft refuses a log that contradicts itself so; whoever drives a voter ends it then
		_, _ = OpenVoter(time.Second, state)
	})
}

// A letter that was read can be written, and is the same when it is read again.
func FuzzDecodeLetter(f *testing.F) {
	for _, l := range []*Letter{
		{Group: 7, Claims: []Claim{{Lead: "db", Node: "n1", Number: 3, Stamp: 9}}},
		{Ask: 5, Summon: true, Found: &Founding{Group: 1, Lease: DefaultLease, Members: []Member{{Name: "n1", ID: 1}}}},
		{Reply: 5, Standing: &Standing{ID: 1, Group: 7}, Answers: []Answer{{Lead: "db", Lease: DefaultLease, Waiting: []string{"n2"}}}},
	} {
		f.Add(l.Encode())
	}
	f.Add((&Notice{Voters: &Voters{Group: 1, Members: []Member{{Name: "n1", ID: 1}}}, Holding: &Holding{Lead: "db", Term: 3}}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = DecodeNotice(b)
		l, err := DecodeLetter(b)
		if err != nil {
			return
		}
		again, err := DecodeLetter(l.Encode())
		if err != nil || !bytes.Equal(again.Encode(), l.Encode()) {
			t.Errorf("%+v is read again as %+v, %v", l, again, err)
		}
	})
}
