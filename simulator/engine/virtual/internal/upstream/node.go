package upstream

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	replacement "heartbeat/gossip/memberlist"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/fabric"
)

// Hooks connect a node to the run. They may be called under memberlist's lock.
type Hooks struct {
	Changed     func(membership.Change)
	ProbeFailed func(subject string, incarnation uint32)
	// Left reports whether a member has announced its leave. memberlist's callback does not tell that from a failure.
	Left func(name string) bool
}

// Node is one memberlist process.
type Node struct {
	Traffic wire.Traffic

	name   string
	list   library
	hooks  Hooks
	peeker *wire.Peeker
	closed atomic.Bool // memberlist's suspicion timers outlive its Shutdown, but a process that has exited sees nothing

	mu    sync.Mutex
	peers map[string]peer // the members that memberlist lists; guarded by mu
}

// library is the API that memberlist and its replacement share.
type library interface {
	Join(seeds []string) (int, error)
	NumMembers() int
	Leave(timeout time.Duration) error
	Shutdown() error
}

type peer struct {
	incarnation uint32
	suspect     bool
}

// Start creates a memberlist on the endpoint.
func Start(c Config, name string, endpoint memberlist.Transport, hooks Hooks) (*Node, error) {
	n := &Node{name: name, hooks: hooks, peers: map[string]peer{}}
	cfg := c.base
	var keys func() [][]byte
	if key := cfg.SecretKey; key != nil {
		keys = func() [][]byte { return [][]byte{key} }
	}
	n.peeker = wire.NewPeeker(cfg.Label, keys)
	cfg.Name, cfg.Transport, cfg.Events = name, endpoint, events{n}
	fabric.OnFailedProbe(n.probeFailed)(&cfg)
	var err error
	if c.Replacement {
		n.list, err = replacement.Create(&cfg)
	} else {
		n.list, err = memberlist.Create(&cfg)
	}
	if err != nil {
		return nil, fmt.Errorf("start memberlist: %w", err)
	}
	return n, nil
}

// Join tries the seeds every second until one responds or ctx ends.
func (n *Node) Join(ctx context.Context, seeds []string) {
	for ctx.Err() == nil {
		if _, err := n.list.Join(seeds); err == nil {
			return
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}

// Members returns the number of members that the node lists, including itself.
func (n *Node) Members() int { return n.list.NumMembers() }

// Leave announces that the node leaves.
func (n *Node) Leave(timeout time.Duration) error { return n.list.Leave(timeout) }

// Close stops memberlist.
func (n *Node) Close() error {
	n.closed.Store(true)
	return n.list.Shutdown()
}

// Sent reads a packet that the node has sent. memberlist has no callback for suspicions and refutations, but it gossips
// each one that it accepts, so they show here within a gossip interval.
func (n *Node) Sent(packet []byte) {
	_ = n.peeker.PeekAndCount(packet, func(s wire.Seen) { // memberlist sends nothing unreadable
		if s.Kind == wire.Suspect || s.Kind == wire.Alive {
			n.gossiped(s.Node, peer{s.Incarnation, s.Kind == wire.Suspect})
		}
	}, &n.Traffic)
}

func (n *Node) gossiped(name string, now peer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before, listed := n.peers[name]
	if !listed || now.incarnation < before.incarnation || now.incarnation == before.incarnation && !now.suspect {
		return
	}
	n.peers[name] = now
	switch {
	case now.suspect && !before.suspect:
		n.report(membership.ChangeSuspected, name, now.incarnation, "")
	case before.suspect && !now.suspect:
		n.report(membership.ChangeRefuted, name, now.incarnation, "")
	}
}

func (n *Node) probeFailed(subject string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed.Load() {
		n.hooks.ProbeFailed(subject, n.peers[subject].incarnation)
	}
}

func (n *Node) report(kind membership.ChangeKind, name string, incarnation uint32, reason string) {
	if n.closed.Load() {
		return
	}
	n.hooks.Changed(membership.Change{Kind: kind, Member: membership.Member{Name: name, Incarnation: incarnation}, Reason: reason})
}

// events implements memberlist.EventDelegate.
type events struct{ *Node }

func (e events) NotifyJoin(m *memberlist.Node) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if m.Name != e.name {
		e.peers[m.Name] = peer{}
		e.report(membership.ChangeJoined, m.Name, 0, "")
	}
}

func (e events) NotifyLeave(m *memberlist.Node) {
	e.mu.Lock()
	defer e.mu.Unlock()
	p, listed := e.peers[m.Name]
	delete(e.peers, m.Name)
	switch {
	case !listed:
	case e.hooks.Left(m.Name):
		e.report(membership.ChangeLeft, m.Name, p.incarnation, "")
	default:
		e.report(membership.ChangeFailed, m.Name, p.incarnation, "memberlist declared it dead")
	}
}

func (events) NotifyUpdate(*memberlist.Node) {}
