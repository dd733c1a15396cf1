//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// shopHost is a Debian whose disk survives a reboot, on a LAN with the other hosts.
type shopHost struct {
	*machine
	name, address, disk, netns string
}

func (h *shopHost) powerOn(t *testing.T) {
	h.ip(t, "address flush dev eth0")
	h.ip(t, "address add "+h.address+"/24 dev eth0")
	h.ip(t, "link set eth0 up")
	h.machine = startMachine(t, "--directory="+h.disk, "--network-namespace-path=/run/netns/"+h.netns, "--capability=CAP_NET_ADMIN")
}

func (h *shopHost) ip(t *testing.T, args string) string { return runIP(t, "-n "+h.netns+" "+args) }

func runIP(t *testing.T, args string) string {
	t.Helper()
	out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// bootShopHosts provides what the tutorial lists as needed. It also returns the namespace of a client on their LAN.
func bootShopHosts(t *testing.T) (hosts []*shopHost, client string) {
	image, packages, disks := debianImage(t, "shop"), t.TempDir(), t.TempDir()
	testtier.NeedProgram(t, "ip")
	testtier.NeedProgram(t, "curl")
	buildPackages(t, packages, "v1.2.3")
	mount := func(kind, dir, options string) {
		if err := syscall.Mount(kind, dir, kind, 0, options); err != nil {
			t.Fatalf("mounting %s: %v", kind, err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	}
	namespace := func(name string) string {
		name = fmt.Sprintf("heartbeat-shop-%d-%s", os.Getpid(), name)
		runIP(t, "netns add "+name)
		t.Cleanup(func() { runIP(t, "netns delete "+name) })
		runIP(t, "-n "+name+" link set lo up")
		return name
	}
	mount("tmpfs", disks, "") // the temporary directory may itself be an overlay
	client = namespace("lan")
	runIP(t, "-n "+client+" link add lan up type bridge")
	runIP(t, "-n "+client+" address add 10.0.0.100/24 dev lan")
	for i, name := range []string{"n1", "n2", "n3"} {
		dir := filepath.Join(disks, name)
		h := &shopHost{name: name, address: fmt.Sprintf("10.0.0.%d", i+1), disk: dir + "/root", netns: namespace(name)}
		for _, part := range []string{"root", "upper", "work"} {
			if err := os.MkdirAll(filepath.Join(dir, part), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		mount("overlay", h.disk, fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%[2]s/work", image, dir))
		prepare := `echo "$1" >"$2/etc/hostname" && cp "$3"/*.deb "$2/root"`
		if out, err := exec.Command("sh", "-c", prepare, "-", name, h.disk, packages).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		runIP(t, fmt.Sprintf("-n %s link add %s up master lan type veth peer name eth0 netns %s", client, name, h.netns))
		h.powerOn(t)
		hosts = append(hosts, h)
	}
	for _, h := range hosts {
		h.awaitBoot()
	}
	return hosts, client
}

// tutorialBlock is a code block after <!-- on HOST... -->.
type tutorialBlock struct {
	hosts          []string
	language, body string
}

func tutorialBlocks(t *testing.T) (blocks []tutorialBlock) {
	page, err := os.ReadFile("../../../../../docs/start/three-hosts.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile("(?ms)^<!-- on ([^\n]*) -->\n```(\\w+)\n(.*?)^```$").FindAllStringSubmatch(string(page), -1) {
		blocks = append(blocks, tutorialBlock{strings.Fields(m[1]), m[2], m[3]})
	}
	if all := strings.Count(string(page), "\n```") / 2; len(blocks) != all {
		t.Fatalf("only %d of %d code blocks say where they run", len(blocks), all)
	}
	return blocks
}

// follow types a console block. A command that shows output is repeated until it matches, as a reader would wait.
func (h *shopHost) follow(console string) {
	h.t.Helper()
	for _, part := range strings.Split("\n"+console, "\n$ ")[1:] {
		command, want, _ := strings.Cut(strings.TrimSpace(part), "\n")
		if want == "" {
			h.sh(command)
			continue
		}
		eventually(h.t, func() error {
			if out, err := h.try("sh", "-c", command); err != nil || !outputPattern(want).MatchString(out) {
				return fmt.Errorf("%s: %s: %v\n%s", h.name, command, err, out)
			}
			return nil
		})
	}
}

// TestTutorial runs docs/start/three-hosts.md as printed on three booted hosts, and then does what its last section
// suggests.
func TestTutorial(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	hosts, client := bootShopHosts(t)
	defer func() {
		for _, h := range hosts {
			if t.Failed() && !h.isOff() {
				log, _ := h.try("journalctl", "-b", "-o", "cat", "-n", "25", "-u", "heartbeat", "-u", "heartbeat-tasks")
				t.Logf("--- %s ---\n%s", h.name, log)
			}
		}
	}()
	each := func(b tutorialBlock, do func(*shopHost)) {
		for _, h := range hosts {
			if slices.Contains(b.hosts, h.name) {
				do(h)
			}
		}
	}
	hereDocument := regexp.MustCompile(`(?s)<<'?END'?\n.*?\nEND`)
	commands := map[string]int{}
	var checks []tutorialBlock
	var setup []tutorialBlock
	for _, b := range tutorialBlocks(t) {
		if b.language == "console" {
			checks = append(checks, b)
		} else {
			setup = append(setup, b)
		}
	}
	invitation := ""
	for _, h := range hosts { // the first host is complete before the others begin
		for _, b := range setup {
			if !slices.Contains(b.hosts, h.name) {
				continue
			}
			if start, invited := strings.CutSuffix(b.body, "CODE\n"); invited {
				wantIn(t, invitation, start)
				b.body = invitation
			}
			commands[h.name] += len(regexp.MustCompile(`\n|;|&&`).FindAllString(hereDocument.ReplaceAllString(b.body, ""), -1))
			if printed := h.sh("set -e; cd /root; " + b.body); strings.HasPrefix(b.body, "heartbeat invite") {
				invitation = strings.TrimSpace(printed) + "\n"
				commands[h.name]-- // the tutorial counts it apart
			}
		}
	}
	for _, b := range checks {
		each(b, func(h *shopHost) { h.follow(b.body) })
	}
	for _, h := range hosts {
		files := strings.Fields(h.sh("find /etc/heartbeat -type f; find /etc/systemd -type f -newer /etc/hostname"))
		if commands[h.name] > 5 || len(files) > 2 {
			t.Errorf("%s took %d commands and the files %q", h.name, commands[h.name], files)
		}
		h.sh("heartbeat config check /etc/heartbeat/agent.yaml")
	}
	hosts[0].sh("systemd-analyze verify heartbeat-tasks.service")

	// serving waits until a client gets the shop from the only host that has the virtual IP.
	serving := func(not *shopHost) (holder *shopHost) {
		t.Helper()
		eventually(t, func() error {
			holders := slices.DeleteFunc(slices.Clone(hosts), func(h *shopHost) bool {
				return h.isOff() || !strings.Contains(h.ip(t, "address show eth0"), " 10.0.0.9/")
			})
			out, err := exec.Command("ip", "netns", "exec", client, "curl", "--noproxy", "*", "-sSfm1", "http://10.0.0.9:8080/").CombinedOutput()
			if err != nil || len(holders) != 1 || holders[0] == not {
				return fmt.Errorf("%d hosts have the address; curl: %v: %s", len(holders), err, out)
			}
			holder = holders[0]
			return nil
		})
		return holder
	}
	first := serving(nil)
	nobodyCanChangeAnything(t, first)
	first.sh("systemctl stop haproxy")
	serving(first)

	for _, h := range hosts {
		if err := syscall.Kill(h.init, syscall.Signal(34+4)); err != nil { // SIGRTMIN+4 makes systemd power off
			t.Fatal(err)
		}
	}
	for _, h := range hosts {
		awaitExit(t, h.name, h.off)
	}
	for _, h := range slices.Backward(hosts) { // the seed comes last
		h.powerOn(t)
	}
	holder := serving(nil)
	each(checks[0], func(h *shopHost) { h.awaitBoot(); h.follow(checks[0].body) })

	reloadTheShop(t, hosts, holder)
	holder.ip(t, "link set eth0 down")
	holder.cutPower()
	serving(holder)
}

func nobodyCanChangeAnything(t *testing.T, h *shopHost) {
	as := func(user, command string) string {
		return h.sh("cd /; runuser -u " + user + " -- " + command + " 2>&1; echo exit=$?")
	}
	wantIn(t, as("nobody", "heartbeat members"), "n3", "exit=0")
	h.sh("heartbeat keygen >/tmp/key")
	for _, address := range []string{"unix:/run/heartbeat/heartbeat.sock", "127.0.0.1:7980"} {
		for _, command := range []string{
			"lead move vip", "lead voters n1", "lead run vip -- true", "keys install /tmp/key", "drain", "drain web", "reload",
			"beat heartbeat-tasks", "announce a b", "sessions open mallory", "force-leave n3", "join 10.0.0.2", "leave",
		} {
			if out := as("nobody", "heartbeat --address "+address+" "+command); !strings.HasSuffix(out, "exit=4\n") {
				t.Errorf("nobody ran heartbeat %s on %s:\n%s", command, address, out)
			}
		}
	}
	wantIn(t, as("nobody", "heartbeat tasks restart vip"), "exit=4")
	wantIn(t, as("nobody", "heartbeat reload --control /run/heartbeat/reload.sock"), "exit=4")
	wantIn(t, as("nobody", "cat /var/lib/heartbeat/keyring.json"), "Permission denied")
	if out := as("nobody", `sh -c 'find /etc/heartbeat /var/lib/heartbeat /run/heartbeat* -writable ! -type s 2>/dev/null; true'`); out != "exit=0\n" {
		t.Errorf("nobody can write to:\n%s", out)
	}
	// Nor can the agent's user choose what the runner starts.
	for _, command := range []string{"touch /etc/heartbeat/tasks/a.yaml", "touch /etc/heartbeat/tasks/shop.yaml", "mv /etc/heartbeat/tasks /etc/heartbeat/old"} {
		wantIn(t, as("heartbeat", command), "exit=1")
	}
}

// reloadTheShop runs the nightly job now, and adds a virtual IP that is not root's. The first virtual IP must stay.
func reloadTheShop(t *testing.T, hosts []*shopHost, holder *shopHost) {
	const process = "grep -las 'addres[s].10.0.0.9' /proc/[0-9]*/cmdline || true"
	before := holder.sh(process)
	holder.sh("echo 'jobs: {typo: {schedule: \"@daily\", command: [no-such-program]}}' >/etc/heartbeat/tasks/more.yaml")
	holder.sh("! systemctl reload heartbeat-tasks && ! heartbeat config check /etc/heartbeat/agent.yaml")
	holder.sh("echo 'virtual_ips: {second: {address: 10.0.0.8/24, dev: eth0, user: www-data}}' >/etc/heartbeat/tasks/more.yaml")
	for _, h := range hosts {
		h.sh(`sed -i 's,"0 2 \* \* \*","*/10 * * * * *",' /etc/heartbeat/tasks/shop.yaml && systemctl reload heartbeat heartbeat-tasks`)
	}
	holder.shows("ip address show eth0", " 10.0.0.8/")
	eventually(t, func() error {
		leads := holder.sh("heartbeat leads")
		for _, h := range hosts {
			if _, err := h.try("tar", "-tzf", "/var/backups/shop.tar.gz"); err == nil && strings.Contains(leads, "succeeded on "+h.name) {
				return nil
			}
		}
		return fmt.Errorf("no host has made a backup:\n%s", leads)
	})
	holder.shows("heartbeat status && echo exit 0", "exit 0")
	if after := holder.sh(process); before == "" || after != before {
		t.Errorf("the virtual IP's processes were %q, and are %q after the reloads", before, after)
	}
}
