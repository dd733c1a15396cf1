//go:build unix

package render

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// step is one run of render. Nothing but the directory carries over to the next.
type step struct {
	content, reload string // reload is a shell command
	file, loaded    string // expected afterward
	result          string
}

func (s step) run(t *testing.T) {
	t.Helper()
	f := File{
		Path: "web.conf", Limit: time.Minute,
		Validate: []string{"sh", "-c", `! grep invalid "$0" && ! cmp -s "$0" web.conf`, CandidateArg},
		Check:    []string{"sh", "-c", `! grep bad web.conf`},
		Then:     []string{"sh", "-c", s.reload + ` && cat web.conf >>loaded`},
	}
	result := fmt.Sprint(f.Replace(t.Context(), []byte(s.content)))
	file, _ := os.ReadFile("web.conf")
	loaded, _ := os.ReadFile("loaded")
	if string(file) != s.file || string(loaded) != s.loaded || !strings.Contains(result, s.result) {
		t.Fatalf("%+v: got file %q, loaded %q, result %s", s, file, loaded, result)
	}
}

func TestFileIsNeverBad(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile(".web.conf.heartbeat-new-KILLED", nil, 0o600))
	for _, s := range []step{
		{"bad", "true", "", "", "was restored"},
		{"1", "true", "1", "1", "true <nil>"},
		{"1", "true", "1", "1", "false <nil>"},
		{"bad", "true", "1", "1", "was restored"},
		{"invalid", "true", "1", "1", "failed validation"},
		{"2", "false", "2", "1", "reload failed"},
		{"2", "false", "2", "1", "reload failed"},
		{"2", "true", "2", "12", "true <nil>"},
		{"3", "false", "3", "12", "reload failed"},
		{"bad", "true", "3", "123", "was restored"},
	} {
		s.run(t)
	}
	if left, _ := os.ReadDir("."); len(left) != 2 {
		t.Errorf("files left behind: %v", left)
	}
}

// The record is spelled out because later releases must be able to read it.
func TestInterruptedCheckIsRepeated(t *testing.T) {
	const record = `{"unchecked":{"existed":true,"content":"MQ==","reload":false},"reload":true}`
	for unchecked, next := range map[string]step{
		"2":     {"2", "true", "2", "2", "true <nil>"},
		"bad":   {"bad", "true", "1", "", "was restored"},
		"bad 2": {"bad 3", "true", "1", "", "was restored"},
		"bad 4": {"invalid", "true", "1", "", "was restored"},
	} {
		t.Chdir(t.TempDir())
		must(t, os.WriteFile("web.conf", []byte(unchecked), 0o600))
		must(t, os.WriteFile(".web.conf.heartbeat-pending", []byte(record), 0o600))
		next.run(t)
	}
}

func TestFileKeepsPermissionsAndLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	defer syscall.Umask(syscall.Umask(0o077))
	must(t, os.Symlink("real.conf", "web.conf"))
	permissions := func() string {
		var s syscall.Stat_t
		must(t, syscall.Lstat("real.conf", &s))
		return fmt.Sprintf("%o %d:%d", s.Mode&0o7777, s.Uid, s.Gid)
	}
	step{"1", "true", "1", "1", "true <nil>"}.run(t)
	if got := permissions(); !strings.HasPrefix(got, "600 ") {
		t.Errorf("a new file has %s under umask 077", got)
	}
	if os.Geteuid() == 0 {
		must(t, os.Chown("real.conf", 12, 34))
	}
	must(t, os.Chmod("real.conf", 0o664))
	want := permissions()
	for _, s := range []step{{"2", "true", "2", "12", "true <nil>"}, {"bad", "true", "2", "12", "was restored"}} {
		s.run(t)
		if _, err := os.Readlink("web.conf"); err != nil || permissions() != want {
			t.Errorf("after %q: %s, want %s; link: %v", s.content, permissions(), want, err)
		}
	}
}

func TestSpecialFilesAreNotReplaced(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, errors.Join(syscall.Mkfifo("pipe", 0o600), os.Symlink("pipe", "link"), os.Mkdir("dir", 0o700)))
	for _, path := range []string{"pipe", "link", "dir"} {
		if _, err := (&File{Path: path}).Replace(t.Context(), []byte("x")); !errors.Is(err, ErrNotRegular) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// The directory is like /etc/heartbeat, where the agent's user can create files but not replace root's.
func TestFilesOfOtherUsersRedirectNothing(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	const pending, record = ".web.conf.heartbeat-pending", `{"unchecked":{"existed":true,"content":"MQ=="}}`
	for _, c := range []struct {
		name, link string // without a link, it is a file with the record
		step
	}{
		{"web.conf", "victim", step{"2", "true", "{}", "", "another user controls"}},
		{pending, "victim", step{"2", "true", "", "", "not a regular file"}},
		{pending, "", step{"bad", "true", "", "", "belongs to another user"}},
		{".web.conf.heartbeat-new-" + processID, "victim", step{"2", "true", "2", "2", "true <nil>"}},
	} {
		t.Chdir(t.TempDir())
		must(t, errors.Join(os.Chmod(".", 0o775|os.ModeSticky), os.WriteFile("victim", []byte("{}"), 0o600)))
		if c.link != "" {
			must(t, os.Symlink(c.link, c.name))
		} else {
			must(t, os.WriteFile(c.name, []byte(record), 0o600))
		}
		must(t, os.Lchown(c.name, 65534, -1))
		c.run(t)
		if got, _ := os.ReadFile("victim"); string(got) != "{}" {
			t.Errorf("%s: the file behind the link has %q", c.name, got)
		}
	}
}
