//go:build system

package e2e

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/testtier"
)

func TestCongestionIsReportedWhileItLasts(t *testing.T) {
	testtier.System(t)
	hosts, agents := newLAN(t).launchAll(5)
	namespace, err := os.Open("/proc/" + hosts[0].pid + "/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	defer namespace.Close()
	table, err := kernelfault.Open(kernelfault.Config{Namespace: int(namespace.Fd())})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	queue := kernelfault.Fault{ID: "queue", Effect: kernelfault.Effect{Delay: 900 * time.Millisecond}, TTL: time.Hour}
	for i := range byte(4) {
		queue.Peers = append(queue.Peers, netip.AddrFrom4([4]byte{10, 9, 0, 2 + i}))
	}
	if err := table.Change([]kernelfault.Fault{queue}, nil); err != nil {
		t.Fatal(err)
	}
	eventually(t, congestionIs(agents[0], true))
	if err := table.Change(nil, []string{queue.ID}); err != nil {
		t.Fatal(err)
	}
	eventually(t, congestionIs(agents[0], false))
}

func congestionIs(a *agent, reported bool) func() error {
	return func() error {
		out, _, _ := heartbeat(a.t, nil, "--address", a.api, "status")
		if out == "" || strings.Contains(out, "probes are reduced on "+a.name) != reported {
			return fmt.Errorf("want a report of congestion: %t; status printed:\n%s", reported, out)
		}
		return nil
	}
}
