// Package sessions manages client sessions on a node. It owns the sessions that were opened here, stores replicas of
// other nodes' sessions, and publishes events for both. The rules are in package session.
package sessions

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/eventlog"
	"heartbeat/gossip/internal/base/msgqueue"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/sessions/session"
)

// Node is what a Manager needs of the node that it belongs to.
type Node interface {
	// Go runs f until it ends or the node does. It says whether it could.
	Go(f func(context.Context)) bool
	// Peers are the members as the node sees them.
	Peers() Peers
	// Process is a number of a member's process, another one after each start; 0 when it is not known.
	Process(name string) uint32
	// SendLetter sends a member a letter. It may be lost.
	SendLetter(to string, letter []byte)
	// ExpectAnswer and Overdue are those of component.Host.
	ExpectAnswer(member string) (overdue bool)
	Overdue(member string)
	// MachineAnswers reports whether the member's host accepts or refuses a connection within the timeout.
	MachineAnswers(name string, timeout time.Duration) bool
}

// Peers are the members at one moment.
type Peers struct {
	Version  uint64               // grows with each change
	Up       []string             // the node itself as well
	Accused  map[string]bool      // those of Up that are suspect or on probation
	Down     map[string]time.Time // the others, and since when
	CutOff   bool                 // the node reaches only a minority
	Doubtful bool                 // it will if its suspects fail
	LosesTie bool                 // it reaches half, and the other half takes precedence
	Silent   bool                 // some member is suspect or failed, and may be running behind a partition
}

// Manager is a node's part for sessions: it has the node's own and, for the pages of which the node is one of
// session.Placement, copies of others'. It is safe for concurrent use.
type Manager struct {
	// FormerCluster, if set before OpenStore, reports whether the cluster had that name.
	FormerCluster func(name string) bool

	self   string
	node   Node
	logger zerolog.Logger
	log    *eventlog.Log[Event]
	heard  msgqueue.Box[*session.Letter]
	worker *wait.Worker // takes the steps, while there are sessions or copies
	limits session.Limits
	run    uint64 // when this process began, in Unix milliseconds
	store  atomic.Pointer[store]

	mu      sync.Mutex
	own     *session.Table      // guarded by mu, as all below
	telling *session.Replicator // to the keepers of this node's sessions
	copies  *session.Copies     // of others
	keepers *session.Placement
	peers   Peers
	cutOff  time.Time // when this node was last cut off
	tied    time.Time // since when Peers.LosesTie is true; zero while it is not
	silent  time.Time // when Peers.Silent was last true
	ends    map[session.Kind]uint64
	finding map[uint64]chan session.Found
	// restored: this node knows what it had, so what others have of its last run is no newer.
	restored bool
	had      bool // there has been a session, or there was one in the last run
	out      []session.Out
	taken    map[string][]session.Taken // what owners are to be told that this node has, with the next letter to them
	tellAt   time.Time                  // when changes go to the keepers: they are collected for a moment
	awake    time.Time                  // when the next step is due at the latest, while this node has sessions or copies

	// See leave.go.
	refusal error              // for every open, once the node leaves
	leavers map[string]uint32  // the process of each member that is about to leave
	old     map[string]bool    // the members that run 0.5.0 or earlier
	holders *session.Placement // see placeReplicas

	// See hosts.go.
	askHostsAt time.Time
	hostAskers map[string][]string // by host, the members that wait for its test

	majority majorityCheck

	// See restore.go.
	storeErr       error     // why OpenStore failed
	storedAt       time.Time // of the store's last commit before this process; zero without one
	stored         header    // of that commit
	origins        session.Origins
	stoppedCleanly bool
	members        int // that were up when this node was last in a majority, and not alone
	quorum         int // members that must be up before restored copies are judged
	missesNobody   func() bool

	// See releases.go.
	claimable                                  chan struct{} // closed when a release may have become due
	releaserSeen, releaserHeard, releaserSaved time.Time
	drops                                      drops
}

