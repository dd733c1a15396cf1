//go:build system

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"heartbeat/simulator/testtier"
)

// wasMemberAt writes the identity file of an earlier run.
func (a *agent) wasMemberAt(addr string) {
	a.t.Helper()
	body := fmt.Sprintf(`{"place":"0","addr":"%s:7946","member":true,"names":[]}`+"\n", addr)
	data := fmt.Appendf(nil, "heartbeat identity 1 %x\n%s", sha256.Sum256([]byte(body)), body)
	if err := os.WriteFile(filepath.Join(a.home, "identity"), data, 0o600); err != nil {
		a.t.Fatal(err)
	}
}

// prints checks the output of a program on the host.
func (i island) prints(part, program string, args ...string) func() error {
	path := i.wrap(program)
	return func() error {
		cmd := exec.Command(path, args...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), part) {
			return fmt.Errorf("%s %q does not print %q: %s%v", program, args, part, out, err)
		}
		return nil
	}
}

// answersA queries the name server on the host's loopback interface.
func (i island) answersA(name, want string) func() error {
	resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (conn net.Conn, err error) {
		namespace, err := os.Open("/proc/" + i.pid + "/ns/net")
		if err != nil {
			return nil, err
		}
		defer namespace.Close()
		done := make(chan struct{})
		go func() {
			defer close(done)
			runtime.LockOSThread() // the thread ends with the goroutine
			if err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err == nil {
				conn, err = net.Dial("udp", "127.0.0.1:53")
			}
		}()
		<-done
		return conn, err
	}}
	return func() error {
		if got, err := resolver.LookupIP(i.t.Context(), "ip4", name); len(got) != 1 || got[0].String() != want {
			return fmt.Errorf("%s is %v (%v), want %s", name, got, err, want)
		}
		return nil
	}
}

func TestLateIPv4Lease(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for name, c := range map[string]struct{ lease, setting string }{
		"same lease":  {"10.9.0.2", "NETWORK_BIND"},
		"new lease":   {"10.9.0.7", "NETWORK_BIND"},
		"no data_dir": {"10.9.0.2", "DATA_DIR=none"},
		"interface":   {"10.9.0.2", "NETWORK_BIND=eth0"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t)
			h1, h2 := l.host("10.9.0.1/24", "fd00:9::1/64"), l.host("10.9.0.2/24", "fd00:9::2/64")
			n1 := h1.launch("n1", "DNS_ADDRESS=127.0.0.1:53")
			n2 := h2.launch("n2", seed1+",fd00:9::1", c.setting, "SERVICES_DIR="+serviceFile(t, "{name: web, port: 80}"))
			eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
			if err := n2.stop(); err != nil {
				t.Fatal(err)
			}
			h2.do("ip", "address", "del", "10.9.0.2/24", "dev", "eth0")
			n2.start()
			eventually(t, n1.lists("n1 10.9.0.1", "n2 [fd00:9::2]"))
			h2.do("ip", "address", "add", c.lease+"/24", "dev", "eth0")
			eventually(t, n1.lists("n1 10.9.0.1", "n2 "+c.lease))
			eventually(t, h1.answersA("web.service.heartbeat.", c.lease))
			eventually(t, n2.says(0, "health --ready"))
		})
	}
	t.Run("beside a virtual IP", func(t *testing.T) {
		l := newLAN(t)
		h1, h2 := l.host("10.9.0.1/24"), l.host("10.9.0.2/24", "10.9.0.100/32")
		n1, n2 := h1.launch("n1"), h2.launch("n2", seed1)
		eventually(t, n1.lists("n1 10.9.0.1", "n2 10.9.0.2"))
		h2.do("ip", "address", "del", "10.9.0.2/24", "dev", "eth0")
		eventually(t, n1.sees(1, 1, 0))
		h2.do("ip", "address", "add", "10.9.0.2/24", "dev", "eth0")
		eventually(t, n1.sees(2, 0, 0))
		eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	})
	t.Run("on all other hosts", func(t *testing.T) {
		l := newLAN(t)
		h1, h2 := l.host("10.9.0.1/24", "fd00:9::1/64"), l.host("10.9.0.2/24", "fd00:9::2/64")
		n1, n2 := h1.launch("n1"), h2.launch("n2", seed1+",fd00:9::1")
		eventually(t, n2.saved("identity", `"member":true`))
		if err := n2.stop(); err != nil {
			t.Fatal(err)
		}
		h2.do("ip", "address", "del", "10.9.0.2/24", "dev", "eth0")
		n2.start()
		eventually(t, n1.lists("n1 [fd00:9::1]", "n2 [fd00:9::2]")) // n1 moves to where n2 reaches it
		h2.do("ip", "address", "add", "10.9.0.2/24", "dev", "eth0")
		eventually(t, n2.lists("n1 10.9.0.1", "n2 10.9.0.2"))
	})
	t.Run("on all hosts", func(t *testing.T) {
		l := newLAN(t)
		hosts := []island{l.host("fd00:9::1/64"), l.host("fd00:9::2/64")}
		var agents []*agent
		for i, h := range hosts {
			agents = append(agents, h.prepare(fmt.Sprint("n", i+1), "CLUSTER_SEEDS=fd00:9::1"))
			agents[i].wasMemberAt(fmt.Sprint("10.9.0.", i+1))
			agents[i].start()
		}
		eventually(t, agents[0].lists("n1 [fd00:9::1]", "n2 [fd00:9::2]"))
		for i, h := range hosts {
			h.do("ip", "address", "add", fmt.Sprintf("10.9.0.%d/24", i+1), "dev", "eth0")
			eventually(t, agents[i].says(0, "info", fmt.Sprintf("10.9.0.%d:7946", i+1)))
		}
		eventually(t, agents[0].lists("n1 10.9.0.1", "n2 10.9.0.2"))
	})
}

