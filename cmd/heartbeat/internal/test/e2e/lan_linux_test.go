package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

// lan is a switch to which a test adds hosts. Their agents run with the default address settings.
type lan struct {
	island
	hosts int
}

func newLAN(t *testing.T) *lan {
	t.Helper()
	t.Parallel()
	return newSwitch(t)
}

// newSwitch is newLAN without a slot of the parallel tests.
func newSwitch(t *testing.T) *lan {
	t.Helper()
	need(t, exec.Command("unshare", "--net", "true").Run() == nil, "root, for network namespaces")
	for _, tool := range []string{"unshare", "nsenter", "ip", "nft"} {
		_, err := exec.LookPath(tool)
		need(t, err == nil, tool)
	}
	l := &lan{island: newIsland(t, "")}
	l.do("ip", "link", "add", "lan", "up", "type", "bridge")
	return l
}

// host adds a host whose eth0 has these addresses, such as 10.9.0.1/24.
func (l *lan) host(prefixes ...string) island {
	l.t.Helper()
	address, _, _ := strings.Cut(prefixes[0], "/")
	h := newIsland(l.t, address)
	h.do("ip", "link", "set", "lo", "up")
	l.plug(h, "eth0", prefixes...)
	return h
}

func (l *lan) plug(h island, iface string, prefixes ...string) {
	l.t.Helper()
	l.hosts++
	l.do("ip", "link", "add", fmt.Sprint("v", l.hosts), "up", "master", "lan", "type", "veth", "peer", "name", iface, "netns", h.pid)
	for _, prefix := range prefixes {
		command := []string{"ip", "address", "add", prefix, "dev", iface}
		if strings.Contains(prefix, ":") {
			command = append(command, "nodad")
		}
		h.do(command...)
	}
	h.do("ip", "link", "set", iface, "up")
}

// addUplink gives the host the default route through an interface that leads nowhere, as Vagrant's NAT does.
func (i island) addUplink() island {
	i.t.Helper()
	i.do("sh", "-ec", `ip link add uplink up type veth peer name void; ip link set void up
		ip address add 10.0.2.15/24 dev uplink; ip route add default via 10.0.2.2`)
	return i
}

// launch starts an agent on the host. settings are as for newAgent.
func (i island) launch(name string, settings ...string) *agent {
	i.t.Helper()
	a := i.prepare(name, settings...)
	a.start()
	return a
}

func (i island) prepare(name string, settings ...string) *agent {
	i.t.Helper()
	a := newAgent(i.t, name)
	a.binary = i.program
	a.env = slices.DeleteFunc(a.env, func(e string) bool { return strings.HasPrefix(e, "HEARTBEAT_NETWORK_") })
	a.set(settings...)
	return a
}

// wrap returns a program that runs another binary on the host.
func (i island) wrap(binary string) string {
	i.t.Helper()
	path := filepath.Join(i.t.TempDir(), "heartbeat")
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter --target %s --net '%s' \"$@\"\n", i.pid, binary)
	if err := writeExecutable(path, []byte(script)); err != nil {
		i.t.Fatal(err)
	}
	return path
}

// set changes settings for the agent's next start. One without a value is removed.
func (a *agent) set(settings ...string) {
	for _, setting := range settings {
		key, _, hasValue := strings.Cut("HEARTBEAT_"+setting, "=")
		a.env = slices.DeleteFunc(a.env, func(e string) bool { return strings.HasPrefix(e, key+"=") })
		if hasValue {
			a.env = append(a.env, "HEARTBEAT_"+setting)
		}
	}
}

func (a *agent) restartWith(settings ...string) {
	a.t.Helper()
	if err := a.stop(); err != nil {
		a.t.Fatal(err)
	}
	a.set(settings...)
	a.start()
}

// says checks a command's exit code, and that its output has all parts.
func (a *agent) says(code int, command string, parts ...string) func() error {
	return func() error {
		out, errs, got := heartbeat(a.t, nil, append([]string{"--address", a.api}, strings.Fields(command)...)...)
		if got != code || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out+errs, part) }) {
			return fmt.Errorf("%s on %s: exit code %d, want %d and %q:\n%s%s", command, a.name, got, code, parts, out, errs)
		}
		return nil
	}
}

// lists checks the live members and their addresses.
func (a *agent) lists(want ...string) func() error {
	return func() error {
		view, err := a.client.Members(a.t.Context(), httpapi.Filter{States: []string{"alive"}})
		if err != nil {
			return err
		}
		var got []string
		for _, m := range view.Members {
			got = append(got, m.Name+" "+strings.TrimSuffix(m.Addr, ":7946"))
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s lists %q, want %q", a.name, got, want)
		}
		return nil
	}
}

func atOnce(t *testing.T, check func() error) {
	t.Helper()
	if err := check(); err != nil {
		t.Error(err)
	}
}
