//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/simulator/inject/kernelfault"
)

// fault is one kind of fault. inject returns a description and, unless the fault ends by itself, a function that ends
// it. It must cope with any other fault being in effect on the same host.
type fault struct {
	name   string
	inject func(c *cluster, r *rand.Rand) (detail string, heal func())
}

func (f fault) String() string { return f.name }

var commonFaults = []fault{
	{"power-loss", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.killable())
		return h.name, powerOff(h)
	}},
	{"power-loss-all", func(c *cluster, _ *rand.Rand) (string, func()) {
		return fmt.Sprint(c.killable()), powerOff(c.killable()...)
	}},
	{"kill-all", func(c *cluster, _ *rand.Rand) (string, func()) {
		boot := kill(c.killable()...)
		boot()
		return fmt.Sprint(c.killable()), nil
	}},
	{"shutdown-all", func(c *cluster, r *rand.Rand) (string, func()) {
		hosts := shuffled(r, c.killable())
		powerOn := make([]func(), len(hosts))
		last := len(hosts) - 1
		for i, h := range hosts { // in turn, so that nobody is left to take over what the earlier ones drop
			powerOn[i] = h.shutDown()
		}
		all(powerOn[:last])()
		listedAs := func(state string) bool {
			names, _ := hosts[0].run(hosts[0].program, "members", "--state", state, "-o", "names")
			return slices.Contains(strings.Split(names, "\n"), hosts[last].name)
		}
		// Unless the others heard it leave, the last host may have stayed. They then wait for the operator's word.
		poll(time.Minute, func() bool { return listedAs("failed") || listedAs("left") })
		if !listedAs("left") {
			c.operate(hosts[0], "force-leave", hosts[last].name)
		}
		return hosts[last].name + " stays down until healing", powerOn[last]
	}},
	{"kill-agent", terminateAgent(syscall.SIGKILL)},
	{"restart-agent", terminateAgent(syscall.SIGTERM)},
	{"pause-agent", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		return h.name, h.pause(agentUnit)
	}},
	{"pause-process", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		ours := slices.DeleteFunc(h.Processes(), func(pid int) bool { return !commandStarts(h.program + " ")(pid) })
		if len(ours) == 0 {
			return h.name + " has none", nil
		}
		chosen := oneOf(r, ours...)
		return fmt.Sprintf("%s: %.140s", h, commandLine(chosen)), h.trouble(h.pauseProcesses(func(pid int) bool { return pid == chosen }))
	}},
	{"freeze", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		return h.name, h.freeze()
	}},

	{"unplug", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		return h.name, h.unplug()
	}},
	{"isolate", func(c *cluster, r *rand.Rand) (string, func()) {
		h := []*host{c.target(r, c.hosts)}
		return h[0].name, all([]func(){impair(h, c.hosts, cut), impair(c.hosts, h, cut)})
	}},
	{"partition", func(c *cluster, r *rand.Rand) (string, func()) {
		hosts, n := shuffled(r, c.hosts), 1+r.IntN(len(c.hosts)/2)
		i := slices.Index(hosts, c.target(r, hosts))
		hosts[0], hosts[i] = hosts[i], hosts[0]
		a, b := hosts[:n], hosts[n+oneOf(r, 0, 0, 1):] // sometimes one host reaches both sides
		return fmt.Sprint(a, " from ", b), all([]func(){impair(a, b, cut), impair(b, a, cut)})
	}},
	{"drop-inbound", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		return h.name, impair(c.hosts, []*host{h}, cut)
	}},
	{"drop-outbound", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		return h.name, impair([]*host{h}, c.hosts, cut)
	}},
	{"one-way-links", func(c *cluster, r *rand.Rand) (string, func()) {
		var links []string
		var heals []func()
		for range c.hosts {
			pair := shuffled(r, c.hosts)
			links = append(links, pair[0].name+">"+pair[1].name)
			heals = append(heals, impair(pair[:1], pair[1:2], cut))
		}
		return fmt.Sprint(links), all(heals)
	}},
	{"loss", func(c *cluster, r *rand.Rand) (string, func()) {
		percent := oneOf(r, 5.0, 20, 40)
		if h := []*host{c.target(r, c.hosts)}; r.IntN(3) > 0 {
			effect := kernelfault.Effect{Loss: percent / 100}
			return fmt.Sprint(percent, "% at ", h[0]), all([]func(){impair(h, c.hosts, effect), impair(c.hosts, h, effect)})
		}
		return fmt.Sprint(percent, "%"), impair(c.hosts, c.hosts, kernelfault.Effect{Loss: percent / 100})
	}},
	{"delay", func(c *cluster, r *rand.Rand) (string, func()) {
		h, d := c.target(r, c.hosts), oneOf[time.Duration](r, 100, 500, 1500)*time.Millisecond
		return fmt.Sprint(h, " by ", d), impair(c.hosts, []*host{h}, kernelfault.Effect{Delay: d, Jitter: d / 2})
	}},

	// The queue fills gradually. A sudden delay would look like a crash at first, which is easier to handle.
	{"congest", func(c *cluster, r *rand.Rand) (string, func()) {
		h, full := c.target(r, c.hosts), time.Second
		if h.name == c.voters.raftLeader {
			full = 400 * time.Millisecond
		}
		const step = 50 * time.Millisecond
		var heals []func()
		for delay := step; delay <= full; delay += step { // the delays add up
			heals = append(heals, impair([]*host{h}, c.hosts, kernelfault.Effect{Delay: step}))
			time.Sleep(2 * step)
		}
		return fmt.Sprint(h, " by ", full), all(heals)
	}},
	{"full-disk", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.hosts)
		must(h.disk.fill())
		return h.name, h.trouble(func() { must(h.disk.free()) })
	}},
	// Overwriting a file succeeds on a full ext4, so full-disk alone would not reach every error path.
	{"sync-error", func(c *cluster, r *rand.Rand) (string, func()) {
		h, errno := c.target(r, c.hosts), oneOf(r, syscall.ENOSPC, syscall.EIO)
		h.syncs.errno.Store(int32(errno))
		return fmt.Sprint(h, ": ", errno), h.trouble(func() { h.syncs.errno.Store(0) })
	}},
	{"slow-disk", func(c *cluster, r *rand.Rand) (string, func()) {
		h, d := c.target(r, c.hosts), oneOf[time.Duration](r, 200, 700, 3000)*time.Millisecond
		if c.victim != nil { // too slow for the shortest lease
			d = max(d, 700*time.Millisecond)
		}
		h.syncs.delay.Store(int64(d))
		return fmt.Sprint(h, " by ", d), h.trouble(func() { h.syncs.delay.Store(0) })
	}},
	{"wipe-disk", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.killable())
		powerOn := powerOff(h)
		must(h.disk.format())
		powerOn()
		c.voters.needOperator = c.voters.needOperator || slices.Contains(c.voters.names, h.name)
		return h.name, nil
	}},
	// The backup is from the host's first power loss since its last restore.
	{"restore-disk", func(c *cluster, r *rand.Rand) (string, func()) {
		h := c.target(r, c.killable())
		if h.disk.backup == nil {
			powerOff(h)()
			time.Sleep(3 * *lease)
		}
		powerOn := powerOff(h)
		return h.name, func() {
			must(h.disk.restore())
			powerOn()
			c.voters.needOperator = c.voters.needOperator || slices.Contains(c.voters.names, h.name)
		}
	}},
}

