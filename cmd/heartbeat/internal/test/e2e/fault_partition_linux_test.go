//go:build system

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// busyboxes are the web servers a, b and c, each in two networks. Their image has nothing of heartbeat's.
type busyboxes struct {
	project
	addresses map[string][]string
}

func startBusyboxes(t *testing.T) *busyboxes {
	need(t, exec.Command("docker", "info").Run() == nil, "a Docker engine that this user may use")
	busybox := testtier.NeedProgram(t, "busybox")
	p := &busyboxes{project{t: t, name: fmt.Sprint("heartbeat-busybox-", os.Getpid()), root: t.TempDir()}, map[string][]string{}}
	p.env = []string{"COMPOSE_PROJECT_NAME=" + p.name}
	p.must(time.Minute, "sh", "-c", `cp "$0" . && echo hello >index.html &&
		tar -ch . $(ldd "$0" | grep -o '/[^ ]*') | docker import - "$1"`, busybox, p.name)
	t.Cleanup(func() { p.docker("rmi", "--force", p.name) })
	madeHelperImage.Store(true)
	p.docker("network", "create", p.name+"-4")
	t.Cleanup(func() { p.docker("network", "rm", p.name+"-4") })
	p.docker("network", "create", "--ipv6", "--subnet", fmt.Sprintf("fd00:6b:%x::/64", uint16(os.Getpid())), p.name+"-6")
	t.Cleanup(func() { p.docker("network", "rm", p.name+"-6") })
	for _, name := range []string{"a", "b", "c"} {
		p.start(name, p.name+"-4", "httpd", "-f")
		p.docker("network", "connect", p.name+"-6", p.name+name)
		const format = "{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.GlobalIPv6Address}} {{end}}"
		if p.addresses[name] = strings.Fields(strings.ReplaceAll(p.docker("inspect", "-f", format, p.name+name), "invalid IP", "")); len(p.addresses[name]) != 3 {
			t.Fatalf("%s has the addresses %v", name, p.addresses[name])
		}
	}
	t.Cleanup(func() { p.fault("clear --containers") })
	return p
}

func (p *busyboxes) docker(args ...string) string {
	p.t.Helper()
	return p.must(time.Minute, append([]string{"docker"}, args...)...)
}

func (p *busyboxes) start(name, network string, command ...string) {
	p.docker(append([]string{"run", "-d", "--pull=never", "--name", p.name + name, "--network", network, p.name, "/busybox"}, command...)...)
	p.t.Cleanup(func() { p.docker("rm", "--force", p.name+name) })
}

// command is `heartbeat fault ARGS`, where @a stands for the container a.
func (p *busyboxes) command(args string) []string {
	return append([]string{program, "fault"}, strings.Fields(strings.ReplaceAll(args, "@", p.name))...)
}

func (p *busyboxes) fault(args string) string {
	p.t.Helper()
	return p.must(2*time.Minute, p.command(args)...)
}

func (p *busyboxes) fails(args string, code int, want string) {
	p.t.Helper()
	if _, err := p.run(2*time.Minute, p.command(args)...); exitCode(err) != code || !strings.Contains(err.Error(), want) {
		p.t.Fatalf("%s: want exit code %d and %q: %v", args, code, want, err)
	}
}

// shell runs a script in a container, with the addresses of another one as its arguments.
func (p *busyboxes) shell(from, to, script string) string {
	return p.docker(append([]string{"exec", p.name + from, "/busybox", "sh", "-c", script, "sh"}, p.addresses[to]...)...)
}

// reaches checks that exactly the given clients work, at every address. Only a missing response is polled for.
func (p *busyboxes) reaches(from, to, clients string) {
	p.t.Helper()
	eventually(p.t, func() (err error) {
		out := p.shell(from, to, `for a; do
			case $a in *:*) host=[$a];; *) host=$a;; esac
			/busybox ping -c1 -W1 $a >/dev/null && echo ping &
			/busybox timeout 1 /busybox wget -Y off -qO/dev/null "http://$host/" && echo tcp &
			/busybox traceroute -n -m1 -q1 -w2 $a | /busybox grep -q ' ms' && echo udp &
		done; wait`)
		for _, client := range []string{"ping", "tcp", "udp"} {
			switch n, wanted := strings.Count(out, client), strings.Contains(clients, client); {
			case !wanted && n > 0:
				p.t.Fatalf("%s reaches %s by %s", from, to, client)
			case wanted && n < 3:
				err = fmt.Errorf("%s reaches only %d addresses of %s by %s", from, n, to, client)
			}
		}
		return err
	})
}

