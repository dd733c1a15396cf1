package tasks

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/gossip/usertext"
)

const (
	maxFileSize = 1 << 20
	maxSymlinks = 40
)

// readTrusted reads a file that only root and the user of this process can have written.
func readTrusted(path string) ([]byte, error) {
	resolved, info, err := trusted(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return usertext.ReadFile(resolved, maxFileSize)
}

// checkPrograms refuses a task of root's if another user can replace a program that it names. A missing program is left
// to the task's command, which reports it.
func (t *Task) checkPrograms() error {
	for _, program := range t.programs() {
		candidates := []string{program}
		if !strings.Contains(program, "/") {
			candidates = nil
			for _, dir := range filepath.SplitList(cmp.Or(t.Getenv("PATH"), taskPath)) {
				candidates = append(candidates, filepath.Join(dir, program))
			}
		}
		for _, path := range candidates {
			if !filepath.IsAbs(path) {
				path = filepath.Join(t.dir, path)
			}
			if _, err := exec.LookPath(path); err != nil {
				continue
			}
			if _, _, err := trusted(path); err != nil {
				return fmt.Errorf("%w, or give the task another user than root", err)
			}
			break
		}
	}
	return nil
}

// programs lists what the task executes without a shell.
func (t *Task) programs() (names []string) {
	commands := [][]string{t.operands}
	switch t.kind {
	case virtualIP:
		return nil
	case template:
		commands = [][]string{t.operands[1:], strings.Fields(t.flag("validate")), strings.Fields(t.flag("check"))}
	}
	for _, command := range commands {
		if len(command) > 0 {
			names = append(names, command[0])
		}
	}
	return names
}

// trusted checks a path from the root down, and returns it without symbolic links. No other user can change anything
// that was checked, so the result stays valid until the caller opens it.
func trusted(path string) (string, fs.FileInfo, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", nil, err
	}
	links := 0
	resolved, info, err := resolve(path, &links)
	if err == nil && shared(info) {
		err = errWritable(resolved)
	}
	return resolved, info, err
}

func resolve(path string, links *int) (string, fs.FileInfo, error) {
	var parent fs.FileInfo
	dir := filepath.Dir(path)
	if dir != path {
		var err error
		if dir, parent, err = resolve(dir, links); err != nil {
			return "", nil, err
		}
		path = filepath.Join(dir, filepath.Base(path))
	}
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return "", nil, err
	case !safepath.Ours(info):
		return "", nil, fmt.Errorf("%s is not owned by root, so its owner could choose what the tasks run: "+
			"review it, then run chown -h root %[1]s", path)
	// In a sticky directory such as /etc/heartbeat, others cannot replace or move in root's directories. They can
	// move in or link a file of root's.
	case parent != nil && shared(parent) && (parent.Mode()&fs.ModeSticky == 0 || !info.IsDir()):
		if parent.Mode()&fs.ModeSticky != 0 {
			return "", nil, fmt.Errorf("other users can create files in %s: move %s to a directory that only root can write to", dir, path)
		}
		return "", nil, errWritable(dir)
	case info.Mode()&fs.ModeSymlink == 0:
		return path, info, nil
	}
	if *links++; *links > maxSymlinks {
		return "", nil, fmt.Errorf("%s: too many levels of symbolic links", path)
	}
	target, err := os.Readlink(path)
	if err != nil {
		return "", nil, err
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(dir, target)
	}
	return resolve(filepath.Clean(target), links)
}

// shared includes write access through an ACL, which shows in the group bits.
func shared(info fs.FileInfo) bool { return info.Mode()&0o022 != 0 }

func errWritable(path string) error {
	return fmt.Errorf("%s is writable by other users, who could choose what the tasks run: run chmod go-w %[1]s", path)
}
