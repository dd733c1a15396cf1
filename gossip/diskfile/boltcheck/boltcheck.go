// Package boltcheck validates the structure of a bbolt file without mapping it.
//
// bbolt checksums only its meta pages and trusts all others. Most damage makes it panic, which a caller can recover
// from. A cycle of pages or a huge count instead makes it loop or allocate until the process dies. bbolt's own Check
// has the same weaknesses.
package boltcheck

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

var (
	// ErrInvalid means that bbolt must not write to the file.
	ErrInvalid = errors.New("it is truncated or has an invalid page")
	// ErrCycle is an ErrInvalid for which even reading may never end.
	ErrCycle = fmt.Errorf("%w: a page is used twice", ErrInvalid)
)

// The layout of bbolt's format 2. Numbers are in the machine's byte order.
const (
	headerSize  = 16 // of a page: ID, flags, count, overflow pages
	elementSize = 16
	bucketSize  = 16 // root page, sequence
	metaSize    = 64 // magic, version, page size, flags, root bucket, freelist, page count, transaction, checksum

	branchPage, leafPage, freelistPage = 0x01, 0x02, 0x10
	bucketElement                      = 0x01
	longFreelist                       = 0xffff // the count is the first element
)

var u16, u32, u64 = binary.NativeEndian.Uint16, binary.NativeEndian.Uint32, binary.NativeEndian.Uint64

type checker struct {
	file           io.ReaderAt
	size, pageSize uint64
	pages          uint64 // that were ever allocated
	used           map[uint64]bool
}

// File checks the pages that the last commit refers to. An error that is not ErrInvalid is the file system's.
func File(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	c := &checker{file: f, size: uint64(info.Size()), pageSize: uint64(os.Getpagesize()), used: map[uint64]bool{}}
	meta, err := c.meta()
	if err != nil {
		return err
	}
	c.pages = u64(meta[40:])
	if err := c.tree(u64(meta[16:])); err != nil {
		return err
	}
	return c.freelist(u64(meta[32:]))
}

func (c *checker) read(offset, length uint64) ([]byte, error) {
	if offset > c.size || length > c.size-offset {
		return nil, ErrInvalid
	}
	b := make([]byte, length)
	_, err := c.file.ReadAt(b, int64(offset))
	return b, err
}

// meta returns the valid meta page with the later transaction.
func (c *checker) meta() (latest []byte, err error) {
	for page := range uint64(2) {
		m, err := c.read(page*c.pageSize+headerSize, metaSize)
		if err != nil {
			return nil, err
		}
		sum := fnv.New64a()
		sum.Write(m[:metaSize-8])
		if sum.Sum64() == u64(m[metaSize-8:]) && (latest == nil || u64(m[48:]) > u64(latest[48:])) {
			latest, c.pageSize = m, uint64(u32(m[8:]))
		}
	}
	if latest == nil || c.pageSize < headerSize+metaSize {
		return nil, ErrInvalid
	}
	return latest, nil
}

func (c *checker) use(id uint64) error {
	if id < 2 || id >= c.pages {
		return ErrInvalid
	}
	if c.used[id] {
		return ErrCycle
	}
	c.used[id] = true
	return nil
}

// page returns a page with its overflow pages.
func (c *checker) page(id uint64) ([]byte, error) {
	if err := c.use(id); err != nil {
		return nil, err
	}
	p, err := c.read(id*c.pageSize, c.pageSize)
	if err != nil {
		return nil, err
	}
	overflow := uint64(u32(p[12:]))
	if u64(p) != id {
		return nil, ErrInvalid
	}
	for n := range overflow {
		if c.use(id+1+n) != nil {
			return nil, ErrInvalid
		}
	}
	if overflow == 0 {
		return p, nil
	}
	return c.read(id*c.pageSize, (1+overflow)*c.pageSize)
}

func (c *checker) tree(id uint64) error {
	p, err := c.page(id)
	if err != nil {
		return err
	}
	flags, count := u16(p[8:]), int(u16(p[10:]))
	if flags == leafPage {
		return c.leaf(p)
	}
	if flags != branchPage || count == 0 || headerSize+count*elementSize > len(p) {
		return ErrInvalid
	}
	for i := range count {
		e := p[headerSize+i*elementSize:] // key offset, key size, page
		if err := c.tree(u64(e[8:])); err != nil {
			return err
		}
		if uint64(u32(e))+uint64(u32(e[4:])) > uint64(len(e)) {
			return ErrInvalid
		}
	}
	return nil
}

func (c *checker) leaf(p []byte) error {
	count := int(u16(p[10:]))
	if headerSize+count*elementSize > len(p) {
		return ErrInvalid
	}
	for i := range count {
		e := p[headerSize+i*elementSize:] // flags, key offset, key size, value size
		from := uint64(u32(e[4:])) + uint64(u32(e[8:]))
		to := from + uint64(u32(e[12:]))
		if to > uint64(len(e)) {
			return ErrInvalid
		}
		if u32(e)&bucketElement != 0 {
			if err := c.bucket(e[from:to]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *checker) bucket(value []byte) error {
	switch {
	case len(value) >= bucketSize && u64(value) != 0:
		return c.tree(u64(value))
	case len(value) < bucketSize+headerSize:
		return ErrInvalid
	case u16(value[bucketSize+8:]) != leafPage: // as a branch, an inline page would be its own child
		return ErrCycle
	}
	return c.leaf(value[bucketSize:])
}

func (c *checker) freelist(id uint64) error {
	p, err := c.page(id)
	if err != nil {
		return err
	}
	count, ids := uint64(u16(p[10:])), p[headerSize:]
	if count == longFreelist {
		count, ids = u64(ids), ids[8:]
	}
	if u16(p[8:]) != freelistPage || count > uint64(len(ids)/8) {
		return ErrInvalid
	}
	for i := range count {
		if c.use(u64(ids[8*i:])) != nil { // reading the tree is still safe
			return ErrInvalid
		}
	}
	return nil
}
