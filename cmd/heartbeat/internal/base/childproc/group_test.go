//go:build unix

package childproc

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestGroupEndsWhole has a program that starts another one and neither ends: both are gone once the time is up, also when they pass over being asked.
func TestGroupEndsWhole(t *testing.T) {
	for name, script := range map[string]string{
		"asked":  `sleep 60 & echo $! > child; wait`,
		"killed": `trap '' TERM; (trap '' TERM; while :; do sleep 60; done) & echo $! > child; while :; do wait; done`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() {
				defer cancel()
				poll(t, "the program has not started its child", func() bool { return childOf(dir) > 0 })
			}()
			g := Command(ctx, 100*time.Millisecond, "sh", "-c", script)
			g.Dir = dir
			if err := g.Run(ctx); err == nil {
				t.Error("the end by force is no error")
			}
			child := childOf(dir)
			if child <= 0 {
				t.Fatal("no child was started")
			}
			poll(t, "the child goes on", func() bool { return !runs(child) })
		})
	}
}

// TestGroupLeavesDaemons holds that what a program leaves running when it has ended by itself goes on.
func TestGroupLeavesDaemons(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	g := Command(ctx, time.Second, "sh", "-c", `sleep 60 >/dev/null 2>&1 & echo $! > child`)
	g.Dir = dir
	g.Stdout = new(bytes.Buffer)
	if err := g.Run(ctx); err != nil {
		t.Fatal(err)
	}
	child := childOf(dir)
	if !runs(child) {
		t.Fatal("the child has ended with the program")
	}
	_ = syscall.Kill(child, syscall.SIGKILL)
}

func childOf(dir string) int {
	data, _ := os.ReadFile(filepath.Join(dir, "child"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(data)))
	return pid
}

// runs tells whether a process lives; one that only waits to be collected does not.
func runs(pid int) bool {
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return syscall.Kill(pid, 0) == nil && !bytes.Contains(stat, []byte(") Z "))
}

func poll(t *testing.T, complaint string, done func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(10 * time.Second); !done(); <-tick.C {
		if time.Now().After(deadline) {
			t.Error(complaint)
			return
		}
	}
}

func TestCauseIsReportedBeforeTheStartToo(t *testing.T) {
	cause := errors.New("time limit")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cause)
	if err := Command(ctx, time.Second, "true").Run(ctx); !errors.Is(err, cause) {
		t.Errorf("got %v, want %v", err, cause)
	}
}
