//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netns"

	"heartbeat/scripts/internal/rig"
)

// floating is the address that moves.
const floating = "10.77.0.100"

// setup is what runs in a site.
type setup struct {
	name       string
	keepalived bool
	lease      time.Duration
	command    bool // every machine has the address, and the server is what runs under the lead
	second     bool // the agents use a second interface
}

// site is a network with three machines and those who ask for the floating address.
type site struct {
	number   int
	setup    setup
	machines []*machine
	software software
	watch    *watch
	holder   *machine // when nothing is the matter
}

// machine is a network namespace and what runs in it.
type machine struct {
	*rig.Host

	name, namespace, address string
	port                     string // its end of the cable at the bridge
	gossip                   string // the address of its agent
	dir                      string
	server                   *exec.Cmd
}

func newSite(ctx context.Context, number int, dir string, setup setup) (*site, error) {
	s := &site{number: number, setup: setup}
	bridge := fmt.Sprint("bridge", number)
	if err := run("", "ip", "link", "add", bridge, "up", "type", "bridge", "mcast_snooping", "0"); err != nil {
		return nil, err
	}
	for i, name := range []string{"n1", "n2", "n3", "client", "witness"} {
		m := &machine{name: name, namespace: fmt.Sprint(name, "-", number), address: fmt.Sprint("10.77.0.", i+1), port: fmt.Sprint(name, "-", number), dir: filepath.Join(dir, name)}
		if err := errors.Join(os.MkdirAll(m.dir, 0o700), m.plug(bridge)); err != nil {
			return nil, err
		}
		m.gossip = m.address
		s.machines = append(s.machines, m)
	}
	client, witness := s.machines[3], s.machines[4]
	s.machines = s.machines[:3]
	// The witness asks everybody at once: who has the address answers, whomever the neighbours hold for its owner.
	askAll := []string{"ip", "neigh", "add", floating, "lladdr", "ff:ff:ff:ff:ff:ff", "nud", "permanent", "dev", "eth0"}
	err := witness.run(askAll...)
	if setup.command {
		err = errors.Join(err, client.run(askAll...))
	}
	if setup.second {
		err = errors.Join(err, s.plugSecond())
	}
	s.software = keepalived{}
	if !setup.keepalived {
		s.software = newHeartbeat(setup, s.machines)
	}
	for _, m := range s.machines {
		if setup.command {
			err = errors.Join(err, m.run("ip", "address", "add", floating, "dev", "lo"))
		}
		if err := errors.Join(err, s.boot(m)); err != nil {
			return nil, err
		}
	}
	if err := s.software.found(ctx); err != nil {
		return nil, err
	}
	if s.watch, err = newWatch(ctx, filepath.Join(dir, "answers"), client, witness, s.software.leads); err != nil {
		return nil, err
	}
	return s, s.settle(ctx)
}

func (s *site) boot(m *machine) error {
	if s.setup.command {
		return s.software.start(m)
	}
	return errors.Join(m.serve(), s.software.start(m))
}

// plugSecond connects the machines through a second bridge, for their agents.
func (s *site) plugSecond() error {
	bridge := fmt.Sprint("second", s.number)
	err := ip("link add " + bridge + " up type bridge")
	for i, m := range s.machines {
		m.gossip = fmt.Sprint("10.78.0.", i+1)
		err = errors.Join(err, m.connect(bridge, m.port+"b", "eth1", m.gossip))
	}
	return err
}

// starts counts how often `lead run` has started its command on all machines.
func (s *site) starts() (n int) {
	for _, m := range s.machines {
		log, _ := os.ReadFile(filepath.Join(m.dir, "lead"))
		n += strings.Count(string(log), "starting /")
	}
	return n
}

// settle waits until one machine alone has the address and the others would take it.
func (s *site) settle(ctx context.Context) error {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); {
		s.watch.begin("")
		if err := rig.Sleep(ctx, 3*time.Second); err != nil {
			return err
		}
		name := s.watch.only()
		if i := slices.IndexFunc(s.machines, func(m *machine) bool { return m.name == name }); i >= 0 && s.software.ready() {
			s.holder = s.machines[i]
			return nil
		}
	}
	return errors.New("for two minutes it was never so that one machine had the address and the others would have taken it")
}

// plug makes the namespace, and its cable to the bridge.
func (m *machine) plug(bridge string) error {
	if err := ip("netns add "+m.namespace, "-n "+m.namespace+" link set lo up"); err != nil {
		return err
	}
	namespace, err := netns.GetFromName(m.namespace)
	if err != nil {
		return err
	}
	defer namespace.Close()
	if m.Host, err = rig.NewHost(int(namespace)); err != nil {
		return err
	}
	if err := m.connect(bridge, m.port, "eth0", m.address); err != nil {
		return err
	}
	// A machine that forwards would send on what is for the next holder, and hide that the client still asks the former
	// one.
	return m.run("sysctl", "-q", "-w", "net.ipv4.ip_forward=0")
}

func (m *machine) connect(bridge, port, device, address string) error {
	return ip("link add "+port+" type veth peer name "+device+" netns "+m.namespace,
		"link set "+port+" master "+bridge+" up",
		"-n "+m.namespace+" address add "+address+"/24 dev "+device,
		"-n "+m.namespace+" link set "+device+" up")
}

func ip(commands ...string) error {
	for _, command := range commands {
		if err := run("", "ip", strings.Fields(command)...); err != nil {
			return err
		}
	}
	return nil
}

func run(input, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}

func (m *machine) run(args ...string) error {
	return run("", "ip", append([]string{"netns", "exec", m.namespace}, args...)...)
}

// start runs a program on the machine until it ends or is killed. Its output is kept beside that of earlier ones.
func (m *machine) start(log string, args ...string) (*exec.Cmd, error) {
	file, err := os.OpenFile(filepath.Join(m.dir, log), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = file, file
	if err := m.Start(cmd); err != nil {
		return nil, fmt.Errorf("cannot start %v: %w", cmd, err)
	}
	go func() { _ = cmd.Wait() }()
	return cmd, nil
}

func (m *machine) serve() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	m.server, err = m.start("server", self, "-serve", m.name)
	return err
}

// kill ends all processes of the machine but one, which is 0 for none.
func (m *machine) kill(but int) error {
	return m.Kill(func(pid int) bool { return pid != but })
}

func (m *machine) signal(signal syscall.Signal) error {
	m.Signal(signal, nil)
	return nil
}
