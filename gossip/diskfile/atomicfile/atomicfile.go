// Package atomicfile creates and replaces files in one step. A change that returned no error survives a power loss.
package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// Tests replace these to observe and fail them.
var (
	fsync = (*os.File).Sync
	link  = os.Link
	chmod = (*os.File).Chmod
)

// Write replaces a file in one step: after a crash or on a full disk
// the old content is whole or the new one is. Readers never see a part. Behind a
// symbolic link the file is replaced and the link stays.
func Write(path string, data []byte, mode fs.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return publish(path, data, mode, os.Rename)
}

// Create is like Write, but fails with fs.ErrExist if the path exists. Of several concurrent calls, one succeeds.
func Create(path string, data []byte, mode fs.FileMode) error {
	if _, err := os.Lstat(path); err == nil { // takes precedence over a full or read-only directory
		return &fs.PathError{Op: "create", Path: path, Err: syscall.EEXIST}
	}
	return publish(path, data, mode, renameExclusive)
}

func renameExclusive(tmp, path string) error {
	if link(tmp, path) == nil {
		return os.Remove(tmp)
	}
	// Without hard links an empty file must reserve the name, and a crash can leave it behind.
	claim, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_ = claim.Close() // nothing was written
	if err := os.Rename(tmp, path); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// publish writes a temporary file beside path and gives it that name once its content is durable.
func publish(path string, data []byte, mode fs.FileMode, rename func(tmp, path string) error) (err error) {
	name := fmt.Sprintf(".%s.%d", filepath.Base(path), rand.Uint32())
	tmp, err := os.OpenFile(filepath.Join(filepath.Dir(path), name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			failed.Path = path // the name that the user knows
		}
		return err
	}
	defer func() {
		if err != nil {
			_ = tmp.Close()
			_ = os.Remove(tmp.Name())
		}
	}()
	if err := restoreMode(tmp, mode); err != nil {
		return err
	}
	if _, err := tmp.Write(data); err != nil {
		return err
	}
	if err := fsync(tmp); err != nil {
		return err
	}
	if err := tmp.Close(); err != nil {
		return err
	}
	if err := rename(tmp.Name(), path); err != nil {
		return err
	}
	if err := SyncDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("%s was written but may not survive a power loss: %w", path, err)
	}
	return nil
}

// restoreMode gives a new file the permissions that the umask has removed. Some network file systems refuse every
// chmod, so it makes none without need.
func restoreMode(f *os.File, mode fs.FileMode) error {
	info, err := f.Stat()
	if err != nil || info.Mode()&mode == mode {
		return err
	}
	return chmod(f, mode)
}

// SyncDir makes the creations, renames and removals in a directory durable. It does nothing where that is impossible:
// on Windows, on file systems that cannot sync a directory, and in a directory that the user may not read.
func SyncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := fsync(dir); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}
