//go:build unix

package rig

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"
)

func TestGroup(t *testing.T) {
	t.Setenv("HEARTBEAT_ADDRESS", "inherited")
	g, err := NewGroup(t.Context(), "rig")
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	ready := func() error {
		return g.Explain(Await(t.Context(), time.Minute, func() error {
			if g.Log("server") != "ready\n" {
				return errors.New("the server is not ready")
			}
			return nil
		}))
	}
	const server = `trap 'exit 0' TERM; echo "ready$HEARTBEAT_ADDRESS"; while :; do sleep 0.1; done`
	if err := errors.Join(g.Start("server", "sh", "-c", server), ready()); err != nil {
		t.Fatal(err)
	}
	first := g.PID("server")
	if err := errors.Join(g.Restart("server"), ready()); err != nil {
		t.Fatal(err)
	}
	second := g.PID("server")
	g.Close()
	if _, err := os.Stat(g.Dir); err == nil || first == second || syscall.Kill(first, 0) == nil || syscall.Kill(second, 0) == nil {
		t.Errorf("the directory or one of the processes %d and %d is left", first, second)
	}
}
