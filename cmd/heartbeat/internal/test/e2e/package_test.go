//go:build unix

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// files lists everything on the machine that a package could leave behind: files,
// folders, users and groups, without the records that apt, rpm and the system keep.
func (m *machine) files() []string {
	m.t.Helper()
	out := m.sh(`find / -xdev \( -path /proc -o -path /sys -o -path /run -o -path /tmp -o -path /var/tmp -o -path /mnt -o -path /var/log \
		-o -path /var/lib/dpkg -o -path /var/lib/apt -o -path /root/.rpmdb -o -path /var/cache -o -path /var/lib/systemd -o -path /etc/.pwd.lock -o -path '/etc/*-' \) -prune -o -print
		cat /etc/passwd /etc/group; find /run /var/lib/systemd -name '*heartbeat*'`)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	slices.Sort(lines)
	return lines
}

// added are the lines that now has and before had not.
func added(before, now []string) []string {
	return slices.DeleteFunc(slices.Clone(now), func(line string) bool {
		_, had := slices.BinarySearch(before, line)
		return had
	})
}

func isState(file string) bool { return strings.HasPrefix(file, "/var/lib/heartbeat/") }

// recipe returns the lines of shell that docs/start/install.md has next after a text.
func recipe(t *testing.T, after string) string {
	t.Helper()
	return guideRecipe(t, "start/install.md", after)
}

// guideRecipe returns the first code block that follows a text in a guide.
func guideRecipe(t *testing.T, guide, after string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../../docs/" + guide)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), after)
	_, rest, opened := strings.Cut(rest, "\n```")
	_, rest, _ = strings.Cut(rest, "\n")
	block, _, closed := strings.Cut(rest, "```")
	if !found || !opened || !closed {
		t.Fatalf("docs/%s has nothing to run after %q", guide, after)
	}
	return block
}

// buildPackages makes the packages of a version for this machine in a folder.
func buildPackages(t *testing.T, folder, version string) {
	t.Helper()
	buildPackagesFrom(t, "../../../../..", program, folder, version)
}

func buildPackagesFrom(t *testing.T, source, binary, folder, version string) {
	t.Helper()
	build := exec.Command("scripts/package/build.sh", folder, version, binary, runtime.GOARCH+"="+binary)
	build.Dir, build.Env = source, append(os.Environ(), "SOURCE_DATE_EPOCH=1700000000") // the source may have no history
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the packages: %v\n%s", err, text)
	}
	check := exec.Command("sha256sum", "--check", "--strict", "SHA256SUMS")
	check.Dir = folder
	if text, err := check.CombinedOutput(); err != nil || strings.Count(string(text), ": OK\n") != 3 {
		t.Errorf("the checksums of a .deb, an .rpm and a .tar.gz: %v\n%s", err, text)
	}
}

