//go:build unix

package e2e

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
)

// island is a network namespace that has one link, to the other island.
type island struct {
	t       *testing.T
	pid     string // of the process that keeps it
	address string
	program string // runs the program under test there
}

// twoIslands makes them. They are gone with the test, however it ends.
func twoIslands(t *testing.T) (a, b island) {
	t.Helper()
	needNamespaces(t)
	for _, tool := range []string{"unshare", "nsenter", "ip", "nft"} {
		_, err := exec.LookPath(tool)
		need(t, err == nil, tool)
	}
	a, b = newIsland(t, "10.9.0.1"), newIsland(t, "10.9.0.2")
	a.do("ip", "link", "add", "sea", "type", "veth", "peer", "name", "sea", "netns", b.pid)
	for _, i := range []island{a, b} {
		i.do("ip", "address", "add", i.address+"/24", "dev", "sea")
		i.do("ip", "link", "set", "sea", "up")
		i.do("ip", "link", "set", "lo", "up")
	}
	return a, b
}

func newIsland(t *testing.T, address string) island {
	t.Helper()
	keeper := exec.Command("unshare", "--net", "cat") // which ends with this process
	in, err := keeper.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := keeper.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := keeper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		_ = keeper.Wait()
	})
	if _, err := fmt.Fprintln(in, "are you there?"); err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("unshare: %v", err)
	}
	i := island{t: t, pid: fmt.Sprint(keeper.Process.Pid), address: address, program: filepath.Join(t.TempDir(), "heartbeat")}
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter --target %s --net '%s' \"$@\"\n", i.pid, program)
	if err := writeExecutable(i.program, []byte(script)); err != nil {
		t.Fatal(err)
	}
	return i
}

// do runs a command on the island.
func (i island) do(command ...string) {
	i.t.Helper()
	out, err := exec.Command("nsenter", append([]string{"--target", i.pid, "--net"}, command...)...).CombinedOutput()
	if err != nil {
		i.t.Fatalf("%q: %v\n%s", command, err, out)
	}
}

// cutOff drops what comes from the other island. Senders notice nothing.
func (i island) cutOff() {
	i.t.Helper()
	i.do("nft", `add table ip storm; add chain ip storm in { type filter hook input priority 0; }; add rule ip storm in iifname "sea" drop`)
}

// reconnect ends cutOff.
func (i island) reconnect() {
	i.t.Helper()
	i.do("nft", "delete table ip storm")
}

// newAgent prepares an agent that lives on the island.
func (i island) newAgent(name string, env ...string) *agent {
	i.t.Helper()
	a := newAgent(i.t, name, append([]string{"NETWORK_BIND=" + i.address}, env...)...)
	a.binary = i.program
	return a
}
