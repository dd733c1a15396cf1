//go:build unix

package safepath

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

const stranger = 65534

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// tree has the file private/secret, and the empty directories etc and private/sub.
func tree(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Chmod(".", 0o755), os.Mkdir("etc", 0o755), os.MkdirAll("private/sub", 0o755),
		os.WriteFile("private/secret", []byte("old"), 0o600))
}

func TestResolve(t *testing.T) {
	tree(t)
	dir, err := filepath.EvalSymlinks(filepath.Dir(abs(t, "x")))
	must(t, err, os.Symlink("../private/sub", "etc/dir"), os.Symlink(dir+"/private/secret", "etc/absolute"),
		os.Symlink("dir/../new", "etc/dangling"), os.Symlink("loop", "etc/loop"), syscall.Mkfifo("etc/pipe", 0o600))
	for path, want := range map[string]string{
		"etc//./new":                             "/etc/new",
		"etc/dir/new":                            "/private/sub/new",
		"etc/dir/../secret":                      "/private/secret",
		"etc/dangling":                           "/private/new",
		"etc/absolute":                           "/private/secret",
		"../" + filepath.Base(dir) + "/etc/a":    "/etc/a",
		"etc/../../" + filepath.Base(dir) + "/a": "/a",
		"etc/loop":                               "too many levels of symbolic links",
		"etc/pipe":                               "not a regular file",
		"etc/pipe/a":                             "not a directory",
		"etc/dir":                                "not a regular file",
		"etc/":                                   "not a regular file",
		"/":                                      "not a regular file",
		"":                                       "not a regular file",
		"absent/a":                               "no such file or directory",
	} {
		f, err := Resolve(path)
		if err != nil {
			if !strings.HasSuffix(err.Error(), want) {
				t.Errorf("%q: %v, want %s", path, err, want)
			}
			continue
		}
		if f.Close(); !strings.HasSuffix(f.Path, filepath.Base(dir)+want) {
			t.Errorf("%q is %s, want %s", path, f.Path, want)
		}
	}
}

func abs(t *testing.T, path string) string {
	path, err := filepath.Abs(path)
	must(t, err)
	return path
}

func TestLinksOfOtherUsersAreNotFollowed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	const sticky = 0o777 | fs.ModeSticky
	chown := func(path string) func() error { return func() error { return os.Lchown(path, stranger, -1) } }
	for why, c := range map[string]struct {
		path     string
		etc      fs.FileMode
		change   func() error
		followed bool
	}{
		"root's link":                       {"etc/file", 0o755, nil, true},
		"root's link in a sticky directory": {"etc/file", sticky, nil, true},
		"a hard link to root's link":        {"etc/file", sticky, func() error { return os.Link("etc/file", "etc/again") }, false},
		"another user's link":               {"etc/file", sticky, chown("etc/file"), false},
		"another user's link on the way":    {"etc/dir/secret", sticky, chown("etc/dir"), false},
		"root's link to another user's":     {"etc/chain", sticky, chown("etc/file"), false},
		"another user's directory":          {"etc/file", 0o755, chown("etc"), false},
		"another user's directory above":    {"etc/file", 0o755, chown("."), false},
		"a group-writable directory":        {"etc/file", 0o775, nil, false},
	} {
		t.Run(why, func(t *testing.T) {
			tree(t)
			must(t, os.Symlink("../private/secret", "etc/file"), os.Symlink("../private", "etc/dir"),
				os.Symlink("file", "etc/chain"), os.Chmod("etc", c.etc))
			if c.change != nil {
				must(t, c.change())
			}
			err := WriteFile(c.path, []byte("new"), 0o600)
			got, _ := os.ReadFile("private/secret")
			if (string(got) == "new") != c.followed || errors.Is(err, ErrForeignLink) == c.followed {
				t.Errorf("the file behind the link has %q: %v", got, err)
			}
		})
	}
}

func TestLinksThatAppearLaterAreNotFollowed(t *testing.T) {
	tree(t)
	f, err := Resolve("etc/secret")
	must(t, err)
	defer f.Close()
	must(t, os.WriteFile("etc/other", nil, 0o600), os.Symlink("other", "etc/secret"),
		os.Rename("etc", "moved"), os.Symlink("private", "etc"))
	if _, err := f.Read(); !errors.Is(err, ErrNotRegular) {
		t.Errorf("reading a link: %v", err)
	}
	must(t, f.Write([]byte("new"), 0o600))
	for path, want := range map[string]string{"private/secret": "old", "moved/other": "", "moved/secret": "new"} {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s has %q, want %q: %v", path, got, want, err)
		}
	}
}

// A directory and another user's link take turns at one name while it is being resolved.
func TestLinksThatComeAndGoAreNotFollowed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	tree(t)
	must(t, os.Symlink("private", "link"), os.Lchown("link", stranger, -1))
	var swapping sync.WaitGroup
	defer swapping.Wait()
	done := make(chan struct{})
	defer close(done)
	swapping.Go(func() {
		for {
			for _, name := range []string{"etc", "link"} {
				_, _ = os.Rename(name, "name"), os.Rename("name", name)
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for range 3000 {
		if in, err := Open("name/secret"); err == nil {
			in.Close()
			t.Fatal("the file behind the link was opened")
		}
	}
}
