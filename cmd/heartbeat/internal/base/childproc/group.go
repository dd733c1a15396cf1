package childproc

import (
	"context"
	"errors"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"
)

// Group is a program of somebody else's that is to end with all that it has started. It is made by Command.
type Group struct {
	*exec.Cmd
	// Started, unless nil, is called by Run once the process exists.
	Started func()
}

// Command is exec.CommandContext for a Group: once ctx ends, the program and what it has started are asked to end, and are killed when they have not after grace.
// Whatever is left in the background by a program that ends by itself goes on.
func Command(ctx context.Context, grace time.Duration, name string, args ...string) Group {
	g := Group{Cmd: exec.CommandContext(ctx, name, args...)}
	g.SysProcAttr = Attr()
	g.Cancel = func() error { return end(g.Process, false) }
	g.WaitDelay = grace
	return g
}

// Run starts the program and waits for it. When ctx has ended it, the error is the cause. It is none that a program which ended well has left something behind that holds its
// input or output open. On Linux a program whose starter has died is killed, for which the calling goroutine keeps its thread.
func (g Group) Run(ctx context.Context) error {
	release := keepThread()
	defer release()
	if err := g.start(); err != nil {
		if errors.Is(err, ctx.Err()) {
			return context.Cause(ctx)
		}
		return err
	}
	if g.Started != nil {
		g.Started()
	}
	err := g.Wait()
	children.CompareAndDelete(g.Process.Pid, g.Cmd)
	switch {
	case ctx.Err() != nil:
		_ = end(g.Process, true) // what outlasted the program; mostly nothing does
		if err != nil {
			return context.Cause(ctx)
		}
	case errors.Is(err, exec.ErrWaitDelay):
		return nil
	}
	return err
}

// Kill ends a program that was started, and what it has left running.
func (g Group) Kill() error { return end(g.Process, true) }

// ReapOrphans must leave the children of a Group alone.
var (
	children sync.Map     // *exec.Cmd by process ID
	starting atomic.Int32 // children that may exist but are not recorded yet
)

func (g Group) start() error {
	starting.Add(1)
	defer starting.Add(-1)
	err := g.Start()
	if err == nil {
		children.Store(g.Process.Pid, g.Cmd)
	}
	return err
}
