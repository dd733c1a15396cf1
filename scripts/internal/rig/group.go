//go:build unix

package rig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Group is a set of named processes with a temporary directory. It is not safe for concurrent use.
type Group struct {
	Dir     string // is the processes' HOME, and has their logs
	ctx     context.Context
	running map[string]*exec.Cmd
}

// NewGroup returns a group whose processes are killed when ctx ends. Close must be called even after an error.
func NewGroup(ctx context.Context, name string) (*Group, error) {
	dir, err := os.MkdirTemp("", name)
	return &Group{Dir: dir, ctx: ctx, running: map[string]*exec.Cmd{}}, err
}

// LogPath returns the file that has a process's output.
func (g *Group) LogPath(name string) string { return filepath.Join(g.Dir, name+".log") }

// Start starts a process with a new log. It gets none of the caller's HEARTBEAT_ variables.
func (g *Group) Start(name string, args ...string) error {
	if g.running[name] != nil {
		return fmt.Errorf("%s is already running", name)
	}
	log, err := os.Create(g.LogPath(name))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(g.ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + g.Dir}
	cmd.SysProcAttr = groupAttributes()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot start %s: %w", name, err)
	}
	g.running[name] = cmd
	return nil
}

// Names returns the processes that were started and not stopped, sorted.
func (g *Group) Names() []string { return slices.Sorted(maps.Keys(g.running)) }

// PID returns the ID of such a process, or 0.
func (g *Group) PID(name string) int {
	if cmd := g.running[name]; cmd != nil {
		return cmd.Process.Pid
	}
	return 0
}

// Log returns a process's output so far.
func (g *Group) Log(name string) string {
	log, err := os.ReadFile(g.LogPath(name))
	if err != nil {
		return err.Error()
	}
	return string(log)
}

// Explain adds the end of every process's output to an error.
func (g *Group) Explain(err error) error {
	if err == nil {
		return nil
	}
	var logs strings.Builder
	for _, name := range g.Names() {
		log := g.Log(name)
		fmt.Fprintf(&logs, "\n== %s\n%s", name, log[max(0, len(log)-2000):])
	}
	return fmt.Errorf("%w%s", err, logs.String())
}

// Stop sends SIGTERM to a process and returns how it exited.
func (g *Group) Stop(name string) error {
	cmd := g.running[name]
	if cmd == nil {
		return fmt.Errorf("%s is not running", name)
	}
	delete(g.running, name)
	return errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait())
}

// Interrupt sends SIGINT to a process, waits for its exit, and returns the resources that it has used.
func (g *Group) Interrupt(name string) (used syscall.Rusage, err error) {
	cmd := g.running[name]
	if cmd == nil {
		return used, fmt.Errorf("%s is not running", name)
	}
	delete(g.running, name)
	if err := errors.Join(cmd.Process.Signal(syscall.SIGINT), cmd.Wait()); err != nil {
		return used, fmt.Errorf("stop %s: %w", name, err)
	}
	return *cmd.ProcessState.SysUsage().(*syscall.Rusage), nil
}

// Wait returns how a process exits.
func (g *Group) Wait(name string) error {
	cmd := g.running[name]
	if cmd == nil {
		return fmt.Errorf("%s is not running", name)
	}
	delete(g.running, name)
	return cmd.Wait()
}

// Restart stops a process and starts it again.
func (g *Group) Restart(name string) error {
	cmd := g.running[name]
	if err := g.Stop(name); err != nil {
		return err
	}
	return g.Start(name, cmd.Args...)
}

// Kill kills a process and its process group, if it is running.
func (g *Group) Kill(name string) {
	if cmd := g.running[name]; cmd != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have exited
		_ = cmd.Wait()
		delete(g.running, name)
	}
}

// Close kills all processes and removes the directory.
func (g *Group) Close() {
	for name := range g.running {
		g.Kill(name)
	}
	_ = os.RemoveAll(g.Dir)
}
