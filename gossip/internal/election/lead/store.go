package lead

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"heartbeat/gossip/diskfile/atomicfile"
)

// Store keeps a voter's state, a few kB, as two copies in one file. It is not safe for concurrent use.
//
// A damaged copy cannot be told from a torn write, so either copy alone must be safe to continue from:
//   - Both copies hold a state before the voter acts on it, whether it was saved or read.
//   - One copy is synced before the other is touched, so a power loss tears at most one.
//
// A later format must overwrite both copies before it relies on either.
type Store struct {
	path  string
	file  *os.File
	fsync func(*os.File) error
	last  []byte // the state that was saved last
	empty bool   // nothing was ever saved
	turn  uint64 // numbers the last write; its parity is the half of the file that it went to
}

// Each half begins with magic and version, the number of its write, and the length and sum of what follows.
// sealMark precedes the saved state of a voter. Older files may lack it. MessagePack never uses this byte.
const sealMark = 0xc1

const (
	storeFamily = "hbvoter"
	storeMagic  = storeFamily + "1"
	sealedMagic = storeFamily + "2" // the same layout, with a state that earlier releases must not use
	storeHeader = len(storeMagic) + 8 + 4 + 4
	storeHalf   = 1 << 20
)

// ErrNotStore means that a later release wrote the file.
var ErrNotStore = errors.New("a later release wrote it; upgrade this agent, or remove the file and run heartbeat lead voters again")

// ErrDamaged means that the voter's Raft state is lost.
var ErrDamaged = errors.New("both copies of the Raft state are damaged; run heartbeat lead voters to add this voter again, " +
	"with --new and --gone if no majority of the voters has its state, which deletes job records and eligible sets")

// OpenStore opens or creates the file, repairs a damaged or outdated copy, and returns what was saved last; nil when
// nothing was. An error names the file.
func OpenStore(path string) (*Store, []byte, error) { return openStore(path, (*os.File).Sync) }

func openStore(path string, fsync func(*os.File) error) (*Store, []byte, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot open the voter's state: %w", err)
	}
	s := &Store{path: path, file: file, fsync: fsync}
	saved, err := s.newest()
	if s.empty = saved == nil; !s.empty {
		// If the last process was killed, what was just read may be in the page cache only.
		if err = errors.Join(fsync(file), atomicfile.SyncDir(filepath.Dir(path))); err == nil {
			err = s.Save(saved)
		}
	}
	if err != nil {
		_ = file.Close()
		return nil, nil, fmt.Errorf("cannot use %s: %w", path, err)
	}
	return s, saved, nil
}

func (s *Store) newest() (saved []byte, err error) {
	var written, later int
	for half := range uint64(2) {
		b := make([]byte, storeHalf)
		n, err := s.file.ReadAt(b, int64(half)*storeHalf)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if len(bytes.TrimLeft(b[:n], "\x00")) > 0 {
			written++
		}
		if n < storeHeader || !bytes.HasPrefix(b, []byte(storeFamily)) {
			continue
		}
		rest, ours := bytes.CutPrefix(b[:n], []byte(storeMagic))
		if !ours && n > storeHeader && b[storeHeader] == sealMark {
			rest, ours = bytes.CutPrefix(b[:n], []byte(sealedMagic))
		}
		if !ours {
			later++
			continue
		}
		turn, size, sum := binary.LittleEndian.Uint64(rest), binary.LittleEndian.Uint32(rest[8:]), binary.LittleEndian.Uint32(rest[12:])
		turn = turn&^1 | half // the sum does not cover it, and the next write must go to the other half
		body := rest[16:]
		valid := size > 0 && int64(size) <= int64(len(body)) && crc32.ChecksumIEEE(body[:size]) == sum // zeros sum to 0
		if valid && turn >= s.turn {
			s.turn, saved = turn, body[:size]
		}
	}
	switch {
	case saved != nil || written == 0:
		return saved, nil
	case later == written:
		return nil, ErrNotStore
	}
	return nil, ErrDamaged
}

// Save returns when both copies of the state are on disk. After an error the store must not be used.
func (s *Store) Save(state []byte) error {
	if len(state) > storeHalf-storeHeader {
		return fmt.Errorf("cannot store %d bytes of voter state in %s: at most %d fit", len(state), s.path, storeHalf-storeHeader)
	}
	s.last = state
	if err := s.writeBoth(); err != nil {
		return err
	}
	return s.Verify()
}

// Verify writes the last state to a new file if the open one was removed or replaced: a restart would not find it.
// After an error the store must not be used.
func (s *Store) Verify() error {
	if s.empty || s.atPath() {
		return nil
	}
	s.empty = true
	if err := s.writeBoth(); err != nil || s.atPath() {
		return err
	}
	return fmt.Errorf("cannot save the voter's state: %s was removed or replaced during the write", s.path)
}

func (s *Store) atPath() bool {
	open, err := s.file.Stat()
	there, errThere := os.Stat(s.path)
	return err == nil && errThere == nil && os.SameFile(open, there)
}

func (s *Store) writeBoth() error {
	for range 2 {
		write := s.overwrite
		if s.empty {
			write = s.create
		}
		if err := write(s.last); err != nil {
			return fmt.Errorf("cannot save the voter's state: %w", err)
		}
	}
	return nil
}

// create writes the first copy atomically: torn, with no other beside it, it would look like lost state.
func (s *Store) create(state []byte) (err error) {
	_ = s.file.Close()         // empty, or no longer at the path
	s.turn, s.empty = 2, false // the first half; earlier releases ignore write 0
	if err = atomicfile.Write(s.path, encodeCopy(s.turn, state), 0o600); err == nil {
		s.file, err = os.OpenFile(s.path, os.O_RDWR, 0)
	}
	return err
}

// overwrite replaces the older copy.
func (s *Store) overwrite(state []byte) error {
	s.turn++
	offset := int64(s.turn%2) * storeHalf
	_, err := s.file.WriteAt(encodeCopy(s.turn, state), offset)
	if err == nil {
		err = s.fsync(s.file)
	}
	if err != nil {
		// The page cache may go on showing a copy that the disk never got. The next open must not rely on it.
		_, _ = s.file.WriteAt(make([]byte, storeHeader), offset)
	}
	return err
}

func encodeCopy(turn uint64, state []byte) []byte {
	magic := storeMagic
	if bytes.HasPrefix(state, []byte{sealMark}) {
		magic = sealedMagic
	}
	b := append(make([]byte, 0, storeHeader+len(state)), magic...)
	b = binary.LittleEndian.AppendUint64(b, turn)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(state)))
	b = binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(state))
	return append(b, state...)
}

// Close closes the file.
func (s *Store) Close() error { return s.file.Close() }
