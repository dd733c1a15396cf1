package render

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
)

// Target returns the absolute path of the regular file that path names, which need not exist yet.
func Target(path string) (string, error) {
	target, err := openTarget(path)
	if err != nil {
		return "", err
	}
	defer target.Close()
	return target.Path, nil
}

// openTarget follows the symbolic links that no other user controls, so that they survive the replacement.
func openTarget(path string) (*safepath.File, error) {
	target, err := safepath.Resolve(path)
	switch {
	case errors.Is(err, ErrNotRegular):
		return nil, fmt.Errorf("%s is %w; render never replaces a device, pipe, socket or directory", path, ErrNotRegular)
	case err != nil:
		return nil, fmt.Errorf("cannot write %s: %w", path, err)
	}
	return target, nil
}

// ErrNotRegular is the error for a target that must not be replaced.
var ErrNotRegular = safepath.ErrNotRegular

// hidden names a file beside the target that patterns such as conf.d/* and *.conf do not match.
func hidden(target *safepath.File, suffix string) string {
	return "." + target.Name() + ".heartbeat-" + suffix
}

// processID keeps the candidates of two processes apart. It is constant so that a repeated error reads the same.
var processID = rand.Text()[:8]

// stage writes a durable candidate beside the target, with the owner, group and mode of the target if that exists.
func stage(target *safepath.File, content []byte) (*safepath.File, error) {
	prefix := hidden(target, "new-")
	for _, leftover := range target.Siblings(prefix) { // of killed processes
		_ = leftover.Remove()
	}
	mode := fs.FileMode(0o644)
	old, err := target.Stat()
	if err == nil {
		mode = 0o600
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	candidate := target.Sibling(prefix + processID)
	f, err := candidate.Create(mode)
	if err != nil {
		return nil, fmt.Errorf("cannot write %s: %w; its directory must be writable (in a container, mount the directory)",
			target.Path, err)
	}
	if _, err = f.Write(content); err == nil && old != nil {
		err = errors.Join(copyOwner(f, old), copyMode(f, old)) // in this order: chown clears the set-ID bits
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		_ = candidate.Remove()
		return nil, fmt.Errorf("cannot write %s: %w", target.Path, err)
	}
	return candidate, nil
}

// copyMode makes no needless chmod, which a share with one mode for all files may refuse.
func copyMode(f *os.File, from fs.FileInfo) error {
	info, err := f.Stat()
	if err != nil || info.Mode() == from.Mode() {
		return err
	}
	return f.Chmod(from.Mode())
}

func rename(candidate, target *safepath.File) error {
	err := candidate.RenameTo(target)
	if errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EXDEV) {
		return fmt.Errorf("cannot replace %s: it is a bind mount (%w); mount its directory instead of the file",
			target.Path, errors.Unwrap(err))
	}
	return err
}

func remove(f *safepath.File) error {
	err := f.Remove()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, f.SyncDir())
}
