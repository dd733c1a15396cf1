//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/live/netns"
)

// cluster is the system under test.
type cluster struct {
	hosts     []*host
	workloads []*workload
	voters    voters
	history   *historyReader
	out       string // the report's directory
	log       io.Writer
	began     time.Duration
	victim    *host         // of the current round, if it is aimed
	nextCheck time.Duration // of the invariants
}

const agentUnit = "agent"

// newCluster starts the agents as docs/start/install.md says: with one key, three seeds and a data directory.
func newCluster(workloads []*workload) *cluster {
	var err error
	*program, err = filepath.Abs(*program)
	must(err)
	c := &cluster{workloads: workloads, began: now()}
	c.openReport()
	go recordStarvation()
	binary, err := os.ReadFile(*program)
	must(err)
	must(os.WriteFile(sharedProgram, binary, 0o755))
	lan, err := netns.NewLAN(*hostCount)
	must(err)
	if *useIPv6 {
		must(lan.UseIPv6())
	}
	for i := range *hostCount {
		c.hosts = append(c.hosts, newHost(lan, i, c.out))
		record(event{Kind: kindHost, Host: c.hosts[i].name})
	}
	for _, w := range workloads {
		if w.configure != nil {
			w.configure(c)
		}
	}
	key, err := gossip.GenerateKey(256)
	must(err)
	for _, h := range c.hosts {
		_, err = gossip.CreateKeyring(h.keyring(), key)
		must(err)
		args := []string{h.program, "agent", "--name", h.name, "--api", h.api.Address(),
			"--keyring", h.keyring(), "--data-dir", filepath.Join(h.disk.dir, "heartbeat"), "--set", "leave.rejoin=true"}
		if !*useIPv6 {
			args = append(args, "--bind", h.addr.String())
		}
		for _, seed := range c.hosts[:3] {
			args = append(args, "--join", seed.addr.String())
		}
		for _, setting := range slices.Concat(h.settings, strings.Fields(*settings)) {
			args = append(args, "--set", setting)
		}
		h.install(agentUnit, time.Second, args...)
	}
	for _, h := range c.hosts {
		if !poll(time.Minute, func() bool { err = c.joined(h); return err == nil }) {
			must(fmt.Errorf("%s did not join the cluster: %w; see its log in %s", h, err, c.out))
		}
	}
	return c
}

func (c *cluster) openReport() {
	must(os.MkdirAll(*reports, 0o755))
	var err error
	c.out, err = os.MkdirTemp(*reports, fmt.Sprintf("seed-%d-", *seed))
	must(err)
	must(os.Chmod(c.out, 0o755))
	live, err := os.Open(historyFile().Name())
	must(err)
	c.history = &historyReader{live: live, report: appendTo(c.out, "history.jsonl")}
	c.log = io.MultiWriter(os.Stdout, appendTo(c.out, "run.txt"))
	c.say("started at %s; logs are in %s", time.Now().Format("15:04:05.000"), c.out)
}

func appendTo(dir, name string) *os.File {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	return f
}

// joined checks that a host knows all members and that clients reach it.
func (c *cluster) joined(h *host) error {
	view, err := h.api.Members(context.Background(), httpapi.Filter{})
	if err != nil {
		return err
	}
	if view.Total < len(c.hosts) {
		return fmt.Errorf("it knows %d members", view.Total)
	}
	conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(h.addr, gossip.DefaultPort).String(), time.Second)
	if err != nil {
		return err
	}
	return conn.Close()
}

func (c *cluster) say(format string, args ...any) {
	fmt.Fprintf(c.log, "[%6.1f] %s\n", (now() - c.began).Seconds(), fmt.Sprintf(format, args...))
}

// operate runs, prints and records an operator's heartbeat command, and reports whether it exited 0.
func (c *cluster) operate(h *host, args ...string) bool {
	output, code := h.run(append([]string{h.program}, args...)...)
	command := "heartbeat " + strings.Join(args, " ")
	record(event{Kind: kindOperator, Host: h.name, Key: command, Value: uint64(code), Text: output})
	c.say("  operator@%s$ %s: exit %d: %s", h, command, code, output)
	return code == 0
}

// moveLead moves a lead to a host, and waits until its clients see it there. The next fault does not depend on that, so
// it gives up without complaint.
func (c *cluster) moveLead(lead string, to *host, holder func(history) string) {
	there := func() bool { return holder(c.history.read()) == to.name }
	for try := 0; try < 3 && !there(); try++ {
		to.run(to.program, "lead", "move", "--timeout", "5s", "--to", to.name, lead)
		poll(2*time.Second, there)
	}
}

// dumpState prints what each agent says, for whoever debugs a failed run.
func (c *cluster) dumpState() {
	for _, h := range c.hosts {
		for _, command := range []string{"members", "leads"} {
			output, _ := h.runFor(5*time.Second, h.program, command)
			c.say("%s$ heartbeat %s\n%s", h, command, output)
		}
	}
}

// target picks one of the candidates, and prefers hosts that have a role.
func (c *cluster) target(r *rand.Rand, candidates []*host) *host {
	if slices.Contains(candidates, c.victim) {
		return c.victim
	}
	names := []string{oneOf(r, candidates...).name}
	if c.voters.names != nil {
		names = append(names, c.voters.raftLeader, oneOf(r, c.voters.names...))
	}
	for _, w := range c.workloads {
		if w.targets != nil {
			names = append(names, w.targets(c.history.read())...)
		}
	}
	return named(r, candidates, oneOf(r, names...))
}

// named returns the candidate of that name, or else a random one.
func named(r *rand.Rand, candidates []*host, name string) *host {
	if i := slices.IndexFunc(candidates, func(h *host) bool { return h.name == name }); i >= 0 {
		return candidates[i]
	}
	return oneOf(r, candidates...)
}

// killable returns the hosts whose agents a fault may terminate.
func (c *cluster) killable() []*host {
	return slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return h.spared })
}
