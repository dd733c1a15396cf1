package agent

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"heartbeat/membership"
)

// snapshot is what an agent knew about its cluster, kept for its next start.
type snapshot struct {
	// Node and Cluster say whose it is.
	Node    string    `json:"node"`
	Cluster string    `json:"cluster"`
	Saved   time.Time `json:"saved"`
	// Left tells that the node left gracefully after this.
	Left    bool          `json:"left"`
	Members []knownMember `json:"members"`
}

// knownMember is a member that could be joined through.
type knownMember struct {
	Name  string         `json:"name"`
	Addr  netip.AddrPort `json:"addr"`
	State string         `json:"state"` // alive, suspect or failed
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
	if len(s.Members) > maxSnapshotMembers {
		return fmt.Errorf("it lists %d members; the limit is %d", len(s.Members), maxSnapshotMembers)
	}
	for i, m := range s.Members {
		if m.Name == "" || len(m.Name) > maxSnapshotName || !m.Addr.IsValid() || m.Addr.Port() == 0 || m.Addr.Addr().IsUnspecified() || m.Addr.Addr().IsMulticast() {
			return fmt.Errorf("member %d has no usable name and address", i)
		}
	}
	return nil
}

// snapshotOf takes from a view those members that could be joined through:
// all but the node itself and those that have left. Alive ones come first, so
// that the bound costs the others. Members of earlier that the view does not
// know are kept behind them.
func snapshotOf(view *membership.View, cluster string, earlier []knownMember) snapshot {
	self := view.Self()
	s := snapshot{Node: self.Name, Cluster: cluster, Saved: time.Now().UTC().Truncate(time.Second), Members: []knownMember{}}
	for _, live := range []bool{true, false} {
		for m := range view.All() {
			if m.Local || m.State == membership.Left || !m.Addr.IsValid() || (m.State == membership.Alive) != live {
				continue
			}
			s.Members = append(s.Members, knownMember{Name: m.Name, Addr: m.Addr, State: m.State.String()})
		}
	}
	for _, m := range earlier {
		if _, known := view.Member(m.Name); !known {
			s.Members = append(s.Members, m)
		}
	}
	s.Members = slices.Clip(s.Members[:min(len(s.Members), maxSnapshotMembers)])
	return s
}

// sameMembers tells whether saving b over a would change nothing.
func sameMembers(a, b snapshot) bool {
	return a.Node == b.Node && a.Cluster == b.Cluster && a.Left == b.Left && slices.Equal(a.Members, b.Members)
}
