package gossip

import (
	"context"
	"time"

	"heartbeat/membership"
)

// PeerDigest is the latest view digest that a member reported.
type PeerDigest struct {
	Name string
	// At is when the member last responded, or zero if it never has. Asked reports whether this call pinged it.
	At    time.Time
	Asked bool
	// Silent reports that this call pinged the member and got no response.
	Silent bool
	// Told reports whether the response had a digest. Plain memberlist and nodes with sync.digest off send none.
	Told   bool
	Digest membership.Digest
}

// AskDigests returns this node's view digest and those of all other alive or suspect members, sorted by name. It pings
// all of them, or a random 512 if there are more; for the rest it returns the last known digest and its time. It
// returns ErrNoDigest if sync.digest is off, and an error if ctx ends or the node is closed.
func (n *Node) AskDigests(ctx context.Context) (own membership.Digest, peers []PeerDigest, err error) {
	if n.detector.Digests() == nil {
		return own, nil, ErrNoDigest
	}
	ctx, end, err := n.detector.During(ctx)
	if err != nil {
		return own, nil, err
	}
	defer end()
	now, said, err := n.detector.Digests().Ask(ctx)
	switch {
	case n.detector.Context().Err() != nil: // some members had no time to respond
		return own, nil, ErrClosed
	case err != nil:
		return own, nil, err
	}
	peers = make([]PeerDigest, len(said))
	for i, s := range said {
		peers[i] = PeerDigest(s)
	}
	return now, peers, nil
}