// Config has the settings of sessions.
type Config struct {
	session.Limits
	Grace time.Duration // from the verdict on an unreachable host until its sessions are released
	// MissesNobody, if set, reports whether a restarted node knows that each former member runs or has left.
	MissesNobody func() bool
	// ConfirmMajority, if set, probes members and reports whether the view's majority still holds. It blocks.
	ConfirmMajority func() bool
}

// collect is for how long changes wait for others that go to the same keeper.
const collect = 400 * time.Millisecond

// movesArrive is how long after a partition this node may not know yet that its clients have moved.
const movesArrive = 5 * time.Second

// staleView is the length of a stall after which the node treats its view as it does after a partition.
const staleView = 2 * time.Second

// looksEvery is how often a node with sessions looks whether it stood still, and one with copies at their owners.
const looksEvery = time.Second

// New returns the keeper of a node.
func New(node Node, self string, cfg Config, started time.Time, logger zerolog.Logger) *Manager {
	own, run := session.NewTable(self, cfg.Limits, started), uint64(started.UnixMilli())
	k := &Manager{
		self: self, node: node, logger: logger, log: eventlog.New[Event](logSize), limits: cfg.Limits, run: run,
		own: own, telling: session.NewReplicator(self, run), copies: session.NewCopies(self, own, cfg.Grace),
		keepers: &session.Placement{}, ends: map[session.Kind]uint64{}, finding: map[uint64]chan session.Found{},
		taken: map[string][]session.Taken{}, origins: session.Origins{}, hostAskers: map[string][]string{},
		leavers: map[string]uint32{}, old: map[string]bool{}, holders: &session.Placement{},
		missesNobody: cfg.MissesNobody, majority: majorityCheck{confirm: cfg.ConfirmMajority},
	}
	k.worker = wait.NewWorker(node.Go, func(ctx context.Context) (time.Duration, bool) {
		next := k.step(ctx, time.Now())
		if next.IsZero() {
			return time.Hour, true
		}
		return max(time.Until(next), time.Millisecond), false
	}, nil)
	return k
}

// unlock ends an operation that may have changed sessions or releases.
func (k *Manager) unlock() {
	k.wakeReleasers()
	k.mu.Unlock()
	k.worker.WakeUp()
	k.store.Load().schedule()
}

// Open opens a session of this node, or gives one that is open new terms.
func (k *Manager) Open(s session.Session) (own session.Own, err error) {
	err = k.OpenAll([]session.Session{s}, func(opened *session.Own) { own = *opened })
	return own, err
}

// OpenAll opens all of the sessions or none. It passes each to opened, in order and under the keeper's lock.
func (k *Manager) OpenAll(sessions []session.Session, opened func(*session.Own)) error {
	for i := range sessions {
		if err := sessions[i].CheckNew(); err != nil {
			if len(sessions) > 1 {
				err = fmt.Errorf("session %.80q: %w", sessions[i].ID, err)
			}
			return err
		}
	}
	k.mu.Lock()
	defer k.unlock()
	if k.refusal != nil {
		return k.refusal
	}
	if err := k.own.Room(sessions); err != nil {
		return err
	}
	k.had = true
	now := time.Now()
	k.noticeStall(now)
	var own session.Own
	var changes []session.Change
	// An open session gets a new epoch if others may have released it, or its client may have been at another node.
	outOfTouch := k.copies.CatchesUp() || now.Sub(k.silent) < movesArrive
	for _, s := range sessions {
		elsewhere := k.copies.Epoch(s.ID)
		if outOfTouch {
			before, _ := k.own.Get(s.ID)
			elsewhere = max(elsewhere, before.Epoch)
		}
		if own, changes = k.own.Open(now, s, elsewhere, changes[:0]); elsewhere > 0 {
			k.copies.Here(own.Session)
		}
		k.happenedAt(now, changes)
		opened(&own)
	}
	return nil
}

