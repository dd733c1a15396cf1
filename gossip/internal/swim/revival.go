package swim

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A member can refute an accusation and then die. A node that has missed the refutation declares it failed at the lower
// incarnation, so the refutation revives it when it arrives late. Only a packet from the member tells that from a real
// return. So while a verdict is recent, news that the same process is alive waits for a probe (rule 16). Older verdicts
// have a tombstone: see tombstones.go. A node without the budget for the probe accepts the news, because it would
// otherwise keep running members failed for as long as it is overloaded.
//
// TestLateRefutationRevivesOnlyARunningMember checks both outcomes.

// lateAnswerWait is how many probe intervals a slow member has to answer after its probe has ended. It equals
// memberlist's shortest suspicion, which rule 6 gives such a member too.
const lateAnswerWait = 4

var errUnanswered = errors.New("that process has just failed, and has not answered since")

// verdicts has the members that the core lists as failed. Its zero value is ready, and its lock is a leaf.
type verdicts struct {
	mu     sync.Mutex
	of     map[string]*verdict // guarded by mu
	probes int                 // guarded by mu; in progress
}

// verdict is a failed member as the core last listed it.
type verdict struct {
	at          time.Time
	addr        netip.AddrPort
	tags        map[string]string
	life        uint32
	incarnation uint32

	state      revivalState // guarded by verdicts.mu
	refutation *wire.Seen   // guarded by verdicts.mu; the newest one that waits for the probe
}

type revivalState uint8

const (
	revivalUnproven revivalState = iota
	revivalProbing
	revivalAllowed
)

func (v *verdicts) get(name string) *verdict {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.of[name]
}

func (v *verdicts) put(name string, failed *verdict) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.of == nil {
		v.of = map[string]*verdict{}
	}
	v.of[name] = failed
}

func (v *verdicts) remove(name string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.of, name)
}

// allow lets any alive message revive the member.
func (v *verdicts) allow(name string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if failed := v.of[name]; failed != nil {
		failed.state = revivalAllowed
	}
}

// noteVerdict follows the core's changes.
func (d *Detector) noteVerdict(c membership.Change) {
	m := c.Member
	failed := m.State == membership.Failed && !m.Probation
	switch {
	case !failed, c.Kind == membership.ChangeRemoved:
		d.verdicts.remove(m.Name)
	case c.Kind == membership.ChangeFailed && d.cfg.Verdicts != nil:
		d.verdicts.put(m.Name, &verdict{
			at: m.Since, addr: m.Addr, tags: m.Tags, life: d.lifeOf(m.Name), incarnation: m.Incarnation,
		})
	}
}

// unanswered returns the recent verdict on the entry's process, or nil if there is none or the process has answered.
func (d *Detector) unanswered(m *memberlist.Node) *verdict {
	v := d.verdicts.get(m.Name)
	if v == nil || time.Since(v.at) >= d.cfg.GossipToTheDeadTime {
		return nil
	}
	sameProcess := v.life != 0 && v.life == d.hooks.Identify(m).Life && v.addr == peers.PeerAddr(m)
	if !sameProcess || d.heardSince(m.Name, v) {
		return nil
	}
	// Behind a closed UDP port and without TCP probes, no member can answer. The node would stay alone, and so would
	// not find out that its port is closed.
	if d.cfg.DisableTcpPings && !d.tap.LastPacket().After(v.at) {
		return nil
	}
	d.verdicts.mu.Lock()
	defer d.verdicts.mu.Unlock()
	if v.state == revivalAllowed {
		return nil
	}
	return v
}

func (d *Detector) heardSince(name string, v *verdict) bool {
	return d.lastHeard(name, v.addr).After(v.at)
}

// screenAlive is tap.Config.Screen.
func (d *Detector) screenAlive(alive wire.Seen, senderOf func(wire.Seen) tap.Sender) tap.Screening {
	v := d.verdicts.get(alive.Node)
	if v == nil || alive.Incarnation <= v.incarnation {
		return tap.Report
	}
	sender := senderOf(alive)
	queuesHaveDrained := time.Since(v.at) >= tap.QueueLasts*d.cfg.GossipInterval
	if sender == tap.FromSubject || (sender == tap.FromCurrentPeer && queuesHaveDrained) {
		d.verdicts.allow(alive.Node)
	}
	entry := peers.EntryOf(alive)
	switch {
	case d.holdForProbe(entry, new(alive)):
		return tap.Ignore
	case d.table.Holds(alive.Node) && !maps.Equal(v.tags, d.hooks.Identify(entry).Tags):
		return tap.Record // NotifyUpdate follows, and revives the member with its new tags
	}
	return tap.Report
}

// holdForProbe reports whether news that a member is alive must wait for a probe, and starts that probe. A refutation
// is applied if the member answers. It is nil if the news may be from a peer's list. It does not block.
func (d *Detector) holdForProbe(m *memberlist.Node, refutation *wire.Seen) bool {
	v := d.unanswered(m)
	if v == nil {
		return false
	}
	all := &d.verdicts
	all.mu.Lock()
	begins := v.state == revivalUnproven
	if begins && all.probes >= peers.MaxRevivalPings {
		v.state = revivalAllowed
	}
	if v.state == revivalAllowed {
		all.mu.Unlock()
		return false
	}
	if refutation != nil && (v.refutation == nil || refutation.Incarnation > v.refutation.Incarnation) {
		v.refutation = refutation
		v.refutation.Meta = slices.Clone(refutation.Meta) // the packet's buffer is reused
	}
	if begins {
		v.state = revivalProbing
		all.probes++
	}
	all.mu.Unlock()
	if begins {
		name := m.Name
		d.Go(func(ctx context.Context) { d.probeRevival(ctx, name, v) })
	}
	return true
}

func (d *Detector) probeRevival(ctx context.Context, name string, v *verdict) {
	result := d.prober.Verify(ctx, membership.Member{Name: name, Addr: v.addr})
	mayRun := result.Answered || result.Postponed
	for end := time.Now().Add(lateAnswerWait * d.cfg.ProbeInterval); !mayRun && time.Now().Before(end); {
		if !wait.For(ctx, d.cfg.GossipInterval) {
			break
		}
		mayRun = d.heardSince(name, v)
	}

	all := &d.verdicts
	all.mu.Lock()
	all.probes--
	if mayRun {
		v.state = revivalAllowed
	} else if v.state == revivalProbing {
		v.state = revivalUnproven
	}
	refutation, stillFailed := v.refutation, all.of[name] == v
	all.mu.Unlock()

	switch {
	case !mayRun, ctx.Err() != nil:
	case refutation != nil:
		d.tap.ReplayAlive(*refutation)
	case stillFailed && result.Answered:
		d.reconcile(membership.Target{Name: name, Addr: v.addr})
	}
}
