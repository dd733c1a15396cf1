package supervisor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// cgroup holds a keeper and all its descendants, including daemons that have left the program's process group. A
// shell outside it waits for the end of a pipe that only the keeper holds, and then kills the cgroup. Being a shell, it
// survives `pkill -9 heartbeat`.
//
// A PID namespace would need no watcher, but it would invalidate the PID files that programs write.
type cgroup struct {
	dir     string
	watcher *exec.Cmd
}

// cgroupMounts are the usual places of the cgroup v2 hierarchy.
var cgroupMounts = []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}

const (
	cgroupPrefix = "heartbeat-lead-"
	watchScript  = `trap '' HUP INT TERM; read line; echo 1 >cgroup.kill`
)

// newCgroup creates a child of this process's cgroup. Only the keeper may keep the returned file open.
func newCgroup() (_ *cgroup, watch *os.File, err error) {
	parent, err := ownCgroup()
	if err != nil {
		return nil, nil, err
	}
	sweepCgroups(parent)
	dir, err := os.MkdirTemp(parent, fmt.Sprintf("%s%d-", cgroupPrefix, time.Now().Unix()))
	if err != nil {
		return nil, nil, fmt.Errorf("cannot create a cgroup in %s: %w", parent, errors.Unwrap(err))
	}
	defer func() {
		if err != nil {
			_ = os.Remove(dir)
		}
	}()
	if err := os.Chmod(dir, 0o755); err != nil { // runtimes read their limits there, also as other users
		return nil, nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, "cgroup.kill")); err != nil {
		return nil, nil, errors.New("killing a cgroup needs Linux 5.14")
	}
	in, watch, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	g := &cgroup{dir: dir, watcher: exec.Command("/bin/sh", "-c", watchScript)}
	g.watcher.Dir, g.watcher.Stdin, g.watcher.Env = dir, in, []string{}
	if err := startHelper(g.watcher); err != nil {
		return nil, nil, errors.Join(err, watch.Close())
	}
	return g, watch, nil
}

func ownCgroup() (string, error) {
	text, _ := os.ReadFile("/proc/self/cgroup")
	for line := range strings.Lines(string(text)) {
		path, v2 := strings.CutPrefix(strings.TrimSpace(line), "0::")
		if !v2 {
			continue
		}
		for _, mount := range cgroupMounts {
			// In a container the mount may have another root than the path, so check that this process is there.
			dir := filepath.Join(mount, path)
			pids, _ := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
			if slices.Contains(strings.Fields(string(pids)), strconv.Itoa(os.Getpid())) {
				return dir, nil
			}
		}
	}
	return "", errors.New("cgroup v2 is not mounted")
}

// sweepCgroups removes those of killed holders. The kernel refuses to remove one with processes, and a new one may be
// about to get its first.
func sweepCgroups(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		var created int64
		if _, err := fmt.Sscanf(e.Name(), cgroupPrefix+"%d-", &created); err == nil && time.Now().Unix()-created > 60 {
			_ = os.Remove(filepath.Join(parent, e.Name()))
		}
	}
}

func (g *cgroup) add(pid int) error {
	return os.WriteFile(filepath.Join(g.dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0)
}

// remove is called when the keeper and its descendants are gone.
func (g *cgroup) remove() {
	_ = g.watcher.Process.Kill()
	waitHelper(g.watcher)
	_ = os.Remove(g.dir) // or else a later sweep does
}
