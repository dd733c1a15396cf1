//go:build linux

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/simulator/testtier"
)

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "":
		m.Run()
	case "clock":
		tellTime()
	default:
		main()
	}
}

func needDisks(t *testing.T) {
	testtier.Need(t, os.Geteuid() == 0, "root")
	testtier.Need(t, unix.Access("/dev/loop-control", unix.W_OK) == nil, "loop devices")
	testtier.NeedProgram(t, "mkfs.ext4")
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func chaosCommand(t *testing.T, args ...string) *exec.Cmd {
	needDisks(t)
	binary := os.Getenv("HEARTBEAT_BIN")
	testtier.Need(t, binary != "", "HEARTBEAT_BIN, the absolute path of a build")
	cmd := exec.CommandContext(t.Context(), self(), append([]string{"-heartbeat", binary, "-out", t.TempDir()}, args...)...)
	cmd.Env = append(os.Environ(), roleVariable+"=test")
	return cmd
}

// A minute has room for three rounds. These catch a missing failover, a command that outlives its lease and a missing
// fsync. The run then loses a host for good.
func TestChaos(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	testtier.NeedProgram(t, "haproxy")
	testtier.NeedProgram(t, "nginx")
	const faults = "power-loss,power-loss-all,pause-lead-run,lose-host"
	output, err := chaosCommand(t, "-seed", "2", "-duration", "1m", "-leases", "3s,4s", "-slack", "15s", "-faults", faults,
		"-tutorial", "../../docs/start/three-hosts.md").CombinedOutput()
	t.Logf("%s", output)
	if err != nil || !strings.Contains(string(output), "chaos: PASS") {
		t.Errorf("the run did not pass: %v", err)
	}
}

// These runs mostly wait, so they share one slot of the parallel tests.
func TestChaosAtTheClient(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "haproxy")
	testtier.NeedProgram(t, "nginx")
	t.Parallel()
	var runs sync.WaitGroup
	defer runs.Wait()
	for _, c := range [][2]string{
		{"shop", "stale-file"}, {"shop,vip", "remove-service,pause-address,pause-standby"},
		{"shop", "freeze,hang-backend"}, {"traffic", deployFault + "," + agentsFault},
	} {
		cmd := chaosCommand(t, "-seed", "2", "-slack", "15s", "-workloads", c[0], "-faults", c[1])
		cmd.Dir = "../.."
		runs.Go(func() {
			if output, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v: %v\n%s", c, err, output)
			}
		})
	}
}

func TestChaosPostgres(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "pg_createcluster")
	t.Parallel()
	for fault, want := range map[string]string{"move-and-back": "changes of primary", "stale-standby": " 0 lost"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			output, err := chaosCommand(t, "-seed", "2", "-duration", "1s", "-workloads", "postgres", "-faults", fault,
				"-postgres-script", "../../docs/postgres.sh", "-postgres-guide", "../../docs/features/postgres.md").CombinedOutput()
			t.Logf("%s", output)
			if err != nil || !strings.Contains(string(output), "chaos: PASS") || !strings.Contains(string(output), want) {
				t.Errorf("the run did not pass with %q: %v", want, err)
			}
		})
	}
}

// startRun starts a run and waits for its first round. It returns the rest of the output, and the agents' process IDs.
// The run is long enough to outlast a slow test, which must end it with a signal or a violation.
func startRun(t *testing.T) (cmd *exec.Cmd, output io.Reader, agents []int) {
	cmd = chaosCommand(t, "-duration", "5m", "-seed", "2", "-workloads", "membership", "-faults", "slow-disk")
	pipe, err := cmd.StdoutPipe()
	noError(t, err)
	noError(t, cmd.Start())
	lines := bufio.NewReader(pipe)
	for line := ""; !strings.Contains(line, "round 1"); t.Log(line) {
		line, err = lines.ReadString('\n')
		noError(t, err)
	}
	if agents = children(children(children([]int{cmd.Process.Pid}))); len(agents) != 5 { // below the shell and the harness
		t.Fatalf("found the agents %v, want 5", agents)
	}
	return cmd, lines, agents
}

