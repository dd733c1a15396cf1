//go:build system

package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// quickProbes brings the routine test of TCP down to every 18 s.
var quickProbes = []string{"PROBE_INTERVAL=300ms", "PROBE_TIMEOUT=140ms"}

// filterInput replaces the host's firewall.
func (i island) filterInput(rule string) {
	i.do("nft", "flush ruleset; add table inet f; add chain inet f in { type filter hook input priority 0; }; "+
		"add rule inet f in iifname eth0 "+rule)
}

func TestMemberThatNoTCPReaches(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const problem = "UDP arrives at 10.9.0.3:7946, but TCP does not"
	t.Run("only new connections are dropped", func(t *testing.T) {
		hosts, agents := newLAN(t).launchAll(3, quickProbes...)
		eventually(t, agents[2].says(0, "health --ready"))
		hosts[2].filterInput("tcp dport 7946 tcp flags syn drop")
		eventually(t, agents[2].logged(problem))
		atOnce(t, agents[2].says(1, "health --ready", problem))
		eventually(t, agents[0].says(1, "status", "n3", problem))
		atOnce(t, agents[0].says(0, "health --ready"))
		hosts[2].do("nft", "flush ruleset")
		eventually(t, agents[2].says(0, "health --ready"))
	})
	t.Run("a newcomer is never ready", func(t *testing.T) {
		l := newLAN(t)
		l.launchAll(1)
		h := l.host("10.9.0.3/24")
		h.filterInput("tcp dport 7946 reject with tcp reset")
		n3 := h.launch("n3", seed1)
		n3.neverReady(0, n3.says(1, "health --ready", problem))
	})
	t.Run("two members blame their link", func(t *testing.T) {
		hosts, agents := newLAN(t).launchAll(2, quickProbes...)
		eventually(t, agents[1].says(0, "health --ready"))
		hosts[1].filterInput("meta l4proto tcp drop")
		eventually(t, agents[0].says(1, "status -o json", "link_broken", "tcp-blocked"))
		for _, a := range agents {
			if strings.Contains(a.output(), "but TCP does not") {
				t.Errorf("%s blames itself:\n%s", a.name, a.output())
			}
		}
	})
}

func TestPortPublishedWithoutUDP(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.launchAll(1)
	router, inside := l.host("10.9.0.2/24"), newIsland(t, "172.17.0.2")
	router.do("sh", "-ec", `ip link add veth0 up type veth peer name eth0 netns `+inside.pid+`
		ip address add 172.17.0.1/24 dev veth0; echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }
			add chain ip nat in { type nat hook prerouting priority -100; }
			add rule ip nat out oifname "eth0" masquerade
			add rule ip nat in iifname "eth0" tcp dport 17946 dnat to 172.17.0.2:7946'`)
	inside.do("sh", "-ec", `ip link set lo up; ip link set eth0 up; ip address add 172.17.0.2/24 dev eth0
		ip route add default via 172.17.0.1`)
	a := inside.launch("container", seed1+":7946", "NETWORK_ADVERTISE=10.9.0.2", "NETWORK_ADVERTISE_PORT=17946")
	a.neverReady(0, a.says(1, "health --ready", "TCP arrives at 10.9.0.2:17946, but UDP does not", "-p 17946:7946/udp"))
	if strings.Contains(a.output(), "advertise_port to") {
		t.Errorf("the advice leads to a port without TCP:\n%s", a.output())
	}
}

func TestAdviceOnMistakesInJoining(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	_, agents := l.launchAll(2, "API_READ_ADDRESS=:7981")
	h := l.host("10.9.0.3/24")
	n3 := h.launch("n3", seed1+":7981", "PROFILE=wan")
	eventually(t, n3.says(1, "health --ready", "an HTTP server listens there", "gossip port"))

	out, _ := exec.Command(h.program, "doctor", "--address", n3.api, "--keyring", sharedKeyring(t)).CombinedOutput()
	wantIn(t, string(out), "10.9.0.1:7981")

	n3.succeed("join", "10.9.0.1")
	for _, a := range append(agents, n3) {
		eventually(t, a.says(0, "status -o json", "timing_differs", "the timing on n3 (profile wan"))
	}
}

func TestDrainAndElectionWithTCPAlone(t *testing.T) {
	testtier.System(t)
	hosts, agents := newLAN(t).launchAll(3, "SERVICES_DIR="+serviceFile(t, "{name: web, port: 80}"))
	eventually(t, agents[0].says(0, "lead voters n1 n2 n3 --new"))
	eventually(t, agents[0].says(0, "services", "3 of 3"))
	for _, h := range hosts {
		h.filterInput("meta l4proto udp drop")
	}
	agents[2].succeed("drain", "web")
	agents[0].succeed("lead", "run", "db", "--", "true")
	eventually(t, agents[0].says(0, "services web", "draining"))
}

// With so short a timeout, the test of the address always ends before the first member connects.
func TestRestartWithTCPAloneGivesNoWarning(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	hosts, _ := l.launchAll(2)
	h := l.host("10.9.0.3/24")
	n3 := h.launch("n3", seed1, "PROBE_INTERVAL=3s", "PROBE_TIMEOUT=50ms")
	eventually(t, n3.says(0, "health --ready"))
	for _, h := range append(hosts, h) {
		h.filterInput("meta l4proto udp drop")
	}
	if err := n3.stop(); err != nil {
		t.Fatal(err)
	}
	n3.start()
	eventually(t, n3.says(0, "health --ready"))
	if strings.Contains(n3.output(), "cannot reach this node") {
		t.Error("n3 has warned that its port is closed")
	}
}
