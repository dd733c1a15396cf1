//go:build system

package e2e

import (
	"fmt"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// python is the one that the packages of CI install.
const python = "/usr/bin/python3"

// background runs a command on the host until the test ends.
func (i island) background(command ...string) *exec.Cmd {
	cmd := exec.CommandContext(i.t.Context(), "nsenter", append([]string{"--target", i.pid, "--net"}, command...)...)
	if err := cmd.Start(); err != nil {
		i.t.Fatal(err)
	}
	i.t.Cleanup(func() { _ = cmd.Wait() })
	return cmd
}

// backends are three hosts that serve "web". n1 observes a fault of n3, whose firewall bans whoever tries a closed port.
type backends struct {
	n1, n3 *agent
	host   island
	server *exec.Cmd
}

// startBackends puts each host behind a sidecar with that mode of testdata/mesh.py, unless it is empty.
func startBackends(t *testing.T, mesh string, settings ...string) (b backends) {
	l := newSwitch(t)
	services := directory(t, map[string]string{"web.yaml": "{name: web, port: 8080}"})
	settings = append(settings, "CLUSTER_SEEDS=10.9.0.1", "SERVICES_DIR="+services)
	for i := 1; i <= 3; i++ {
		b.host = l.host(fmt.Sprintf("10.9.0.%d/24", i))
		if mesh != "" {
			b.host.background(python, "testdata/mesh.py", mesh)
			b.host.do("nft", `table ip mesh { chain out { type nat hook output priority -100;
				oif eth0 meta mark 0 meta l4proto tcp redirect to 15001; }; }`)
			b.host.awaitListener(15001)
		}
		b.server = b.host.background(python, "-c",
			"import socket\ns = socket.create_server(('', 8080), backlog=4096)\nwhile True: s.accept()[0].close()")
		b.host.awaitListener(8080)
		b.n3 = b.host.launch(fmt.Sprint("n", i), settings...)
		if i == 1 {
			b.n1 = b.n3
		}
	}
	b.host.do("nft", `table ip wall { set banned { type ipv4_addr; flags dynamic; };
		chain in { type filter hook input priority 0; ip saddr @banned drop;
		iif eth0 tcp flags == syn tcp dport != { 7946, 8080 } add @banned { ip saddr } drop; }; }`)
	eventually(t, b.n1.sends("n1 n2 n3"))
	return b
}

func (i island) awaitListener(port int) {
	eventually(i.t, func() error {
		return exec.Command("grep", "-q", fmt.Sprintf(":%04X 00000000:0000 0A", port), "/proc/"+i.pid+"/net/tcp").Run()
	})
}

// together runs subtests that mostly wait in one slot of the parallel tests.
func together(t *testing.T, tests map[string]func(*testing.T)) {
	t.Parallel()
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

func TestAHandshakeIsNotHealth(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, python)
	agentThenPodDies := func(mesh string) func(*testing.T) {
		return func(t *testing.T) {
			b := startBackends(t, mesh)
			stop := b.n1.throughout("n1 n2 n3")
			defer stop()
			b.n3.signal(syscall.SIGKILL)
			eventually(t, b.n1.holds("n3", "failed"))
			wait(t.Context(), 7*time.Second) // the span to observe: two tests of the gossip port
			stop()
			b.host.do("ip", "address", "flush", "dev", "eth0")
			eventually(t, b.n1.sends("n1 n2"))
		}
	}
	together(t, map[string]func(*testing.T){
		"sidecar that waits for the client": agentThenPodDies("sniff"),
		"sidecar that connects at once":     agentThenPodDies("eager"),
		"pause behind a firewall": func(t *testing.T) {
			b := startBackends(t, "", "VERDICT_STALL=10m")
			b.n3.signal(syscall.SIGSTOP)
			eventually(t, b.n1.shows("suspect (unreachable)", "members"))
			b.n3.signal(syscall.SIGCONT)
			b.host.do("sh", "-c", "! nft list set ip wall banned | grep elements")
			eventually(t, b.n1.sees(3, 0, 0))
			eventually(t, b.n1.sends("n1 n2 n3"))
		},
		"frozen host": func(t *testing.T) {
			b := startBackends(t, "")
			signal := func(sig syscall.Signal) {
				b.n3.signal(sig)
				atOnce(t, func() error { return b.server.Process.Signal(sig) })
			}
			began := time.Now()
			signal(syscall.SIGSTOP)
			eventually(t, b.n1.sends("n1 n2"))
			t.Logf("withdrawn after %v", time.Since(began))
			eventually(t, b.n1.shows("accepts connections without answering", "services", "web"))
			signal(syscall.SIGCONT)
			eventually(t, b.n1.sends("n1 n2 n3"))
		},
	})
}
