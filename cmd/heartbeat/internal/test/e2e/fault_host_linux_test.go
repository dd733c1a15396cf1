//go:build system

package e2e

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"heartbeat/simulator/testtier"
)

// hostAddress is the address of a private engine's host that is no container's gateway.
const hostAddress = "10.212.0.1"

// privateEngine is a Docker engine in its own network, mount and PID namespaces. Its network namespace is "the host".
type privateEngine struct {
	pid int    // of the process that owns the namespaces
	env string // DOCKER_HOST
}

func startEngine(t *testing.T, flags ...string) privateEngine {
	need(t, os.Getuid() == 0, "root")
	socket, cgroup := filepath.Join(t.TempDir(), "s"), fmt.Sprintf("heartbeat-%d-%s", os.Getpid(), t.Name())
	const script = `for dir in /run /etc/docker /opt; do [ ! -d $dir ] || mount -t tmpfs none $dir; done
		mount -t proc none /proc
		echo nameserver 127.0.0.1 >/run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf
		echo nobody:200000:65536 >/run/subid; echo nogroup:200000:65536 >>/run/subid
		for file in /etc/subuid /etc/subgid; do [ ! -f $file ] || mount --bind /run/subid $file; done
		ip link set lo up; ip link add lan up type bridge; ip address add ` + hostAddress + `/24 dev lan
		"$@" & wait`
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh", testtier.NeedProgram(t, "dockerd"),
		"--host", "unix://" + socket, "--data-root", "/run/engine", "--exec-opt", "native.cgroupdriver=cgroupfs",
		"--cgroup-parent", "/" + cgroup}, flags...)...)
	log := new(syncBuffer)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // which ends all processes in its PID namespace
		_ = cmd.Wait()
		_ = exec.Command("sh", "-c", `find /sys/fs/cgroup/"$0" /sys/fs/cgroup/*/"$0" -depth -type d -delete`, cgroup).Run()
	})
	awaitMatch(t, log, "API listen on")
	return privateEngine{cmd.Process.Pid, "DOCKER_HOST=unix://" + socket}
}

func (e privateEngine) boxes(t *testing.T, image, name string) *boxes {
	b := newBoxes(t, image, name)
	b.env, b.proc = append(b.env, e.env), fmt.Sprintf("/proc/%d/root/proc", e.pid)
	return b
}

// onHost prefixes a command so that it runs in the network of the engine's host.
func (e privateEngine) onHost(argv ...string) []string {
	return append([]string{"nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", e.pid)}, argv...)
}

// inHost calls f in the network of the engine's host.
func (e privateEngine) inHost(t *testing.T, f func() error) {
	t.Helper()
	ns, err := netns.GetFromPid(e.pid)
	if err != nil {
		t.Fatal(err)
	}
	inNetwork(t, ns, f)
}

func TestPartitionFromTheHost(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	engine := startEngine(t, "--userland-proxy=true")
	testHostPaths(t, engine)
	testHostRecipe(t, engine)
}

func TestPartitionFromTheHostWithoutProxy(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	testHostPaths(t, startEngine(t, "--userland-proxy=false"))
}

func TestPartitionFromTheHostWithRemappedUsers(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	engine := startEngine(t, "--userns-remap=nobody:nogroup")
	b := engine.boxes(t, boxImage(t, "remapped", program, engine.env), "shop")
	network := b.network("")
	db := b.socket(b.start("db", network), network, 7000)
	exempt := b.socket(b.docker("start", b.create("exempt", network, idle, "--userns=host")), network, 7000)
	host := socket{t: t}
	engine.inHost(t, func() (err error) {
		host.UDPConn, err = net.ListenUDP("udp4", nil)
		return err
	})
	defer host.Close()
	fault := b.partition("db,exempt @host --for 5m")
	host.delivers(db, 0)
	host.delivers(exempt, 0)
	wantIn(t, fault.heal(), "dropped 10 packets to db,exempt")
	host.delivers(db, 5)
}

