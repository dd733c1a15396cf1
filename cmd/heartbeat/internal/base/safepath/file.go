package safepath

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// File is a name in an open directory. None of its methods follows a link of that name.
type File struct {
	Path string // absolute; for messages and other programs
	dir  *os.Root
	name string
}

// Close closes the directory, also for the file's siblings.
func (f *File) Close() { _ = f.dir.Close() }

// Name is the last element of Path.
func (f *File) Name() string { return f.name }

// Sibling returns another name in the same directory.
func (f *File) Sibling(name string) *File {
	return &File{Path: filepath.Join(filepath.Dir(f.Path), name), dir: f.dir, name: name}
}

// Siblings returns the entries of the directory whose names have a prefix, as far as it can read them.
func (f *File) Siblings(prefix string) (files []*File) {
	dir, err := f.dir.Open(".")
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0)
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			files = append(files, f.Sibling(name))
		}
	}
	return files
}

// Stat fails unless the file is regular.
func (f *File) Stat() (fs.FileInfo, error) {
	info, err := f.dir.Lstat(f.name)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is %w", f.Path, ErrNotRegular)
	}
	return info, named(f.Path, err)
}

// Open opens a regular file for reading.
func (f *File) Open() (*os.File, fs.FileInfo, error) {
	seen, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	in, err := f.dir.OpenFile(f.name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have taken its place
	if err != nil {
		return nil, nil, named(f.Path, err)
	}
	opened, err := in.Stat()
	if err != nil || !os.SameFile(seen, opened) || !opened.Mode().IsRegular() {
		_ = in.Close()
		return nil, nil, errors.Join(err, errReplaced(f.Path))
	}
	return in, opened, nil
}

// Read returns the content of a regular file.
func (f *File) Read() ([]byte, error) {
	in, _, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return io.ReadAll(in)
}

// Create creates a file that does not exist. The kernel applies the umask.
func (f *File) Create(mode fs.FileMode) (*os.File, error) {
	out, err := f.dir.OpenFile(f.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	return out, named(f.Path, err)
}

// Remove deletes the name.
func (f *File) Remove() error { return named(f.Path, f.dir.Remove(f.name)) }

// RenameTo replaces a sibling.
func (f *File) RenameTo(to *File) error {
	err := f.dir.Rename(f.name, to.name)
	if failed, ok := errors.AsType[*os.LinkError](err); ok {
		return &os.LinkError{Op: "rename", Old: f.Path, New: to.Path, Err: failed.Err}
	}
	return err
}

// SyncDir makes the changes to the directory durable, where the system can.
func (f *File) SyncDir() error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := f.dir.Open(".")
	if err != nil {
		return named(filepath.Dir(f.Path), err)
	}
	defer dir.Close()
	if err := dir.Sync(); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// Write replaces the file atomically and durably.
func (f *File) Write(data []byte, mode fs.FileMode) error {
	return f.WriteAs(data, mode, func(*os.File) error { return nil })
}

// restoreMode gives a new file the permissions that the umask has removed. Some network file systems refuse every
// chmod, so it makes none without need.
func restoreMode(f *os.File, mode fs.FileMode) error {
	info, err := f.Stat()
	if err != nil || info.Mode()&mode == mode {
		return err
	}
	return f.Chmod(mode)
}

// WriteAs is like Write, and calls setOwner before the new file gets its name.
func (f *File) WriteAs(data []byte, mode fs.FileMode, setOwner func(*os.File) error) error {
	tmp := f.Sibling("." + f.name + "." + rand.Text()[:8])
	out, err := tmp.Create(mode)
	if err != nil {
		return named(f.Path, err)
	}
	_, err = out.Write(data)
	// The mode comes first: root without CAP_FOWNER cannot change that of a file that it has given away.
	if err = errors.Join(err, restoreMode(out, mode), setOwner(out), out.Sync(), out.Close()); err == nil {
		err = tmp.RenameTo(f)
	}
	if err != nil {
		_ = tmp.Remove()
		return err
	}
	return f.SyncDir()
}

// WriteFile replaces the file that path names atomically and durably. A link that is followed stays.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	f, err := Resolve(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Write(data, mode)
}

// Create is like os.Create, but replaces an existing file instead of truncating it.
func Create(path string) (*os.File, error) {
	f, err := Resolve(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := f.Remove(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return f.Create(0o666)
}

// Open opens the regular file that path names for reading.
func Open(path string) (*os.File, error) {
	f, err := Resolve(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	in, _, err := f.Open()
	return in, err
}
