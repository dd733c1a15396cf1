// Package election does a node's part in who leads: it runs the node's voter if it has one, holds and wants leads for the node's callers, and carries letters between
// them and the other members. The rules are those of package lead.
package election

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/clock"
	"heartbeat/gossip/internal/base/msgqueue"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/election/lead"
)

// Node is what a Manager needs of the node that it belongs to.
type Node interface {
	// Go runs f until it ends or the node does. It says whether it could.
	Go(f func(context.Context)) bool
	// Up are the names of the members that are up, the node itself as well.
	Up() []string
	// SendLetter sends a member a letter. It may be lost.
	SendLetter(to string, letter []byte)
	// PostNotice replaces what the node has on its board under the key; nil takes it down.
	PostNotice(key string, notice []byte) error
	// Notices calls f with each notice about leads and who wrote it, if any has changed since the last call.
	Notices(f func(owner string, notice []byte)) (changed bool)
}

// Config says who the node is. Clock, Random and Wall are the machine's unless a test gives its own.
type Config struct {
	Name   string
	Clock  clock.Clock
	Random func() uint64
	Logger zerolog.Logger
	Unseen func() []string // optional; see lead.Arrangement
}

// Manager is safe for concurrent use.
type Manager struct {
	cfg    Config
	node   Node
	wall   func() time.Time
	worker *wait.Worker // takes the steps
	heard  msgqueue.Box[*lead.Letter]

	// mu is held while the voter's file is opened, closed or removed, but not during saves: see saver.
	mu       sync.Mutex
	bench    bench            // guarded by mu, as all below: this node's voter
	voters   lead.Directory   // which group this node follows
	wants    []*Want          // by callers of this node
	taken    uint64           // how often they got one
	givings  []giving         // leads that were given back, and whose voters have not answered yet
	writings []*writing       // calls of Write, oldest first
	levels   map[string]uint8 // of the voters' releases, as gossiped
	endings  []ending         // oldest first
	asked    []*question      // what callers want to know of the voters
	arranges []*arranging     // calls of Arrange
	out      []lead.Out       // to be sent once mu is not held
}

// New returns the keeper of a node, which can be a voter after Open.
func New(node Node, cfg Config) *Manager {
	k := &Manager{cfg: cfg, node: node, wall: time.Now, levels: map[string]uint8{}}
	k.worker = wait.NewWorker(node.Go, func(context.Context) (time.Duration, bool) { return k.step() }, k.close)
	k.bench = bench{keeper: k}
	return k
}

// Open lets the node be a voter, which keeps on the disk what it has promised, and goes on with the one that it was before it was started again. After an error the node has
// no voice; the error says what to do.
func (k *Manager) Open(disk Disk) error {
	k.mu.Lock()
	k.bench.disk = disk
	if !disk.Written() {
		k.mu.Unlock()
		return nil
	}
	err := k.bench.open(k.now(), false)
	taken := k.bench.taken()
	k.mu.Unlock()
	if taken && !k.worker.WakeUp() {
		k.close()
		return ErrEnded
	}
	if err != nil {
		return fmt.Errorf("this node cannot vote in leader elections: %w", err)
	}
	return nil
}

// Clock is that by which the node counts leases.
func (k *Manager) Clock() clock.Clock { return k.cfg.Clock }

func (k *Manager) now() time.Duration { return k.cfg.Clock.Now() }

// Hear takes a letter. It waits for nothing.
func (k *Manager) Hear(from string, letter []byte) {
	l, err := lead.DecodeLetter(letter)
	if err != nil {
		k.cfg.Logger.Debug().Err(err).Str("from", from).Msg("cannot decode a leader election message")
		return
	}
	k.heard.Put(from, l)
	k.worker.WakeUp()
}

// Noticed is to be called when boards have changed. Even an idle node reads them: if the voters lose their state, its
// memory may be the only record of their leases.
func (k *Manager) Noticed() { k.worker.WakeUp() }

