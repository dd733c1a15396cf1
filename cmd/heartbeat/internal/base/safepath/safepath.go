// Package safepath reads and replaces files without following a symbolic link that another user controls.
//
// A path is resolved one name at a time, each relative to the open directory before it, and the file is then used
// through its open directory. Replacing a directory or the file with a link at any moment therefore redirects nothing.
package safepath

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

const (
	maxLinks  = 40
	separator = string(filepath.Separator)
)

var (
	// ErrForeignLink is the error for a link that is not followed.
	ErrForeignLink = errors.New("a symbolic link that another user controls")
	// ErrNotRegular is the error for a device, pipe, socket or directory.
	ErrNotRegular = errors.New("not a regular file")
)

// Resolve finds the regular file that path names, which need not exist yet. The caller closes it.
func Resolve(path string) (*File, error) {
	next := filepath.FromSlash(path)
	for links := 0; links <= maxLinks; {
		var w walk
		file, err := w.run(next)
		if file != nil || err != nil {
			return file, err
		}
		if next = w.next; w.followed {
			links++
		}
	}
	return nil, fmt.Errorf("%s: too many levels of symbolic links", path)
}

// walk goes along a path until its end, a link or "..". After the latter two, another walk starts from the top.
type walk struct {
	path string   // of the current directory; it has no links
	dir  *os.Root // nil if this user may search the directory but not read it, which never happens to root
	// exposed is set once another user could have replaced a directory on the way.
	exposed bool

	next     string
	followed bool
}

func (w *walk) run(path string) (*File, error) {
	defer w.close()
	volume := filepath.VolumeName(path)
	if w.path = volume + "."; strings.HasPrefix(path[len(volume):], separator) {
		w.path = volume + separator
	}
	names := strings.Split(path[len(volume):], separator)
	for len(names) > 1 && (names[0] == "" || names[0] == "." || names[0] == "..") {
		w.path, names = filepath.Join(w.path, names[0]), names[1:]
	}
	if err := w.enter(os.OpenRoot(w.path)); err != nil {
		return nil, err
	}
	for i, name := range names {
		here, rest := filepath.Join(w.path, name), names[i+1:]
		switch {
		case name != "" && name != "." && name != "..":
		case len(rest) == 0:
			return nil, fmt.Errorf("%s is %w", path, ErrNotRegular)
		case name == "..":
			w.next = here + separator + strings.Join(rest, separator)
			return nil, nil
		default:
			continue
		}
		parent, err := w.lstat(".")
		if err != nil {
			return nil, err
		}
		w.exposed = w.exposed || othersCanReplace(parent)
		info, err := w.lstat(name)
		switch {
		case len(rest) == 0 && (errors.Is(err, fs.ErrNotExist) || err == nil && info.Mode().IsRegular()):
			return w.file(name)
		case err != nil:
			return nil, err
		case info.Mode()&fs.ModeSymlink != 0:
			return nil, w.follow(name, info, parent, rest)
		case len(rest) == 0:
			return nil, fmt.Errorf("%s is %w", here, ErrNotRegular)
		case !info.IsDir():
			return nil, fmt.Errorf("%s is not a directory", here)
		}
		if err := w.descend(name, info); err != nil {
			return nil, err
		}
	}
	panic("the last name always ends the walk")
}

func (w *walk) close() {
	if w.dir != nil {
		_ = w.dir.Close()
	}
}

func (w *walk) lstat(name string) (fs.FileInfo, error) {
	path := filepath.Join(w.path, name)
	if w.dir == nil {
		return os.Lstat(path)
	}
	info, err := w.dir.Lstat(name)
	return info, named(path, err)
}

func (w *walk) enter(dir *os.Root, err error) error {
	w.close()
	if w.dir = dir; errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		return nil
	}
	return named(w.path, err)
}

// descend opens the directory that seen describes. OpenRoot would follow a link that has taken its place since.
func (w *walk) descend(name string, seen fs.FileInfo) (err error) {
	// The final "." makes the open fail for a pipe, instead of waiting for its writer.
	if w.path = filepath.Join(w.path, name); w.dir == nil {
		err = w.enter(os.OpenRoot(w.path + separator + "."))
	} else {
		err = w.enter(w.dir.OpenRoot(name + separator + "."))
	}
	if err != nil {
		return err
	}
	opened, err := w.lstat(".")
	if err == nil && !os.SameFile(seen, opened) {
		err = errReplaced(w.path)
	}
	return err
}

func (w *walk) follow(name string, link, parent fs.FileInfo, rest []string) (err error) {
	path := filepath.Join(w.path, name)
	// Whoever can write to a directory can also rename root's links in it. Other users often have directories that
	// their group can write to, so for them only the owners count.
	if !Ours(link) || !Ours(parent) || os.Geteuid() == 0 && (w.exposed || linkedIn(link, parent)) {
		return fmt.Errorf("%s is %w: remove it, or give the path of the file itself", path, ErrForeignLink)
	}
	var target string
	if w.dir == nil {
		target, err = os.Readlink(path)
	} else {
		target, err = w.dir.Readlink(name)
	}
	if !filepath.IsAbs(target) {
		target = w.path + separator + target // Join would resolve ".." without regard to links
	}
	w.next, w.followed = strings.Join(append([]string{target}, rest...), separator), true
	return named(path, err)
}

func (w *walk) file(name string) (*File, error) {
	if w.dir == nil {
		return nil, &fs.PathError{Op: "open", Path: w.path, Err: fs.ErrPermission}
	}
	path, err := filepath.Abs(filepath.Join(w.path, name))
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, dir: w.dir, name: name}
	w.dir = nil
	return f, nil
}

func errReplaced(path string) error {
	return fmt.Errorf("%s was replaced while it was being opened", path)
}

// named gives an error of os.Root, which knows only the last name, the whole path.
func named(path string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return &fs.PathError{Op: strings.TrimSuffix(failed.Op, "at"), Path: path, Err: failed.Err}
	}
	return err
}