// helperPrefix begins the names of the helpers of the partition that the output announces.
func helperPrefix(output string) string {
	return "heartbeat-fault-" + strings.TrimSuffix(strings.Fields(output)[1], ":") + "-"
}

func (p *busyboxes) helpers(output string) []string {
	return strings.Fields(p.docker("ps", "-aq", "--filter", "name="+helperPrefix(output)))
}

func (p *busyboxes) partitionsDuringCommands() {
	t, address := p.t, p.addresses["b"][0]
	during := func(flags, script string) []string {
		return append(p.command("partition @a @b "+flags+" -- sh -c"), script)
	}
	ping := fmt.Sprintf("docker exec %sa /busybox ping -c1 -W1 %s >/dev/null", p.name, address)

	t.Log("a command runs during the cut, and has the output and the exit code")
	if out, err := p.run(time.Minute, during("", ping+" || { echo cut; exit 7; }")...); out != "cut\n" || exitCode(err) != 7 {
		t.Fatalf("the output is %q: %v", out, err)
	}
	p.must(time.Minute, "sh", "-c", ping)

	t.Log("its success does not count if the cut has not held")
	if _, err := p.run(time.Minute, during("", program+" fault clear --containers")...); exitCode(err) != 1 {
		t.Fatalf("after the partition was cleared: %v", err)
	}

	for signal, code := range map[syscall.Signal]int{syscall.SIGTERM: 130, syscall.SIGKILL: -1} {
		t.Log("the cut and the command end after", signal)
		process, out, wait := p.background(during("", "echo pid $$; exec sleep 1h")...)
		command := "/proc/" + strings.Fields(awaitMatch(t, out, `pid \d+\n`))[1] + "/exe"
		_ = process.Signal(signal)
		if err := wait(); exitCode(err) != code {
			t.Errorf("%v\n%s", err, out.String())
		}
		eventually(t, func() error {
			if _, err := os.Stat(command); err == nil || len(p.helpers(out.String())) > 0 {
				return errors.New("the command or a helper still runs")
			}
			return nil
		})
		p.must(time.Minute, "sh", "-c", ping)
	}

	t.Log("a flapping cut goes and comes back")
	cycle := fmt.Sprintf("until %[1]s; do :; done; while %[1]s; do :; done; ", ping)
	p.must(time.Minute, during("--flap 2s/1s", cycle+cycle)...)
}