// close ends what callers wait for, and the voter.
func (k *Manager) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.bench.close()
	for _, w := range k.wants {
		w.end()
	}
	for _, w := range k.writings {
		close(w.done)
	}
	k.wants, k.writings = nil, nil
}

// step does what is due, and returns when to do so again, and whether there is nothing to do until somebody comes.
func (k *Manager) step() (pause time.Duration, idle bool) {
	letters := k.heard.Take()
	k.mu.Lock()
	now := k.now()
	k.readBoards()
	for _, l := range letters {
		k.read(now, l.From, l.Text)
	}
	next := min(k.tickDirectory(now), k.bench.step(now), k.tickWants(now), k.tickGivings(now), k.tickArranges(now), k.dropQuestions(now),
		k.tickEndings(now), k.tickWritings(now))
	out := k.out
	k.out = nil
	idle = next == forever && len(out) == 0
	k.mu.Unlock()
	if k.send(out) {
		return 0, false
	}
	return min(max(next-now, time.Millisecond), time.Hour), idle
}

// forever is when to do something that nobody waits for.
const forever = time.Duration(1<<63 - 1)

// send hands letters to the node, and those to the node itself to its own goroutine. It says whether there were such.
func (k *Manager) send(out []lead.Out) (own bool) {
	for _, o := range out {
		o.Letter.Level = lead.Level
		if len(o.Letter.Raft) > 0 {
			o.Letter.Wall = k.wall().UnixMilli()
		}
		if o.To == k.cfg.Name {
			letter := o.Letter
			k.heard.Put(o.To, &letter)
			own = true
			continue
		}
		k.node.SendLetter(o.To, o.Letter.Encode())
	}
	return own
}

// read takes one letter.
func (k *Manager) read(now time.Duration, from string, l *lead.Letter) {
	k.bench.read(now, from, l)
	for _, a := range l.Answers {
		if a.Result != nil {
			k.written(now, a)
		} else if l.Reply == 0 {
			k.answered(now, a)
		}
	}
	if l.Reply != 0 {
		for _, a := range k.arranges {
			a.Hear(from, l)
		}
		for _, q := range k.asked {
			q.hear(from, l)
		}
		k.choose(func() { k.voters.Hear(from, l) })
	}
	if l.Yield != nil {
		k.yield(*l.Yield)
	}
}

// readBoards takes what members tell of voters.
func (k *Manager) readBoards() {
	var all []*lead.Voters
	levels := map[string]uint8{}
	changed := k.node.Notices(func(owner string, notice []byte) {
		n, err := lead.DecodeNotice(notice)
		if err != nil {
			k.cfg.Logger.Debug().Err(err).Str("member", owner).Msg("cannot decode a gossiped leader election entry")
			return
		}
		if n.Voters != nil {
			levels[owner], all = n.Level, append(all, n.Voters)
		}
	})
	if !changed {
		return
	}
	if len(all) > 0 {
		k.levels = levels
	}
	k.voters.Gossiped(all)
	k.bench.compare()
}

// choose runs a step of the directory, which may make this node leave its group.
func (k *Manager) choose(step func()) {
	before := k.voters.Current
	if step(); k.voters.Current != before {
		k.bench.compare()
	}
}

func (k *Manager) tickDirectory(now time.Duration) time.Duration {
	k.choose(func() { k.out = append(k.out, k.voters.Tick(now, k.cfg.Random)...) })
	if next, needed := k.voters.Next(); needed {
		return next
	}
	return forever
}

// toVoters sends a letter to each voter.
func (k *Manager) toVoters(l lead.Letter) {
	if k.voters.Current == nil {
		return
	}
	for _, m := range k.voters.Current.Members {
		k.out = append(k.out, lead.Out{To: m.Name, Letter: l})
	}
}

// ReadHolding returns the lead and the term that a notice tells of, if it is one of a holder.
func ReadHolding(notice []byte) (name string, term uint64, ok bool) {
	n, err := lead.DecodeNotice(notice)
	if err != nil || n.Holding == nil {
		return "", 0, false
	}
	return n.Holding.Lead, n.Holding.Term, true
}
