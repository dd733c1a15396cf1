package joining

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Cluster is what Attempts needs of the failure detector.
type Cluster interface {
	Address() netip.AddrPort
	Held() int
	Others() []membership.Member
	List(addr netip.AddrPort, timeout time.Duration) ([]wire.Listed, error)
	StateAt(addr netip.AddrPort, timeout time.Duration) wire.StateSync
	Go(func(context.Context)) bool
}

// Limits are the node's settings that a join depends on.
type Limits struct {
	Name                                       string
	MaxMembers                                 int
	ProbeInterval, ProbeTimeout, StreamTimeout time.Duration
}

// Attempts is the state of a node's own joins, on any transport. It is safe for concurrent use.
type Attempts struct {
	// MetSelf counts state exchanges with this node itself.
	MetSelf atomic.Uint64
	// ByOperator counts the joins in progress that began with other members in the view.
	ByOperator atomic.Int32
	// MetOthers is set by the first state exchange with another node, and Checked by the first confirmation of a join.
	MetOthers, Checked atomic.Bool
	// Found is set while the node confirms a membership that no join of its own has begun.
	Found atomic.Bool
	// Sought is wire.StateSync.Sought, or nil if the node has tried no saved members.
	Sought atomic.Pointer[[]uint32]

	detector Cluster
	cfg      Limits
	refusal  atomic.Pointer[error] // nil unless the cluster does not admit this node
	stage    atomic.Int32
}

// The stages of a newcomer's join.
const (
	idle = iota
	dialing
	confirming
)

// NewAttempts returns the state of a node that has not joined yet.
func NewAttempts(d Cluster, cfg Limits) *Attempts { return &Attempts{detector: d, cfg: cfg} }

// Begin reports whether the node is a newcomer, whose join must be confirmed. If so, the caller must call End.
func (a *Attempts) Begin() (newcomer bool) {
	if newcomer = a.detector.Held() == 1 || a.Refusal() != nil; newcomer {
		a.stage.Store(dialing)
	}
	return newcomer
}

// Answered records that a seed has responded.
func (a *Attempts) Answered() { a.stage.CompareAndSwap(dialing, confirming) }

// End ends a newcomer's join.
func (a *Attempts) End() { a.stage.Store(idle) }

// Confirming reports whether a seed has responded to a newcomer whose join has not ended yet.
func (a *Attempts) Confirming() bool { return a.stage.Load() == confirming || a.Found.Load() }

// Refuse records why this node is no longer a member.
func (a *Attempts) Refuse(why error) { a.refusal.Store(&why) }

// Refusal returns why the cluster does not admit this node, or nil.
func (a *Attempts) Refusal() error {
	if err := a.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// IsSelf reports whether an entry of another node's member list is this node.
func (a *Attempts) IsSelf(m wire.Listed) bool { return m.Name == a.cfg.Name }

// MembersAt returns the other live members that advertise one of the addresses.
func (a *Attempts) MembersAt(addrs []string) []membership.Member {
	return slices.DeleteFunc(a.detector.Others(), func(m membership.Member) bool {
		return !slices.Contains(addrs, m.Addr.String())
	})
}
