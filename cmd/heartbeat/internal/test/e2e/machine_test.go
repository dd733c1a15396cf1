//go:build unix

package e2e

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"heartbeat/simulator/testtier"
)

// machine is a fresh Debian that was booted with its own systemd, in a container
// with a network of its own. What is written there is gone with it.
type machine struct {
	t    *testing.T
	init int           // process 1, as this machine numbers it
	off  chan struct{} // closed when systemd-nspawn has exited
}

// bootDebian starts a machine that sees the folder given as /mnt. It ends with
// the test.
func bootDebian(t *testing.T, folder string) *machine {
	t.Helper()
	m := startMachine(t, "--directory="+debianImage(t), "--volatile=overlay", "--private-network", "--bind-ro="+folder+":/mnt")
	m.awaitBoot()
	return m
}

// debianImage returns the directory that debian.sh builds for the arguments.
func debianImage(t *testing.T, args ...string) string {
	t.Helper()
	need(t, os.Getuid() == 0, "root, to boot a Debian in a container")
	for _, tool := range []string{"systemd-nspawn", "nsenter", "mmdebstrap"} {
		_, err := exec.LookPath(tool)
		need(t, err == nil, tool+" (Debian: systemd-container, util-linux, mmdebstrap)")
	}
	var errs bytes.Buffer
	find := exec.Command("../../../../../scripts/package/debian.sh", args...)
	find.Stderr = &errs
	root, err := find.Output()
	if err != nil {
		t.Fatalf("no Debian to boot: %v\n%s", err, &errs)
	}
	return strings.TrimSpace(string(root))
}

var machinesStarted atomic.Int32

// startMachine runs systemd-nspawn with further arguments, and does not wait for the boot.
func startMachine(t *testing.T, args ...string) *machine {
	t.Helper()
	name := fmt.Sprintf("heartbeat-test-%d-%d", os.Getpid(), machinesStarted.Add(1))
	args = append(args, "--quiet", "--machine="+name, "--boot", "--console=pipe", "--register=no")
	cmd := exec.Command("systemd-nspawn", args...)
	if _, err := os.Stat("/run/systemd/system"); err != nil { // no service manager gives it a control group
		cmd = exec.Command("sh", append([]string{"-c", inOwnGroup, name, "systemd-nspawn", "--keep-unit"}, args...)...)
		t.Cleanup(func() { removeGroup(t, name) })
	}
	cmd.Env = append(os.Environ(), "SYSTEMD_NSPAWN_LOCK=0") // nobody writes to the folder
	var console syncBuffer
	cmd.Stdout, cmd.Stderr = &console, &console
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t, off: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // the status of a machine that was switched off
		close(m.off)
	}()
	t.Cleanup(func() {
		m.cutPower()
		// It tidies up after its machine, if it can.
		late := time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() })
		<-m.off
		late.Stop()
		if t.Failed() {
			t.Logf("--- console ---\n%s", console.String())
		}
	})
	eventually(t, func() (err error) {
		m.init, err = firstProcess(cmd.Process.Pid)
		return err
	})
	return m
}

func (m *machine) awaitBoot() {
	m.t.Helper()
	eventually(m.t, func() error {
		if out, err := m.try("systemctl", "is-system-running", "--wait"); err != nil {
			return fmt.Errorf("the machine has not booted: %w: %s", err, out)
		}
		return nil
	})
}

func (m *machine) isOff() bool {
	select {
	case <-m.off:
		return true
	default:
		return false
	}
}

// cutPower kills process 1, which takes the machine's other processes along.
func (m *machine) cutPower() {
	if m.init != 0 && !m.isOff() {
		_ = syscall.Kill(m.init, syscall.SIGKILL)
	}
}

// inOwnGroup starts a command in a control group, named by $0, that no other
// process is in: machines that shared one would stop each other's services.
const inOwnGroup = `
	for root in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do
		[ ! -e $root/cgroup.procs ] || { mkdir $root/$0 && echo $$ >$root/$0/cgroup.procs; } || exit
	done
	exec "$@"`

