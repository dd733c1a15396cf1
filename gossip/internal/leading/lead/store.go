package lead

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// Store keeps what a voter must remember, a few kB, in one file with two halves that are written in turn: a write that a power cut has torn leaves the other. It is not
// safe for concurrent use.
type Store struct {
	file *os.File
	turn uint64
}

// Each half begins with magic and version, the number of its write, and the length and sum of what follows.
const (
	storeMagic  = "hbvoter1"
	storeHeader = len(storeMagic) + 8 + 4 + 4
	storeHalf   = 1 << 20
)

// ErrNotStore: the file is another program's, or of a later version.
var ErrNotStore = errors.New("it is not what a voter of this version has written")

// ErrDamaged: nobody knows any more what the voter has promised.
var ErrDamaged = errors.New("both copies in it are damaged, so this node does not know what it has promised; run heartbeat lead voters again")

// OpenStore opens or makes the file and returns what was saved last; nil when nothing was. An error names the file.
func OpenStore(path string) (*Store, []byte, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot open what a voter keeps: %w", err)
	}
	s := &Store{file: file}
	saved, err := s.newest()
	if err != nil {
		_ = file.Close()
		return nil, nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	return s, saved, nil
}

func (s *Store) newest() (saved []byte, err error) {
	written := false
	for half := range int64(2) {
		b := make([]byte, storeHalf)
		n, err := s.file.ReadAt(b, half*storeHalf)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if n == 0 || allZero(b[:min(n, storeHeader)]) {
			continue
		}
		if n < storeHeader || string(b[:len(storeMagic)]) != storeMagic {
			return nil, ErrNotStore
		}
		written = true
		rest := b[len(storeMagic):n]
		turn, size, sum := binary.LittleEndian.Uint64(rest), binary.LittleEndian.Uint32(rest[8:]), binary.LittleEndian.Uint32(rest[12:])
		body := rest[16:]
		if turn > s.turn && int64(size) <= int64(len(body)) && crc32.ChecksumIEEE(body[:size]) == sum {
			s.turn, saved = turn, body[:size]
		}
	}
	if written && saved == nil {
		return nil, ErrDamaged
	}
	return saved, nil
}

func allZero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

// Save returns when the state is on disk: one write and one sync. After an error the store must not be used.
func (s *Store) Save(state []byte) error {
	if len(state) > storeHalf-storeHeader {
		return fmt.Errorf("cannot keep %d bytes of a voter in %s: at most %d fit", len(state), s.file.Name(), storeHalf-storeHeader)
	}
	s.turn++
	b := append(make([]byte, 0, storeHeader+len(state)), storeMagic...)
	b = binary.LittleEndian.AppendUint64(b, s.turn)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(state)))
	b = binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(state))
	if _, err := s.file.WriteAt(append(b, state...), int64(s.turn%2)*storeHalf); err != nil {
		return fmt.Errorf("cannot save what a voter has promised: %w", err)
	}
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("cannot save what a voter has promised: %w", err)
	}
	return nil
}

// Close closes the file.
func (s *Store) Close() error { return s.file.Close() }
