//go:build system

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

// Three hosts run the shop of the last release on its packages. They are upgraded one by one, as
// docs/operate/upgrade.md says, restarted and downgraded again, while a client sends requests to the virtual IP. None
// of that may move the address, fail a request or lose state.
func TestPackagesUpgradeUnderLoad(t *testing.T) {
	testtier.System(t)
	source, old := buildCommit(t, lastRelease)
	oldPackages := t.TempDir()
	buildPackagesFrom(t, source, old, oldPackages, "0.8.0")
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
		script := string(block[2])
		const sshToFirst, readKey = "ssh root@10.0.0.1 ", "cat /var/lib/heartbeat/keyring.json"
		if strings.Contains(script, sshToFirst+readKey) { // the hosts have no SSH
			script = strings.ReplaceAll(script, sshToFirst+readKey, "echo '"+hosts[0].sh(readKey)+"'")
		}
		for _, h := range hosts {
			if strings.Contains(string(block[1]), h.name) {
				h.sh("set -e; cd /root; " + script)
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
	onEachHost := func(command string, wantOld bool) {
		for _, h := range hosts {
			h.sh(command)
			if info := h.sh("heartbeat info -o json"); strings.Contains(info, lastRelease) != wantOld {
				t.Fatalf("%s runs the wrong version after %q:\n%s", h.name, command, info)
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
	leaderCommands := func() (pids []string) {
		for _, h := range hosts {
			pids = append(pids, h.sh("grep -lxz address /proc/[0-9]*/cmdline 2>/dev/null | while read f; do grep -lz '^--dev' $f 2>/dev/null; done || true"))
		}
		return pids
	}
	keepsState := func() {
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
	underLoad := func(wantOld bool, commands ...string) {
		sent, moved, before := len(responses()), len(moves()), leaderCommands()
		if !strings.Contains(strings.Join(before, ""), "/proc/") {
			t.Fatal("found no process of the virtual IP")
		}
		for _, command := range commands {
			onEachHost(command, wantOld)
		}
		during := responses()[sent:]
		t.Logf("%d requests during %q", len(during), commands)
		for _, r := range during {
			if r.result != "200 " {
				t.Errorf("a request failed during %q: %+v", commands, r)
			}
		}
		if later, after := moves()[moved:], leaderCommands(); len(later) > 0 || !slices.Equal(before, after) {
			t.Errorf("%q moved the address at %v; its processes were %q and are %q", commands, later, before, after)
		}
	}
	underLoad(false, "apt install --yes /root/new/*.deb", "systemctl restart heartbeat", "dpkg --install /root/new/*.deb")
	keepsState()
	underLoad(true, "apt install --yes --allow-downgrades /root/*.deb")
	keepsState()
}
