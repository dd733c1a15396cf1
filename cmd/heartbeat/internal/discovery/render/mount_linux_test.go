//go:build system

package render

import (
	"os"
	"runtime"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestBindMountAndFullDisk(t *testing.T) {
	testtier.System(t)
	runtime.LockOSThread() // the mount namespace ends with this thread
	testtier.Need(t, syscall.Unshare(syscall.CLONE_NEWNS) == nil, "root")
	must(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	dir := t.TempDir()
	must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=512k"))
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	t.Chdir(dir)
	step{"1", "true", "1", "1", "true <nil>"}.run(t)

	must(t, syscall.Mount("web.conf", "web.conf", "", syscall.MS_BIND, ""))
	step{"2", "true", "1", "1", "mount its directory instead"}.run(t)
	must(t, syscall.Unmount("web.conf", 0))

	_ = os.WriteFile("filler", make([]byte, 1<<20), 0o600)
	step{"2", "true", "1", "1", "no space left"}.run(t)
	must(t, os.Remove("filler"))
	step{"2", "true", "2", "12", "true <nil>"}.run(t)
}