// noticeStall makes up for the time in which this process did not run.
func (k *Manager) noticeStall(now time.Time) {
	if late := now.Sub(k.awake); !k.awake.IsZero() && late > looksEvery {
		k.own.Stood(now, late)
		k.awake = now
		if late > staleView { // an owner that is listed as failed may have returned meanwhile
			k.cutOff = now
			k.copies.CutOff()
		}
	}
}

// Beat renews many sessions of this node; active are those whose clients did something.
func (k *Manager) Beat(ids, active []string) session.Keepalives {
	k.mu.Lock()
	defer k.mu.Unlock()
	result, changes := k.own.Beat(time.Now(), ids, active)
	k.happened(changes)
	return result
}

// Close ends a session of this node. It says whether there was one.
func (k *Manager) Close(id string) bool { return len(k.CloseAll([]string{id})) == 0 }

// CloseAll ends sessions of this node without a release, and returns the IDs that were not open.
func (k *Manager) CloseAll(ids []string) (unknown []string) {
	k.mu.Lock()
	defer k.unlock()
	now, seen := time.Now(), make(map[string]bool, len(ids))
	for _, id := range ids {
		if change, ok := k.own.Close(id, session.Closed); ok {
			k.happenedAt(now, []session.Change{change})
		} else if !seen[id] {
			unknown = append(unknown, id)
		}
		seen[id] = true
	}
	return unknown
}

// Get returns a session of this node.
func (k *Manager) Get(id string) (session.Own, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.Get(id)
}

// All returns the sessions of this node, sorted by id.
func (k *Manager) All() []session.Own {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.All()
}

// happened tells what has become of sessions.
func (k *Manager) happened(changes []session.Change) { k.happenedAt(time.Now(), changes) }

func (k *Manager) happenedAt(now time.Time, changes []session.Change) {
	for _, c := range changes {
		k.log.Append(Event{At: now, Change: c})
		switch c.Kind {
		case session.Expired, session.Closed, session.Lost, session.Moved:
			k.ends[c.Kind]++
		}
	}
}

// Stats are counts for metrics.
type Stats struct {
	Active, Idle int
	Copies       int                     // of others' sessions
	Unsafe       int                     // pages of this node that fewer than two others have
	Ends         map[session.Kind]uint64 // since the start

	Pending      int           // releases
	OldestAge    time.Duration // of those
	Queue        session.QueueStats
	ReleaserSeen bool
	StoreErrors  uint64
	StoreFailing bool
}

// Stats returns what there is now.
func (k *Manager) Stats() Stats {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := Stats{Copies: k.copies.Sessions(), Ends: map[session.Kind]uint64{}}
	s.Active, s.Idle = k.own.Count()
	for kind, n := range k.ends {
		s.Ends[kind] = n
	}
	_, s.Unsafe = k.telling.Copies(k.own)
	now := time.Now()
	s.Pending, s.Queue, s.ReleaserSeen = k.own.Backlog(), k.own.QueueStats(), k.expectsReleaser(now)
	for _, oldest := range k.own.Oldest(now, 1) {
		s.OldestAge = max(now.Sub(oldest.Ended()), 0)
	}
	failures, err := k.storeStatus()
	s.StoreErrors, s.StoreFailing = failures, err != nil
	return s
}

// Hear takes a letter of another member. It waits for nothing.
func (k *Manager) Hear(from string, letter []byte) {
	l, err := session.DecodeLetter(letter)
	if err != nil {
		k.logger.Debug().Err(err).Str("from", from).Msg("dropped an invalid session message")
		return
	}
	k.heard.Put(from, l)
	k.worker.WakeUp()
}

