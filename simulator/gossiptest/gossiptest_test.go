package gossiptest_test

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/gossiptest"
)

// startPair is code that takes no transport: it binds dynamic ports on the loopback address.
func startPair(t *testing.T) (a, b *memberlist.Memberlist) {
	start := func(name string) *memberlist.Memberlist {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, "127.0.0.1", 0, io.Discard
		m, err := memberlist.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Shutdown() })
		return m
	}
	a, b = start("a"), start("b")
	if _, err := b.Join([]string{a.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	return a, b
}

func TestIntercept(t *testing.T) {
	for _, plain := range []bool{true, false} {
		gossiptest.Run(t, 1, func(t *testing.T, n *gossiptest.Network) {
			n.Intercept(plain)
			a, b := startPair(t)
			n.Partition(n.Host(b.LocalNode().Address()))
			time.Sleep(2 * time.Minute)
			if a.NumMembers() != 1 {
				t.Fatal("the partition had no effect")
			}
			n.Heal()
			if _, healed := n.Await(time.Minute, func() bool { return a.NumMembers() == 2 }); healed == plain {
				t.Errorf("plain=%v: healed=%v", plain, healed)
			}
		})
	}
}

func TestFaults(t *testing.T) {
	t.Parallel()
	type network = *gossiptest.Network
	type host = *gossiptest.Host
	for _, tc := range []struct {
		name   string
		fault  func(network, host)
		dial   string // the error, if any
		packet bool   // whether one that is sent during the fault arrives after Resume
	}{
		{"none", func(network, host) {}, "", true},
		{"kill", func(_ network, h host) { h.Kill() }, "refused", false},
		{"power off", func(_ network, h host) { h.PowerOff() }, "timeout", false},
		{"pause", func(_ network, h host) { h.Pause() }, "", true},
		{"freeze", func(_ network, h host) { h.Freeze() }, "timeout", false},
		{"partition", func(n network, h host) { n.Partition(h) }, "timeout", false},
		{"loss", func(n network, _ host) { n.SetLoss(1) }, "timeout", false},
		{"delay", func(n network, _ host) { n.SetDelay(2 * time.Second) }, "timeout", true},
	} {
		gossiptest.Run(t, 1, func(t *testing.T, n network) {
			h := n.Host("10.0.0.2:7946")
			from, to := n.Host("10.0.0.1:7946").Transport(), h.Transport()
			tc.fault(n, h)
			if _, err := from.WriteTo([]byte("x"), h.Addr()); err != nil {
				t.Fatal(err)
			}
			if _, err := from.DialTimeout(h.Addr(), time.Second); (err == nil) != (tc.dial == "") || err != nil && !strings.Contains(err.Error(), tc.dial) {
				t.Errorf("%s: the dial returned %v, want %q", tc.name, err, tc.dial)
			}
			if tc.name == "pause" && len(to.PacketCh()) > 0 {
				t.Error("a paused process got a packet")
			}
			h.Resume()
			if _, got := n.Await(5*time.Second, func() bool { return len(to.PacketCh()) > 0 }); got != tc.packet {
				t.Errorf("%s: the packet arrived: %v", tc.name, got)
			}
		})
	}
}

func TestFailuresAreShort(t *testing.T) {
	const variable = "GOSSIPTEST_FAILURE"
	if failure := os.Getenv(variable); failure != "" {
		gossiptest.Run(t, 42, func(t *testing.T, n *gossiptest.Network) {
			if failure == "deadlock" {
				select {}
			}
			go func() { // never stopped
				for range time.Tick(time.Second) {
				}
			}()
			t.Fatal(failure)
		})
		return
	}
	for _, failure := range []string{"deadlock", "an assertion"} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestFailuresAreShort$")
		cmd.Env = append(os.Environ(), variable+"="+failure)
		b, err := cmd.CombinedOutput()
		if out := string(b); err == nil || !strings.Contains(out, failure) || !strings.Contains(out, "seed 42") || len(out) > 500 {
			t.Errorf("%s: got %v and\n%s", failure, err, out)
		}
	}
}
