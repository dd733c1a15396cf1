package render

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"heartbeat/gossip"
)

// Target returns the absolute path of the regular file that path names, which need not exist yet. It follows symbolic
// links, so that they survive the replacement.
func Target(path string) (string, error) {
	switch info, err := os.Stat(path); {
	case err != nil && !errors.Is(err, fs.ErrNotExist): // includes a loop of links
		return "", err
	case err == nil && !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is %w; render never replaces a device, pipe, socket or directory", path, ErrNotRegular)
	}
	dir, name := filepath.Split(path)
	dir, err := filepath.EvalSymlinks(dir + ".")
	if err != nil {
		return "", fmt.Errorf("cannot write %s: %w", path, err)
	}
	link, err := os.Readlink(path)
	if err != nil {
		return filepath.Abs(filepath.Join(dir, name))
	}
	if !filepath.IsAbs(link) {
		link = dir + string(filepath.Separator) + link // Join would resolve ".." without regard to links
	}
	return Target(link)
}

// ErrNotRegular is the error for a target that must not be replaced.
var ErrNotRegular = errors.New("not a regular file")

// sibling names a file beside path that patterns such as conf.d/* and *.conf do not match.
func sibling(path, suffix string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".heartbeat-"+suffix)
}

// processID keeps the candidates of two processes apart. It is constant so that a repeated error reads the same.
var processID = rand.Text()[:8]

// stage writes a durable candidate beside path, with the owner, group and mode of path if that exists.
func stage(path string, content []byte) (candidate string, err error) {
	prefix := sibling(path, "new-")
	removeLeftovers(prefix)
	mode := fs.FileMode(0o644) // the kernel applies the umask
	old, err := os.Stat(path)
	if err == nil {
		mode = 0o600
	} else if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	f, err := os.OpenFile(prefix+processID, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return "", fmt.Errorf("cannot write %s: %w; its directory must be writable (in a container, mount the directory)",
			path, err)
	}
	if _, err = f.Write(content); err == nil && old != nil {
		err = errors.Join(copyOwner(f, old), f.Chmod(old.Mode())) // in this order: chown clears the set-ID bits
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		_ = os.Remove(f.Name())
		return "", fmt.Errorf("cannot write %s: %w", path, err)
	}
	return f.Name(), nil
}

// removeLeftovers deletes the candidates of killed processes, as far as it can.
func removeLeftovers(prefix string) {
	dir, name := filepath.Split(prefix)
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), name) {
			_ = os.Remove(dir + entry.Name())
		}
	}
}

func rename(candidate, path string) error {
	err := os.Rename(candidate, path)
	if errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EXDEV) {
		return fmt.Errorf("cannot replace %s: it is a bind mount (%w); mount its directory instead of the file",
			path, errors.Unwrap(err))
	}
	return err
}

func remove(path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, syncParent(path))
}

func syncParent(path string) error { return gossip.SyncDir(filepath.Dir(path)) }