// removeGroup removes what inOwnGroup made, once nobody is in it.
func removeGroup(t *testing.T, name string) {
	for _, pattern := range []string{"/sys/fs/cgroup/", "/sys/fs/cgroup/*/"} {
		groups, err := filepath.Glob(pattern + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, group := range groups {
			if out, err := exec.Command("find", group, "-depth", "-type", "d", "-delete").CombinedOutput(); err != nil {
				t.Errorf("removing a control group: %v\n%s", err, out)
			}
		}
	}
}

// firstProcess finds the child of systemd-nspawn that is process 1 of its
// container. Another child comes before it and prepares the container.
func firstProcess(nspawn int) (int, error) {
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", nspawn))
	if err != nil {
		return 0, err
	}
	for child := range strings.FieldsSeq(string(children)) {
		status, err := os.ReadFile("/proc/" + child + "/status")
		if err == nil && strings.Contains(string(status), "\nNSpid:\t"+child+"\t1\n") {
			return strconv.Atoi(child)
		}
	}
	return 0, fmt.Errorf("none of systemd-nspawn's processes %q is a machine's first", children)
}

// try runs a command on the machine and returns all that it prints.
func (m *machine) try(command ...string) (string, error) {
	cmd := exec.Command("nsenter", append([]string{"--all", "--target", strconv.Itoa(m.init)}, command...)...)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8"}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// sh runs a line of shell, which must succeed.
func (m *machine) sh(line string) string {
	m.t.Helper()
	out, err := m.try("sh", "-c", line)
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// shows waits until the output of a line of shell holds a text.
func (m *machine) shows(line, text string) {
	m.t.Helper()
	eventually(m.t, func() error {
		out, err := m.try("sh", "-c", line)
		if !strings.Contains(out, text) {
			return fmt.Errorf("%s (%v): %q is missing from:\n%s", line, err, text, out)
		}
		return nil
	})
}

// addAddress gives the machine an address that only it has.
func (m *machine) addAddress(address string) {
	m.t.Helper()
	ns, err := netns.GetFromPid(m.init)
	if err != nil {
		m.t.Fatal(err)
	}
	defer ns.Close()
	handle, err := netlink.NewHandleAt(ns)
	if err != nil {
		m.t.Fatal(err)
	}
	defer handle.Close()
	lo, err := handle.LinkByName("lo")
	if err != nil {
		m.t.Fatal(err)
	}
	addr, err := netlink.ParseAddr(netip.PrefixFrom(netip.MustParseAddr(address), 32).String())
	if err != nil {
		m.t.Fatal(err)
	}
	if err := handle.AddrAdd(lo, addr); err != nil {
		m.t.Fatal(err)
	}
}

// headCommands returns the lines of shell that a unit's head tells to run.
func headCommands(t *testing.T, unit string) []string {
	t.Helper()
	head, _, _ := strings.Cut(unit, "[Unit]")
	var commands []string
	for line := range strings.Lines(head) {
		if command, ok := strings.CutPrefix(line, "#   "); ok {
			commands = append(commands, strings.TrimSpace(command))
		}
	}
	if len(commands) < 2 {
		t.Fatalf("the unit's head has %q to run:\n%s", commands, head)
	}
	return commands
}

// The unit that is shipped runs by the lines in its head, waits for an address
// that comes late, and its agent may change the keys.
func TestServiceOnDebian(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	stage := t.TempDir()
	if out, err := installer(t, "install", t.TempDir(), "DESTDIR="+stage); err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	m := bootDebian(t, stage)
	m.sh("cp -r /mnt/. /")
	unit, err := os.ReadFile(filepath.Join(stage, "usr/local/lib/systemd/system/heartbeat.service"))
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range headCommands(t, string(unit)) {
		m.sh(command)
	}
	m.sh("systemd-analyze verify heartbeat.service")
	wantIn(t, m.sh("heartbeat members"), "alive")
	wantIn(t, m.sh("stat -c %U /proc/$(systemctl show -P MainPID heartbeat)"), "heartbeat")

	m.sh("systemctl reload heartbeat")
	m.shows("journalctl -o cat -u heartbeat", "nothing has changed")
	m.sh("cp /etc/heartbeat/agent.yaml /root; echo 'prob: {}' >>/etc/heartbeat/agent.yaml; ! systemctl reload heartbeat")
	m.shows("journalctl -o cat -u heartbeat", `"prob" is not known`)
	m.sh("cp /root/agent.yaml /etc/heartbeat; systemctl is-active heartbeat")

	// Root can read this keyring, but the agent cannot.
	m.sh("heartbeat keygen --keyring /etc/heartbeat/root.json; echo 'encryption: {keyring: /etc/heartbeat/root.json}' >/etc/heartbeat/next.yaml")
	wantIn(t, m.sh("! heartbeat config check /etc/heartbeat/next.yaml"), "run chown heartbeat /etc/heartbeat/root.json")

	// Five failed starts in ten seconds are what systemd puts up with by itself.
	m.sh(`mkdir -p /run/systemd/system/heartbeat.service.d
		printf '[Service]\nRestartSec=50ms\n' >/run/systemd/system/heartbeat.service.d/soon.conf
		echo 'network: {bind: 10.77.0.1}' >>/etc/heartbeat/agent.yaml
		systemctl daemon-reload; systemctl restart heartbeat || true`)
	eventually(t, func() error {
		if n, err := strconv.Atoi(strings.TrimSpace(m.sh("systemctl show -P NRestarts heartbeat"))); err != nil || n < 8 {
			return fmt.Errorf("%d attempts (%v)", n, err)
		}
		return nil
	})
	m.addAddress("10.77.0.1")
	m.shows("heartbeat members", "10.77.0.1:7946")

	for _, dir := range []string{"/etc/heartbeat", "/var/lib/heartbeat"} {
		ring := dir + "/keyring.json"
		m.sh("rm -f /etc/heartbeat/keyring.json; heartbeat keygen --keyring " + ring)
		m.sh("sed -i '/^encryption/d' /etc/heartbeat/agent.yaml; echo 'encryption: {keyring: " + ring + "}' >>/etc/heartbeat/agent.yaml")
		m.sh("systemctl restart heartbeat || true")
		m.shows("journalctl -o cat -u heartbeat -p warning", "run chown heartbeat "+ring)
		m.sh("chown heartbeat " + ring)
		m.shows("heartbeat keys list", "256")
		m.sh("heartbeat keygen --out /root/new && heartbeat keys install /root/new && rm /root/new")
		if n := strings.Count(m.sh("cat "+ring), "="); n != 2 {
			t.Errorf("%s holds %d keys, want 2", ring, n)
		}
	}

	// Elsewhere the file system is read-only to the agent, and the error says what helps.
	m.sh(`install -D -o heartbeat -m 600 /var/lib/heartbeat/keyring.json /opt/keyring.json
		sed -i 's,/var/lib/heartbeat/keyring,/opt/keyring,' /etc/heartbeat/agent.yaml
		systemctl restart heartbeat; heartbeat keygen --out /root/new`)
	m.shows("heartbeat keys install /root/new 2>&1", "ReadWritePaths=")
}

// An ordinary user runs an agent by the lines in the head of their own unit.
func TestServiceOfAUser(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const home = "/home/somebody"
	stage := t.TempDir()
	if out, err := installer(t, "install", home, "DESTDIR="+stage, "PREFIX="+home+"/.local"); err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	m := bootDebian(t, stage)
	m.sh("useradd --create-home --shell /bin/sh somebody && cp -r /mnt" + home + "/. " + home + " && chown -R somebody: " + home)
	// What a login starts, on a Debian without D-Bus.
	m.sh(`install -d -o somebody -m 700 /run/user/somebody
		systemd-run --uid=somebody -p Type=notify -p Delegate=yes -E HOME=` + home + ` -E XDG_RUNTIME_DIR=/run/user/somebody /lib/systemd/systemd --user`)
	as := func(command string) string {
		return "runuser -u somebody -- env HOME=" + home + " PATH=" + home + "/.local/bin:$PATH XDG_RUNTIME_DIR=/run/user/somebody " + command
	}
	unit, err := os.ReadFile(filepath.Join(stage, home, ".local/share/systemd/user/heartbeat.service"))
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range headCommands(t, string(unit)) {
		m.sh(as(command))
	}
	wantIn(t, m.sh(as("heartbeat members")), "alive")
	m.sh(as("systemctl --user reload heartbeat"))
	m.sh(as("systemctl --user disable --now heartbeat"))
	wantIn(t, m.sh("find "+home+" -user somebody"), "/heartbeat/members.snapshot") // systemd's versions differ in where
}

// Below another folder than systemd looks, the lines of docs/start/install.md lead to it.
func TestServiceElsewhere(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	stage := t.TempDir()
	if out, err := installer(t, "install", t.TempDir(), "DESTDIR="+stage, "PREFIX=/opt/heartbeat"); err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	m := bootDebian(t, stage)
	m.sh("cp -r /mnt/. /")
	m.sh("set -e; " + recipe(t, "make install PREFIX=/opt/heartbeat"))
	wantIn(t, m.sh("/opt/heartbeat/bin/heartbeat members"), "alive")
}
