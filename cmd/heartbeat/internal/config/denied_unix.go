//go:build unix

package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// isWritable is also false on a read-only file system.
func isWritable(path string) bool { return unix.Access(path, unix.W_OK) == nil }

// isOwn reports whether a file belongs to the user of this process.
func isOwn(info fs.FileInfo) bool { return int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() }

// explainDenied adds to an error about a file that this process may not use
// whose file it is and whose it must be. Services run as a user of their own, and
// their files are often made by root.
func explainDenied(err error) error {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(err, fs.ErrPermission) {
		return err
	}
	self := userName(os.Geteuid())
	info, statErr := os.Stat(denied.Path)
	if self != agentUser && isAgents(denied.Path) {
		return fmt.Errorf("%w: %s may not read the installed agent's files, and should not: run this command with sudo", err, self)
	}
	if errors.Is(statErr, fs.ErrPermission) {
		return fmt.Errorf("%w: this process runs as %s, which cannot access %s: grant access, or move the file",
			err, self, closedFolder(denied.Path))
	}
	if statErr != nil {
		return err
	}
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != os.Geteuid() {
		return fmt.Errorf("%w: %s belongs to %s, and this runs as %s: run chown %s %s",
			err, denied.Path, userName(owner), self, self, denied.Path)
	}
	return err
}

// agentUser is the user of the packaged unit.
const agentUser = "heartbeat"

// isAgents reports whether a path belongs to the installed agent. Opening it to another user would expose secrets, or
// lock the agent out.
func isAgents(path string) bool {
	if strings.HasPrefix(path, "/etc/heartbeat/") || strings.HasPrefix(path, "/var/lib/heartbeat/") {
		return true
	}
	info, err := os.Stat(path)
	if err != nil {
		info, err = os.Stat(closedFolder(path))
	}
	return err == nil && userName(int(info.Sys().(*syscall.Stat_t).Uid)) == agentUser
}

// closedFolder is the folder on the way to a file that this process may not
// look into.
func closedFolder(path string) string {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil || dir == filepath.Dir(dir) {
			return dir
		}
	}
}

// userName is a user's name, or the number of one who has none.
func userName(uid int) string {
	id := strconv.Itoa(uid)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}
