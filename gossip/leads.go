package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/clock"
	"heartbeat/gossip/internal/leading"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Lead is something of which one node in the cluster has the only one, for as long as Context lasts.
type Lead struct {
	want   *leading.Want
	node   *Node
	name   string
	number uint64
	term   uint64
	ctx    context.Context
	lose   context.CancelCauseFunc
	until  atomic.Int64 // by the clock that the node counts leases by
}

// ErrLeadLost is the cause of the end of a Lead's context when the voters have not renewed it in time, or somebody else has it.
var ErrLeadLost = errors.New("the lead is lost")

// Lead waits until this node has the lead of that name, or ctx ends. Members decide about leads once somebody has made some of them voters (heartbeat lead voters).
//
// When the machine is stopped by its host, its clock stops as well and Context goes on for a moment after it wakes: whatever must never be done by two checks Term at the
// place where it is done.
func (n *Node) Lead(ctx context.Context, name string) (_ *Lead, err error) {
	l := &Lead{node: n, name: name}
	l.ctx, l.lose = context.WithCancelCause(context.WithoutCancel(ctx))
	if l.want, err = n.leading.Want(ctx, name, leading.Options{Caller: l.ctx}); err != nil {
		l.lose(err)
		return nil, fmt.Errorf("lead %q: %w", name, err)
	}
	for {
		ev, err := l.want.Next(ctx)
		if err != nil {
			l.lose(err)
			l.want.End()
			return nil, fmt.Errorf("lead %q: %w", name, err)
		}
		if ev.State != leading.Got {
			continue
		}
		l.number, l.term = ev.Held.Number, ev.Held.Term
		l.until.Store(int64(ev.Held.Until))
		go l.count()
		go l.watch()
		return l, nil
	}
}

// watch notes renewals, and ends the context when the lead is lost.
func (l *Lead) watch() {
	defer l.want.End()
	for {
		ev, err := l.want.Next(l.ctx)
		if err != nil || ev.State == leading.Lost {
			l.lose(ErrLeadLost)
			return
		}
		if ev.State == leading.Renewed {
			l.until.Store(int64(ev.Held.Until))
		}
	}
}

// count ends the context when the lease does, whatever else is slow: a voter's disk may keep watch waiting. It looks often, for a timer stands still while the machine sleeps.
func (l *Lead) count() {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for int64(l.node.leading.Clock().Now()) < l.until.Load() {
		select {
		case <-ticker.C:
		case <-l.ctx.Done():
			return
		}
	}
	l.lose(ErrLeadLost)
}

// Context ends when the lead is lost or released.
func (l *Lead) Context() context.Context { return l.ctx }

// Term grows with each holder. Whoever is written to can refuse a lower one than the highest that it has seen.
func (l *Lead) Term() uint64 { return l.term }

// Release gives the lead back once the work has ended, so that somebody else has it at once. It fails when no majority of the voters agrees until ctx ends; then the lead runs out.
func (l *Lead) Release(ctx context.Context) error {
	l.lose(context.Canceled)
	return l.node.leading.Release(ctx, l.name, l.number, "")
}

// LeadHolder is a member that says that it has a lead.
type LeadHolder struct {
	Lead, Node string
	Term       uint64
}

// LeadHolders returns who has which lead by what members tell, sorted by lead and then by term, the newest first. It may be a moment old: to show, not to decide by.
func (n *Node) LeadHolders() []LeadHolder {
	var holders []LeadHolder
	for owner, slots := range n.Boards().All() {
		for _, s := range slots {
			if s.Kind != SlotLead {
				continue
			}
			if name, term, ok := leading.ReadHolding(s.Body); ok {
				holders = append(holders, LeadHolder{name, owner, term})
			}
		}
	}
	slices.SortFunc(holders, func(a, b LeadHolder) int { return cmp.Or(cmp.Compare(a.Lead, b.Lead), cmp.Compare(b.Term, a.Term)) })
	return holders
}

// OpenVoter lets this node be one of the voters that decide about leads. What it promises is kept in the file, whose folder must exist and which no other process may use; a
// node that was a voter goes on as one. Call it after RecallBoard, if at all. After an error the node has no voice; the error says what to do.
func (n *Node) OpenVoter(file string) error { return n.leading.Open(leading.File(file)) }

// Leading is for the API in package httpapi, which knows its type, and for simulations. Other programs use Lead.
func (n *Node) Leading() *leading.Keeper { return n.leading }

func (n *Node) newLeading() *leading.Keeper {
	k := leading.New(&leadVerbs{verbs: verbs{n}}, leading.Config{Name: n.cfg.Name, Clock: clock.Or(n.cfg.Clock), Random: mathrand.Uint64, Logger: n.log})
	n.boards.OnChange(k.Noticed)
	return k
}

// leadVerbs are what package leading does by way of the node.
type leadVerbs struct {
	verbs
	read *Boards // for the keeper alone, which locks
}

var _ leading.Node = (*leadVerbs)(nil)

func (v *leadVerbs) Up() (names []string) {
	for m := range v.n.View().All() {
		if m.State == membership.Alive {
			names = append(names, m.Name)
		}
	}
	return names
}

// SendLetter writes to failed members, too: who is held failed by mistake may be a voter that is needed.
func (v *leadVerbs) SendLetter(to string, letter []byte) {
	v.n.sendLetter(to, wire.AboutLeads, letter)
}

func (v *leadVerbs) PostNotice(key string, notice []byte) error {
	if notice == nil {
		return v.n.Clear(key)
	}
	return v.n.Post(key, SlotLead, notice)
}

func (v *leadVerbs) Notices(f func(owner string, notice []byte)) {
	boards := v.n.Boards()
	if boards == v.read {
		return
	}
	v.read = boards
	for owner, slots := range boards.All() {
		for _, s := range slots {
			if s.Kind == SlotLead {
				f(owner, s.Body)
			}
		}
	}
}
