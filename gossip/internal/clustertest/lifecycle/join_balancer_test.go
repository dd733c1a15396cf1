package lifecycle

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
)

const balancerAddr = "10.0.0.100:7946"

// balancer passes TCP only. It is in front of nodes 0 to 3.
type balancer struct {
	mu     sync.Mutex
	choose func(client int) (backend int)
}

func (b *balancer) set(choose func(int) int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.choose = choose
}

func backendAddr(i int) string { return fmt.Sprintf("10.0.0.%d:7946", i+1) }

type balancedTransport struct {
	memberlist.NodeAwareTransport
	balancer *balancer
	client   int
}

func (t balancedTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

func (t balancedTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if to.Addr == balancerAddr {
		t.balancer.mu.Lock()
		to.Addr = backendAddr(t.balancer.choose(t.client))
		t.balancer.mu.Unlock()
	}
	return t.NodeAwareTransport.DialAddressTimeout(to, timeout)
}

// twoPairs joins four nodes through a balancer that pairs 0 with 2, and 1 with 3.
func twoPairs(t *testing.T, network *gossiptest.Network) (*harness.Fleet, *balancer) {
	b := &balancer{choose: func(client int) int { return client ^ 2 }}
	f := harness.NewFleet(t, network, 0, nil)
	for i := range 4 {
		f.Edit = func(c *gossip.Config) {
			c.Transport = balancedTransport{c.Transport.(memberlist.NodeAwareTransport), b, i}
		}
		f.Nodes = append(f.Nodes, f.Start(fmt.Sprint("n", i+1), backendAddr(i), false))
	}
	for _, n := range f.Nodes {
		if _, err := n.Join(t.Context(), []string{balancerAddr}); err != nil {
			t.Fatal(err)
		}
	}
	if got := f.Nodes[0].View().Len(); got != 2 {
		t.Fatalf("n1 lists %d members, want a pair", got)
	}
	return f, b
}

func TestGroupsBehindABalancerMergeSoon(t *testing.T) {
	for seed := range 8 {
		gossiptest.Run(t, uint64(seed+1), func(t *testing.T, network *gossiptest.Network) {
			f, b := twoPairs(t, network)
			next := seed
			b.set(func(int) int { next++; return next % 4 })
			if took := f.Converge(); took > 15*time.Second {
				t.Errorf("seed %d: merged after %v", seed+1, took)
			}
		})
	}
}

// Every connection that follows one to the other pair leads back to the node's own.
func TestHealingJoinsTheMemberThatABalancerShowed(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		f, b := twoPairs(t, network)
		time.Sleep(2 * time.Minute)
		var last [4]time.Time
		b.set(func(client int) int {
			if time.Since(last[client]) < time.Second {
				return client ^ 2
			}
			last[client] = time.Now()
			return client ^ 1
		})
		f.Converge()
	})
}
