package agent

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// snapshot is what an agent knew about its cluster, kept for its next start.
type snapshot struct {
	// Node and Cluster say whose it is.
	Node    string    `json:"node"`
	Cluster string    `json:"cluster"`
	Saved   time.Time `json:"saved"`
	// Left tells that the node left gracefully after this. So does Stopped.
	Left    bool          `json:"left"`
	Members []knownMember `json:"members"`
	// Departed are not used to rejoin, because they or this node left. Earlier releases try all Members.
	Departed []knownMember `json:"departed,omitempty"`
	// Pruned are the entries of gossip.Node.Departures that are in neither list.
	Pruned map[string]uint32 `json:"pruned,omitempty"`
	// StoppedWith are the seeds of an agent that left only because it was stopped, and is expected back.
	StoppedWith []string `json:"stopped_with,omitempty"`
	// Stopped says that the agent left only because it was stopped. Releases up to 0.6.0 have only StoppedWith.
	Stopped bool `json:"stopped,omitempty"`
	// Joined says that the node has been in a cluster with others, even if it remembers none of them.
	Joined bool `json:"joined,omitempty"`
	// Ended says that the node has ended its membership, and still lists the members that it had then.
	Ended bool `json:"ended,omitempty"`
	// Returning is set from the node's leave until its readmission.
	Returning *returning `json:"returning,omitempty"`
	// Stable is gossip.Node.StableView.
	Stable []uint32 `json:"stable,omitempty"`
	// Joins is gossip.Node.JoinHistory.
	Joins gossip.JoinHistory `json:"joins,omitzero"`
	// AsOf is set while the lists include members of an earlier run: it is when that run ended.
	AsOf time.Time `json:"as_of,omitzero"`
}

// returning has the arguments of gossip.Node.ExpectReadmission and ExpectLeaves.
type returning struct {
	Unaware []string                 `json:"unaware,omitempty"`
	Leaves  map[string]time.Duration `json:"leaves,omitempty"`
}

// updated returns a copy without the leaves of the members that have run since. They may have been readmitted.
func (r *returning) updated(view *membership.View) *returning {
	if r == nil {
		return nil
	}
	leaves := maps.Clone(r.Leaves)
	for name := range leaves {
		if m, _ := view.Member(name); isRunning(m) || m.Incarnation > 0 {
			leaves[name] = gossip.Stayed
		}
	}
	return &returning{Unaware: r.Unaware, Leaves: leaves}
}

// afterLeave returns the state of a node that has left with these members.
func (s snapshot) afterLeave() *returning {
	r := &returning{}
	for _, m := range s.Members {
		if m.State == membership.Failed.String() {
			r.Unaware = append(r.Unaware, m.Name)
		}
	}
	return r
}

// knownMember is a member that could be joined through.
type knownMember struct {
	Name  string         `json:"name"`
	Addr  netip.AddrPort `json:"addr"`
	State string         `json:"state"` // alive, suspect or failed
	// Since is when a member failed or left, or else when an earlier run last listed it, in Unix seconds.
	Since     int64 `json:"since,omitempty"`
	ForcedOut bool  `json:"forced_out,omitempty"`
	Ephemeral bool  `json:"ephemeral,omitempty"`
	// Process is the member's entry in gossip.Node.Departures.
	Process uint32 `json:"process,omitempty"`

	Departed bool `json:"-"`
}

func (m knownMember) member() membership.Member {
	member := membership.Member{Name: m.Name, Addr: m.Addr, State: membership.Alive, ForcedOut: m.ForcedOut}
	if m.Ephemeral {
		member.Tags = map[string]string{membership.TagEphemeral: "true"}
	}
	if m.Since == 0 {
		return member
	}
	member.Since = time.Unix(m.Since, 0)
	for _, gone := range []membership.State{membership.Failed, membership.Left} {
		if m.State == gone.String() {
			member.State = gone
		}
	}
	return member
}

func (m knownMember) wasRunning() bool {
	return m.State == membership.Alive.String() || m.State == membership.Suspect.String()
}

// isNewerThan reports whether the view lacks the member, or has only an earlier leave that another node has restored.
func (m knownMember) isNewerThan(view *membership.View) bool {
	listed, known := view.Member(m.Name)
	restoredLeave := listed.State == membership.Left && listed.Incarnation == 0 && !listed.ForcedOut
	return !known || restoredLeave && listed.Since.Unix() < m.Since
}

const (
	snapshotKind    = "members"
	snapshotVersion = "1"
	// maxSnapshotMembers is more than are ever tried. It bounds the file in big
	// clusters.
	maxSnapshotMembers = 4096
	maxSnapshotName    = 128
)

func (s snapshot) encode() ([]byte, error) { return seal(snapshotKind, snapshotVersion, s) }

// decodeSnapshot returns nothing of a file that it refuses.
func decodeSnapshot(data []byte) (snapshot, error) {
	var s snapshot
	if err := unseal(snapshotKind, snapshotVersion, data, &s); err != nil {
		return snapshot{}, err
	}
	return s, s.check()
}

func (s snapshot) check() error {
	all := slices.Concat(s.Members, s.Departed)
	if len(all) > maxSnapshotMembers {
		return fmt.Errorf("it lists %d members; the limit is %d", len(all), maxSnapshotMembers)
	}
	for i, m := range all {
		if m.Name == "" || len(m.Name) > maxSnapshotName || !m.Addr.IsValid() || m.Addr.Port() == 0 || m.Addr.Addr().IsUnspecified() || m.Addr.Addr().IsMulticast() {
			return fmt.Errorf("member %d has no usable name and address", i)
		}
	}
	return nil
}

// snapshotOf takes all members but the node itself from a view. Alive ones come first, so that the bound costs the
// others. Members of earlier of which the view has no news are kept behind them.
func snapshotOf(view *membership.View, cluster string, earlier []knownMember) snapshot {
	self := view.Self()
	s := snapshot{Node: self.Name, Cluster: cluster, Saved: time.Now().UTC().Truncate(time.Second), Members: []knownMember{}}
	kept := make(map[string]bool, len(earlier))
	for _, m := range earlier {
		kept[m.Name] = m.isNewerThan(view)
	}
	for _, live := range []bool{true, false} {
		for m := range view.All() {
			saved := !m.Local && m.Addr.IsValid() && !kept[m.Name]
			if !saved || (m.State == membership.Alive) != live {
				continue
			}
			known := knownMember{Name: m.Name, Addr: m.Addr, State: m.State.String(), ForcedOut: m.ForcedOut}
			known.Ephemeral = m.Ephemeral()
			if m.State == membership.Failed || m.State == membership.Left {
				known.Since = cmp.Or(m.Since.Unix(), 1) // 0 is a list without times
			}
			s.add(known)
		}
	}
	for _, m := range earlier {
		if kept[m.Name] {
			s.add(m)
		}
	}
	return s
}

func (s *snapshot) add(m knownMember) {
	switch {
	case len(s.Members)+len(s.Departed) >= maxSnapshotMembers:
	case m.Departed || m.State == membership.Left.String():
		s.Departed = append(s.Departed, m)
	default:
		s.Members = append(s.Members, m)
	}
}

// sameMembers tells whether saving b over a would change nothing.
func sameMembers(a, b snapshot) bool {
	a.Saved = b.Saved
	return reflect.DeepEqual(a, b)
}