func TestMemberThatStrayedToIPv6(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	start := func(l *lan, seeds string, saved ...string) (agents []*agent) {
		for i, addr := range saved {
			h := l.host(fmt.Sprintf("10.9.0.%d/24", i+1), fmt.Sprintf("fd00:9::%d/64", i+1))
			agents = append(agents, h.prepare(fmt.Sprint("n", i+1), seeds))
			agents[i].wasMemberAt(addr)
			agents[i].start()
			eventually(l.t, agents[i].sees(i+1, 0, 0))
		}
		return agents
	}
	t.Run("follows the members", func(t *testing.T) {
		agents := start(newLAN(t), seed1+",fd00:9::1", "10.9.0.1", "10.9.0.2", "[fd00:9::3]")
		eventually(t, agents[0].lists("n1 10.9.0.1", "n2 10.9.0.2", "n3 10.9.0.3"))
		eventually(t, agents[2].saved("identity", "10.9.0.3"))
	})
	t.Run("all follow IPv4 seeds", func(t *testing.T) {
		agents := start(newLAN(t), seed1, "[fd00:9::1]", "[fd00:9::2]")
		eventually(t, agents[0].lists("n1 10.9.0.1", "n2 10.9.0.2"))
	})
	t.Run("stays behind IPv4 NAT", func(t *testing.T) {
		l := newLAN(t)
		agents := start(l, seed1, "10.9.0.1", "10.9.0.2")
		h := l.host("10.9.0.3/24", "10.9.0.33/24", "fd00:9::3/64")
		h.do("nft", `add table ip t; add chain ip t out { type nat hook postrouting priority 100; }
			add chain ip t in { type filter hook prerouting priority -300; }
			add rule ip t out oifname eth0 snat to 10.9.0.33; add rule ip t in ip daddr 10.9.0.3 drop`)
		n3 := h.launch("n3", "CLUSTER_SEEDS=fd00:9::1")
		eventually(t, func() error { return contains(n3.output(), "keeping the advertised one") })
		eventually(t, n3.says(0, "health --ready"))
		eventually(t, agents[0].lists("n1 10.9.0.1", "n2 10.9.0.2", "n3 [fd00:9::3]"))
	})
	t.Run("a majority is told how", func(t *testing.T) {
		agents := start(newLAN(t), seed1+",fd00:9::1", "[fd00:9::1]", "[fd00:9::2]", "10.9.0.3")
		eventually(t, agents[0].says(0, "status", "n1 an IPv6 address", "network.advertise"))
		agents[1].restartWith("NETWORK_ADVERTISE=10.9.0.2")
		eventually(t, agents[2].lists("n1 10.9.0.1", "n2 10.9.0.2", "n3 10.9.0.3"))
	})
}

func TestOnlyTheHostsOwnIPv6AddressIsAdvertised(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for name, script := range map[string]string{
		"temporary": `echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr
			ip address change fd00:9::N/64 dev eth0 nodad mngtmpaddr`,
		"virtual 64":  "ip address add fd00:9::10N/64 dev eth0 nodad",
		"virtual 128": "ip address add fd00:9::10N/128 dev eth0 nodad",
	} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t)
			var agents []*agent
			var h island
			for _, n := range []string{"1", "2", "3"} {
				h = l.host("fd00:9::" + n + "/64")
				h.do("sh", "-ec", strings.ReplaceAll(script, "N", n))
				if name == "temporary" {
					eventually(t, h.prints("temporary", "ip", "address", "show", "-tentative"))
				}
				agents = append(agents, h.launch("n"+n, "CLUSTER_SEEDS=fd00:9::1"))
			}
			for _, a := range agents {
				eventually(t, a.lists("n1 [fd00:9::1]", "n2 [fd00:9::2]", "n3 [fd00:9::3]"))
				eventually(t, a.says(0, "status"))
			}
			atOnce(t, h.prints("[fd00:9::3]:7946", program, "--address", agents[2].api, "doctor", "--keyring", sharedKeyring(t)))
			h.do("nft", "add table inet f; add chain inet f in { type filter hook input priority 0; }; "+
				"add set inet f seen { type ipv6_addr; flags dynamic; }; add rule inet f in udp dport 7946 add @seen { ip6 saddr }")
			eventually(t, h.prints("fd00:9::2", "nft", "list set inet f seen")) // members attribute packets by their source
		})
	}
}
