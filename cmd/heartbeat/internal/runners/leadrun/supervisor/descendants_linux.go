package supervisor

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// adopt makes this process the parent of all its descendants whose own parent ends, so that none can get away.
func adopt() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("cannot adopt the command's orphaned processes: %w", err)
	}
	return nil
}

// exited reports whether a child has exited, without reaping it.
func exited(pid int) bool {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	return err == unix.ECHILD || err == nil && info.Signo != 0
}

// signalAll sends a signal to all descendants of this process, also to those that have left the group of the program. It returns what it found, for people.
// It spares the helpers and their descendants. A holder also reaps the orphans that it finds.
func signalAll(program int, s syscall.Signal) []string {
	helpers.Lock()
	defer helpers.Unlock()
	type process struct {
		name   string
		parent int
	}
	all := map[int]process{}
	dirs, _ := os.ReadDir("/proc")
	for _, dir := range dirs {
		pid, err := strconv.Atoi(dir.Name())
		if err != nil {
			continue
		}
		// "12 (a name) S 1 ...": the name may hold anything, so the last parenthesis counts.
		stat, err := os.ReadFile("/proc/" + dir.Name() + "/stat")
		begin, end := bytes.IndexByte(stat, '('), bytes.LastIndexByte(stat, ')')
		if err != nil || begin < 0 || end < begin {
			continue // it has ended
		}
		if fields := bytes.Fields(stat[end+1:]); len(fields) > 1 {
			parent, _ := strconv.Atoi(string(fields[1]))
			all[pid] = process{string(stat[begin+1 : end]), parent}
		}
	}
	children := map[int][]int{}
	for pid, p := range all {
		children[p.parent] = append(children[p.parent], pid)
	}
	// Parents go first. A script that saw its child die before its own signal would run its next command, or exit
	// without its trap.
	self := os.Getpid()
	queue := slices.DeleteFunc(children[self], func(pid int) bool { return helpers.pids[pid] })
	delete(children, self) // /proc is not read atomically, so a reused PID could form a cycle
	var found []string
	for ; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		pid := queue[0]
		found = append(found, fmt.Sprintf("%d (%s)", pid, all[pid].name))
		_ = syscall.Kill(pid, s) // it may have ended
		if program == 0 && all[pid].parent == self {
			_, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil)
		}
	}
	return found
}
