package gossip

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/announcements"
	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/doctor"
	"heartbeat/gossip/internal/election"
	"heartbeat/gossip/internal/links"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/gossip/internal/services"
	"heartbeat/gossip/internal/sessions"
	"heartbeat/gossip/internal/status"
	"heartbeat/gossip/internal/swim/digest"
	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/gossip/internal/swim/inbox"
	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/outbox"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/probe"
	"heartbeat/gossip/internal/swim/ring"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Node is a member of a cluster: it joins others, watches them, is watched and
// keeps a view of them all. All methods are safe for concurrent use; what they
// return is the caller's, and none of them calls the caller back.
//
// One goroutine per node drains the queue of what the engine and the tap have
// seen into the membership core, one heals, and another writes changes to the log;
// everything else runs in the engine's goroutines or the caller's.
type Node struct {
	lifetime
	cfg       Config
	log       zerolog.Logger
	engineLog *peers.Log
	engine    *memberlist.Memberlist
	tap       *tap.Tap
	probes    *probe.Prober
	doctor    *doctor.Responder
	outbox    *outbox.Outbox
	sockets   *transport.Transport // nil with a Transport of the caller's
	transport memberlist.Transport // sockets, or the caller's
	running   atomic.Bool          // set once engine is; delegates may run before
	own       ownAddress
	epoch     string
	life      uint32 // tells the others this process from an earlier one of the same name
	started   time.Time

	inbox      *inbox.Inbox
	events     *eventlog.Log[Event]
	optIn      *eventlog.Log[Event] // separate, so that the IDs of events have no gaps
	book       *peers.PeerTable
	health     peers.Health       // as the core was told it
	contact    *isolation.Contact // with the others
	healer     *heal.Healer
	digests    *digest.Comparer // nil with sync.digest off
	boards     *boards.Replicator
	components []component.Component // fixed before the network starts
	// servicesEnded: this node tells of no service any more.
	servicesEnded atomic.Bool
	ownServices   *services.Publisher
	lastServices  atomic.Pointer[Services]
	summary       atomic.Pointer[[]byte]  // for wire.About.Links
	expected      atomic.Pointer[lastRun] // nil without Expect

	ring atomic.Pointer[ring.Ring] // nil when the engine alone probes; packets can arrive before it is set

	mu   sync.Mutex       // held for one drain of the inbox; nothing is called back under it
	core *membership.Core // guarded by mu

	// turn is held by UpdateTags, by Leave and for the engine's shutdown: the
	// engine panics when it is told to leave while it shuts down, and would let
	// an update wait in vain for packets that neither a node that left nor one
	// that shuts down sends.
	turn sync.Mutex
	tags atomic.Pointer[localTags]

	reconciling atomic.Bool  // an exchange that the core asked for is under way
	exchanges   atomic.Int32 // those under way that Join and Leave began
}

// localTags are this node's tags with their encoding, replaced as one.
type localTags struct {
	tags map[string]string
	meta []byte
}

