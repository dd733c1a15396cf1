//go:build system

package e2e

import (
	"crypto/sha512"
	"fmt"
	"os"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// The interfaces have an MTU of 1500, but the path to the newcomer drops large packets. The limit for its gossip port
// is below the size of one service and of the channel's pieces, which would otherwise arrive by UDP or TCP.
func TestNodeWithoutTheClustersStateIsNotReady(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	dir := t.TempDir()
	for i := range byte(6) {
		var tags []byte
		for j := range byte(5) {
			tags = fmt.Appendf(tags, "t%d: sha%x, ", j, sha512.Sum512([]byte{i, j}))
		}
		text := fmt.Appendf(nil, "{name: app%d, port: 80, tags: {%s}}", i, tags)
		if err := os.WriteFile(fmt.Sprintf("%s/%d.yaml", dir, i), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, agents := l.launchAll(2, "SERVICES_DIR="+dir)
	eventually(t, agents[0].says(0, "services app5", "10.9.0.2"))
	h := l.host("10.9.0.3/24")
	h.do("nft", `add table ip f; add chain ip f p { type filter hook prerouting priority -450; }
		add rule ip f p iif eth0 meta length > 1200 drop
		add rule ip f p iif eth0 udp length > 320 drop
		add rule ip f p iif eth0 tcp dport 7946 meta length > 340 drop`)
	n3 := h.launch("n3", seed1)
	eventually(t, n3.says(1, "health --ready", "gossiped state does not arrive"))
	eventually(t, agents[0].says(1, "status", "the gossiped state on n3"))
	h.do("nft", "delete table ip f")
	eventually(t, n3.says(0, "health --ready"))
}

// The third voter misses many grants, and is then needed for the majority.
func TestVoterCatchesUpBehindASmallMTU(t *testing.T) {
	testtier.System(t)
	hosts, agents := newLAN(t).launchAll(3)
	eventually(t, agents[0].says(0, "lead voters n1 n2 n3 --new"))
	agents[2].crash()
	for i := range 8 {
		agents[0].succeed("lead", "run", fmt.Sprint(strings.Repeat("job", 16), i), "--", "true")
	}
	hosts[2].do("nft", `add table ip f; add chain ip f p { type filter hook prerouting priority -450; }
		add rule ip f p iif eth0 meta length > 576 drop`)
	agents[1].crash()
	agents[2].start()
	agents[0].succeed("lead", "run", "db", "--", "true")
}
