package election

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"heartbeat/gossip/diskfile/atomicfile"
	"heartbeat/gossip/internal/election/lead"
)

// Disk stores a voter's Raft state. It is a File except in simulations.
type Disk interface {
	// Written reports whether a voter has used it.
	Written() bool
	// Open returns the last saved state, or nil if there is none. The caller has exclusive use until Close.
	Open() (saved []byte, err error)
	// Save returns once the state would survive a power loss.
	Save(state []byte) error
	// Close may be called again, and before Open.
	Close() error
	// Remove deletes the state.
	Remove() error
	// String names it in messages.
	String() string
}

// File returns a Disk that is backed by the file at path.
func File(path string) Disk { return &file{path: path} }

type file struct {
	path  string
	store *lead.Store // nil while it is closed
}

func (f *file) String() string { return f.path }

func (f *file) Written() bool {
	_, err := os.Stat(f.path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (f *file) Open() (saved []byte, err error) {
	f.store, saved, err = lead.OpenStore(f.path)
	return saved, err
}

func (f *file) Save(state []byte) error { return f.store.Save(state) }

// verifier is a Disk that can lose its state while it is open.
type verifier interface {
	// Verify saves the last state again if it is gone.
	Verify() error
}

func (f *file) Verify() error { return f.store.Verify() }

func (f *file) Close() error {
	if f.store == nil {
		return nil
	}
	err := f.store.Close()
	f.store = nil
	return err
}

func (f *file) Remove() error {
	if err := os.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(f.path))
}
