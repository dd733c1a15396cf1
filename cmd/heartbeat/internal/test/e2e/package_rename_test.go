//go:build unix

package e2e

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// The package of f3e54e8 is named heartbeat, and its removal scripts disable the unit and delete data. No way of
// replacing it with heartbeat-agent may let them do so.
func TestPackageRename(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	out := t.TempDir()
	source, old := buildCommit(t, firstWithServices)
	buildPackagesFrom(t, source, old, filepath.Join(out, "old"), "0.0+1.g"+firstWithServices)
	buildPackages(t, filepath.Join(out, "new"), "0.0+2")
	guide := func(after string) string {
		return "set -e; " + strings.NewReplacer("./heartbeat-agent_", "/mnt/new/heartbeat-agent_", "./heartbeat_", "/mnt/old/heartbeat_",
			"amd64", runtime.GOARCH).Replace(guideRecipe(t, "reference/older-releases.md", after))
	}

	t.Run("deb", func(t *testing.T) {
		m := bootDebian(t, out)
		m.sh("apt install /mnt/old/*.deb")
		wantIn(t, m.sh("apt -s upgrade"), "Inst heartbeat [0.0+1") // so Debian's lists are there, with Linux-HA
		data := m.populate()

		m.sh(guide("Install the new package over the old one"))
		data.intact(false)
		if out, err := m.try("dpkg", "--status", "heartbeat"); err == nil {
			t.Errorf("the old package is still recorded; does the new one lack one of its files?\n%s%s", out, m.sh("dpkg -L heartbeat"))
		}
		if plan := m.sh("apt -s upgrade && apt -s full-upgrade"); strings.Contains(plan, "heartbeat") {
			t.Errorf("apt would touch the package:\n%s", plan)
		}
		wantIn(t, m.sh("apt -s install heartbeat"), "Remv heartbeat-agent") // the conflict
		m.sh("apt purge --yes heartbeat && dpkg --purge heartbeat")
		data.intact(false)

		m.sh(guide("To go back to the old package"))
		m.sh("dpkg --purge heartbeat-agent")
		data.downgraded()

		// A dependency keeps the old package installed, though without files.
		m.sh(`set -e; mkdir -p /tmp/site/DEBIAN
			printf 'Package: site\nVersion: 1\nArchitecture: all\nDepends: heartbeat\n' >/tmp/site/DEBIAN/control
			dpkg -b /tmp/site; dpkg -i /tmp/site.deb; dpkg -i /mnt/new/*.deb
			dpkg --status heartbeat; dpkg --purge site heartbeat`)
		data.intact(false)
	})

	t.Run("removed", func(t *testing.T) {
		m := bootDebian(t, out)
		m.sh("dpkg -i /mnt/old/*.deb && dpkg --remove heartbeat && dpkg -i /mnt/new/*.deb")
		m.sh("! systemctl is-enabled heartbeat && ! systemctl is-active heartbeat")
		data := m.populate()
		m.sh("dpkg --status heartbeat && dpkg --purge heartbeat")
		data.intact(false)
	})

	t.Run("rpm", func(t *testing.T) {
		m := bootDebian(t, out)
		const install, upgrade = "rpm --install --nodeps /mnt/old/*.rpm", "rpm --upgrade --nodeps /mnt/new/*.rpm"
		m.sh(install + " && " + upgrade + " && id heartbeat && ls /etc/heartbeat/agent.yaml")
		m.sh("! systemctl is-enabled heartbeat && ! systemctl is-active heartbeat")
		m.sh("rpm --erase heartbeat-agent && " + install)
		data := m.populate()

		// Without space to save the state, the old package stays.
		const saved = "/var/lib/heartbeat.rename"
		m.sh("mkdir " + saved + " && mount -t tmpfs -o size=4k full " + saved)
		wantIn(t, m.sh("! "+upgrade+" && umount "+saved), "No space left")
		data.intact(true)

		m.sh(upgrade + " && ! rpm -q heartbeat && test ! -e " + saved)
		wantIn(t, m.sh("rpm -q --conflicts heartbeat-agent"), "heartbeat >= 2")
		data.intact(false)

		m.sh("rpm --erase heartbeat-agent && " + install + " && systemctl enable --now heartbeat")
		data.downgraded()
	})
}

// installedData is an installed agent with data in every stored format. It has no peer that could restore any of it.
type installedData struct {
	*machine
	written string // the output of operatorFiles
}

const operatorFiles = `id heartbeat; find /etc/heartbeat /var/lib/heartbeat/keyring.json /var/lib/heartbeat/*.copy \
	-path /etc/heartbeat/tasks -prune -o -printf '%p %u %m\n' -type f -exec sha256sum {} \; | sort`

func (m *machine) populate() installedData {
	m.t.Helper()
	m.sh("set -e; " + recipe(m.t, "Generate one key") + `
		echo 'encryption: {keyring: /var/lib/heartbeat/keyring.json}' >>/etc/heartbeat/agent.yaml
		echo '{name: web, port: 8080}' >/etc/heartbeat/services/web.yaml
		systemctl enable --now heartbeat
		heartbeat drain web --message maintenance
		heartbeat beat backup --every 25h
		heartbeat announce deploy v2.5
		heartbeat lead voters --new --lease 3s "$(heartbeat members -o names)"
		heartbeat sessions open client --ttl 1h --note cart-17
		# The agent recreates its member files, so look for files that the old script's patterns match as well.
		echo kept | tee /var/lib/heartbeat/members.snapshot.copy /var/lib/heartbeat/members.history.copy`)
	return installedData{m, m.sh(operatorFiles)}
}

// intact checks that the unit is enabled, that it runs the expected version, and that no data is missing.
func (d installedData) intact(old bool) {
	d.t.Helper()
	d.sh("systemctl is-enabled heartbeat && systemctl is-active heartbeat")
	if info := d.sh("heartbeat info -o json"); strings.Contains(info, `"`+firstWithServices+`"`) != old {
		d.t.Fatalf("the wrong version is running:\n%s", info)
	}
	if now := d.sh(operatorFiles); now != d.written {
		d.t.Fatalf("the files were:\n%s\nand are:\n%s", d.written, now)
	}
	d.shows("heartbeat services web", "maintenance")
	d.shows("heartbeat services backup", "passing")
	d.shows("heartbeat announce", "v2.5")
	d.shows("heartbeat sessions list", "cart-17")
	d.shows("heartbeat leads -o json", `"leads": true`)
}

// downgraded is intact after a downgrade, in which a single node loses its sessions: see
// docs/reference/older-releases.md.
func (d installedData) downgraded() {
	d.t.Helper()
	d.sh("heartbeat sessions open client --ttl 1h --note cart-17")
	d.intact(true)
}
