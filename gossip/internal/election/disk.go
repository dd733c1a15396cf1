package election

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"heartbeat/gossip/internal/base/atomicfile"
	"heartbeat/gossip/internal/election/lead"
)

// Disk is where a voter keeps what it has promised. It is a File, but in simulations, whose machines have no disks.
type Disk interface {
	// Written says whether a voter has used it.
	Written() bool
	// Open returns what was saved last; nil when nothing was. Until Close nobody else may use it.
	Open() (saved []byte, err error)
	// Save returns once the state would outlive a power cut.
	Save(state []byte) error
	// Close may be called again, and before Open.
	Close() error
	// Remove forgets all.
	Remove() error
	// String names it in messages.
	String() string
}

// File returns the disk that is a file of this machine.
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
