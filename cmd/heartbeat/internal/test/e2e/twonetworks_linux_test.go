//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// withHosts gives the host's agents an /etc/hosts of their own.
func (i island) withHosts(lines ...string) island {
	i.t.Helper()
	dir := i.t.TempDir()
	hosts, wrapper := filepath.Join(dir, "hosts"), filepath.Join(dir, "heartbeat")
	if err := os.WriteFile(hosts, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		i.t.Fatal(err)
	}
	script := fmt.Sprintf("#!/bin/sh\nexec unshare --mount sh -c 'mount --bind \"$0\" /etc/hosts && exec \"$@\"' '%s' '%s' \"$@\"\n",
		hosts, i.program)
	if err := writeExecutable(wrapper, []byte(script)); err != nil {
		i.t.Fatal(err)
	}
	i.program = wrapper
	return i
}

// twoNetworks returns the hosts 10.9.0.2 and 10.9.0.3, which also share 10.8.0.0/24. Other hosts have no way there.
func (l *lan) twoNetworks() (h2, h3 island) {
	second := newSwitch(l.t)
	h2, h3 = l.host("10.9.0.2/24"), l.host("10.9.0.3/24")
	second.plug(h2, "eth1", "10.8.0.2/24")
	second.plug(h3, "eth1", "10.8.0.3/24")
	return h2, h3
}

func TestAdvertisedNameNarrowsTheChoiceOfAnAddress(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	const byName = "NETWORK_ADVERTISE=me"
	n1 := l.host("10.9.0.1/24").withHosts("127.0.1.1 me").launch("n1", byName)
	h2, h3 := l.twoNetworks()
	h2.withHosts("10.8.0.2 me", "10.9.0.2 me").launch("n2", seed1, byName)
	h3.withHosts("127.0.1.1 me").launch("n3", seed1, byName)
	// The route to the seed begins at the first address, which the name lacks.
	h4 := l.host("10.9.0.4/24", "10.9.0.44/24").withHosts("10.9.0.44 me", "10.10.0.4 me")
	h4.launch("n4", seed1, byName, "NETWORK_ADVERTISE_PORT=7946")
	eventually(t, n1.lists("n1 10.9.0.1", "n2 10.9.0.2", "n3 10.9.0.3", "n4 10.9.0.44"))
}

// Both hosts have a public address in their name, but only n2 has it on an interface.
func TestAdvertisedNameKeepsTheOutsideAddressOfANAT(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	const byName = "NETWORK_ADVERTISE=me"
	n1 := l.host("192.168.9.1/24").withHosts("192.0.2.1 me", "192.168.9.1 me").launch("n1", byName)
	eventually(t, n1.lists("n1 192.0.2.1"))
	h2 := l.host("192.168.9.2/24")
	newSwitch(t).plug(h2, "eth1", "192.0.2.2/24")
	n3 := l.host("192.168.9.3/24").launch("n3")
	h2.withHosts("192.0.2.2 me", "192.168.9.2 me").launch("n2", "CLUSTER_SEEDS=192.168.9.3", byName)
	eventually(t, n3.lists("n2 192.168.9.2", "n3 192.168.9.3"))
}

// The outside address is private here, and no saved state shows that the cluster knows it.
func TestAdvertisedNameKeepsThePrivateAddressOfANAT(t *testing.T) {
	testtier.System(t)
	wan := newLAN(t)
	behindNAT := func(n int, settings ...string) *agent {
		h := wan.site(n).host(fmt.Sprintf("192.168.%d.1/24", n))
		h.do("ip", "route", "add", "default", "via", fmt.Sprintf("192.168.%d.254", n))
		h = h.withHosts(fmt.Sprintf("10.70.%d.1 me", n), fmt.Sprintf("192.168.%d.1 me", n))
		return h.launch(fmt.Sprint("n", n), append(settings, "NETWORK_ADVERTISE=me", "DATA_DIR=none")...)
	}
	for _, a := range []*agent{behindNAT(1), behindNAT(2, "CLUSTER_SEEDS=10.70.1.1")} {
		eventually(t, a.lists("n1 10.70.1.1", "n2 10.70.2.1"))
		eventually(t, a.says(0, "status", "2 alive"))
	}
}

