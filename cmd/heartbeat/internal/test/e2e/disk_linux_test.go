//go:build system

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// tmpfs mounts a small file system of its own; the size is rounded up to pages.
func tmpfs(t *testing.T, flags uintptr, size string) string {
	t.Helper()
	dir := t.TempDir()
	err := syscall.Mount("tmpfs", dir, "tmpfs", flags, "size="+size)
	need(t, err == nil, fmt.Sprintf("the right to mount a tmpfs (%v)", err))
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
	return dir
}

func TestAgentRefusesReadOnlyDataDirectory(t *testing.T) {
	testtier.System(t)
	dir := tmpfs(t, syscall.MS_RDONLY, "64k")
	a := newAgent(t, "n1", "DATA_DIR="+dir)
	out := a.fails()
	checkMessage(t, out)
	wantIn(t, out, "HEARTBEAT_DATA_DIR", dir, "read-only file system", "set data_dir to another")
}

// A full disk costs the memory of the cluster, not the node.
func TestFullDisk(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	dir := tmpfs(t, 0, "64k")
	filler := filepath.Join(dir, "filler")
	fill := func() {
		err := os.WriteFile(filler, make([]byte, 1<<20), 0o600)
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("the disk is not full: %v", err)
		}
	}
	fill()
	seed := newAgent(t, "n1")
	info := seed.start()
	a := newAgent(t, "n2", "DATA_DIR="+dir, "CLUSTER_SEEDS="+info.Advertise, "ENCRYPTION_KEYRING=")
	wantIn(t, a.fails(), "cannot save the cluster's key", "no space left on device")
	a.set("ENCRYPTION_KEYRING=" + sharedKeyring(t))
	a.start()
	eventually(t, a.sees(2, 0, 0))
	eventually(t, func() error { return contains(a.output(), "cannot save the known members") })
	eventually(t, a.logged("no space left on device", "keeping the previous file and retrying"))
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error { return contains(a.output(), "the known members are saved again") })
	eventually(t, a.sees(2, 0, 0))
}
