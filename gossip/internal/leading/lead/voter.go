package lead

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"heartbeat/gossip/internal/base/pack"
)

// Voter keeps the table with others. Tick is to be called every TickEvery, and Work after everything that may have changed something. Some methods panic when raft finds
// that its promises were broken: whoever drives a voter ends it then, and may open it again from its disk. It is not safe for concurrent use.
type Voter struct {
	id    uint64
	group uint64 // 0: it belongs to none yet
	table Table
	conf  *pb.ConfState

	node    *raft.RawNode
	log     *raft.MemoryStorage
	applied uint64
	unsaved bool // what raft does not know of has changed
	moved   bool // the members have changed: a newcomer refuses a snapshot that does not name it

	started time.Duration
	changed map[string]time.Duration // when this voter applied the last change of a lead
	renewed map[string]bool          // leads that changed while it ran
	waiting map[string]map[string]time.Duration
	turns   map[string]turn
	callers map[uint64]string // voters that have spoken to this one and are not in its table yet, with their names

	routes map[route]time.Duration // when each was last used
	disk   diskWatch
}

// turn says who may have a lead first that was given back.
type turn struct {
	to, by string // that one; if nobody is named, any but who had it
	until  time.Duration
}

func (t turn) of(node string) bool { return node == t.to || t.to == "" && node != t.by }

// TickEvery is the time between two ticks. Voters elect one among them after 1 to 2 s without him.
const TickEvery = 100 * time.Millisecond

const (
	keep       = 24            // entries beyond the last snapshot
	maxWaiting = 64            // nodes that wait for one lead and are remembered
	maxNames   = MaxLetter / 2 // bytes of their names in a list
)

// MaxListed is how many nodes that wait for a lead are named in a list.
const MaxListed = 16

// kept is what a voter has on disk.
type kept struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	ID      uint64
	Group   uint64
	Raft    []byte // a message of raft's type for storage
}

// NewVoter returns a voter that belongs to no group yet. id is a random number.
func NewVoter(now time.Duration, id uint64) (*Voter, error) {
	v := empty(now)
	v.id, v.unsaved = id|1, true
	return v, v.start()
}

// OpenVoter returns the voter that Work has saved.
func OpenVoter(now time.Duration, saved []byte) (*Voter, error) {
	v := empty(now)
	var k kept
	if err := pack.Decode(saved, &k); err != nil {
		return nil, err
	}
	var m pb.Message
	if err := proto.Unmarshal(k.Raft, &m); err != nil {
		return nil, fmt.Errorf("the log of the voter: %w", err)
	}
	v.id, v.group = k.ID, k.Group
	if !raft.IsEmptySnap(m.Snapshot) {
		if err := errors.Join(v.log.ApplySnapshot(m.Snapshot), v.restore(now, m.Snapshot)); err != nil {
			return nil, err
		}
	}
	hard := &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	if err := errors.Join(v.log.SetHardState(hard), v.log.Append(m.Entries)); err != nil {
		return nil, err
	}
	return v, v.start()
}

func empty(now time.Duration) *Voter {
	return &Voter{
		log: raft.NewMemoryStorage(), started: now, conf: &pb.ConfState{}, changed: map[string]time.Duration{}, renewed: map[string]bool{},
		waiting: map[string]map[string]time.Duration{}, turns: map[string]turn{}, callers: map[uint64]string{},
		routes: map[route]time.Duration{}, disk: diskWatch{heard: map[uint64]int64{}},
	}
}

