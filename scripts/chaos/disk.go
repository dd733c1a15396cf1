//go:build linux

package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const diskSize = 64 << 20

// disk is ext4 on a loop device. The image holds only what ext4 has written to the device, not its page cache.
// The image is anonymous memory and the device detaches itself, so both disappear with the mount.
type disk struct {
	dir    string
	size   int64 // 0: diskSize
	image  *os.File
	device string
	backup *os.File // an earlier image; nil until the next power loss
}

func (d *disk) bytes() int64 { return cmp.Or(d.size, diskSize) }

func (d *disk) newImage() (*os.File, error) {
	fd, err := unix.MemfdCreate("chaos-disk", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a disk image: %w", err)
	}
	image := os.NewFile(uintptr(fd), "disk image")
	return image, image.Truncate(d.bytes())
}

// format replaces the disk with an empty one.
func (d *disk) format() error {
	image, err := d.newImage()
	if err != nil {
		return err
	}
	mkfs := exec.Command("mkfs.ext4", "-q", "-F", "-b", "4096", "-m", "0", "-E", "lazy_itable_init=0", "/proc/self/fd/3")
	mkfs.ExtraFiles = []*os.File{image}
	if output, err := mkfs.CombinedOutput(); err != nil {
		return fmt.Errorf("mkfs.ext4 (from e2fsprogs): %w: %s", err, output)
	}
	return d.mount(image)
}

// losePower replaces the disk with a copy of its image, which lacks all writes that were still in the page cache.
// If the disk has no backup, another such copy becomes it.
func (d *disk) losePower() error {
	image, err := d.copyImage()
	if err == nil && d.backup == nil {
		d.backup, err = d.copyImage()
	}
	if err != nil {
		return err
	}
	return d.mount(image)
}

// restore replaces the disk with its backup.
func (d *disk) restore() error {
	image := d.backup
	d.backup = nil
	if err := d.mount(image); err != nil {
		return err
	}
	return d.free() // the backup may be of a full disk
}

func (d *disk) sync() error {
	dir, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(dir.Fd())))
}

func (d *disk) copyImage() (*os.File, error) {
	image, err := d.newImage()
	if err != nil {
		return nil, err
	}
	// A copy that overlaps writeback could be in a state that the disk never had. The I/O counters reveal that.
	counters := filepath.Join("/sys/block", filepath.Base(d.device), "stat")
	for range 100 {
		before, errBefore := os.ReadFile(counters)
		_, err := io.Copy(io.NewOffsetWriter(image, 0), io.NewSectionReader(d.image, 0, d.bytes()))
		after, errAfter := os.ReadFile(counters)
		if err := errors.Join(errBefore, err, errAfter); err != nil {
			return nil, fmt.Errorf("copy the image of %s: %w", d.device, err)
		}
		if bytes.Equal(before, after) {
			return image, nil
		}
	}
	return nil, fmt.Errorf("cannot copy the image of %s: it is still being written", d.device)
}

func (d *disk) mount(image *os.File) error {
	if err := d.unmount(); err != nil {
		return err
	}
	loop, err := attachLoop(image)
	if err != nil {
		return fmt.Errorf("attach a loop device: %w", err)
	}
	defer loop.Close()
	d.image, d.device = image, loop.Name()
	return os.NewSyscallError("mount ext4", unix.Mount(d.device, d.dir, "ext4", 0, ""))
}

func (d *disk) unmount() error {
	if d.image == nil {
		return nil
	}
	return errors.Join(os.NewSyscallError("umount", unix.Unmount(d.dir, unix.MNT_DETACH)), d.image.Close())
}

func attachLoop(image *os.File) (*os.File, error) {
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer control.Close()
	config := &unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	for attempt := 0; ; attempt++ {
		n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, err
		}
		loop, err := os.OpenFile(fmt.Sprintf("/dev/loop%d", n), os.O_RDWR, 0)
		if err == nil {
			if err = unix.IoctlLoopConfigure(int(loop.Fd()), config); err == nil {
				return loop, nil
			}
			loop.Close()
		}
		if raced := errors.Is(err, unix.EBUSY) || errors.Is(err, unix.ENXIO); !raced || attempt == 1000 {
			return nil, err
		}
	}
}

func (d *disk) filler() string { return filepath.Join(d.dir, "filler") }

// fill allocates every free block.
func (d *disk) fill() error {
	f, err := os.Create(d.filler())
	if err != nil {
		return err
	}
	defer f.Close()
	for offset, size := int64(0), d.bytes(); size >= 4096; {
		switch err := unix.Fallocate(int(f.Fd()), 0, offset, size); err {
		case nil:
			offset += size
		case unix.ENOSPC:
			size /= 2
		case unix.EINTR:
		default:
			return fmt.Errorf("fill %s: %w", d.dir, err)
		}
	}
	return nil
}

func (d *disk) free() error { return os.RemoveAll(d.filler()) }