func children(parents []int) (found []int) {
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		stat, _ := os.ReadFile(path)
		var pid, parent int
		_, err := fmt.Sscan(string(stat), &pid, new(string), new(string), &parent)
		if err == nil && slices.Contains(parents, parent) {
			found = append(found, pid)
		}
	}
	return found
}

func TestChaosReportsACrash(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	cmd, pipe, agents := startRun(t)
	noError(t, unix.Kill(agents[0], unix.SIGSEGV))
	output, _ := io.ReadAll(pipe)
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != exitViolation || !strings.Contains(string(output), "exited by itself") {
		t.Errorf("%v:\n%s", err, output)
	}
}

func TestInterruptedChaosLeavesNothing(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for sig, want := range map[syscall.Signal]int{unix.SIGINT: exitNoVerdict, unix.SIGKILL: -1} {
		cmd, _, agents := startRun(t)
		// Other runs reuse loop devices at once, so each is identified by the inode of its sysfs attribute.
		resources := map[string]os.FileInfo{}
		for i, pid := range agents {
			var disk unix.Stat_t
			noError(t, unix.Stat(fmt.Sprintf("/proc/%d/root%s/n%d/disk", pid, scratch, i+1), &disk))
			loop := fmt.Sprintf("/sys/dev/block/%d:%d/loop/backing_file", unix.Major(disk.Dev), unix.Minor(disk.Dev))
			for _, path := range []string{loop, fmt.Sprintf("/proc/%d/exe", pid)} {
				info, err := os.Stat(path)
				noError(t, err)
				resources[path] = info
			}
		}
		noError(t, cmd.Process.Signal(sig))
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("%v: got %v, want exit code %d", sig, err, want)
		}
		for path, before := range resources {
			if !poll(30*time.Second, func() bool { after, err := os.Stat(path); return err != nil || !os.SameFile(before, after) }) {
				t.Errorf("%v: %s is left", sig, path)
			}
		}
	}
}

func TestDiskFaultsTakeEffect(t *testing.T) {
	testtier.System(t)
	needDisks(t)
	runtime.LockOSThread() // the mount namespace and the seccomp filter end with this thread
	noError(t, unix.Unshare(unix.CLONE_NEWNS))
	noError(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	d, gate := &disk{dir: t.TempDir()}, new(syncGate)
	noError(t, d.format())
	defer d.unmount()
	noError(t, gate.install())
	path := filepath.Join(d.dir, "file")
	write := func(text string) error {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
		noError(t, err)
		_, err = f.WriteString(text)
		return errors.Join(err, f.Sync(), f.Close())
	}

	const delay = 100 * time.Millisecond
	gate.delay.Store(int64(delay))
	began := now()
	noError(t, write("synced"))
	if took := now() - began; took < delay {
		t.Errorf("a slow sync took %v", took)
	}

	gate.delay.Store(0)
	gate.errno.Store(int32(unix.EIO))
	if err := write("cached"); !errors.Is(err, unix.EIO) {
		t.Errorf("a failing sync returned %v", err)
	}
	gate.errno.Store(0)

	noError(t, d.losePower())
	if got, err := os.ReadFile(path); string(got) != "synced" {
		t.Errorf("after a power loss the file holds %q, %v", got, err)
	}

	noError(t, write("latest"))
	noError(t, d.restore())
	if got, err := os.ReadFile(path); string(got) != "synced" {
		t.Errorf("after a restore the file holds %q, %v", got, err)
	}

	twoBlocks := strings.Repeat("x", 8192)
	noError(t, d.fill())
	if err := write(twoBlocks); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("a write to a full disk returned %v", err)
	}
	noError(t, d.free())
	noError(t, write(twoBlocks))
}