func (v *Voter) start() (err error) {
	v.node, err = raft.NewRawNode(&raft.Config{
		ID: v.id, Storage: v.log, Applied: v.applied, ElectionTick: 10, HeartbeatTick: 3, PreVote: true, CheckQuorum: true,
		MaxSizePerMsg: 32 << 10, MaxInflightMsgs: 16, DisableProposalForwarding: true, StepDownOnRemoval: true,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	return err
}

func (v *Voter) fresh() bool { return len(v.conf.GetVoters()) == 0 }
func (v *Voter) leads() bool { return v.node.BasicStatus().RaftState == raft.StateLeader }

// Owner is the member that others know as this voter; empty when it belongs to no group yet.
func (v *Voter) Owner() string { return v.table.name(v.id) }

// Standing is what the voter tells of itself.
func (v *Voter) Standing() Standing {
	status := v.node.BasicStatus()
	return Standing{
		ID: v.id, Group: v.group, Members: slices.Clone(v.table.Members), Changed: v.table.Changed, Joint: len(v.conf.GetVotersOutgoing()) > 0,
		Led: status.Lead != 0, Leads: status.RaftState == raft.StateLeader, Lease: v.table.Lease, Earlier: v.table.Earlier,
	}
}

// Outdated says whether what another voter tells shows that this one has no voice any more. When its group was founded anew that is for good. When the group goes on without
// it, it must keep what it knows: the others may still need its vote to learn of that, or take it in again.
func (v *Voter) Outdated(s Standing) (outdated, forGood bool) {
	if v.group == 0 || v.fresh() || len(s.Members) == 0 || hasID(s.Members, v.id) {
		return false, false
	}
	return s.Group > v.group || s.Group == v.group && s.Changed >= v.table.Changed, s.Group > v.group
}

// Tick lets TickEvery pass.
func (v *Voter) Tick() {
	v.disk.ticks++
	v.node.Tick()
}

// fromOthers are raft's messages that come from other voters; the rest are a voter's own.
var fromOthers = []pb.MessageType{
	pb.MsgApp, pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgSnap, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgPreVote, pb.MsgPreVoteResp,
	pb.MsgTimeoutNow,
}

// Hear takes a message of raft from another voter. A voter without a group belongs to that of the first one that speaks to it, for good: it must not vote in two.
func (v *Voter) Hear(from string, group uint64, message []byte) error {
	m := &pb.Message{}
	if err := proto.Unmarshal(message, m); err != nil {
		return fmt.Errorf("a message between voters: %w", err)
	}
	if m.GetTo() != v.id || group == 0 || v.group != 0 && group != v.group || !slices.Contains(fromOthers, m.GetType()) {
		return nil // for an earlier store, or of an earlier group
	}
	if v.group == 0 {
		v.group, v.unsaved = group, true
	}
	if v.table.name(m.GetFrom()) == "" { // it may have been taken in while this one was away, and need its vote
		if len(v.callers) >= 2*MaxVoters {
			clear(v.callers) // they speak again
		}
		v.callers[m.GetFrom()] = from
	} else {
		v.disk.heard[m.GetFrom()] = v.disk.ticks
	}
	if m.GetType() == pb.MsgTimeoutNow && v.disk.ticks < v.disk.slowUntil {
		return nil // this disk is no better
	}
	_ = v.node.Step(m) // refusals are part of raft: the sender asks again
	return nil
}

// left is how long until a lead can be taken by somebody who lets others go first for wait: what is left since this voter itself saw the last renewal.
func (v *Voter) left(now time.Duration, lead string, wait time.Duration) time.Duration {
	row := v.table.Rows[lead]
	since, ok := v.changed[lead]
	if !ok {
		since = v.started
	}
	switch {
	case row.Term == 0:
		wait += others(max(v.table.Lease, v.table.Earlier))
	case row.Number != 0:
		wait += others(v.table.Lease)
	}
	return max(0, since+wait-now)
}

// Ask takes the claims of a node. Only the voter that leads the others acts on them; it answers at once where there is nothing to decide. wall is the time of day in
// seconds since 1970.
func (v *Voter) Ask(now time.Duration, wall uint64, claims []Claim) (answers []Answer) {
	if !v.leads() {
		return nil
	}
	var propose []Claim
	for _, c := range claims {
		row := v.table.Rows[c.Lead]
		switch {
		case row.Number == c.Number:
			if c.Free && c.To != "" {
				v.turns[c.Lead] = turn{to: c.To, until: now + v.table.Lease}
			}
			if c.Free || c.Stamp > row.Stamp && c.Term == row.Term && c.Seen >= row.Stamp {
				propose = append(propose, c)
			} else { // it is told again; a node that hears nobody would keep the lead from all others if each claim renewed it
				answers = append(answers, v.answer(now, c.Lead))
			}
		case c.Free:
			answers = append(answers, v.answer(now, c.Lead)) // it was given back already
		case v.mayTake(now, c):
			if row.Term == 0 {
				propose = append(propose, v.runOut(now)...)
			}
			c.Take, c.SeenTerm, c.Seen, c.Next = true, row.Term, row.Stamp, max(row.Term+1, wall)
			propose = append(propose, c)
		default:
			v.remember(now, c)
			a := v.answer(now, c.Lead)
			a.Left = max(v.left(now, c.Lead, c.Wait), TickEvery)
			answers = append(answers, a)
		}
	}
	if len(propose) > 0 {
		_ = v.node.Propose(pack.Encode(propose)) // dropped while nobody leads for sure: the node asks again
	}
	return answers
}

// runOut gives back the lead that ran out longest ago when the table is full: its holder has died, and nobody has taken it.
func (v *Voter) runOut(now time.Duration) []Claim {
	var oldest Claim
	for name, row := range v.table.Rows {
		if len(v.table.Rows) < MaxLeads || row.Number == 0 {
			return nil // there is room, or Apply makes some
		}
		if v.left(now, name, 0) == 0 && (oldest.Lead == "" || row.Term < oldest.SeenTerm || row.Term == oldest.SeenTerm && name < oldest.Lead) {
			oldest = Claim{Lead: name, Node: row.Node, Number: row.Number, Free: true, SeenTerm: row.Term, Seen: row.Stamp}
		}
	}
	if oldest.Lead == "" {
		return nil
	}
	return []Claim{oldest}
}

func (v *Voter) mayTake(now time.Duration, c Claim) bool {
	turn, given := v.turns[c.Lead]
	if given && now >= turn.until {
		delete(v.turns, c.Lead)
		given = false
	}
	return (!given || turn.of(c.Node)) && v.left(now, c.Lead, c.Wait) == 0
}

// remember notes who waits, so that he can be told when the lead is free, and listed.
func (v *Voter) remember(now time.Duration, c Claim) {
	nodes := v.waiting[c.Lead]
	if nodes == nil {
		if len(v.waiting) >= MaxLeads {
			maps.DeleteFunc(v.waiting, func(_ string, nodes map[string]time.Duration) bool {
				for _, at := range nodes {
					if now-at <= v.table.Lease {
						return false
					}
				}
				return true
			})
		}
		if len(v.waiting) >= MaxLeads {
			return
		}
		nodes = make(map[string]time.Duration)
		v.waiting[c.Lead] = nodes
	}
	for node, at := range nodes {
		if now-at > v.table.Lease {
			delete(nodes, node)
		}
	}
	if _, known := nodes[c.Node]; known || len(nodes) < maxWaiting {
		nodes[c.Node] = now
	}
}

func (v *Voter) answer(now time.Duration, lead string) Answer {
	return Answer{Lead: lead, Row: v.table.Rows[lead], Left: v.left(now, lead, 0), Lease: v.table.Lease, Renewed: v.renewed[lead]}
}

// List is all that the voter knows of leads, sorted by name, with who waits for them if it leads the others.
func (v *Voter) List(now time.Duration) []Answer {
	var names []string
	for name := range v.table.Rows {
		names = append(names, name)
	}
	for name := range v.waiting {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	answers, room := make([]Answer, 0, len(names)), maxNames
	for _, name := range names {
		a := v.answer(now, name)
		for node, at := range v.waiting[name] {
			if now-at <= v.table.Lease {
				a.Waiting = append(a.Waiting, node)
			}
		}
		slices.Sort(a.Waiting)
		a.Waiting = a.Waiting[:min(len(a.Waiting), MaxListed)]
		for i, node := range a.Waiting {
			if room -= len(node); room < 0 {
				a.Waiting = a.Waiting[:i]
				break
			}
		}
		if len(a.Waiting) > 0 || a.Row.Term > 0 {
			answers = append(answers, a)
		}
	}
	return answers
}

// Out is a letter to a member.
type Out struct {
	To     string
	Letter Letter
}

// Work saves, sends and applies, in this order: what a voter promises must be on disk before anybody hears of it. When save fails, nothing is sent, and the voter must
// not be used any more. If save only queues the state, the caller must hold back all later output until it is written.
func (v *Voter) Work(now time.Duration, save func([]byte) error) (out []Out, err error) {
	for v.node.HasReady() || v.unsaved {
		if !v.node.HasReady() {
			v.unsaved = false
			if err := save(v.encode()); err != nil {
				return nil, err
			}
			continue
		}
		rd := v.node.Ready()
		snapshot := !raft.IsEmptySnap(rd.Snapshot)
		if snapshot {
			must(errors.Join(v.log.ApplySnapshot(rd.Snapshot), v.restore(now, rd.Snapshot)))
		}
		must(v.log.Append(rd.Entries))
		if !raft.IsEmptyHardState(rd.HardState) {
			must(v.log.SetHardState(rd.HardState))
		}
		if rd.MustSync || snapshot || v.unsaved {
			v.unsaved = false
			if err := save(v.encode()); err != nil {
				return nil, err
			}
		}
		for _, m := range rd.Messages {
			if to := cmp.Or(v.table.name(m.GetTo()), v.callers[m.GetTo()]); to != "" {
				b, err := proto.Marshal(m)
				must(err)
				out = append(out, Out{to, Letter{Group: v.group, Raft: b}})
			}
		}
		for _, e := range rd.CommittedEntries {
			out = append(out, v.apply(now, e)...)
		}
		v.node.Advance(rd)
		for _, m := range rd.Messages {
			if m.GetType() == pb.MsgSnap { // or a lost one would stop all entries for that voter
				v.node.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
			}
		}
		v.compact()
	}
	return out, nil
}

func (v *Voter) apply(now time.Duration, e *pb.Entry) (out []Out) {
	v.applied = e.GetIndex()
	if e.GetType() == pb.EntryConfChangeV2 {
		var change pb.ConfChangeV2
		must(proto.Unmarshal(e.GetData(), &change))
		v.conf = v.node.ApplyConfChange(&change)
		v.rename(change.GetContext(), e.GetIndex())
		v.unsaved = true // raft does not sync the commit index, and removed voters will not repeat it after a restart
		return nil
	}
	if len(e.GetData()) == 0 {
		return nil // of a voter that begins to lead
	}
	var claims []Claim
	must(pack.Decode(e.GetData(), &claims))
	for _, c := range claims {
		if v.table.Apply(c) {
			v.changed[c.Lead], v.renewed[c.Lead] = now, true
			if len(v.changed) > 2*MaxLeads {
				forgotten := func(lead string) bool { _, known := v.table.Rows[lead]; return !known }
				maps.DeleteFunc(v.changed, func(lead string, _ time.Duration) bool { return forgotten(lead) })
				maps.DeleteFunc(v.renewed, func(lead string, _ bool) bool { return forgotten(lead) })
				maps.DeleteFunc(v.turns, func(lead string, _ turn) bool { return forgotten(lead) })
			}
			if !c.Free {
				delete(v.waiting[c.Lead], c.Node)
			}
			if c.Take {
				delete(v.turns, c.Lead)
			}
		}
		if !v.leads() {
			continue
		}
		a := v.answer(now, c.Lead)
		out = append(out, v.respond(now, c.Node, a)...)
		if a.Row.Number == 0 {
			for _, node := range sortedKeys(v.waiting[c.Lead]) {
				out = append(out, v.respond(now, node, a)...)
				if _, given := v.turns[c.Lead]; !given && node != c.Node { // who wants it again at once would be faster than all who wait
					v.turns[c.Lead] = turn{by: c.Node, until: now + v.table.Lease/4}
				}
			}
			delete(v.waiting, c.Lead)
		}
	}
	return out
}

// rename keeps the names of the members: newcomers come with the change that takes them in.
func (v *Voter) rename(newcomers []byte, index uint64) {
	all := slices.Clone(v.table.Members)
	if len(newcomers) > 0 {
		var more []Member
		must(pack.Decode(newcomers, &more))
		all = append(all, more...)
	}
	v.table.Members = nil
	for _, id := range append(slices.Clone(v.conf.GetVoters()), v.conf.GetVotersOutgoing()...) {
		i := slices.IndexFunc(all, func(m Member) bool { return m.ID == id })
		if i >= 0 && !slices.Contains(v.table.Members, all[i]) {
			v.table.Members = append(v.table.Members, all[i])
		}
	}
	v.table.Changed, v.moved = index, true
	clear(v.disk.heard)
}

// restore takes a whole table. What differs from the rows before has changed now, as far as this voter can know.
func (v *Voter) restore(now time.Duration, s *pb.Snapshot) error {
	var table Table
	if err := pack.Decode(s.GetData(), &table); err != nil {
		return err
	}
	if v.fresh() {
		v.started = now // leads of which no row speaks may be held until now
	}
	for lead, row := range table.Rows {
		if v.table.Rows[lead] != row {
			v.changed[lead] = now
		}
	}
	v.table, v.conf, v.applied = table, s.GetMetadata().GetConfState(), s.GetMetadata().GetIndex()
	return nil
}

func (v *Voter) compact() {
	first, _ := v.log.FirstIndex()
	if v.applied < first+2*keep && !v.moved {
		return
	}
	v.moved = false
	if _, err := v.log.CreateSnapshot(v.applied, v.conf, pack.Encode(&v.table)); err == nil && v.applied > first+keep {
		must(v.log.Compact(v.applied - keep))
	}
}

// encode returns all that a voter must remember: raft's own message for storage has room for just that.
func (v *Voter) encode() []byte {
	hard, _, _ := v.log.InitialState()
	snap, _ := v.log.Snapshot()
	first, _ := v.log.FirstIndex()
	last, _ := v.log.LastIndex()
	m := &pb.Message{Term: new(hard.GetTerm()), Vote: new(hard.GetVote()), Commit: new(hard.GetCommit())}
	if !raft.IsEmptySnap(snap) {
		m.Snapshot = snap
		first = max(first, snap.GetMetadata().GetIndex()+1)
	}
	if first <= last {
		m.Entries, _ = v.log.Entries(first, last+1, 1<<30)
	}
	b, err := proto.Marshal(m)
	must(err)
	return pack.Encode(&kept{ID: v.id, Group: v.group, Raft: b})
}

// must ends a voter whose promises cannot be kept.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
