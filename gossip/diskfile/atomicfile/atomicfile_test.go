//go:build unix

package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

func TestContentIsSyncedBeforeItsName(t *testing.T) {
	both := []string{"file: ", "directory: new"} // each sync, with what a reader of the path saw at the time
	for name, write := range map[string]func(string, []byte, fs.FileMode) error{"Write": Write, "Create": Create} {
		for _, c := range []struct {
			name                  string
			fileErr, dirErr, want error
			syncs                 []string
			files                 int
		}{
			{"healthy", nil, nil, nil, both, 1},
			{"file sync fails", syscall.ENOSPC, nil, syscall.ENOSPC, both[:1], 0},
			{"directory sync fails", nil, syscall.EIO, syscall.EIO, both, 1},
			{"directory sync unsupported", nil, syscall.EINVAL, nil, both, 1},
		} {
			t.Run(name+"/"+c.name, func(t *testing.T) {
				dir := t.TempDir()
				path := filepath.Join(dir, "state")
				var syncs []string
				defer func() { fsync = (*os.File).Sync }()
				fsync = func(f *os.File) error {
					visible, _ := os.ReadFile(path)
					if f.Name() == dir {
						syncs = append(syncs, "directory: "+string(visible))
						return c.dirErr
					}
					syncs = append(syncs, "file: "+string(visible))
					return c.fileErr
				}
				if err := write(path, []byte("new"), 0o600); !errors.Is(err, c.want) || !slices.Equal(syncs, c.syncs) {
					t.Errorf("got %v after %q, want %v after %q", err, syncs, c.want, c.syncs)
				}
				if files, _ := os.ReadDir(dir); len(files) != c.files {
					t.Errorf("the directory holds %v, want %d files", files, c.files)
				}
			})
		}
	}
}

func TestCreateNeverReplacesAFile(t *testing.T) {
	defer func() { link = os.Link }()
	for _, hardLink := range []func(string, string) error{os.Link, func(string, string) error { return syscall.EPERM }} {
		path := filepath.Join(t.TempDir(), "key")
		link = func(tmp, path string) error { // another process wins the race
			link = hardLink
			if err := Create(path, []byte("winner"), 0o600); err != nil {
				t.Fatal(err)
			}
			return link(tmp, path)
		}
		err := Create(path, []byte("loser"), 0o600)
		if got, _ := os.ReadFile(path); !errors.Is(err, fs.ErrExist) || string(got) != "winner" {
			t.Errorf("got %v and the content %q", err, got)
		}
	}
}

func TestChmodOnlyUndoesTheUmask(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	path := filepath.Join(t.TempDir(), "state")
	write := func(mode fs.FileMode) {
		t.Helper()
		if err := Write(path, []byte("new"), mode); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode() != mode {
			t.Errorf("got %v, %v, want the mode %v", info, err, mode)
		}
	}
	write(0o664)
	defer func() { chmod = (*os.File).Chmod }()
	chmod = func(*os.File, fs.FileMode) error { return syscall.EPERM }
	write(0o600)
	write(0o644)
}
