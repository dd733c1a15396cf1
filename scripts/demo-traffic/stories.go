//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/scripts/internal/rig"
)

// serversGo kills one machine, and ends the server of another in order.
func serversGo(ctx context.Context) error {
	s, load, err := open(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	defer load.end()
	load.phase("nothing happens", s.servers(1, 2, 3, 4, 5)...)
	if err := rig.Sleep(ctx, 2*time.Second); err != nil {
		return err
	}
	load.phase("machine 2 dies: its server and its agent are killed", s.servers(1, 3, 4, 5)...)
	s.killMachine(2)
	if err := rig.Sleep(ctx, 8*time.Second); err != nil {
		return err
	}
	load.phase("server 3 is drained, and ended", s.servers(1, 4, 5)...)
	if err := s.heartbeat("drain", "web", "--wait", "--address", s.addr(3)+":7980"); err != nil {
		return err
	}
	_ = s.Stop("server 3") // it has no handler for the signal
	if err := s.Stop("agent 3"); err != nil {
		return err
	}
	if err := rig.Sleep(ctx, 3*time.Second); err != nil {
		return err
	}
	return load.report()
}

// agentInTrouble kills the agent beside the balancer, starts it again, and cuts it off from the others, though requests still reach their servers. Each time a server dies
// meanwhile.
func agentInTrouble(ctx context.Context) error {
	if err := apart(); err != nil {
		return err
	}
	s, load, err := open(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	defer load.end()
	for _, step := range []struct {
		name    string
		serving []int // all the time
		do      func() error
		last    time.Duration // at least
		says    string        // the agent beside the balancer, in the end: its condition, and who serves; empty while it is away
	}{
		{"the agent beside the balancer is killed", []int{1, 2, 3, 4, 5}, func() error { s.Kill("agent 1"); return nil }, 3 * time.Second, ""},
		{"machine 5 dies", []int{1, 2, 3, 4}, func() error { s.killMachine(5); return nil }, 7 * time.Second, ""},
		{"the agent and machine 5 are started again", []int{1, 2, 3, 4}, func() error { return s.run(1, 5) }, 6 * time.Second, "connected 1 2 3 4 5"},
		{"the agent is cut off", []int{1, 2, 3, 4, 5}, s.cut, *cutOff, "isolated 1 2 3 4 5"},
		{"machine 4 dies", []int{1, 2, 3, 5}, func() error { s.killMachine(4); return nil }, *cutOff, "isolated 1 2 3 5"},
		{"the agent is with the others again, and machine 4", []int{1, 2, 3, 5}, func() error { return errors.Join(s.mend(), s.run(4)) }, 6 * time.Second, "connected 1 2 3 4 5"},
	} {
		load.phase(step.name, s.servers(step.serving...)...)
		if err := errors.Join(step.do(), rig.Sleep(ctx, step.last)); err != nil {
			return err
		}
		if step.says == "" {
			continue
		}
		if err := s.await("the agent beside the balancer says "+step.says, func() bool { return s.agentSays() == step.says }); err != nil {
			return err
		}
	}
	return load.report()
}

// agentSays asks the agent beside the balancer for its condition and for the machines that serve; it is empty when there is no answer.
func (s *stage) agentSays() string {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.addr(1)+":8600")
	}}
	about, err1 := resolver.LookupTXT(s.ctx, "web.service.heartbeat.")
	addrs, err2 := resolver.LookupHost(s.ctx, "web.service.heartbeat.")
	if err1 != nil || err2 != nil {
		return ""
	}
	var words []string
	for _, fact := range about {
		if condition, ok := strings.CutPrefix(fact, "condition="); ok {
			words = append(words, condition)
		}
	}
	slices.Sort(addrs)
	for _, addr := range addrs {
		words = append(words, strings.TrimPrefix(addr, *network))
	}
	return strings.Join(words, " ")
}

// open raises the curtain: five machines, a balancer that sends requests to each, and somebody who makes them.
func open(ctx context.Context) (*stage, *load, error) {
	s, err := newStage(ctx)
	if err != nil {
		return nil, nil, err
	}
	err = firstError(
		func() error { return s.run(1, 2, 3, 4, 5) },
		s.balance,
		func() error { return s.await("5 servers behind the balancer", s.allServe) },
	)
	if err != nil {
		s.Close()
		return nil, nil, err
	}
	return s, begin(ctx, "http://"+s.addr(9)+":8081/"), nil
}

func firstError(steps ...func() error) error {
	for _, do := range steps {
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// isApart stands in the environment of a process that has a network of its own.
const isApart = "DEMO_TRAFFIC_APART=yes"

// apart lets this program go on in a network namespace of its own, so that what it cuts is nobody else's.
func apart() error {
	if slices.Contains(os.Environ(), isApart) {
		return exec.Command("ip", "link", "set", "lo", "up").Run()
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return fmt.Errorf("cannot make a network namespace: %w", err)
	}
	args := []string{"unshare", "--net"}
	if os.Getuid() != 0 {
		args = append(args, "--user", "--map-root-user")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(unshare, append(append(args, self), os.Args[1:]...), append(os.Environ(), isApart))
}

// cut loses all packets of gossip between the agent beside the balancer and the others. Streams do not say whose they are, so those of the others are lost, too.
func (s *stage) cut() error {
	return s.nft(strings.ReplaceAll(`
		table inet cut {
			chain input {
				type filter hook input priority 0
				ip saddr AGENT udp dport 7946 drop
				ip daddr AGENT udp dport 7946 drop
				tcp dport 7946 drop
			}
		}`, "AGENT", s.addr(1)))
}

func (s *stage) mend() error { return s.nft("delete table inet cut") }

func (s *stage) nft(rules string) error {
	cmd := exec.CommandContext(s.ctx, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft: %w\n%s", err, out)
	}
	return nil
}
