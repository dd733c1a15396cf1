package eventstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"heartbeat/gossip"
)

// errDamaged means that the file will never be usable, unlike one on a full or failing disk.
var errDamaged = errors.New("the file is damaged or of another version")

// Store is the event history in one file. Append opens it again whenever it was removed or found damaged.
type Store struct {
	path     string
	limits   Limits
	setAside func(cause error)
	damage   atomic.Pointer[error]

	mu   sync.RWMutex // held for writing only to replace db
	db   *bolt.DB     // nil while the file cannot be opened
	file os.FileInfo
}

// New returns a store that Append opens. setAside must move a damaged file out of the way.
func New(path string, limits Limits, setAside func(cause error)) *Store {
	return &Store{path: path, limits: limits, setAside: setAside}
}

// Close waits for running transactions.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db != nil {
		_ = guarded(s.db.Close) // every commit was synced
		s.db = nil
	}
}

func (s *Store) ensureOpen() error {
	damage := s.damage.Swap(nil)
	if there, err := os.Stat(s.path); damage == nil && s.db != nil && err == nil && os.SameFile(there, s.file) {
		return nil
	}
	s.Close()
	if damage != nil {
		s.setAside(*damage)
	}
	err := s.open()
	if errors.Is(err, errDamaged) {
		s.setAside(err)
		err = s.open()
	}
	return err
}

func (s *Store) open() error {
	_, missing := os.Stat(s.path)
	var db *bolt.DB
	var file *os.File
	options := &bolt.Options{Timeout: time.Second, OpenFile: func(path string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(path, flag, mode)
		return file, err
	}}
	err := guarded(func() (err error) {
		if db, err = bolt.Open(s.path, 0o600, options); err != nil {
			return err
		}
		db.AllocSize = 64 << 10 // the default of 16 MiB would exceed a small limit
		return initialize(db)
	})
	var info os.FileInfo
	if err == nil {
		info, err = file.Stat()
	}
	if err == nil && missing != nil {
		err = gossip.SyncDir(filepath.Dir(s.path))
	}
	if err != nil {
		if db != nil {
			_ = guarded(db.Close)
		} else if file != nil {
			_ = file.Close() // bbolt leaves it open if it panics
		}
		if missing != nil && file != nil {
			_ = os.Remove(s.path) // half written, as on a full disk
		}
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.db, s.file = db, info
	return nil
}

func initialize(db *bolt.DB) error {
	err := db.Update(func(tx *bolt.Tx) error {
		if meta := tx.Bucket(metaBucket); meta != nil {
			if found := meta.Get(versionKey); string(found) != version {
				return fmt.Errorf("%w: it has format %.16q", errDamaged, found)
			}
			return errUnchanged
		}
		for _, name := range [][]byte{eventsBucket, runsBucket, metaBucket} {
			if _, err := tx.CreateBucket(name); err != nil {
				return fmt.Errorf("%w: %w", errDamaged, err)
			}
		}
		return tx.Bucket(metaBucket).Put(versionKey, []byte(version))
	})
	if err == errUnchanged {
		return nil
	}
	return err
}

func (s *Store) transact(write bool, f func(*bolt.Tx) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return fmt.Errorf("%s is not open", filepath.Base(s.path))
	}
	run := s.db.View
	if write {
		run = s.db.Update
	}
	err := guarded(func() error { return run(f) })
	if errors.Is(err, errDamaged) {
		s.damage.Store(&err)
	}
	return err
}

// guarded turns what bbolt does with a damaged file into errDamaged: it panics on a bad page, and reading the mapping
// of a truncated file faults.
func guarded(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			if _, ok := cause.(runtime.Error); ok { // its text reads like a crash of the agent
				cause = "it is truncated or has an invalid page"
			}
			err = fmt.Errorf("%w: %v", errDamaged, cause)
		}
	}()
	err = f()
	for _, bad := range []error{bolterrors.ErrInvalid, bolterrors.ErrChecksum, bolterrors.ErrVersionMismatch} {
		if errors.Is(err, bad) {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
	}
	if err != nil && strings.Contains(err.Error(), "file size too small") { // bbolt has no value for this error
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return err
}