// Start opens the sockets and starts a node that is alone until it joins
// others. ctx bounds the start only. On an error nothing is left running.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("invalid configuration:\n%w", err)
	}
	cfg.forgivePauses()
	cfg.Tags = maps.Clone(cfg.Tags)
	n := &Node{
		cfg:     cfg,
		log:     cfg.Logger,
		epoch:   newEpoch(),
		life:    max(mathrand.Uint32(), 1),
		started: time.Now(),
		inbox:   inbox.New(),
		events:  eventlog.New[Event](cfg.EventBuffer),
		optIn:   eventlog.New[Event](cfg.EventBuffer),
		book:    peers.NewPeerTable(cfg.MaxMembers, cfg.engineMemory),
	}
	h := componentHost{verbs{n}}
	n.boards = boards.New(h, boards.Config{
		Name: cfg.Name, Life: n.life, MaxBytes: cfg.MaxBoardBytes, MaxMessage: cfg.packetSize() - packet.MaxFrame,
		GossipInterval: cfg.GossipInterval, ProbeInterval: cfg.ProbeInterval, Nodes: n.book.Size, Logger: cfg.Logger,
	})
	n.ownServices = services.NewPublisher(n.boards, n.cfg.Name, uint8(SlotService))
	n.outbox = outbox.New(verbs{n}, outbox.Config{
		Name: cfg.Name, Cluster: cfg.Cluster, Encrypted: cfg.Keyring != nil && !cfg.SendPlain, PacketSize: cfg.PacketSize, RetransmitMult: cfg.RetransmitMult,
		GossipNodes: cfg.GossipNodes, GossipInterval: cfg.GossipInterval, GossipToTheDead: cfg.GossipToTheDead, PeerTable: n.book, Boards: n.boards,
	})
	n.components = []component.Component{
		{Name: "boards", Store: &Store{Name: "board", Save: n.SaveBoard, Restore: n.RecallBoard}},
		services.Component(h, uint8(SlotService), cfg.ServiceNetworks, n.tellServices),
		announcements.Component(h, uint8(SlotAnnouncement), n.tellAnnouncement),
		election.Component(h, uint8(SlotLead), cfg.Clock, n.unseen),
		sessions.Component(h, cfg.sessions()),
		status.Component(h, cfg.ProbeInterval, n.statusFacts),
		rotation.Component(h, cfg.rotation(n.unseen)),
		links.Component(h, links.Config{
			ProbeInterval: cfg.ProbeInterval, ProbeTimeout: cfg.ProbeTimeout, TCP: !cfg.DisableTCPProbes,
		}),
	}
	n.boards.OnChange(n.stateChanged)
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.healer = heal.New(verbs{n}, heal.Config{
		Name: cfg.Name, Interval: cfg.HealInterval, Apart: cfg.Cluster != "" || cfg.Keyring != nil, GossipInterval: cfg.GossipInterval,
		ProbeInterval: cfg.ProbeInterval, ProbeTimeout: cfg.ProbeTimeout, StreamTimeout: cfg.StreamTimeout, Logger: cfg.Logger,
	})
	if err := n.initCore(); err != nil {
		return nil, err
	}
	n.contact = isolation.New(verbs{n}, cfg.ProbeInterval, cfg.ProbeTimeout)
	if cfg.SyncDigest {
		n.digests = digest.New(verbs{n}, digest.Config{
			GossipInterval: cfg.GossipInterval, ProbeInterval: cfg.ProbeInterval, ProbeTimeout: cfg.ProbeTimeout, SyncInterval: cfg.SyncInterval, MaxMembers: cfg.MaxMembers,
		}, n.started)
	}
	if err := n.startEngine(); err != nil {
		n.cancel()
		return nil, err
	}
	n.loop.Go(n.run)
	if n.sockets != nil {
		n.loop.Go(n.keepAddress)
	}
	if cfg.SyncDigest {
		n.loop.Go(func() { n.digests.Run(n.ctx) })
	}
	if r := n.ring.Load(); r != nil {
		n.loop.Go(func() { r.Run(n.ctx) })
	}
	if cfg.HealInterval > 0 {
		n.loop.Go(func() { n.healer.Run(n.ctx) })
	}
	for _, c := range n.components {
		if c.Run != nil {
			n.goOn(c.Run)
		}
	}
	if n.log.Warn().Enabled() {
		n.logging.Go(n.logChanges)
	}
	return n, nil
}

func newEpoch() string {
	var b [4]byte
	rand.Read(b[:]) // never fails (crypto/rand)
	return hex.EncodeToString(b[:])
}

func (n *Node) initCore() error {
	meta, err := wire.EncodeMeta(n.cfg.Tags, n.life)
	if err != nil {
		return fmt.Errorf("cannot encode the tags: %w", err)
	}
	n.tags.Store(&localTags{tags: n.cfg.Tags, meta: meta})
	n.core, err = membership.New(membership.Config{
		Self:             n.cfg.Name,
		SuspicionLapse:   n.cfg.longestSuspicion(n.cfg.MaxMembers),
		LongestSuspicion: n.cfg.longestSuspicion(1),
		FailedRetention:  n.cfg.ForgetFailed,
		LeftRetention:    n.cfg.ForgetLeft,
		MaxMembers:       n.cfg.MaxMembers,
		JournalTotal:     n.cfg.JournalSize,
		Verdicts:         n.cfg.verdicts(),
	}, n.started)
	if err != nil {
		return fmt.Errorf("cannot set up the membership table: %w", err)
	}
	return nil
}

