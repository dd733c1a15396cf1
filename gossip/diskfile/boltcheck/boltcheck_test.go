package boltcheck

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// written returns a file with branches, overflow pages, an inline bucket and free pages. It checks every commit.
func written(t *testing.T) (path string, branch, freelist int) {
	path = filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	must(t, err)
	defer db.Close()
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		must(t, File(path))
		must(t, db.Update(func(tx *bbolt.Tx) error {
			small, _ := tx.CreateBucketIfNotExists([]byte("small"))
			large, _ := tx.CreateBucketIfNotExists([]byte("large"))
			key := func() []byte { return fmt.Append(nil, random.IntN(60)) }
			return errors.Join(small.Put([]byte("k"), key()), large.Put(key(), make([]byte, random.IntN(9000))), large.Delete(key()))
		}))
	}
	must(t, db.View(func(tx *bbolt.Tx) error {
		branch = int(tx.Bucket([]byte("large")).Root())
		for id := 2; freelist == 0; id++ {
			if info, _ := tx.Page(id); info.Type == "freelist" {
				freelist = id
			}
		}
		return nil
	}))
	return path, branch, freelist
}

func TestDamageThatBboltDoesNotSurvive(t *testing.T) {
	path, branch, freelist := written(t)
	whole, err := os.ReadFile(path)
	must(t, err)
	size, ones := os.Getpagesize(), bytes.Repeat([]byte{0xff}, 4)
	for name, tc := range map[string]struct {
		offset int
		bytes  []byte
		want   error
	}{
		"a branch is its own child": {branch*size + headerSize + 8, binary.NativeEndian.AppendUint64(nil, uint64(branch)), ErrCycle},
		"endless overflow":          {branch*size + 12, ones, ErrInvalid},
		"endless key":               {branch*size + headerSize + 4, ones, ErrInvalid},
		"endless freelist":          {freelist*size + 10, []byte{0xff, 0xff, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1}, ErrInvalid},
		"a used page is free":       {freelist*size + headerSize, binary.NativeEndian.AppendUint64(nil, uint64(branch)), ErrInvalid},
		"no meta page":              {0, make([]byte, 2*size), ErrInvalid},
		"one meta page":             {0, make([]byte, size), nil},
	} {
		data := bytes.Clone(whole)
		copy(data[tc.offset:], tc.bytes)
		must(t, os.WriteFile(path, data, 0o600))
		if err := File(path); err != tc.want {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}

func TestRandomDamageIsNeverAPanic(t *testing.T) {
	path, _, _ := written(t)
	whole, err := os.ReadFile(path)
	must(t, err)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	defer f.Close()
	random, size, found := rand.New(rand.NewPCG(3, 4)), os.Getpagesize(), 0
	for range 3000 {
		at := int64(random.IntN(len(whole)/size)*size + random.IntN(128))
		_, err := f.WriteAt([]byte{byte(random.Uint32())}, at)
		must(t, err)
		if err := File(path); errors.Is(err, ErrInvalid) {
			found++
		} else {
			must(t, err)
		}
		_, err = f.WriteAt(whole[at:at+1], at)
		must(t, err)
	}
	if found == 0 {
		t.Error("no damage was found")
	}
}
