package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// Three hosts run the tutorial of 0.5.0 on its packages. They are upgraded one by one, as docs/upgrade.md says, while a
// client sends requests to the virtual IP. It runs alone: on a starved machine, a request is likely to be in progress
// when the address moves.
func TestPackagesUpgradeUnderLoad(t *testing.T) {
	testtier.System(t)
	const previous = "ddfbeb0"
	source, old := buildCommit(t, previous)
	oldPackages := t.TempDir()
	buildPackagesFrom(t, source, old, oldPackages, "0.5.0")
	tutorial, err := os.ReadFile(filepath.Join(source, "docs/tutorial.md"))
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

	responses := startRequests(t, client, "http://10.0.0.9:8080/")
	for _, h := range hosts {
		h.sh("apt install --yes /root/new/*.deb")
		if info := h.sh("heartbeat info -o json"); strings.Contains(info, previous) {
			t.Fatalf("%s still runs the old agent:\n%s", h.name, info)
		}
		h.shows("heartbeat health --ready && heartbeat members --state alive -o names | tr -d '\\n'", "n1n2n3")
		h.shows("heartbeat leads", "3 of 3")
		sent := len(responses())
		eventually(t, func() error {
			if more := len(responses()) - sent; more < 100 {
				return fmt.Errorf("only %d requests have ended since the upgrade of %s", more, h.name)
			}
			return nil
		})
	}
	all, failed := responses(), 0
	for _, response := range all {
		if response != "200 " {
			if failed++; failed <= 5 {
				t.Errorf("a request failed: %s", response)
			}
		}
	}
	t.Logf("%d of %d requests failed", failed, len(all))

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

// startRequests sends 50 requests per second from a namespace, each on a new connection and without a retry. It returns
// a function that lists the status code and the error of each so far.
func startRequests(t *testing.T, namespace, url string) func() []string {
	log, err := os.Create(filepath.Join(t.TempDir(), "responses"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	curl := exec.Command("ip", "netns", "exec", namespace, "curl", "--noproxy", "*", "--silent", "--rate", "50/s",
		"--max-time", "5", "--header", "Connection: close", "--write-out", `%{stderr}%{http_code} %{errormsg}\n`,
		url+"?[1-1000000]")
	curl.Stderr = log
	if err := curl.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = curl.Process.Kill()
		_ = curl.Wait()
	})
	return func() []string {
		text, err := os.ReadFile(log.Name())
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(string(text), "\n")
		return lines[:len(lines)-1] // the last may be incomplete
	}
}
