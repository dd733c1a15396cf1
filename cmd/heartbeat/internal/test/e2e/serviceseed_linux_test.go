//go:build system

package e2e

import (
	"testing"

	"heartbeat/simulator/testtier"
)

// As with IPVS, the host has the seed's address on an interface that is down, and forwards it to a member.
func TestSeedAddressOnEveryHost(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.host("10.9.0.1/24").launch("n1")
	h := l.host("10.9.0.2/24")
	h.do("sh", "-ec", `ip link add svc0 type veth peer name svc1; ip address add 10.6.0.9/32 dev svc0
		nft 'add table ip n; add chain ip n o { type nat hook output priority -100; }
			add chain ip n p { type nat hook postrouting priority 100; }
			add rule ip n o ip daddr 10.6.0.9 dnat to 10.9.0.1; add rule ip n p oif eth0 ip saddr 10.6.0.9 masquerade'`)
	eventually(t, h.launch("n2", "CLUSTER_SEEDS=10.6.0.9").lists("n1 10.9.0.1", "n2 10.9.0.2"))
}
