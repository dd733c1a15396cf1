//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// hostWithDeadDNS adds a host whose first name server is silent. more continues its resolv.conf.
func (l *lan) hostWithDeadDNS(prefix, more string) island {
	l.host("10.9.0.53/24").filterInput("drop")
	h, conf := l.host(prefix), filepath.Join(l.t.TempDir(), "resolv.conf")
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter --target %s --net unshare --mount "+
		`sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' '%s' '%s' "$@"`+"\n", h.pid, conf, program)
	for path, text := range map[string]string{conf: "nameserver 10.9.0.53\n" + more + "\n", h.program: script} {
		if err := writeExecutable(path, []byte(text)); err != nil {
			l.t.Fatal(err)
		}
	}
	return h
}

func TestDeadFirstNameServer(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.launchAll(1, "DNS_ADDRESS=10.9.0.1:53", "DNS_ALLOWED=10.9.0.0/24")
	h := l.hostWithDeadDNS("10.9.0.2/24", "nameserver 10.9.0.1\nsearch a.heartbeat b.heartbeat node.heartbeat")
	n2 := h.launch("n2", "CLUSTER_SEEDS=n1") // the lookup takes 15 s
	h.launch("n3", "NETWORK_PORT=7000").succeed("join", "n1:7946")
	eventually(t, n2.sees(3, 0, 0))
}

func TestSilentDNSDelaysNoOtherSeed(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "seeds")
	if err := os.WriteFile(file, []byte("seed.test 10.9.0.1"), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, seeds := range map[string]string{"list": "seed.test,srv:seeds.test,10.9.0.1", "file": "file:" + file} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t)
			n1 := l.host("10.9.0.1/24").prepare("n1")
			h := l.hostWithDeadDNS("10.9.0.2/24", "options timeout:30")
			n2 := h.launch("n2", "CLUSTER_SEEDS="+seeds, "NETWORK_STREAM_TIMEOUT=1m")
			meet := func(how string) {
				began := time.Now()
				eventually(t, n1.sees(2, 0, 0))
				if t.Logf("%s took %v", how, time.Since(began)); time.Since(began) > 20*time.Second {
					t.Errorf("%s waited for DNS", how)
				}
			}
			n1.start()
			meet("joining")
			eventually(t, n2.logged("joined the cluster"))
			n1.restartWith()
			meet("healing")
		})
	}
}
