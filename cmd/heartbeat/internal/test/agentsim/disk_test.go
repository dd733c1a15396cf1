//go:build linux && (amd64 || arm64)

package agentsim

import (
	"slices"
	"syscall"
)

// write has what it takes to undo a write that was not synced.
type write struct {
	inode  uint64
	fd     int // a duplicate, which outlives a close and a rename
	offset int64
	before []byte // nil for an append
}

// disk is called before each write of the host's agent, and with the size -1 in place of each sync.
func (h *host) disk(fd int, offset int64, size int) error {
	if size < 0 {
		sleep(.002 + h.slowDisk)
	} else if h.fullDisk > 0 {
		return syscall.ENOSPC
	}
	if !h.willLosePower() {
		h.forgetWrites(func(write) bool { return true })
		return nil
	}
	var file syscall.Stat_t
	if syscall.Fstat(fd, &file) != nil || file.Mode&syscall.S_IFMT != syscall.S_IFREG {
		return nil
	}
	if size < 0 {
		h.forgetWrites(func(w write) bool { return w.inode == file.Ino })
		return nil
	}
	undo := write{inode: file.Ino, fd: must(syscall.Dup(fd)), offset: file.Size}
	if offset >= 0 {
		undo.offset, undo.before = offset, make([]byte, size)
		must(syscall.Pread(fd, undo.before, offset))
	}
	h.unsynced = append(h.unsynced, undo)
	return nil
}

// writeback is the age at which Linux saves a write by itself.
const writeback = 30

func (h *host) willLosePower() bool {
	now := h.w.now()
	return slices.ContainsFunc(h.w.plan.Faults, func(f fault) bool {
		return now <= f.At && now > f.At-writeback && f.losesPower() && slices.Contains(f.Hosts, h.index)
	})
}

func (f fault) losesPower() bool {
	return slices.Contains([]string{"power", "bare-boot", "move"}, f.Kind)
}

func (h *host) forgetWrites(selected func(write) bool) {
	h.unsynced = slices.DeleteFunc(h.unsynced, func(w write) bool { return selected(w) && syscall.Close(w.fd) == nil })
}

// loseUnsynced undoes the writes. Changes to directories are taken to be durable.
func (h *host) loseUnsynced() {
	for _, w := range slices.Backward(h.unsynced) {
		if w.before == nil {
			must(0, syscall.Ftruncate(w.fd, w.offset))
		} else {
			must(syscall.Pwrite(w.fd, w.before, w.offset))
		}
	}
	h.forgetWrites(func(write) bool { return true })
}
