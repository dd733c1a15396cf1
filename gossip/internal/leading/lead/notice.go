package lead

import (
	"time"

	"heartbeat/gossip/internal/base/pack"
)

// Notice is what a node writes on its board about leads, so that all know whom to ask.
type Notice struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool     `codec:",toarray"`
	Voters  *Voters  // of a voter
	Holding *Holding // of a holder; one for each lead
	Ended   *Holding // replaces Holding for a while, so that observers learn the Cause
	Cause   string
	Level   uint8 // with Voters: of the writer's release
}

// Voters are the members of a group as one of them knows it.
type Voters struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Group   uint64
	Changed uint64
	Lease   time.Duration
	Members []Member
	Longest time.Duration // the longest lease by which anybody may hold a lead
	Sealed  bool
}

// Newer says whether v is what became of other.
func (v *Voters) Newer(other *Voters) bool {
	switch {
	case other == nil:
		return true
	case v.Group != other.Group:
		return v.Group > other.Group
	case v.Changed != other.Changed:
		return v.Changed > other.Changed
	case v.Sealed != other.Sealed:
		return v.Sealed
	}
	return v.Longest > other.Longest
}

// Holding says that a node has a lead. Nobody decides by it: that is for the voters.
type Holding struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Lead    string
	Term    uint64
}

// Encode returns the notice as it stands on a board.
func (n *Notice) Encode() []byte { return pack.Encode(n) }

// DecodeNotice reads what Encode has returned.
func DecodeNotice(b []byte) (*Notice, error) {
	var n Notice
	if err := pack.Decode(b, &n); err != nil {
		return nil, err
	}
	if n.Voters != nil {
		if err := checkMembers(n.Voters.Members); err != nil {
			return nil, err
		}
	}
	if n.Holding != nil {
		if err := CheckName(n.Holding.Lead); err != nil {
			return nil, err
		}
	}
	return &n, nil
}