func (k *Manager) read(now time.Time, from string, l *session.Letter) {
	if k.keepers.Up(from) {
		if l.Flags&session.FlagUnanswered != 0 {
			k.node.Overdue(from)
		}
		k.old[from] = l.Flags&session.FlagDeposits == 0
	}
	k.noteLeaving(from, l.Flags)
	if l.Flags&session.FlagReleaser != 0 {
		k.releaserHeard = now
	}
	if l.Replicates() {
		k.copies.Meet(now, from, l.Run)
		answer := k.copies.Take(from, k.node.Process(from), l)
		k.taken[from] = append(k.taken[from], answer.Taken...)
		k.tellAt = sooner(k.tellAt, now.Add(collect))
		if answer.Taken = nil; answer.Differ || len(answer.Behind) > 0 {
			k.out = append(k.out, session.Out{To: from, Letter: answer})
		}
		if l.Flags&(session.FlagPrompt|session.FlagLeaving) != 0 {
			k.confirm(from)
		}
	}
	if (len(l.Taken)+len(l.Behind) > 0 || l.Differ) && k.telling.Hear(from, l) {
		k.tellAt = now
	}
	if len(l.Recall) > 0 {
		k.recall(from, l)
	}
	k.copies.Back(now, from, l)
	if len(l.Revoke) > 0 {
		k.revoke(from, l.Revoke)
	}
	k.copies.Revoked(from, l.Revoked)
	k.settle(l)
	if h := l.Handed; h != nil {
		k.copies.Adopted(now, from, h, l.Flags)
		if len(h.Copies) > 0 && !k.keepers.Up(h.Owner) {
			// A node that confirms must release the sessions now.
			if answer := k.copies.Adopt(now, h, l.Flags); answer != nil && k.mayRelease(now) {
				k.confirmAdopted(from, answer)
			}
		}
	}
	if l.Compare != nil {
		k.out = append(k.out, k.copies.Newer(from, l.Compare, l.Flags)...)
	}
	if l.Newer != nil {
		k.out = append(k.out, k.copies.Update(from, l.Newer)...)
	}
	if l.Forward != nil && l.Forward.Owner != k.self {
		if answer := k.copies.Store(now, l.Forward, k.keepers); answer != nil {
			k.confirmSaved(from, session.Letter{Stored: answer})
		}
	}
	if l.Stored != nil {
		k.copies.Stored(from, l.Stored)
	}
	if l.Deposit != nil && l.Deposit.Owner != k.self && k.copies.TakeDeposit(now, l.Deposit) {
		k.confirmSaved(from, session.Letter{Deposited: l.Deposit})
	}
	if l.Deposited != nil {
		k.copies.Deposited(from, l.Deposited)
	}
	k.readAboutHosts(now, from, l)
	if l.Told != nil {
		if answer := k.copies.Releases(from, l.Told); answer != nil {
			k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Told: answer}})
		}
	}
	switch wait := k.finding[l.Find]; {
	case l.Find == 0:
	case wait != nil && l.Found != nil:
		select {
		case wait <- *l.Found:
		default:
		}
	case wait == nil && l.Found == nil && l.ID != "":
		if found := k.find(l.ID); found != nil {
			k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Find: l.Find, Found: found}})
		}
	}
}

// takenAtOnce confirmations fit into a letter.
const takenAtOnce = 3000

// confirm tells an owner which of its pages this node has taken.
func (k *Manager) confirm(owner string) {
	for part := range slices.Chunk(k.taken[owner], takenAtOnce) {
		k.out = append(k.out, session.Out{To: owner, Letter: session.Letter{Taken: part}})
	}
	delete(k.taken, owner)
}

// revoke ends the sessions that were released while this node was away.
func (k *Manager) revoke(from string, releases []uint64) {
	changes := k.own.Revoke(releases)
	if k.happened(changes); len(changes) > 0 {
		k.logger.Warn().Int("sessions", len(changes)).Str("reported_by", from).
			Msg("sessions were released while this node was unreachable; their next keepalive asks the application to reopen them")
	}
	if len(changes) > 0 && k.store.Load() == nil {
		return // only replicas can save this change, which they have done when the revocation is repeated
	}
	k.confirmSaved(from, session.Letter{Revoked: releases})
}