// testHostPaths sends packets from the host to a container in each possible way. The command runs outside the engine's
// namespaces, so it must learn the host's addresses from the engine.
func testHostPaths(t *testing.T, engine privateEngine) {
	b := engine.boxes(t, boxImage(t, "host", program, engine.env), "paths")
	network := b.network("")
	container := b.docker("start", b.create("db", network, idle, "-p", "17000:7000/udp", "-p", "17000:7000/tcp"))
	db, app := b.socket(container, network, 7000), b.socket(b.start("app", network), network, 0)
	b.inside(container, func() error { return serveEcho(t, ":7000") })
	paths := []string{"127.0.0.1:17000", hostAddress + ":17000", db.LocalAddr().String()}
	host := socket{t: t}
	engine.inHost(t, func() (err error) {
		host.UDPConn, err = net.ListenUDP("udp4", nil)
		return err
	})
	defer host.Close()
	delivers := func(from socket, path string, want int) {
		t.Helper()
		for range 5 {
			if _, err := from.WriteToUDPAddrPort([]byte("x"), netip.MustParseAddrPort(path)); err != nil {
				t.Fatal(err)
			}
		}
		if got := db.receive(want); got != want {
			t.Errorf("%d of 5 packets from %v to %s arrive, want %d", got, from.LocalAddr(), path, want)
		}
	}
	answers := func(path string) (ok bool) {
		engine.inHost(t, func() error { ok = echoes(path); return nil })
		return ok
	}
	hostRules := func() string {
		return b.must(time.Minute, engine.onHost(testtier.NeedProgram(t, "nft"), "--stateless", "list", "ruleset")...)
	}
	before := hostRules()
	during := func(args string, f func(), want ...string) {
		t.Helper()
		fault := b.partition(args + " --for 5m")
		f()
		rules := hostRules()
		wantIn(t, fault.heal(), want...)
		if after := hostRules(); rules != before || after != before {
			t.Errorf("%s changed the host's rules from\n%s\nto\n%s\nand\n%s", args, before, rules, after)
		}
	}

	during("db app --port 17000", func() {
		for _, path := range paths {
			delivers(host, path, 5)
			if !answers(path) {
				t.Errorf("%s does not answer", path)
			}
		}
		app.delivers(db, 5)
	}, "healed db | app: no packet met the fault (port 17000)\n", "pass --port 7000", "(17000) bypass the fault")

	during("db app,@host", func() {
		for _, path := range paths {
			delivers(host, path, 0)
		}
		delivers(app, hostAddress+":17000", 0)
	}, "healed db | app,@host: dropped 20 packets to db, and 0 to app,@host\n")

	t.Log("the host's announcements, such as those of mDNS, do not count")
	gateway := b.docker("network", "inspect", "-f", "{{(index .IPAM.Config 0).Gateway}}", network)
	var announcer *net.UDPConn
	engine.inHost(t, func() (err error) {
		announcer, err = net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(gateway)}) // selects the container's network
		return err
	})
	defer announcer.Close()
	during("db @host", func() {
		for _, to := range []net.IP{net.IPv4bcast, net.IPv4allsys} {
			if _, err := announcer.WriteToUDP([]byte("x"), &net.UDPAddr{IP: to, Port: 5353}); err != nil {
				t.Fatal(err)
			}
		}
		delivers(host, db.LocalAddr().String(), 0)
	}, "healed db | @host: dropped 5 packets to db, and 0 to @host\n")

	const delay = 500 * time.Millisecond
	during("db @host --only udp --delay "+delay.String(), func() {
		for _, path := range paths {
			began := time.Now()
			delivers(host, path, 5)
			if took := time.Since(began); took < delay {
				t.Errorf("the packets to %s take %v", path, took)
			}
		}
		app.delivers(db, 5)
	}, "delay 500ms each way", "healed db | @host: delayed 15 packets to db, and 0 to @host\n")

	during("@host db --one-way --reset --port 7000", func() {
		for _, path := range paths {
			if answers(path) {
				t.Errorf("%s answers", path)
			}
		}
	}, "healed @host -> db: rejected 3 packets to db\n")

	during("db @host --duplicate 100%", func() {
		to := netip.AddrPortFrom(netip.MustParseAddr(hostAddress), uint16(host.LocalAddr().(*net.UDPAddr).Port))
		if _, err := db.WriteToUDPAddrPort([]byte("x"), to); err != nil || host.receive(2) != 2 {
			t.Errorf("the packet to the host was not duplicated: %v", err)
		}
	}, "healed db | @host: matched 1 packet from db, and 0 from @host\n")

	t.Log("the fault ends with a command that is killed")
	_ = b.partition("db @host -- sleep 300").process.Kill()
	eventually(t, func() error {
		if helpers := b.helpers(); len(helpers) > 0 {
			return fmt.Errorf("the helpers %v are left", helpers)
		}
		return nil
	})
	delivers(host, paths[0], 5)
}

func serveEcho(t *testing.T, address string) error {
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			_, _ = io.Copy(conn, conn)
			_ = conn.Close()
		}
	}()
	return nil
}

// echoes waits for a response, because Docker's proxy accepts a connection even if the container does not.
func echoes(address string) bool {
	conn, err := net.DialTimeout("tcp", address, 10*time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, _ = conn.Write([]byte("x"))
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}

// testHostRecipe runs the manual's example for @host as printed, on whichever page it is. It then runs it with the
// wrong service in the partition.
func testHostRecipe(t *testing.T, engine privateEngine) {
	pages, _ := filepath.Glob(filepath.Join(repository(t), "docs", "*", "*.md"))
	var blocks [][]string
	for _, path := range pages {
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		marked := regexp.MustCompile("(?ms)TestPartitionFromTheHost runs it -->\n```\\w+\n(.*?)^```$")
		blocks = append(blocks, marked.FindAllStringSubmatch(string(page), -1)...)
	}
	if len(blocks) != 2 {
		t.Fatalf("the recipe has %d blocks", len(blocks))
	}
	p := &project{t: t, root: t.TempDir()}
	p.env = []string{engine.env, "REDIS_IMAGE=" + redisImage(t, engine.env), "PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH")}
	if err := os.WriteFile(filepath.Join(p.root, "docker-compose.yml"), []byte(blocks[0][1]), 0o644); err != nil {
		t.Fatal(err)
	}
	script := "exec 2>&1\n" + strings.ReplaceAll(blocks[1][1], "docker compose", strings.Join(installedCompose(t), " "))
	out := p.must(3*time.Minute, engine.onHost("sh", "-c", script)...)
	if !regexp.MustCompile(`healed db \| @host: dropped [1-9]\d* packets? to db, and \d+ to @host\nPONG\n`).MatchString(out) {
		t.Errorf("the output is:\n%s", out)
	}
	script = strings.Replace(script, "partition db ", "partition standby ", 1)
	out, err := p.run(3*time.Minute, engine.onHost("sh", "-c", script)...)
	if exitCode(err) != 1 {
		t.Errorf("with a service that the test never calls: %v", err)
	}
	wantIn(t, out, "the command succeeded, but no packet met the fault")
}
