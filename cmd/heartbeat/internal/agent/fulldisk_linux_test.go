//go:build system

package agent

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestAFullDiskIsReportedOnceAndSavingGoesOn(t *testing.T) {
	testtier.System(t)
	dir := t.TempDir()
	mountErr := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k")
	testtier.Need(t, mountErr == nil, fmt.Sprintf("root, to mount a tmpfs (%v)", mountErr))
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	var log logLines
	k := testSnapshot(t, dir, &log)
	if !k.write(runEnd{}) {
		t.Fatal("saving fails on an empty disk")
	}
	before, err := os.ReadFile(k.dir.file(snapshotName))
	noError(t, err)
	k.withSample(t)
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 1<<20), 0o600); err == nil {
		t.Fatal("the disk does not fill up")
	}
	for range 3 {
		if k.write(runEnd{}) {
			t.Fatal("saving succeeds on a full disk")
		}
	}
	if got := strings.Count(log.String(), "cannot save the known members"); got != 1 {
		t.Errorf("%d warnings, want 1:\n%s", got, &log)
	}
	if after, _ := os.ReadFile(k.dir.file(snapshotName)); !bytes.Equal(before, after) {
		t.Error("the file has changed")
	}
	if left, err := filepath.Glob(filepath.Join(dir, ".members*")); err != nil || len(left) > 0 {
		t.Errorf("half files are left behind: %v, %v", left, err)
	}
	// A second agent can still be started there once the first has ended.
	k.dir.close()
	k.dir = testSnapshot(t, dir, &log).dir
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	if !k.write(runEnd{}) || names(k.onDisk(t).Members) != "a" {
		t.Error("saving does not work again")
	}
	if log.find("the known members are saved again") == nil {
		t.Error("the recovery was not logged")
	}
}