// startEngine opens the transport and starts memberlist on it.
func (n *Node) startEngine() error {
	inner, err := n.openTransport()
	if err != nil {
		return err
	}
	if err := n.checkOwnAddress(inner); err != nil {
		_ = inner.Shutdown()
		return err
	}
	n.transport = inner
	n.makeTap()
	engineConfig := n.engineConfig(n.tap.Wrap(inner))
	if n.cfg.Detector == DetectorVerdicts && engineConfig.ProbeInterval > 0 && engineConfig.Ping == memberlist.PingDelegate(delegate{n}) {
		n.ring.Store(ring.New(verbs{n}, n.cfg.Name, engineConfig.ProbeInterval, engineConfig.GossipInterval))
	}
	n.engine, err = memberlist.Create(engineConfig)
	if err != nil {
		n.tap.Close()
		_ = inner.Shutdown()
		return fmt.Errorf("cannot start memberlist: %w", err)
	}
	if err := peers.ProtectBroadcasts(n.engine); err != nil {
		n.log.Warn().Err(err).Msg("memberlist may lose gossip messages")
	}
	n.running.Store(true)
	if n.sockets != nil {
		_ = n.engine.UpdateNode(time.Nanosecond) // in place of what it has queued without a port; nobody waits for it
	}
	return nil
}

// makeTap makes what reads the engine's traffic, and what looks at members by way of it.
func (n *Node) makeTap() {
	c := n.cfg
	var keys func() [][]byte
	if c.Keyring != nil {
		keys = c.Keyring.ring.Active
	}
	n.doctor = doctor.NewResponder(verbs{n}, n.allowed)
	n.tap = tap.New(verbs{n}, tap.Config{
		Name: c.Name, Cluster: c.Cluster, Port: uint16(c.Port), Allowed: n.allowed, Keys: keys, AcceptPlain: c.AcceptPlain, SendPlain: c.SendPlain,
		Verdicts: c.Detector == DetectorVerdicts, HidePort: n.sockets != nil, VouchFor: vouchedRounds * c.GossipInterval,
		ProbeTimeout: c.ProbeTimeout, LostAfter: 3 * c.ProbeInterval, PeerTable: n.book, Contact: n.contact, Logger: c.Logger,
	})
	n.probes = probe.New(verbs{n}, probe.Config{
		Name: c.Name, ProbeInterval: c.ProbeInterval, ProbeTimeout: c.ProbeTimeout, Silence: c.VerdictSilence, IndirectProbes: c.IndirectProbes,
		DisableTCPProbes: c.DisableTCPProbes, Address: n.address, Loopback: n.loopback, Tap: n.tap, PeerTable: n.book, Contact: n.contact,
	})
}

// vouchedRounds is for how many gossip rounds it is believed that a member, which is gone here, runs where another one holds it alive:
// long enough for it to refute and be taken back.
const vouchedRounds = 5 * heal.SettleRounds

func (n *Node) openTransport() (memberlist.Transport, error) {
	if n.cfg.Transport != nil {
		n.own.bind = "(given transport)"
		return n.cfg.Transport, nil
	}
	tr, err := transport.New(transport.Config{
		Bind:          n.cfg.Bind,
		Port:          n.cfg.Port,
		MaxStreams:    n.cfg.MaxStreams,
		StreamTimeout: 2 * n.cfg.StreamTimeout,
		MaxMembers:    n.cfg.MaxMembers,
		Label:         n.cfg.Cluster,
		Logger:        n.log,
	})
	if err != nil {
		return nil, err
	}
	n.sockets = tr
	n.own.fixedPort = n.cfg.Port != 0
	n.cfg.Port = tr.Port()
	n.own.bind = net.JoinHostPort(n.cfg.Bind, strconv.Itoa(tr.Port()))
	return tr, nil
}

