package detection

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/transport/transporttest"
)

// Whoever tells an address that nobody reaches says so itself, and is content as soon as somebody does.
func TestANodeNoticesThatNobodyReachesIt(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	if testing.Short() {
		t.Skip("slow: waits until nobody has pinged for long")
	}
	ring, err := gossip.NewKeyring(harness.NewKey(t, 128))
	if err != nil {
		t.Fatal(err)
	}
	edit := func(c *gossip.Config) { c.Bind, c.Cluster, c.Keyring = "127.0.0.2", "blue", ring }
	others := harness.Cluster(t, 3, edit)
	c := harness.Quick("lost")
	edit(&c)
	c.Advertise = "127.0.0.99"
	lost := harness.Start(t, c)
	if _, err := lost.Join(t.Context(), harness.SeedOf(others[0])); err != nil {
		t.Fatal(err)
	}
	problem := func(n *gossip.Node) string { return n.Info().AddressProblem }
	harness.Eventually(t, func() error {
		if text := problem(lost); !strings.Contains(text, "reach this node at "+harness.Detector(lost).Address().String()) || !strings.Contains(text, "network.advertise") {
			return fmt.Errorf("its problem is %q", text)
		}
		return nil
	})
	for _, n := range others {
		if text := problem(n); text != "" {
			t.Errorf("%s: %s", harness.Name(n), text)
		}
	}

	way, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(harness.Detector(lost).Address()))
	if err != nil {
		t.Fatal(err)
	}
	passed := make(chan struct{})
	go func() {
		defer close(passed)
		buf := make([]byte, 1<<16)
		for {
			size, err := way.Read(buf)
			if err != nil {
				return
			}
			_, _ = way.WriteToUDP(buf[:size], &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2), Port: int(harness.Detector(lost).Address().Port())})
		}
	}()
	defer func() {
		_ = way.Close()
		<-passed
	}()
	harness.Eventually(t, func() error {
		if text := problem(lost); !strings.Contains(text, "but TCP does not") {
			return fmt.Errorf("only UDP reaches it, and its problem is %q", text)
		}
		return nil
	})
	advertised := harness.Detector(lost).Address()
	harness.ForwardTCP(t, c.Advertise, int(advertised.Port()), fmt.Sprint("127.0.0.2:", advertised.Port()), func() bool { return true })
	harness.Eventually(t, func() error {
		if text := problem(lost); text != "" {
			return fmt.Errorf("it is reached, and says: %s", text)
		}
		return nil
	})
}
