//go:build system

package e2e

import (
	"testing"

	"heartbeat/simulator/testtier"
)

// As with a full connection tracking table, gossip goes on while no new connection arrives.
func TestHostWithoutNewConnectionsLosesItsTraffic(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	// The gossip port serves as the instance's.
	web := "SERVICES_DIR=" + serviceFile(t, "{name: web, port: 7946}")
	_, agents := l.launchAll(2, web)
	h := l.host("10.9.0.3/24")
	h.do("nft", `add table ip f; add chain ip f i { type filter hook input priority 0; }
		add rule ip f i iif eth0 tcp dport 7946 drop`)
	h.launch("n3", seed1, web)
	eventually(t, agents[0].says(0, "services web", "this node cannot connect to it"))
}
