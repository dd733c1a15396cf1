//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"heartbeat/simulator/testtier"
)

// launchFromSample starts n2 on the state that an earlier release has saved on such a host. See record.sh beside it.
func (i island) launchFromSample(sample string, settings ...string) *agent {
	i.t.Helper()
	a := i.prepare("n2", settings...)
	if err := os.CopyFS(a.home, os.DirFS("../promises/testdata/old/addresses/"+sample)); err != nil {
		i.t.Fatal(err)
	}
	a.start()
	return a
}

// staysAt checks that the agent has read its state and is a member at that address, also after a restart.
func (a *agent) staysAt(address string) {
	a.t.Helper()
	check := func() {
		a.t.Helper()
		eventually(a.t, a.sees(2, 0, 0))
		eventually(a.t, a.says(0, "health --ready"))
		atOnce(a.t, a.says(0, "info", address))
		if aside, _ := filepath.Glob(a.home + "/*.corrupt-*"); aside != nil {
			a.t.Errorf("%s could not read %v", a.name, aside)
		}
	}
	check()
	a.restartWith()
	check()
}

// Both networks work. The default route is on one, and the seed on the other.
func TestMemberWithoutAnIdentityKeepsItsAddress(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	host := func(i int) island {
		h := l.host(fmt.Sprintf("10.9.0.%d/24", i))
		l.plug(h, "eth1", fmt.Sprintf("10.8.0.%d/24", i))
		h.do("ip", "route", "add", "default", "via", "10.8.0.254")
		return h
	}
	n1 := host(1).launch("n1")
	host(2).launchFromSample("0.3.0-default-route", seed1).staysAt("10.8.0.2:7946")

	// Without any state, a restarted member has only the cluster's word for its address.
	want := []string{"n1 10.8.0.1", "n2 10.8.0.2", "n3 10.8.0.3"}
	n3 := host(3).launch("n3", seed1, "DATA_DIR=none", "NETWORK_ADVERTISE=10.8.0.3")
	eventually(t, n1.lists(want...))
	n3.restartWith("NETWORK_ADVERTISE")
	eventually(t, n3.says(0, "health --ready"))
	eventually(t, n3.lists(want...))

	host(4).launch("n4", seed1)
	eventually(t, n1.lists(append(want, "n4 10.9.0.4")...))
}

func TestNamedMemberKeepsItsStoredAddress(t *testing.T) {
	testtier.System(t)
	const named = "NETWORK_ADVERTISE=me"
	t.Run("on IPv6", func(t *testing.T) {
		l := newLAN(t)
		l.host("fd00:9::1/64").launch("n1")
		h := l.host("10.9.0.2/24", "fd00:9::2/64").withHosts("10.9.0.2 me", "fd00:9::2 me")
		h.launchFromSample("0.11.0-ipv6", named, "CLUSTER_SEEDS=fd00:9::1").staysAt("[fd00:9::2]:7946")
	})
	t.Run("on IPv4", func(t *testing.T) {
		l := newLAN(t)
		l.host("10.9.0.1/24").launch("n1")
		h := l.host("10.9.0.2/24", "fd00:9::2/64").withHosts("10.9.0.2 me", "fd00:9::2 me")
		h.launchFromSample("0.11.0-ipv4", named, seed1).staysAt("10.9.0.2:7946")
		atOnce(t, l.host("fd00:9::3/64").launch("n3").says(1, "join fd00:9::2", "nothing listens there"))
	})
	t.Run("without the lowest address", func(t *testing.T) {
		l := newLAN(t)
		l.host("10.9.0.1/24").launch("n1")
		h, _ := l.twoNetworks()
		h.do("ip", "address", "flush", "dev", "eth1")
		h.withHosts("10.8.0.2 me", "10.9.0.2 me").launchFromSample("0.11.0-higher", named, seed1).staysAt("10.9.0.2:7946")
	})
	t.Run("beside the lowest address", func(t *testing.T) {
		l := newLAN(t)
		l.host("10.9.0.1/24").launch("n1")
		h, _ := l.twoNetworks()
		h.withHosts("10.8.0.2 me", "10.9.0.2 me").launchFromSample("0.11.0-higher", named, seed1).staysAt("10.9.0.2:7946")
	})
	// This identity lists no other address of the name, and the default route has a higher one.
	t.Run("beside an advertised port", func(t *testing.T) {
		l := newLAN(t)
		l.host("10.0.1.1/24").launch("n1")
		h := l.host("10.0.1.2/24").addUplink().withHosts("10.0.1.2 me", "10.0.2.15 me")
		h.launchFromSample("0.10.0-lowest", named, "CLUSTER_SEEDS=10.0.1.1", h.redirect()).staysAt("10.0.1.2:17946")
	})
}