// On a fresh Debian the lines of docs/start/install.md install the package, start the
// agent and give it a cluster. It stays there over an upgrade, a removal leaves
// configuration and state, and a purge nothing. The .rpm and the archive bring and
// take the same.
func TestPackageOnDebian(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	out := t.TempDir()
	buildPackages(t, filepath.Join(out, "old"), "v1.2.3")
	buildPackages(t, filepath.Join(out, "new"), "v1.2.4")
	m := bootDebian(t, out)
	before := m.files()

	fromPackage := strings.ReplaceAll(recipe(t, "On Debian or Ubuntu"), "amd64", runtime.GOARCH)
	install := func(packages string) string { // as if /tmp were the checkout
		return m.sh("set -e; mkdir -p /tmp/bin; ln -sfn " + packages + " /tmp/bin/package; cd /tmp; " + fromPackage)
	}
	wantIn(t, install("/mnt/old"), "alive")
	m.sh("test -s /usr/share/man/man1/heartbeat.1.gz")
	installed := added(before, m.files())

	m.sh("cp /usr/bin/heartbeat /tmp/other") // which no package removes
	m.sh("set -e; " + recipe(t, "Generate one key") + "cp /var/lib/heartbeat/keyring.json /root")
	m.sh("systemd-run --unit=other /tmp/other agent --name other --bind 127.0.0.2 --port 7947 --api 127.0.0.2:7980 --data-dir /tmp/state --keyring /root/keyring.json")
	settings := strings.Replace(recipe(t, "Add the seeds and the keyring to `/etc/heartbeat/agent.yaml`"), "10.0.0.1, 10.0.0.2", "127.0.0.2:7947", 1)
	m.sh("cat >>/etc/heartbeat/agent.yaml <<'.'\n" + settings + ".\nsystemctl restart heartbeat")
	others := "/tmp/other --address 127.0.0.2:7980 members --state "
	m.shows(others+"alive", "127.0.0.1:7946")

	written := m.sh("cat /etc/heartbeat/agent.yaml")
	process := m.sh("systemctl show -P MainPID heartbeat")
	m.sh("apt install /mnt/new/*.deb </dev/null")
	if m.sh("systemctl show -P MainPID heartbeat") == process {
		t.Error("after the upgrade the agent of before still runs")
	}
	if now := m.sh("cat /etc/heartbeat/agent.yaml"); now != written {
		t.Errorf("the upgrade has changed the configuration to:\n%s", now)
	}
	m.shows(others+"alive", "127.0.0.1:7946")
	m.shows("heartbeat members --state alive", "127.0.0.2:7947")

	// The check before the restart knows the unit's variables.
	m.sh(`cp /etc/heartbeat/agent.yaml /root; sed -i '/^encryption:/,$d' /etc/heartbeat/agent.yaml`)
	m.sh("rm /var/lib/heartbeat/own-keyring.json") // of the first start, which had no seeds
	wantIn(t, m.sh("heartbeat config check 2>&1 || true"), "has no key")
	m.sh("echo 'HEARTBEAT_ENCRYPTION_KEYRING=\"/var/lib/heartbeat/keyring.json\"' >/run/variables; chmod 600 /run/variables")
	for _, line := range []string{"Environment=HEARTBEAT_ENCRYPTION_KEYRING=/var/lib/heartbeat/keyring.json", "EnvironmentFile=/run/variables"} {
		m.sh("d=/run/systemd/system/heartbeat.service.d; mkdir -p $d; printf '[Service]\\n" + line + "\\n' >$d/key.conf; systemctl daemon-reload")
		wantIn(t, m.sh("heartbeat config check"), "is valid")
	}
	m.sh("rm -r /run/systemd/system/heartbeat.service.d; systemctl daemon-reload; cp /root/agent.yaml /etc/heartbeat")

	// What the other program would refuse must not end the agent that runs.
	process = m.sh("systemctl show -P MainPID heartbeat")
	m.sh("cp /etc/heartbeat/agent.yaml /root; echo 'prob: {}' >>/etc/heartbeat/agent.yaml")
	wantIn(t, m.sh("apt install --yes --allow-downgrades /mnt/old/*.deb 2>&1"), "prob", "was not restarted")
	if m.sh("systemctl show -P MainPID heartbeat") != process {
		t.Error("a package has ended the agent, whose configuration is refused")
	}
	m.sh("cp /root/agent.yaml /etc/heartbeat/agent.yaml; rm /root/agent.yaml")

	m.sh("apt remove --yes heartbeat-agent")
	m.shows(others+"left", "127.0.0.1:7946")
	kept := added(before, m.files())
	if i := slices.IndexFunc(kept, func(line string) bool { return strings.HasPrefix(line, "heartbeat:x:") }); i < 0 {
		t.Error("the user is gone whose files are among those that stay")
	}
	kept = slices.DeleteFunc(kept, func(line string) bool { return strings.HasPrefix(line, "heartbeat") }) // users and groups
	m.sh("cd /var/lib/heartbeat && ls keyring.json members.snapshot members.history")
	kept = slices.DeleteFunc(kept, isState)
	if want := []string{"/etc/heartbeat", "/etc/heartbeat/agent.yaml", "/root/keyring.json", "/var/lib/heartbeat"}; !slices.Equal(kept, want) {
		t.Errorf("the removal leaves %q, want %q", kept, want)
	}

	install("/mnt/new")
	m.shows("heartbeat members --state alive", "127.0.0.2:7947") // by what the operator wrote
	m.sh("apt purge --yes heartbeat-agent; systemctl stop other; rm /root/keyring.json")
	nothingLeft := func(by string) {
		t.Helper()
		if left := added(before, m.files()); len(left) > 0 {
			t.Errorf("%s leaves %q", by, left)
		}
	}
	nothingLeft("apt purge")

	// Debian's rpm has no record of what there is: --nodeps.
	m.sh("rpm --install --nodeps /mnt/old/*.rpm && systemctl enable --now heartbeat")
	m.shows("heartbeat members", "alive")
	const link = "/usr/share/zsh/vendor-completions" // for Debian's zsh alone
	want := slices.DeleteFunc(installed, func(line string) bool { return strings.HasPrefix(line, link) || isState(line) })
	if got := slices.DeleteFunc(added(before, m.files()), isState); !slices.Equal(got, want) {
		t.Errorf("the .rpm brings %q, the .deb %q", got, want)
	}
	process = m.sh("systemctl show -P MainPID heartbeat")
	m.sh("rpm --upgrade --nodeps /mnt/new/*.rpm && systemctl is-enabled heartbeat")
	if m.sh("systemctl show -P MainPID heartbeat") == process {
		t.Error("after the upgrade by rpm the agent of before still runs")
	}
	m.shows("heartbeat members", "alive")
	m.sh("rpm --erase heartbeat-agent && ls /var/lib/heartbeat/members.history")
	m.sh("set -e; " + recipe(t, "rpm has no purge"))
	nothingLeft("rpm --erase")

	_, service, _ := strings.Cut(recipe(t, "## Install from source"), "make install\n")
	m.sh("set -e; tar -C /usr/local --strip-components=1 -xzf /mnt/new/*.tar.gz\n" + service)
	m.shows("heartbeat members", "alive")
	m.sh("set -e; " + strings.Replace(recipe(t, "To remove an installation from the archive"), "FILE", "/mnt/new/*.tar.gz", 1))
	if files := m.sh("find /usr/local -type f"); files != "" {
		t.Errorf("of the archive are left:\n%s", files)
	}
}