// allowed reports whether members may have that address.
func (n *Node) allowed(addr netip.Addr) bool {
	return len(n.cfg.AllowedNetworks) == 0 ||
		slices.ContainsFunc(n.cfg.AllowedNetworks, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// run drains the inbox whenever something came in or the core wants to be
// woken.
func (n *Node) run() {
	timer := time.NewTimer(maxIdle)
	defer timer.Stop()
	// The timer is only ever moved forward, for the core changes its mind with nearly every packet; a Tick too early does nothing.
	armed := time.Now().Add(maxIdle)
	for {
		if due := time.Now().Add(n.drain()); due.Before(armed) {
			timer.Reset(time.Until(due))
			armed = due
		}
		select {
		case <-n.inbox.Wake:
		case at := <-n.probes.Refusals:
			n.probes.AccuseAt(at)
		case <-timer.C:
			timer.Reset(maxIdle)
			armed = time.Now().Add(maxIdle)
			n.inbox.Put(membership.Tick{})
		case <-n.ctx.Done():
			return
		}
	}
}

// maxIdle bounds how long the loop sleeps when the core asks for nothing.
const maxIdle = time.Hour

// drain steps the core through everything that is queued and returns how long
// it may then be left alone.
func (n *Node) drain() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drainLocked()
	wake, ok := n.core.NextWake()
	if !ok {
		return maxIdle
	}
	return min(max(time.Until(wake), 0), maxIdle)
}

func (n *Node) drainLocked() {
	for {
		batch := n.inbox.Take()
		if len(batch) == 0 {
			return
		}
		now := time.Now()
		for _, in := range batch {
			for _, effect := range n.core.Step(now, in) {
				n.carryOut(effect)
			}
		}
		n.inbox.Recycle(batch)
		if n.cfg.SyncDigest {
			n.digests.Publish(n.core.Digest(), now)
		}
	}
}

// logChanges writes changes to the log, in a goroutine of its own and without a
// lock: the writer may be slow, and may ask the node. It ends with the events.
func (n *Node) logChanges() {
	for w := n.watch(1).Include(EventAll); ; {
		ev, err := w.Next(context.Background())
		switch {
		case err != nil:
			return
		case ev.Lost > 0:
			n.log.Warn().Uint64("lost", ev.Lost).Msg("the log cannot keep up; some changes were not logged")
		case ev.Detail != nil:
			line := n.log.Info().Str("event", ev.Detail.Kind).Str("member", ev.Detail.Node)
			for _, key := range slices.Sorted(maps.Keys(ev.Detail.Fields)) {
				line.Str(key, ev.Detail.Fields[key])
			}
			line.Msg(ev.Detail.Message)
		case ev.Service != nil:
			n.logService(*ev.Service)
		case ev.Announcement != nil:
			n.log.Info().Str("event", "announcement").Str("member", ev.Announcement.Node).Str("key", ev.Announcement.Key).Msg(ev.Announcement.Text)
		default:
			n.logChange(ev.Change)
		}
	}
}

func (n *Node) logChange(c membership.Change) {
	var ev *zerolog.Event
	switch c.Kind {
	case membership.ChangeFailed, membership.ChangeConflict, membership.ChangeCondition, membership.ChangeMerged:
		ev = n.log.Warn()
	case membership.ChangeSuspected, membership.ChangeRefuted, membership.ChangeUpdated:
		ev = n.log.Debug()
	default:
		ev = n.log.Info()
	}
	if ev == nil {
		return
	}
	ev = ev.Str("event", c.Kind.String())
	if c.Kind == membership.ChangeCondition {
		ev.Stringer("condition", c.Condition).Msg(c.Reason)
		return
	}
	if len(c.By) > 0 {
		ev = ev.Strs("by", c.By)
	}
	ev.Str("member", c.Member.Name).Stringer("addr", c.Member.Addr).Msg(c.Reason)
}

// View returns the members as this node knows them now. It includes whatever
// the node's own earlier calls have brought in. The result never changes.
func (n *Node) View() *membership.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drainLocked()
	return n.core.View(time.Now())
}

// Self returns this node as a member.
func (n *Node) Self() membership.Member { return n.View().Self() }

// Watch returns a watcher of this node's events. from is the ID of the first
// event wanted; 0 means those from now on. Any number of watchers may exist.
// To go on from a view, with nothing missing and nothing twice:
//
//	view := node.View()
//	changes := node.Watch(view.Changes() + 1)
func (n *Node) Watch(from uint64) *Watcher {
	n.drain() // what happened before this call is not "from now on"
	return n.watch(from)
}

// Epoch names this run of the node. Event IDs of different epochs are not
// comparable.
func (n *Node) Epoch() string { return n.epoch }

// Journal returns what the node has noted about a member, oldest first; the
// empty name returns all of it. The length is bounded per member and in all.
func (n *Node) Journal(name string) []membership.Entry {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drainLocked()
	return n.core.Journal(name)
}

// JournalSince returns the entries about all members from that time on, oldest first. It is cheap enough to poll.
func (n *Node) JournalSince(from time.Time) []membership.Entry {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drainLocked()
	return n.core.JournalSince(from)
}

// RTT returns the round-trip time of the last direct probe that the member
// answered; false when there was none since it joined.
func (n *Node) RTT(name string) (time.Duration, bool) { return n.book.RTT(name) }

// Keyring returns the node's keys; nil without encryption.
func (n *Node) Keyring() *Keyring { return n.cfg.Keyring }
