package keyring

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"
)

// compareTime bounds the wait for the disk. A comparison that takes longer goes on, and a later call has its result.
const compareTime = 200 * time.Millisecond

// comparison is the state of CompareFile. At most one read runs at a time, so a hung disk holds one goroutine.
type comparison struct {
	mu      sync.Mutex
	running chan struct{} // closed when the read ends; nil without one
	until   time.Time     // no caller waits longer for that read
	differs bool          // the last result
	err     error         // likewise
}

// CompareFile reports whether a restart would not get the keys in use, because the file was replaced or removed. An
// error means that the file exists, and could not be read.
func (k *Ring) CompareFile() (differs bool, err error) {
	if k.path == "" || k.piped {
		return false, nil
	}
	c := &k.comparison
	c.mu.Lock()
	if c.running == nil {
		c.running = make(chan struct{})
		c.until = time.Now().Add(compareTime)
		go k.compare()
	}
	done, until := c.running, c.until
	c.mu.Unlock()
	select {
	case <-done:
	case <-time.After(time.Until(until)):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.differs, c.err
}

func (k *Ring) compare() {
	k.mu.Lock() // a change writes the file before it replaces the keys
	differs, err := k.compareNow()
	k.mu.Unlock()

	c := &k.comparison
	c.mu.Lock()
	defer c.mu.Unlock()
	c.differs, c.err = differs, err
	close(c.running)
	c.running = nil
}

func (k *Ring) compareNow() (differs bool, err error) {
	data, _, err := read(k.path)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	saved, err := decode(k.path, data)
	return err != nil || !sameKeys(saved.Active(), k.Active()), nil
}

// sameKeys ignores the order of the keys that only decrypt.
func sameKeys(a, b [][]byte) bool {
	missing := func(key []byte) bool { return indexKey(b, key) < 0 }
	return len(a) == len(b) && bytes.Equal(a[0], b[0]) && !slices.ContainsFunc(a, missing)
}
