package memberlist_test

import (
	"fmt"
	"log"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	upstream "github.com/hashicorp/memberlist"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/gossiptest"
)

// list is what both packages' Memberlist can do.
type list interface {
	Join([]string) (int, error)
	Members() []*memberlist.Node
	NumMembers() int
	LocalNode() *memberlist.Node
	UpdateNode(time.Duration) error
	SendBestEffort(*memberlist.Node, []byte) error
	SendReliable(*memberlist.Node, []byte) error
	SendToAddress(memberlist.Address, []byte) error
	Ping(string, net.Addr) (time.Duration, error)
	ProtocolVersion() uint8
	GetHealthScore() int
	Leave(time.Duration) error
	Shutdown() error
}

// An arm says which nodes run our package.
type arm string

const (
	plain arm = "memberlist"
	half  arm = "half replaced"
	ours  arm = "heartbeat"
)

// create starts a member of the arm's library, which runs until the test ends.
func (a arm) create(t testing.TB, conf *memberlist.Config, opts memberlist.Options) (m list) {
	t.Helper()
	var err error
	if a == ours {
		m, err = memberlist.CreateWithOptions(conf, opts)
	} else {
		m, err = upstream.Create(conf)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Shutdown() })
	return m
}

// both runs a test on upstream, as the control, and on our package.
func both(t *testing.T, f func(*testing.T, arm)) {
	for _, a := range []arm{plain, ours} {
		t.Run(string(a), func(t *testing.T) { f(t, a) })
	}
}

func simulateBoth(t *testing.T, f func(*testing.T, *cluster)) {
	both(t, func(t *testing.T, a arm) { simulate(t, 1, a, f) })
}

// eventually polls for up to two minutes of real or virtual time.
func eventually(condition func() bool) bool {
	for deadline := time.Now().Add(2 * time.Minute); !condition(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// payload begins everything that the program sends.
const payload = "app"

// program uses all four of memberlist's channels, and records what it gets.
type program struct {
	list
	conf *memberlist.Config
	host *gossiptest.Host

	mu      sync.Mutex
	meta    string
	queue   [][]byte
	records []string
}

func (p *program) record(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records = append(p.records, fmt.Sprintf(format, args...))
}

// recorded returns the records that contain the text.
func (p *program) recorded(text string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.records), func(r string) bool { return !strings.Contains(r, text) })
}

func (p *program) received(channel string, b []byte) {
	if !strings.HasPrefix(string(b), payload) {
		p.record("foreign %s %q", channel, b)
	} else {
		p.record("own %s %d", channel, len(b))
	}
}

func (p *program) event(kind string, n *memberlist.Node) {
	p.received("metadata", n.Meta)
	p.record("event %s %s", kind, n.Name)
}

func (p *program) NodeMeta(int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return []byte(payload + p.meta)
}

func (p *program) GetBroadcasts(_, limit int) (messages [][]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) > 0 && len(p.queue[0]) < limit {
		messages, p.queue = p.queue[:1:1], p.queue[1:]
	}
	return messages
}

func (p *program) NotifyMsg(b []byte)                { p.received("message", b) }
func (p *program) LocalState(bool) []byte            { return []byte(payload) }
func (p *program) MergeRemoteState(b []byte, _ bool) { p.received("state", b) }
func (p *program) AckPayload() []byte                { return []byte(payload) }
func (p *program) NotifyJoin(n *memberlist.Node)     { p.event("join", n) }
func (p *program) NotifyUpdate(n *memberlist.Node)   { p.event("update", n) }
func (p *program) NotifyLeave(n *memberlist.Node)    { p.event("leave", n) }

func (p *program) NotifyPingComplete(_ *memberlist.Node, _ time.Duration, b []byte) {
	p.received("ack", b)
}

func (p *program) Write(line []byte) (int, error) {
	p.record("log %s", line)
	return len(line), nil
}

func (p *program) ours() *memberlist.Memberlist { return p.list.(*memberlist.Memberlist) }

func newProgram(name string) *program {
	p := &program{conf: memberlist.DefaultLANConfig()}
	c := p.conf
	c.Name, c.Delegate, c.Events, c.Ping, c.Logger = name, p, p, p, log.New(p, "", 0)
	return p
}

// cluster starts programs on a simulated network.
type cluster struct {
	*gossiptest.Network
	t         *testing.T
	arm       arm
	configure func(*memberlist.Config)
	options   memberlist.Options
	nodes     []*program
}

func address(host int) string { return fmt.Sprintf("10.0.%d.%d:7946", host/250, host%250+1) }

// start runs a program on the host, which joins the seed unless that is nil. With half, even hosts run our package.
func (c *cluster) start(name string, host int, seed *program) *program {
	p := newProgram(name)
	p.host = c.Host(address(host))
	p.conf.Transport = p.host.Transport()
	if c.configure != nil {
		c.configure(p.conf)
	}
	library := plain
	if c.arm == ours || c.arm == half && host%2 == 0 {
		library = ours
	}
	p.list = library.create(c.t, p.conf, c.options)
	if seed != nil {
		if _, err := p.Join([]string{seed.conf.Name + "/" + seed.host.Addr()}); err != nil {
			c.t.Fatal(err)
		}
	}
	return p
}

// form starts the nodes n0, n1 and so on, and waits until they list each other and their gossip has ended.
func (c *cluster) form(size int) {
	c.nodes = []*program{c.start("n0", 0, nil)}
	for i := 1; i < size; i++ {
		c.nodes = append(c.nodes, c.start(fmt.Sprint("n", i), i, c.nodes[0]))
	}
	c.must(5*time.Minute, "the cluster forms", count(c.nodes, size))
	time.Sleep(10 * time.Second)
}

func (c *cluster) must(limit time.Duration, what string, condition func() bool) {
	c.t.Helper()
	if _, ok := c.Await(limit, condition); !ok {
		c.t.Fatalf("not within %v: %s", limit, what)
	}
}

func (c *cluster) split() {
	var side []*gossiptest.Host
	for _, p := range c.nodes[:len(c.nodes)/2] {
		side = append(side, p.host)
	}
	c.Partition(side...)
}

func each(nodes []*program, holds func(*program) bool) func() bool {
	return func() bool { return !slices.ContainsFunc(nodes, func(p *program) bool { return !holds(p) }) }
}

func count(nodes []*program, members int) func() bool {
	return each(nodes, func(p *program) bool { return p.NumMembers() == members })
}

func simulate(t *testing.T, seed uint64, a arm, f func(*testing.T, *cluster)) {
	t.Helper()
	gossiptest.Run(t, seed, func(t *testing.T, n *gossiptest.Network) { f(t, &cluster{Network: n, t: t, arm: a}) })
}
