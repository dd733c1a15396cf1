package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// Three hosts run the tutorial of 0.6.0 on its packages. They are upgraded one by one, as docs/operate/upgrade.md says, while a
// client sends requests to the virtual IP. An agent of 0.6.0 hands over the address when it stops. No host can continue
// another's TCP connection, so the one that is open at that moment may be lost. No other request may fail. After that,
// neither a restart nor a further upgrade may move the address or fail any request.
func TestPackagesUpgradeUnderLoad(t *testing.T) {
	testtier.System(t)
	const previous = "f580952"
	source, old := buildCommit(t, previous)
	oldPackages := t.TempDir()
	buildPackagesFrom(t, source, old, oldPackages, "0.6.0")
	tutorial, err := os.ReadFile(filepath.Join(source, "docs/start/three-hosts.md"))
	if err != nil {
		t.Fatal(err)
	}
	hosts, client := bootShopHosts(t)
	for _, h := range hosts {
		h.sh("mkdir /root/new && mv /root/*.deb /root/new")
		shell(t, oldPackages, "cp *.deb "+filepath.Join(h.disk, "root"))
	}
	for _, block := range regexp.MustCompile("(?ms)^<!-- on ([^\n]*) -->\n```sh\n(.*?)^```$").FindAllSubmatch(tutorial, -1) {
		for _, h := range hosts {
			if strings.Contains(string(block[1]), h.name) {
				h.sh("set -e; cd /root; " + string(block[2]))
			}
		}
	}
	for _, h := range hosts {
		h.shows("heartbeat status && grep -c 'server n' /etc/haproxy/haproxy.cfg && curl -sSf 10.0.0.9:8080", "\n3\n<!DOCTYPE")
		h.sh("set -e; heartbeat announce deploy of-" + h.name + "; heartbeat beat backup --every 25h; " +
			"heartbeat sessions open " + h.name + " --ttl 1h --note cart-" + h.name)
	}
	hosts[2].sh("heartbeat drain web --wait --message maintenance")
	hosts[0].sh("heartbeat lead run report --run monday -- true")
	const keys = "heartbeat keys list"
	keysBefore := hosts[0].sh(keys)

	moves := watchMoves(t, client, "10.0.0.9")
	responses := startRequests(t, client, "http://10.0.0.9:8080/")
	onEachHost := func(command string) {
		for _, h := range hosts {
			h.sh(command)
			if info := h.sh("heartbeat info -o json"); strings.Contains(info, previous) {
				t.Fatalf("%s still runs the old agent:\n%s", h.name, info)
			}
			h.shows("heartbeat health --ready && heartbeat members --state alive -o names | tr -d '\\n'", "n1n2n3")
			h.shows("heartbeat leads", "3 of 3")
			sent := len(responses())
			eventually(t, func() error {
				if more := len(responses()) - sent; more < 100 {
					return fmt.Errorf("only %d requests have ended since %q on %s", more, command, h.name)
				}
				return nil
			})
		}
	}
	onEachHost("apt install --yes /root/new/*.deb")
	all, moved := responses(), moves()
	failed := slices.DeleteFunc(slices.Clone(all), func(r clientRequest) bool { return r.result == "200 " })
	t.Logf("%d of %d requests failed, and the address moved %d times", len(failed), len(all), len(moved))
	for _, at := range moved {
		if i := slices.IndexFunc(failed, func(r clientRequest) bool { return r.interruptedBy(at) }); i >= 0 {
			t.Logf("a connection from %v before a move was lost: %s", at.Sub(failed[i].began), failed[i].result)
			failed = slices.Delete(failed, i, i+1)
		}
	}
	for _, r := range failed[:min(len(failed), 5)] {
		t.Errorf("a request failed: %+v; the address moved at %v", r, moved)
	}

	leaderCommands := func() (pids []string) {
		for _, h := range hosts {
			pids = append(pids, h.sh("grep -lxz address /proc/[0-9]*/cmdline 2>/dev/null | while read f; do grep -lz '^--dev' $f 2>/dev/null; done || true"))
		}
		return pids
	}
	before := leaderCommands()
	if !strings.Contains(strings.Join(before, ""), "/proc/") {
		t.Fatal("found no process of the virtual IP")
	}
	onEachHost("systemctl restart heartbeat")
	onEachHost("dpkg --install /root/new/*.deb")
	for _, r := range responses()[len(all):] {
		if r.result != "200 " {
			t.Errorf("a request failed during a restart: %+v", r)
		}
	}
	if later, after := moves()[len(moved):], leaderCommands(); len(later) > 0 || !slices.Equal(before, after) {
		t.Errorf("restarts moved the address at %v; its processes were %q and are %q", later, before, after)
	}

	for _, h := range hosts {
		h.sh("heartbeat config check /etc/heartbeat/agent.yaml && systemctl restart heartbeat-tasks")
	}
	for _, h := range hosts {
		h.shows("heartbeat status && curl -sSf 10.0.0.9:8080", "Welcome to nginx")
		h.shows("heartbeat sessions list", "cart-"+h.name)
		wantIn(t, h.sh("heartbeat events --since 1h"), "maintenance")
		wantIn(t, h.sh("heartbeat announce"), "of-n1", "of-n2", "of-n3")
		wantIn(t, h.sh("heartbeat services web"), "maintenance")
		wantIn(t, h.sh("heartbeat services"), "backup")
		wantIn(t, h.sh("heartbeat leads"), "monday: succeeded on n1")
	}
	if now := hosts[0].sh(keys); now != keysBefore {
		t.Errorf("the keys were:\n%s\nand are:\n%s", keysBefore, now)
	}
}
