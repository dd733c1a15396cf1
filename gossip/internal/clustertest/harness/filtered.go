package harness

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/gossip/internal/status"
	"heartbeat/gossip/wire"
	"heartbeat/simulator/engine/virtual/fabric"
)

// Filtered is a cluster behind a firewall that tells protocols, directions and sizes apart.
type Filtered struct {
	t         *testing.T
	Network   *fabric.Network
	Endpoints []*fabric.Endpoint
	Nodes     []*gossip.Node
	dir       string
	configure func(*gossip.Config)
	Overhead  atomic.Int32 // the channel's own messages
}

// Filter returns the link between two nodes, given by their indexes.
type Filter = func(from, to int, proto fabric.Proto) fabric.Link

// InFilteredCluster runs a subtest in virtual time, with a firewall that passes everything at first.
func InFilteredCluster(t *testing.T, name string, size int, configure func(*gossip.Config), test func(*testing.T, *Filtered)) {
	dir := t.TempDir()
	RunVirtual(t, name, func(t *testing.T) {
		c := &Filtered{t: t, dir: dir, configure: configure}
		c.Network = fabric.New(fabric.Config{Seed: 1, Tap: func(_, _ int, _ fabric.Proto, sent []byte) {
			msg, _ := wire.Decode(sent[min(1, len(sent)):]) // behind the type of a user message
			if l, ok := msg.(*wire.Letter); ok && (l.About == wire.AboutChannel || l.About == wire.AboutRelay) {
				c.Overhead.Add(1)
			}
		}})
		c.Filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{} })
		for range size {
			c.Add()
		}
		time.Sleep(20 * time.Second)
		test(t, c)
	})
}

func (c *Filtered) Filter(f Filter) {
	c.Network.SetLinks(func(from, to int, proto fabric.Proto) (link fabric.Link) {
		if from != to {
			link = f(from, to, proto)
		}
		link.Delay, link.Jitter = 2*time.Millisecond, time.Millisecond
		return link
	})
}

func (c *Filtered) Add() *gossip.Node {
	i := len(c.Nodes)
	endpoint, err := c.Network.Listen(i, netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), gossip.DefaultPort))
	c.Must(err)
	cfg := gossip.LAN()
	cfg.Name, cfg.Transport = fmt.Sprint("n", i+1), endpoint
	if c.configure != nil {
		c.configure(&cfg)
	}
	n := Start(c.t, cfg)
	c.Must(n.Post("web", gossip.SlotCustom, []byte("serving")))
	c.Nodes, c.Endpoints = append(c.Nodes, n), append(c.Endpoints, endpoint)
	if i > 0 {
		_, err = n.Join(c.t.Context(), SeedOf(c.Nodes[0]))
		c.Must(err)
	}
	return n
}

func (c *Filtered) Must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *Filtered) Bootstrap() {
	for _, n := range c.Nodes[:3] {
		c.Must(n.OpenVoter(filepath.Join(c.dir, Name(n))))
	}
	c.Must(c.Nodes[0].BootstrapVoters(c.t.Context(), 0, "n1", "n2", "n3"))
	time.Sleep(5 * time.Second)
}

func (c *Filtered) Lead(node int, name string, limit time.Duration) *gossip.Lead {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	l, err := c.Nodes[node].Campaign(ctx, name, gossip.CampaignOptions{Grace: time.Nanosecond})
	c.Must(err)
	return l
}

// Spreads posts an entry, and fails unless all nodes have it within the limit.
func (c *Filtered) Spreads(node int, body string, limit time.Duration) {
	c.t.Helper()
	owner, began := c.Nodes[node], time.Now()
	c.Must(owner.Post("web", gossip.SlotCustom, []byte(body)))
	for _, n := range c.Nodes {
		for !slices.ContainsFunc(n.Boards().Of(Name(owner)), func(s gossip.Slot) bool { return string(s.Body) == body }) {
			if time.Since(began) > limit {
				c.t.Fatalf("%s lacks the entry of %s after %v", Name(n), Name(owner), limit)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	c.t.Logf("the entry of %s spread in %v", Name(owner), time.Since(began))
}

func (c *Filtered) AllReport(node int) {
	c.t.Helper()
	survey, err := c.Nodes[node].Component(status.Name).(*status.Reporter).Survey(c.t.Context())
	if c.Must(err); len(survey.Silent) > 0 {
		c.t.Errorf("%v sent no report", survey.Silent)
	}
}

func (c *Filtered) ReplicatesSessions(node int) {
	c.t.Helper()
	for i := range 500 {
		_, err := c.Nodes[node].Sessions().Open(session.Session{ID: fmt.Sprint("session-", i), TTL: time.Hour})
		c.Must(err)
	}
	time.Sleep(15 * time.Second)
	if unsafe := c.Nodes[node].Sessions().Stats().Unsafe; unsafe > 0 {
		c.t.Errorf("%d shards lack a replica", unsafe)
	}
}

func (c *Filtered) PassOnlyTCP() {
	c.Filter(func(_, _ int, proto fabric.Proto) fabric.Link { return fabric.Link{Cut: proto == fabric.UDP} })
}
