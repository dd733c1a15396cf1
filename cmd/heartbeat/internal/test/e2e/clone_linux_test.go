//go:build system

package e2e

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func TestNameBelongsToItsHost(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	original := []string{"n1 10.9.0.1", "n2 10.9.0.2", "n3 10.9.0.3"}
	// withClone starts a cluster and a clone of member i. n2 is neither the seed nor cloned.
	withClone := func(t *testing.T, i int) (n2, owner, clone *agent) {
		l := newLAN(t)
		web := "SERVICES_DIR=" + serviceFile(t, "{name: web, port: 80}")
		_, agents := l.launchAll(3, web)
		owner = agents[i-1]
		clone = l.host("10.9.0.4/24").launch(owner.name, seed1+",10.9.0.2")
		for _, a := range append(agents, clone) {
			eventually(t, a.says(1, "status", "claim the name "+owner.name, fmt.Sprint("10.9.0.", i), "10.9.0.4"))
		}
		return agents[1], owner, clone
	}
	stop := func(a *agent) {
		if err := a.stop(); err != nil {
			a.t.Fatal(err)
		}
	}

	t.Run("the owner restarts", func(t *testing.T) {
		n2, owner, clone := withClone(t, 3)
		stop(owner)
		clone.neverReady(3*time.Second, clone.says(1, "health --ready", "already uses this name"))
		owner.start()
		clone.neverReady(0, n2.lists(original...))
		eventually(t, n2.says(0, "services web", "10.9.0.3:80"))
		eventually(t, n2.says(1, "status", "10.9.0.3:7946 and 10.9.0.4:7946"))
		stop(clone)
		eventually(t, n2.says(0, "status", "3 alive"))
	})
	for name, c := range map[string]struct {
		member int
		end    func(*agent)
	}{"the owner crashes and returns late": {3, (*agent).crash}, "the seed returns late": {1, stop}} {
		t.Run(name, func(t *testing.T) {
			n2, owner, clone := withClone(t, c.member)
			c.end(owner)
			began := time.Now()
			eventually(t, n2.says(0, "members --state alive", "10.9.0.4"))
			t.Logf("the clone joined after %v", time.Since(began))
			owner.start()
			began = time.Now()
			if awaitExit(t, "the clone", clone.done); clone.err == nil {
				t.Error("the clone exited with 0")
			}
			t.Logf("it yielded after %v", time.Since(began))
			clone.start() // as a service manager would
			clone.neverReady(0, n2.lists(original...))
			eventually(t, n2.says(0, "services web", fmt.Sprintf("10.9.0.%d:80", c.member)))
			// The owner was refused too, but does not yield in turn.
			clone.neverReady(12*time.Second-time.Since(began), owner.says(0, "health --ready"))
			atOnce(t, n2.lists(original...))
		})
	}
	t.Run("a replacement does not wait", func(t *testing.T) {
		l := newLAN(t)
		hosts, agents := l.launchAll(3)
		next := l.host("10.9.0.4/24").prepare("n3", seed1)
		hosts[2].do("ip", "link", "set", "eth0", "down")
		agents[2].crash()
		next.start()
		began := time.Now()
		replaced := agents[0].lists("n1 10.9.0.1", "n2 10.9.0.2", "n3 10.9.0.4")
		eventually(t, replaced)
		t.Logf("it took over after %v", time.Since(began))
		eventually(t, agents[0].says(0, "status"))
		hosts[2].do("ip", "link", "set", "eth0", "up")
		agents[2].start()
		agents[2].neverReady(0, agents[0].says(1, "status", "10.9.0.4:7946 and 10.9.0.3:7946"))
		atOnce(t, replaced)
	})
}