func TestPartitionOfOtherContainers(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const all = "ping tcp udp"
	p := startBusyboxes(t)
	p.reaches("a", "b", all)

	t.Log("invalid requests change nothing")
	p.start("guest", "container:"+p.name+"a", "sleep", "1h")
	p.fails("partition @a @b,@nobody --for 5m", 2, "no Compose service or container")
	p.fails("partition @a --for 5m", 2, "is in no Compose project")
	p.fails("partition @a @guest --for 5m", 2, "in two groups")
	p.fails("partition @a @b --for 5m --image @", 2, "no fault was applied")
	wantIn(t, p.fault("list --containers"), "no faults")

	t.Log("one name is isolated within its project, and a container of `compose run` is reported")
	for _, c := range [][3]string{{"db", "db", "False"}, {"app", "app", "False"}, {"run", "app", "True"}} {
		const label = "--label=com.docker.compose."
		p.docker("run", "-d", "--pull=never", "--name", p.name+c[0], "--network", p.name+"-4", label+"project="+p.name,
			label+"service="+c[1], label+"oneoff="+c[2], p.name, "/busybox", "sleep", "1h")
		t.Cleanup(func() { p.docker("rm", "--force", p.name+c[0]) })
	}
	p.docker("run", "-d", "--pull=never", "--name", p.name+"edge", "--network", "host", "--label=com.docker.compose.project="+p.name,
		"--label=com.docker.compose.service=edge", "--label=com.docker.compose.oneoff=False",
		p.name, "/busybox", "sleep", "1h")
	t.Cleanup(func() { p.docker("rm", "--force", p.name+"edge") })
	_, said, detached := p.background(p.command("partition db --for 5m --detach")...)
	if err := detached(); err != nil {
		t.Fatal(err, said.String())
	}
	wantIn(t, said.String(), "db | app", "in the Compose project "+p.name, "edge is not cut off, because it uses the host's network")
	p.shell("app", "", "! /busybox ping -c1 -W1 "+p.name+"db")
	p.shell("run", "", "/busybox ping -c1 "+p.name+"db")
	wantIn(t, p.fault("list"), "misses edge", p.name+"run")
	// In a network namespace of its own, clear leaves the faults of this host alone.
	wantIn(t, p.must(time.Minute, append([]string{"unshare", "-rn"}, p.command("clear")...)...), "healed db | app")
	p.shell("app", "", "/busybox ping -c1 "+p.name+"db")

	t.Log("a cut, which c bridges, until Ctrl-C")
	process, out, wait := p.background(p.command("partition @a @b --for 5m")...)
	awaitMatch(t, out, "active until")
	p.reaches("a", "b", "")
	p.reaches("b", "a", "")
	p.reaches("c", "a", all)
	p.reaches("c", "b", all)
	wantIn(t, p.fault("list"), p.name+"a | "+p.name+"b", "active")
	_ = process.Signal(os.Interrupt)
	if err := wait(); err != nil || len(p.helpers(out.String())) > 0 {
		t.Fatalf("after Ctrl-C: %v, helpers %v\n%s", err, p.helpers(out.String()), out.String())
	}
	p.reaches("a", "b", all)

	p.partitionsDuringCommands()
	p.commandCleansUpAfterCtrlC()
	p.notesPublishedPorts()

	t.Log("one direction, rejection and delay")
	oneWay := p.fault("partition @a @b --one-way --only udp --for 5m --detach")
	p.reaches("a", "b", "ping tcp")
	p.reaches("b", "a", all)
	p.docker("kill", helperPrefix(oneWay)+"2") // clear must remove its rules as well
	p.fault("partition @a @c --reject --for 5m --detach")
	wantIn(t, p.shell("a", "c", `! /busybox timeout 30 /busybox wget -Y off -qO- http://$1/ 2>&1`), "Connection refused")
	p.fault("partition @b @c --delay 100ms --for 5m --detach")
	_, rtt, _ := strings.Cut(p.shell("b", "c", `/busybox ping -c1 $1`), "time=")
	if d, _ := time.ParseDuration(strings.Fields(rtt)[0] + "ms"); d < 200*time.Millisecond {
		t.Errorf("the round trip with 100 ms each way is %v", d)
	}
	p.fault("clear --containers")
	p.reaches("a", "b", all)
	p.reaches("a", "c", all)

	t.Log("the kernel ends the fault after the command and its helpers are killed")
	process, out, _ = p.background(p.command("partition @a @b --for 20s")...)
	awaitMatch(t, out, "active until")
	_ = process.Kill()
	p.docker(append([]string{"kill"}, p.helpers(out.String())...)...)
	p.reaches("a", "b", "")

	t.Log("meanwhile, a restart is reported")
	p.fault("partition @b @c --for 5m --detach")
	_, out, wait = p.background(p.command("partition @a @c --for 5m")...)
	awaitMatch(t, out, "active until")
	p.docker("restart", "-t", "0", p.name+"c")
	if err := wait(); exitCode(err) != 1 {
		t.Errorf("after a restart: %v", err)
	}
	wantIn(t, out.String(), "c restarted and lost its rules")
	p.fails("list --containers", 1, "c restarted and lost its rules")
	p.reaches("a", "b", all)

	t.Log("so is a container that inherits an address")
	network := strings.Fields(p.docker("inspect", "-f", "{{.HostConfig.NetworkMode}}", p.name+"c"))[0]
	p.docker("stop", "-t", "0", p.name+"c")
	p.fault("list --containers")
	p.start("heir", network, "sleep", "1h") // Docker assigns the lowest free address
	p.fails("list --containers", 1, "c has stopped, and the fault now hits")
}
