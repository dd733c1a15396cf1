//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"heartbeat/scripts/internal/rig"
)

// fault is what happens to the machine that has the address.
type fault struct {
	name  string
	short bool // it ends soon after another machine has the address
	begin func(s *site, m *machine) error
	end   func(s *site, m *machine) error
}

var faults = []fault{
	{"is killed, all its processes", true, func(_ *site, m *machine) error { return m.kill(0) }, func(s *site, m *machine) error { return errors.Join(m.serve(), s.software.start(m)) }},
	{"is stopped, all its processes", false, func(_ *site, m *machine) error { return m.signal(syscall.SIGSTOP) }, func(_ *site, m *machine) error { return m.signal(syscall.SIGCONT) }},
	{"has its cable pulled", false, func(_ *site, m *machine) error { return m.cable("down") }, func(_ *site, m *machine) error { return m.cable("up") }},
	{"does not hear the other machines", false, func(s *site, m *machine) error { return s.lose(m, true, false) }, (*site).mend},
	{"is not heard by the other machines", false, func(s *site, m *machine) error { return s.lose(m, false, true) }, (*site).mend},
	{"neither hears them nor is heard", false, func(s *site, m *machine) error { return s.lose(m, true, true) }, (*site).mend},
	{"is killed, but for its server", true, func(_ *site, m *machine) error { return m.kill(m.server.Process.Pid) }, func(s *site, m *machine) error { return s.software.start(m) }},
}

// lose loses all packets between a machine and the others, ARP too, to it, from it, or both. The client reaches all of them.
func (s *site) lose(m *machine, to, from bool) error {
	rules := ""
	for _, other := range s.machines {
		if other != m && to {
			rules += fmt.Sprintf("iifname %q oifname %q drop\n", other.port, m.port)
		}
		if other != m && from {
			rules += fmt.Sprintf("iifname %q oifname %q drop\n", m.port, other.port)
		}
	}
	return s.filter(rules)
}

// filter applies nftables rules to the bridge until mend.
func (s *site) filter(rules string) error {
	return run(fmt.Sprintf("table bridge cut%d {\nchain forward {\ntype filter hook forward priority 0\n%s}\n}\n", s.number, rules), "nft", "-f", "-")
}

func (s *site) mend(*machine) error {
	return run("", "nft", "delete", "table", "bridge", fmt.Sprint("cut", s.number))
}

func (m *machine) cable(state string) error { return run("", "ip", "link", "set", m.port, state) }

// powerOff silences a machine at once, and loses its processes and the addresses that they had added.
func (s *site) powerOff(m *machine) error {
	return errors.Join(m.cable("down"), m.kill(0), m.run("ip", "address", "flush", "dev", "eth0", "to", floating))
}

func (s *site) powerOn(m *machine) error { return errors.Join(m.cable("up"), s.boot(m)) }

// result is what came of a fault.
type result struct {
	taken   bool          // another machine had the address before the end of the fault
	silence time.Duration // the client's longest time without an answer
	two     bool          // two machines had the address at the same time
	lasted  time.Duration // from the first to the last moment of that
}

// after is how long the network is watched after a takeover, and after the end of a fault.
const after = 5 * time.Second

// suffer has a fault at the holder, and waits until all is well again.
func (s *site) suffer(ctx context.Context, f fault) (r result, err error) {
	defer func() { r.two, r.lasted = s.watch.both() }()
	former := s.holder
	s.watch.begin(former.name)
	s.watch.says(former.name + " " + f.name)
	began := time.Now()
	if err := f.begin(s, former); err != nil {
		return r, err
	}
	last := began.Add(*lease * 5 / 2)
	for !r.taken && time.Now().Before(last) {
		if err := rig.Sleep(ctx, every); err != nil {
			return r, err
		}
		holder, _ := s.watch.now()
		r.taken = holder != former.name
	}
	end := time.Now().Add(after)
	if !f.short && end.Before(last) {
		end = last
	}
	if err := rig.Sleep(ctx, time.Until(end)); err != nil {
		return r, err
	}
	s.watch.says(former.name + " is well again")
	if err := errors.Join(f.end(s, former), rig.Sleep(ctx, after)); err != nil {
		return r, err
	}
	_, r.silence = s.watch.now()
	return r, s.settle(ctx)
}

func printTable(to io.Writer, results map[string][]result) {
	table := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "the machine with the address\ttimes\tanother took it\ttwo had it\tfor at most\tnobody answered for: median\tp99\tmax")
	var all []result
	for _, f := range faults {
		printRow(table, f.name, results[f.name])
		all = append(all, results[f.name]...)
	}
	printRow(table, "all", all)
	_ = table.Flush()
}

func printRow(to io.Writer, name string, results []result) {
	if len(results) == 0 {
		return
	}
	var taken, two int
	var lasted time.Duration
	var silences []time.Duration
	for _, r := range results {
		if r.taken {
			taken++
		}
		if r.two {
			two++
		}
		lasted = max(lasted, r.lasted)
		silences = append(silences, r.silence)
	}
	slices.Sort(silences)
	share := func(percent int) float64 { return silences[(len(silences)*percent+99)/100-1].Seconds() }
	fmt.Fprintf(to, "%s\t%d\t%d\t%d\t%.1f s\t%.1f s\t%.1f s\t%.1f s\n", name, len(results), taken, two, lasted.Seconds(), share(50), share(99), share(100))
}
