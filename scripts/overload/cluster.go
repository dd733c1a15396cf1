//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/scripts/internal/rig"
)

// cluster is one agent on each of some hosts.
type cluster struct {
	label     string
	group     *rig.Group
	agents    []*agent
	software  software
	began     usage // before the first start
	exited    usage // what the processes that have ended add to the mean
	unplugged *host // close reconnects it for the next run
}

type agent struct {
	*host

	pid     int
	log     *os.File
	unread  bytes.Buffer // an incomplete line of the log
	event   *regexp.Regexp
	view    map[string]bool // the members that it lists
	removed []string        // the members that it has removed, until they are judged
}

// startCluster starts agents that join through the first host. close must be called even after an error.
func startCluster(ctx context.Context, label string, sw software, hosts []*host) (*cluster, error) {
	group, err := rig.NewGroup(ctx, "heartbeat-overload")
	c := &cluster{label: label, group: group, software: sw}
	if err != nil {
		return c, err
	}
	before, err := sentByHost()
	if err != nil {
		return c, err
	}
	c.began.at = time.Now()
	for _, h := range hosts {
		c.began.packets += before[h.name].packets / float64(len(hosts))
		c.began.bytes += before[h.name].bytes / float64(len(hosts))
		if err := cmp.Or(c.start(h, hosts[0]), rig.Sleep(ctx, *gap)); err != nil {
			return c, err
		}
	}
	return c, nil
}

func (c *cluster) start(h, seed *host) error {
	command := c.software.command(h, seed)
	if *saveState || c.software.needsState {
		command = append(command, c.software.stateFlag, filepath.Join(c.group.Dir, h.name+".state"))
	}
	if err := h.Do(func() error { return c.group.Start(h.name, command...) }); err != nil {
		return err
	}
	log, err := os.Open(c.group.LogPath(h.name))
	if err != nil {
		return err
	}
	a := &agent{host: h, pid: c.group.PID(h.name), log: log, event: c.software.event, view: map[string]bool{}}
	c.agents = append(c.agents, a)
	return nil
}

func (c *cluster) close() {
	_ = c.signal(unix.SIGSTOP) // or the survivors would be busy with the first kills
	c.kill(func(*agent) bool { return true })
	if h := c.unplugged; h != nil {
		if err := ip(fmt.Sprintf("link set %s master zone%d", h.name, h.zone)); err != nil {
			fmt.Fprintln(os.Stderr, "overload: cannot reconnect a host:", err)
		}
	}
	if *logs != "" {
		if err := os.CopyFS(filepath.Join(*logs, c.label), os.DirFS(c.group.Dir)); err != nil {
			fmt.Fprintln(os.Stderr, "overload: cannot keep the logs:", err)
		}
	}
	c.group.Close()
}

func (c *cluster) signal(signal unix.Signal) (err error) {
	for _, a := range c.agents {
		err = errors.Join(err, unix.Kill(a.pid, signal))
	}
	return err
}

// kill kills the chosen agents and removes them from the cluster.
func (c *cluster) kill(chosen func(*agent) bool) {
	for _, a := range c.agents {
		if chosen(a) {
			c.group.Kill(a.name)
			_ = a.log.Close()
		}
	}
	c.agents = slices.DeleteFunc(c.agents, chosen)
}

// follow applies the new lines of the log to the view, and notes the members that they removed.
func (a *agent) follow() error {
	if _, err := a.unread.ReadFrom(a.log); err != nil {
		return err
	}
	complete := a.unread.Next(bytes.LastIndexByte(a.unread.Bytes(), '\n') + 1)
	for line := range bytes.Lines(complete) {
		switch found := a.event.FindSubmatch(line); {
		case found == nil:
		case len(found[1]) > 0:
			a.view[string(found[2])] = true
		default:
			delete(a.view, string(found[2]))
			a.removed = append(a.removed, string(found[2]))
		}
	}
	return nil
}

// awaitMembers waits until every agent lists that many members.
func (c *cluster) awaitMembers(ctx context.Context, count int) error {
	return c.group.Explain(rig.Await(ctx, 2*time.Minute, func() error {
		for _, a := range c.agents {
			if err := a.follow(); err != nil {
				return err
			}
			if len(a.view) != count {
				return fmt.Errorf("the cluster did not form: %s lists %d of %d members", a.name, len(a.view), count)
			}
		}
		return nil
	}))
}

// sent returns the mean traffic of an agent's host so far.
func (c *cluster) sent() (mean traffic, err error) {
	sent, err := sentByHost()
	for _, a := range c.agents {
		mean.packets += sent[a.name].packets / float64(len(c.agents))
		mean.bytes += sent[a.name].bytes / float64(len(c.agents))
	}
	return mean, err
}

// usage is the mean of what the agents have used up to a moment.
type usage struct {
	traffic

	at        time.Time
	cpu       time.Duration
	switches  float64 // context switches
	megabytes float64 // of anonymous memory
}

// usage fails if an agent has exited.
func (c *cluster) usage() (u usage, err error) {
	u = c.exited
	for _, a := range c.agents {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", a.pid))
		if err != nil {
			return u, err
		}
		var kilobytes float64
		_, memory, _ := strings.Cut(string(status), "RssAnon:")
		if _, err := fmt.Sscan(memory, &kilobytes); err != nil { // a zombie has no memory
			log := c.group.Log(a.name)
			return u, fmt.Errorf("%s: the agent %s has exited:\n%s", c.label, a.name, log[max(0, len(log)-2000):])
		}
		var cpu unix.Timespec
		clock := int32(^a.pid<<3 | 2) // as from clock_getcpuclockid(3); /proc counts only in steps of 10 ms
		if err := unix.ClockGettime(clock, &cpu); err != nil {
			return u, fmt.Errorf("read the CPU time of %s: %w", a.name, err)
		}
		switches, err := contextSwitches(a.pid)
		if err != nil {
			return u, fmt.Errorf("read the context switches of %s: %w", a.name, err)
		}
		u.switches += switches / float64(len(c.agents))
		u.cpu += time.Duration(cpu.Nano()) / time.Duration(len(c.agents))
		u.megabytes += kilobytes / 1024 / float64(len(c.agents))
	}
	u.traffic, err = c.sent()
	u.at = time.Now()
	return u, err
}

// contextSwitches adds up those of a process's threads. The status of the process has only its first thread's.
func contextSwitches(pid int) (total float64, err error) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return 0, err
	}
	for _, thread := range threads {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/status", pid, thread.Name()))
		if err != nil {
			continue // the thread has just exited
		}
		var voluntary, forced float64
		_, counts, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:")
		if _, err := fmt.Sscanf(counts, "%f\nnonvoluntary_ctxt_switches: %f", &voluntary, &forced); err != nil {
			return 0, err
		}
		total += voluntary + forced
	}
	return total, nil
}