// settle ends sessions whose clients are at another node by now.
func (k *Manager) settle(l *session.Letter) {
	now := time.Now()
	for i, d := range slices.Concat(l.Raise, l.Moved) {
		isNew := i < len(l.Raise)
		k.happened(k.own.Dispute(now, d, isNew))
		if own, open := k.own.Get(d.ID); open {
			k.copies.Here(own.Session)
		}
	}
}

// find returns who has a session by what this node knows.
func (k *Manager) find(id string) *session.Found {
	if own, open := k.own.Get(id); open {
		return &session.Found{Owner: k.self, Session: own.Session}
	}
	return k.copies.Find(id)
}

const findPatience = time.Second

// Find returns who has a session, by asking those who keep its copies; false when nobody does, or does not answer within a second.
func (k *Manager) Find(ctx context.Context, id string) (session.Found, bool) {
	k.mu.Lock()
	k.look()
	if found := k.find(id); found != nil {
		k.mu.Unlock()
		return *found, true
	}
	number, answer := rand.Uint64()|1, make(chan session.Found, 1)
	k.finding[number] = answer
	for _, name := range k.keepers.Of(session.PageOf(id), k.self) {
		k.out = append(k.out, session.Out{To: name, Letter: session.Letter{Find: number, ID: id}})
	}
	k.mu.Unlock()
	k.worker.WakeUp()
	defer func() {
		k.mu.Lock()
		delete(k.finding, number)
		k.mu.Unlock()
	}()
	timer := time.NewTimer(findPatience)
	defer timer.Stop()
	select {
	case found := <-answer:
		return found, true
	case <-timer.C:
	case <-ctx.Done():
	}
	return session.Found{}, false
}

// Changed is to be called when members have come or gone.
func (k *Manager) Changed() { k.worker.Nudge() }

// step does what is due and returns when to do so again; the zero time when there is nothing to wait for.
func (k *Manager) step(ctx context.Context, now time.Time) time.Time {
	letters := k.heard.Take()
	k.mu.Lock()
	k.look()
	k.noticeStall(now)
	for _, l := range letters {
		k.read(now, l.From, l.Text)
	}
	for _, o := range k.copies.Disputes(now) {
		if o.To == k.self {
			k.settle(&o.Letter)
			continue
		}
		k.out = append(k.out, o)
	}
	next := k.expire(now)
	down := k.watchOwners(now)
	k.out = append(k.out, k.copies.Recall(now, k.keepers)...)
	k.out = append(k.out, k.copies.Compare(now, k.holders)...)
	next = sooner(next, k.askAboutHosts(now))
	if !k.peers.CutOff {
		ask, again := k.copies.CatchUp(now, k.peers.Up, slices.Sorted(maps.Keys(k.peers.Down)))
		k.out = append(k.out, ask...)
		next = sooner(next, again)
	}
	k.checkMajority(now)
	backlog := k.own.Backlog()
	if k.mayRelease(now) {
		lost, hand, again := k.copies.Lose(now, k.keepers)
		k.happened(lost)
		k.out = append(k.out, hand...)
		next = sooner(next, again)
	}
	tookOver := k.own.Backlog() > backlog
	deposits, again := k.copies.Deposits(now, k.holders, k.telling)
	k.out, next = append(k.out, deposits...), sooner(next, again)
	revocations, again := k.copies.Revocations(now, k.keepers, k.telling)
	k.out = append(k.out, revocations...)
	next = sooner(sooner(next, again), k.own.DropAged(now))
	next = sooner(next, k.reportDrops(now))
	k.replicate(now, tookOver)
	next = sooner(next, k.tellAt)
	if k.awake = (time.Time{}); k.own.Len() > 0 || len(k.copies.Owners()) > 0 {
		k.awake = time.Now().Add(looksEvery)
		next = sooner(next, k.awake)
	}
	if k.copies.Unsaved() {
		k.store.Load().schedule()
	}
	k.wakeReleasers()
	flags := session.FlagQueue | session.FlagDeposits
	if now.Sub(k.releaserSeen) < releaserMemory {
		flags |= session.FlagReleaser
	}
	if k.refusal != nil {
		flags |= session.FlagLeaving
	}
	out, members := k.out, k.keepers
	k.out = nil
	k.mu.Unlock()
	for _, o := range out {
		o.Letter.Flags |= flags
		if members.Up(o.To) && o.Letter.WantsAnswer() && k.node.ExpectAnswer(o.To) {
			o.Letter.Flags |= session.FlagUnanswered
		}
		k.node.SendLetter(o.To, o.Letter.Encode())
	}
	for _, name := range down {
		k.node.Go(func(context.Context) { k.checkHost(ctx, name) })
	}
	return next
}

