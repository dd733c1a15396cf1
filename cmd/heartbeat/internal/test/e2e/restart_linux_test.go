//go:build system

package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

func TestCleanRestartWhileTheSeedIsDown(t *testing.T) {
	testtier.System(t)
	// Without healing, no member looks for the node.
	_, agents := newLAN(t).launchAll(3, "HEAL_INTERVAL=0")
	n3 := agents[2]
	agents[0].crash()
	n3.restartWith()
	eventually(t, n3.says(0, "health --ready"))
	eventually(t, n3.lists("n2 10.9.0.2", "n3 10.9.0.3"))

	n3.succeed("leave")
	awaitExit(t, "n3", n3.done)
	if n3.saved("members.snapshot", "stopped_with")() == nil {
		t.Error("after a leave, the next run would try the saved members")
	}
}

// briefWaits shortens the 30 probe intervals for which a restarted agent waits.
var briefWaits = []string{"PROBE_INTERVAL=300ms", "PROBE_TIMEOUT=150ms"}

// webHosts returns agents that keep their ports, and each have an instance of web that outlives them.
func webHosts(t *testing.T, size int, settings ...string) (agents []*agent, addrs []string) {
	for i := range size {
		ip := fmt.Sprint("127.0.0.", i+1) // an agent that arrives at a departed one's address displaces its instances
		dir, port := t.TempDir(), testport.Reserve(t, ip)
		web, err := net.Listen("tcp", ip+":0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { web.Close() })
		text := fmt.Sprintf("{name: web, port: %d}", web.Addr().(*net.TCPAddr).Port)
		if err := os.WriteFile(filepath.Join(dir, "web.yaml"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		a := newAgent(t, fmt.Sprint("n", i+1), "SERVICES_DIR="+dir, fmt.Sprint("NETWORK_PORT=", port))
		a.set("NETWORK_BIND=" + ip)
		a.set(settings...)
		agents, addrs = append(agents, a), append(addrs, fmt.Sprint(ip, ":", port))
	}
	return agents, addrs
}

func startWithSeeds(t *testing.T, agents []*agent, seeds []string) {
	for _, a := range agents {
		a.set("CLUSTER_SEEDS=" + strings.Join(seeds, ","))
		a.start()
	}
	awaitAllAlive(t, agents)
}

// completeAnswer returns the instances in the agent's first answer that is not marked incomplete.
func (a *agent) completeAnswer() (nodes []string) {
	eventually(a.t, func() error {
		answer, err := a.client.Services(a.t.Context())
		if err == nil && answer.Incomplete {
			err = fmt.Errorf("the services of %s are incomplete", a.name)
		}
		return err
	})
	serving, err := a.web(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	return strings.Fields(serving)
}

func TestClusterJoinedByHandSurvivesAStop(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 2)
	n1, n2 := agents[0], agents[1]
	n1.start()
	n2.start()
	n2.succeed("join", addrs[0])
	awaitAllAlive(t, agents)
	n2.restartWith()
	awaitAllAlive(t, agents)

	n2.restartWith("LEAVE_REJOIN=false")
	eventually(t, n2.logged("no seeds are set and no members are known"))
}

func TestLoneSurvivorServesAfterARestart(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 2, briefWaits...)
	startWithSeeds(t, agents, addrs)
	n1, n2 := agents[0], agents[1]
	eventually(t, n1.sends("n1 n2"))
	n2.crash()
	eventually(t, n1.sees(1, 1, 0))
	n1.restartWith()
	if got := n1.completeAnswer(); len(got) != 2 {
		t.Errorf("n1 lists %v, want its own instance and the one that still accepts connections", got)
	}
	eventually(t, n1.says(0, "health --ready"))
	eventually(t, n1.says(1, "status", "n2 has failed or is unreachable", "heartbeat why n2"))
	n1.succeed("force-leave", "--prune", "n2")
	eventually(t, n1.says(0, "status"))

	n1.restartWith() // it now remembers no member, and its other seed stays silent
	eventually(t, n1.says(0, "health --ready"))
	eventually(t, n1.sends("n1"))
}

func TestInstancesOfAStoppedAgentSurviveARestartOfTheOthers(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 3)
	startWithSeeds(t, agents, addrs)
	for _, a := range agents {
		eventually(t, a.sends("n1 n2 n3"))
	}
	for _, i := range []int{2, 1, 0} {
		if err := agents[i].stop(); err != nil {
			t.Fatal(err)
		}
	}
	agents[0].start()
	agents[1].start()
	for _, a := range agents[:2] {
		eventually(t, a.sends("n1 n2 n3"))
	}
}

func TestSeedThatListsOnlyReadyAgentsIsNamed(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, _ := webHosts(t, 1, briefWaits...)
	n1 := agents[0]
	file := filepath.Join(n1.home, "ready-agents")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	keyring := sharedKeyring(t)
	n1.set("CLUSTER_SEEDS=file:"+file, "ENCRYPTION_KEYRING="+keyring)
	n1.start()
	eventually(t, n1.says(1, "status", "lists only ready agents", "publishNotReadyAddresses"))
	eventually(t, n1.says(1, "doctor --keyring "+keyring+" --join file:"+file, "publishNotReadyAddresses"))
	n1.succeed("health") // the image's health check
}

func TestRestartSignalKeepsTheLead(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, addrs := webHosts(t, 3)
	startWithSeeds(t, agents, addrs)
	n1, n2 := agents[0], agents[1]
	n1.succeed("lead", "voters", "n1", "n2", "n3", "--new", "--lease", "3s")
	n1.succeed("lead", "run", "db", "--", "true") // the first election waits for a whole lease
	starts := filepath.Join(t.TempDir(), "starts")
	for _, a := range agents[:2] {
		a.keepRunning("lead", "run", "db", "--lease", "40s", "--", "sh", "-c", "echo "+a.name+" >>"+starts+"; exec sleep 600")
		eventually(t, n2.shows("db on n1", "status"))
	}
	n1.env = append(n1.env, "RESTART_KILL_SIGNAL=SIGINT") // for its second process, as in the systemd unit
	for _, signal := range []os.Signal{syscall.SIGUSR2, os.Interrupt} {
		eventually(t, n1.shows("n2", "leads"))
		n1.signal(signal)
		awaitExit(t, "n1", n1.done)
		if n1.err != nil {
			t.Fatalf("after %v: %v", signal, n1.err)
		}
		n1.start()
		awaitAllAlive(t, agents)
		eventually(t, n2.says(0, "status", "db on n1"))
	}
	if text, err := os.ReadFile(starts); string(text) != "n1\n" {
		t.Errorf("the command has started on %q: %v", text, err)
	}
}

func TestRenamingAHostBackRestoresItsSessionStore(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents, _ := webHosts(t, 1)
	a := agents[0]
	a.start()
	a.succeed("sessions", "open", "user", "--ttl", "1h")
	a.restartWith("NODE_NAME=renamed")
	eventually(t, a.says(0, "status", "no problems")) // the store is not set aside
	a.restartWith("NODE_NAME=n1")
	atOnce(t, a.says(0, "sessions list", "user"))
	eventually(t, a.says(0, "status"))
}