// Without saved state, n2 would take the address of the link that it has lost for a NAT's.
func TestMemberKeepsItsAddressWithoutTheLowestOfItsName(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	n1 := l.host("10.9.0.1/24").launch("n1")
	h2, _ := l.twoNetworks()
	n2 := h2.withHosts("10.8.0.2 me", "10.9.0.2 me").launch("n2", seed1, "NETWORK_ADVERTISE=me")
	eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	h2.do("ip", "address", "flush", "dev", "eth1")
	for range 2 { // the second start follows a run in which the host never had that address
		n2.restartWith()
		atOnce(t, n2.says(0, "info", "10.9.0.2:7946"))
		eventually(t, n1.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	}
}

// A firewall may guard the port only for IPv4. The address is then fixed, so a new lease needs the operator.
func TestNameWithBothFamiliesStaysOnIPv4(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	n1 := l.host("10.9.0.1/24").launch("n1")
	h2 := l.host("10.9.0.2/24", "fd00:9::2/64")
	n2 := h2.withHosts("10.9.0.2 me", "fd00:9::2 me").launch("n2", seed1, "NETWORK_ADVERTISE=me")
	eventually(t, n1.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	outsider := l.host("10.9.0.3/24", "fd00:9::3/64").launch("n3")
	atOnce(t, outsider.says(1, "join fd00:9::2", "nothing listens there"))

	h2.do("sh", "-ec", "ip address del 10.9.0.2/24 dev eth0; ip address add 10.9.0.22/24 dev eth0")
	eventually(t, n2.says(1, "health --ready", "set network.advertise to 10.9.0.22"))
}

func TestNewLeaseOutsideOfTheNameIsReported(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.host("10.9.0.1/24").launch("n1")
	h2, _ := l.twoNetworks()
	n2 := h2.withHosts("10.8.0.2 me", "10.9.0.2 me").launch("n2", seed1, "NETWORK_ADVERTISE=me")
	eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	h2.do("sh", "-ec", "ip address del 10.9.0.2/24 dev eth0; ip address add 10.9.0.22/24 dev eth0")
	eventually(t, n2.says(1, "health --ready", "which now has 10.9.0.22", "set network.advertise to an IP address"))
}

// redirect makes the host's port 17946 lead to its gossip port.
func (i island) redirect() (setting string) {
	i.t.Helper()
	i.do("nft", "add table ip n; add chain ip n pre { type nat hook prerouting priority -100; }; "+
		"add rule ip n pre meta l4proto { tcp, udp } th dport 17946 redirect to :7946")
	return "NETWORK_ADVERTISE_PORT=17946"
}

// A new node would take the default route's address, whatever its seeds are.
func TestMemberKeepsItsAddressBesideAnAdvertisedPort(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	n1 := l.host("10.9.0.1/24").launch("n1")
	h2 := l.host("10.9.0.2/24").addUplink()
	n2 := h2.withHosts("10.0.2.15 me", "10.9.0.2 me").launch("n2", seed1, h2.redirect(), "NETWORK_ADVERTISE=10.9.0.2")
	eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2:17946"))
	for range 2 {
		n2.restartWith("NETWORK_ADVERTISE=me")
		atOnce(t, n2.says(0, "info", "10.9.0.2:17946"))
		eventually(t, n1.lists("n1 10.9.0.1", "n2 10.9.0.2:17946"))
	}
	// The doctor runs on the host, with its names.
	doctor := exec.CommandContext(t.Context(), n2.binary, "doctor", "--address", n2.api, "--keyring", sharedKeyring(t))
	doctor.Env = n2.env
	out, _ := doctor.CombinedOutput() // the other checks do not matter here
	wantIn(t, string(out), "10.9.0.2:17946 is reachable")
}

// The seed's name has an address on each network, so it does not show which one the cluster uses.
func TestNamedHostIsToldOfTheMembersNetwork(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	h2, h3 := l.twoNetworks()
	h3.do("ip", "route", "add", "default", "via", "10.9.0.254")
	h2.launch("n2", "NETWORK_ADVERTISE=10.8.0.2")
	h3 = h3.withHosts("10.8.0.2 n2", "10.9.0.2 n2", "10.8.0.3 me", "10.9.0.3 me")
	n3 := h3.launch("n3", "CLUSTER_SEEDS=n2", "NETWORK_ADVERTISE=me")
	advised := n3.says(1, "status", "10.9.0.3, is not on the members' network; set network.advertise to 10.8.0.3")
	eventually(t, advised)
	n3.restartWith()
	eventually(t, advised)
}

// The host has never had the lowest address, so the one that it has saved does not count.
func TestMemberMovesToTheOutsideAddressOfItsNewName(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.host("10.9.0.1/24").launch("n1")
	n2 := l.host("10.9.0.2/24").withHosts("10.7.0.2 me", "10.9.0.2 me").launch("n2", seed1)
	eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	n2.restartWith("NETWORK_ADVERTISE=me")
	atOnce(t, n2.says(0, "info", "10.7.0.2:7946"))
}

// The outside address was never on a link of the host, so its own address does not merely stand in for that one.
func TestServicesPassAfterTheNameOfANATIsDropped(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	h1, h2 := l.host("10.9.0.1/24"), l.host("10.9.0.2/24")
	h1.do("ip", "route", "add", "10.7.0.2", "via", "10.9.0.2")
	h2.do("ip", "route", "add", "local", "10.7.0.2", "dev", "lo") // delivers the address, which no interface has
	h1.launch("n1")
	services := t.TempDir()
	if err := os.WriteFile(filepath.Join(services, "web.yaml"), []byte("{name: web, port: 80}"), 0o644); err != nil {
		t.Fatal(err)
	}
	n2 := h2.withHosts("10.7.0.2 me").launch("n2", seed1, "NETWORK_ADVERTISE=me", "SERVICES_DIR="+services)
	eventually(t, n2.lists("n1 10.9.0.1", "n2 10.7.0.2"))
	n2.restartWith("NETWORK_ADVERTISE=")
	eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	eventually(t, n2.says(0, "services web", "10.9.0.2:80", "passing"))
}

// Each of the two reaches the other, so both are ready.
func TestTwoHostsWithTheSameWrongNetworkAreToldWhatToAdvertise(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.host("10.9.0.1/24").addUplink().launch("n1", quickProbes...)
	h2, h3 := l.twoNetworks()
	n2 := h2.launch("n2", append(quickProbes, seed1, "NETWORK_ADVERTISE=10.8.0.2")...)
	h3.launch("n3", append(quickProbes, seed1, "NETWORK_ADVERTISE=10.8.0.3")...)
	eventually(t, n2.says(1, "status", "10.8.0.2, is not on the members' network; set network.advertise to 10.9.0.2"))
	if out, _, _ := heartbeat(t, nil, "--address", n2.api, "status"); strings.Contains(out+n2.output(), "NAT") {
		t.Errorf("there is no NAT:\n%s%s", out, n2.output())
	}
}