// replicate sends changes to this node's keepers and confirmations to owners, once they have been collected. Urgent
// changes are sent and confirmed at once, because revocations wait for them.
func (k *Manager) replicate(now time.Time, urgent bool) {
	if urgent {
		k.tellAt = now
	} else if k.own.HasDirty() {
		k.tellAt = sooner(k.tellAt, now.Add(collect))
	}
	if k.tellAt.IsZero() || now.Before(k.tellAt) {
		return
	}
	var out []session.Out
	out, k.tellAt = k.telling.Tell(now, k.own)
	for i := range out {
		if urgent {
			out[i].Letter.Flags |= session.FlagPrompt
		}
		if to := out[i].To; len(k.taken[to]) <= 20 { // a few ride along
			out[i].Letter.Taken = k.taken[to]
			delete(k.taken, to)
		}
	}
	k.out = append(k.out, out...)
	for owner := range k.taken {
		k.confirm(owner)
	}
}

func sooner(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// look takes who is up now.
func (k *Manager) look() {
	peers := k.node.Peers()
	if peers.Silent {
		k.silent = time.Now()
		k.own.DoubtReopened(k.silent)
	}
	// A node that has left is in no placement and judges no owner. It keeps its copies: if the whole cluster is
	// shutting down, nobody takes them over.
	left := !slices.Contains(peers.Up, k.self)
	rejoining, yields := k.rejoining(len(peers.Up)), k.yieldsToOtherHalf(peers.LosesTie)
	peers.CutOff = peers.CutOff || rejoining || yields || left
	if !peers.CutOff && len(peers.Up) > 1 {
		k.members = len(peers.Up)
	}
	unchanged := peers.Version == k.peers.Version && peers.CutOff == k.peers.CutOff && peers.Doubtful == k.peers.Doubtful
	if unchanged && k.peers.Up != nil {
		return
	}
	same := slices.Equal(peers.Up, k.peers.Up) && peers.CutOff == k.peers.CutOff
	k.peers = peers
	if same {
		return
	}
	k.keepers = k.keepers.With(peers.Up)
	k.placeReplicas()
	if !peers.CutOff {
		k.copies.Displace(time.Now(), k.keepers)
	}
}

// yieldsToOtherHalf reports whether this node must act as a minority, so that two equal halves do not release each
// other's sessions. That ends after quorumTime, because the other half may be dead.
func (k *Manager) yieldsToOtherHalf(losesTie bool) bool {
	if !losesTie {
		k.tied = time.Time{}
		return false
	}
	if k.tied.IsZero() {
		k.tied = time.Now()
	}
	return time.Since(k.tied) < quorumTime
}

// watchOwners notes who of those for whom there are copies is up, and returns those whose machines somebody should look at.
func (k *Manager) watchOwners(now time.Time) (down []string) {
	if k.peers.CutOff { // what it sees of others now says nothing of them, and they are back a moment after it is
		k.cutOff = now
		k.copies.CutOff()
		return nil
	}
	for _, name := range k.copies.Owners() {
		if !k.keepers.Up(name) {
			since, known := k.peers.Down[name]
			if !known { // forgotten, or not yet heard of
				since = now
			}
			if since.Before(k.cutOff) {
				since = k.cutOff
			}
			if k.copies.Down(name, since, known) {
				down = append(down, name)
			}
			continue
		}
		k.copies.Up(now, name, k.node.Process(name))
	}
	return down
}