// loseHost ends with the remaining hosts as the whole cluster. The operator replaces the host if it was a voter.
var loseHost = fault{"lose-host", func(c *cluster, r *rand.Rand) (string, func()) {
	h := c.target(r, c.killable())
	powerOff(h)
	return h.name, func() {
		record(event{Kind: kindGone, Host: h.name})
		h.gone.Store(true)
		c.hosts = slices.DeleteFunc(slices.Clone(c.hosts), func(other *host) bool { return other == h })
		if slices.Contains(c.voters.names, h.name) {
			c.voters.choose(shuffled(r, c.hosts)[:3])
			c.voters.needOperator = true
		}
	}
}}

func terminateAgent(sig syscall.Signal) func(*cluster, *rand.Rand) (string, func()) {
	return func(c *cluster, r *rand.Rand) (string, func()) {
		staysDown, h := oneOf(r, true, false), c.target(r, c.killable())
		if staysDown || c.victim != nil {
			return h.name + ", down until healing", h.stop(agentUnit, sig)
		}
		h.signal(agentUnit, sig)
		return h.name, nil
	}
}

var cut = kernelfault.Effect{Cut: true}

// impair applies an effect to the packets from some hosts to others.
func impair(from, to []*host, effect kernelfault.Effect) (heal func()) {
	var heals []func()
	for _, receiver := range to {
		f := kernelfault.Fault{ID: fmt.Sprint(rand.Uint64()), Effect: effect, TTL: kernelfault.MaxTTL}
		for _, sender := range from {
			if sender != receiver {
				f.Peers = append(f.Peers, sender.addr)
				receiver.impairedFrom[sender]++
				heals = append(heals, func() { receiver.impairedFrom[sender]-- })
			}
		}
		if len(f.Peers) == 0 {
			continue
		}
		must(receiver.packets.Change([]kernelfault.Fault{f}, nil))
		heals = append(heals, func() { must(receiver.packets.Change(nil, []string{f.ID})) })
	}
	return all(heals)
}
