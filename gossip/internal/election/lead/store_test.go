package lead

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fileImage(t *testing.T, path string) []byte {
	t.Helper()
	image, err := os.ReadFile(path)
	noError(t, err)
	return image
}

func imageOf(first, second []byte) []byte {
	return slices.Concat(first, make([]byte, storeHalf-len(first)), second)
}

func flipped(image []byte, offsets ...int) []byte {
	image = slices.Clone(image)
	for _, at := range offsets {
		image[at] ^= 3
	}
	return image
}

// openImage opens a file with that content, and returns its state and its content afterwards.
func openImage(t *testing.T, image []byte) (state string, after []byte, err error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "voter")
	noError(t, os.WriteFile(path, image, 0o600))
	defer os.Remove(path)
	s, saved, err := openStore(path, func(*os.File) error { return nil })
	if err == nil {
		noError(t, s.Close())
	}
	return string(saved), fileImage(t, path), err
}

func wantInBothCopies(t *testing.T, image []byte, want string) {
	t.Helper()
	for half := range 2 {
		b := image[min(len(image), half*storeHalf):]
		expected := encodeCopy(0, []byte(want))
		if !bytes.HasPrefix(b, expected[:8]) || !bytes.HasPrefix(b[16:], expected[16:]) { // all but the write's number
			t.Fatalf("copy %d is %.40q, want the state %.20q", half, b, want)
		}
	}
}

// The disk holds only what was synced, and a power loss tears every copy that was written since.
func TestStoreSurvivesAPowerLossAtEveryPoint(t *testing.T) {
	path := filepath.Join(t.TempDir(), "voter")
	var disk []byte
	var acknowledged, saving string
	s, _, err := openStore(path, func(*os.File) error {
		cached := fileImage(t, path)
		if disk != nil {
			torn := cached
			if !bytes.Equal(cached[:storeHalf], disk[:storeHalf]) {
				torn = flipped(torn, storeHeader)
			}
			if !bytes.Equal(cached[storeHalf:], disk[storeHalf:]) {
				torn = flipped(torn, storeHalf+storeHeader)
			}
			if got, _, err := openImage(t, torn); err != nil || got != acknowledged && got != saving {
				t.Errorf("a power loss while saving %.20q leaves %.20q, %v", saving, got, err)
			}
		}
		disk = cached
		return nil
	})
	noError(t, err)
	defer s.Close()
	for _, saving = range []string{"one", string(bytes.Repeat([]byte("two"), 5000)), "three"} {
		noError(t, s.Save([]byte(saving)))
		acknowledged = saving
		wantInBothCopies(t, disk, acknowledged)
	}
	if err := s.Save(make([]byte, storeHalf)); err == nil {
		t.Error("more was saved than fits")
	}
}

func TestStoreRepairsOneBadCopy(t *testing.T) {
	state := []byte("new")
	whole := imageOf(encodeCopy(4, state), encodeCopy(5, state))
	images := [][]byte{
		whole[:storeHalf], whole[:storeHalf+4], whole[:len(whole)-1], imageOf(nil, encodeCopy(5, state)),
		imageOf(encodeCopy(4, state), encodeCopy(5, nil)), // zeroed from the length on
		// An interrupted save, or a file of a release that wrote one copy per save.
		imageOf(encodeCopy(4, []byte("old")), encodeCopy(5, state)),
		imageOf(encodeCopy(6, state), encodeCopy(5, []byte("old"))),
	}
	for at := range storeHeader + len(state) {
		images = append(images, flipped(whole, at), flipped(whole, storeHalf+at))
	}
	for i, image := range images {
		got, after, err := openImage(t, image)
		if err != nil || got != "new" {
			t.Fatalf("image %d: got %q, %v", i, got, err)
		}
		wantInBothCopies(t, after, "new")
	}
}

func TestStoreWithoutAValidCopy(t *testing.T) {
	whole := imageOf(encodeCopy(4, []byte("new")), encodeCopy(5, []byte("new")))
	version := len(storeFamily)
	for name, c := range map[string]struct {
		image []byte
		want  error
	}{
		"never saved":           {nil, nil},
		"both bodies":           {flipped(whole, storeHeader, storeHalf+storeHeader), ErrDamaged},
		"both magics":           {flipped(whole, 0, storeHalf), ErrDamaged},
		"one version, one body": {flipped(whole, version, storeHalf+storeHeader), ErrDamaged},
		"truncated":             {whole[:10], ErrDamaged},
		"later version":         {flipped(whole, version, storeHalf+version), ErrNotStore},
	} {
		if got, after, err := openImage(t, c.image); got != "" || !errors.Is(err, c.want) || !bytes.Equal(after, c.image) {
			t.Errorf("%s: got %q, %v; want %v and an unchanged file", name, got, err, c.want)
		}
	}
}

func TestStoreDistrustsACopyThatFailedToSync(t *testing.T) {
	for succeed, want := range []string{"old", "new"} {
		path := filepath.Join(t.TempDir(), "voter")
		s, _, err := OpenStore(path)
		noError(t, err)
		noError(t, s.Save([]byte("old")))
		s.fsync = func(*os.File) error {
			if succeed--; succeed < 0 {
				return syscall.EIO
			}
			return nil
		}
		if err := s.Save([]byte("new")); !errors.Is(err, syscall.EIO) {
			t.Errorf("Save returned %v", err)
		}
		noError(t, s.Close())
		if got, _, err := openImage(t, fileImage(t, path)); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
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

func TestStoreWritesToTheFileAtItsPath(t *testing.T) {
	for name, displace := range map[string]func(path string) error{
		"removed":  os.Remove,
		"replaced": func(path string) error { return errors.Join(os.Remove(path), os.WriteFile(path, nil, 0o600)) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "voter")
			s, _, err := OpenStore(path)
			noError(t, err)
			defer s.Close()
			noError(t, errors.Join(s.Save([]byte("old")), displace(path), s.Save([]byte("new"))))
			wantInBothCopies(t, fileImage(t, path), "new")
			noError(t, os.RemoveAll(filepath.Dir(path)))
			if s.Save([]byte("newer")) == nil {
				t.Error("a save without a directory succeeded")
			}
		})
	}
}
