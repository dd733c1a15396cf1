//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// container returns a program that runs on a new host of the LAN, under that host name.
func (l *lan) container(hostname, address string) string {
	l.t.Helper()
	path := filepath.Join(l.t.TempDir(), "heartbeat")
	script := fmt.Sprintf("#!/bin/sh\nexec unshare --uts sh -ec 'echo %s >/proc/sys/kernel/hostname; exec \"$@\"' sh '%s' \"$@\"\n",
		hostname, l.host(address+"/24").program)
	if err := writeExecutable(path, []byte(script)); err != nil {
		l.t.Fatal(err)
	}
	return path
}

func TestRecreatedContainer(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	hub := l.host("10.9.0.1/24").launch("hub")
	a := l.host("10.9.0.2/24").prepare("", seed1, "NODE_NAME")
	recreate := func(hostname, address string, settings ...string) {
		a.binary = l.container(hostname, address)
		a.restartWith(settings...)
	}
	intact := func() {
		t.Helper()
		eventually(t, hub.says(0, "status", "2 alive"))
		eventually(t, a.saved("services.state", "backup"))
		eventually(t, hub.says(0, "services backup", "c0ffee"))
		atOnce(t, a.says(0, "members", "role=db"))
		hub.succeed("lead", "run", "job", "--", "true")
	}
	a.binary = l.container("c0ffee", "10.9.0.3")
	a.start()
	eventually(t, hub.says(0, "lead voters c0ffee --new"))
	a.succeed("beat", "backup", "--every", "25h")
	a.succeed("tags", "set", "role=db")

	recreate("decade", "10.9.0.4", "NODE_KEEP_NAME=true")
	intact()

	// Without the setting it is a new node, twice over, until the operator follows the advice.
	recreate("facade", "10.9.0.5", "NODE_KEEP_NAME")
	a.succeed("beat", "interim", "--every", "25h")
	recreate("beaded", "10.9.0.6")
	eventually(t, hub.says(1, "status", "beaded", "c0ffee", "node.keep_name"))
	a.succeed("beat", "interim", "--every", "25h")
	atOnce(t, a.saved("services.state", "interim"))
	a.restartWith("NODE_KEEP_NAME=true")
	eventually(t, hub.says(0, "services backup", "c0ffee"))
	atOnce(t, a.saved("services.state.replaced", "interim"))

	// The first interim node has lost its state, which status still reports.
	eventually(t, hub.says(1, "status", "corrupt-*"))
	lost, _ := filepath.Glob(a.home + "/*.corrupt-*")
	for _, file := range lost {
		os.Remove(file)
	}
	intact()

	// A copy that runs beside its original is a new node, and gets no advice to take that name.
	clone := l.host("10.9.0.7/24").prepare("", seed1, "NODE_NAME")
	clone.binary = l.container("cloned", "10.9.0.8")
	os.Remove(a.home + "/api.sock") // CopyFS refuses it
	if err := os.CopyFS(clone.home, os.DirFS(a.home)); err != nil {
		t.Fatal(err)
	}
	clone.start()
	eventually(t, hub.says(1, "status", "3 alive", "cloned"))
	eventually(t, func() error {
		if hub.says(1, "status -o json", "vote_set_aside")() == nil {
			return fmt.Errorf("status advises the clone to take the name of a live member")
		}
		return nil
	})
}

// site adds a router that gives the hosts of a private network 192.168.N.0/24 the outside addresses 10.70.N.0/24.
func (l *lan) site(n int) *lan {
	l.t.Helper()
	inside := newSwitch(l.t)
	l.plug(inside.island, "wan", fmt.Sprintf("10.70.0.%d/24", n))
	inside.do("sh", "-ec", strings.NewReplacer("$N", fmt.Sprint(n), "$FAR", fmt.Sprint(3-n)).Replace(`
		ip address add 192.168.$N.254/24 dev lan; ip route add 10.70.$FAR.0/24 via 10.70.0.$FAR
		echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }
			add chain ip nat in { type nat hook prerouting priority -100; }'
		for i in 1 2; do
			nft add rule ip nat in iifname wan ip daddr 10.70.$N.$i dnat to 192.168.$N.$i
			nft add rule ip nat out oifname wan ip saddr 192.168.$N.$i snat to 10.70.$N.$i
		done`))
	return inside
}

// Each node's neighbor reaches its private address, so the test of that address passes.
func TestSitesBehindNATAreToldWhatToAdvertise(t *testing.T) {
	testtier.System(t)
	wan := newLAN(t)
	var agents []*agent
	var outside []string
	for n := 1; n <= 2; n++ {
		site := wan.site(n)
		for i := 1; i <= 2; i++ {
			h := site.host(fmt.Sprintf("192.168.%d.%d/24", n, i))
			h.do("ip", "route", "add", "default", "via", fmt.Sprintf("192.168.%d.254", n))
			seeds := fmt.Sprintf("CLUSTER_SEEDS=192.168.%d.1,10.70.%d.1", n, 3-n)
			agents = append(agents, h.launch(fmt.Sprint("s", n, "n", i), append(quickProbes, seeds)...))
			outside = append(outside, fmt.Sprintf("10.70.%d.%d", n, i))
		}
	}
	for i, a := range agents {
		eventually(t, a.says(1, "status -o json", "address_behind_nat", "set network.advertise to "+outside[i]))
	}
	for i, a := range agents {
		a.restartWith("NETWORK_ADVERTISE=" + outside[i])
	}
	for _, a := range agents {
		eventually(t, a.sees(4, 0, 0))
		eventually(t, func() error {
			if a.says(1, "status", "network.advertise")() == nil {
				return fmt.Errorf("the advice for %s stays", a.name)
			}
			return nil
		})
	}
}

// The management network is routed to the members, so the host joins through it.
func TestLateDataLinkIsReported(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	h1, h2 := l.host("10.9.0.1/24"), l.host("10.8.0.2/24")
	h1.do("ip", "route", "add", "10.8.0.0/24", "dev", "eth0")
	h2.do("ip", "route", "add", "default", "dev", "eth0")
	n1, n2 := h1.launch("n1"), h2.launch("n2", seed1)
	eventually(t, n1.lists("n1 10.9.0.1", "n2 10.8.0.2"))
	eventually(t, n1.says(0, "status", "2 alive"))
	l.plug(h2, "data", "10.9.0.2/24")
	eventually(t, n1.says(1, "status -o json", "address_on_other_network", "set network.advertise to 10.9.0.2"))
	n2.restartWith("NETWORK_ADVERTISE=10.9.0.2")
	eventually(t, n1.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	eventually(t, n1.says(0, "status", "2 alive"))
}
