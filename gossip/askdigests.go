package gossip

import (
	"context"
	"time"

	"heartbeat/membership"
)

// PeerDigest is what a member that this node holds said of its own view last.
type PeerDigest struct {
	Name string
	// At is when it answered last, Asked whether that was asked for just now. The zero At: it has not answered yet.
	At    time.Time
	Asked bool
	// Silent: it was asked just now and did not answer.
	Silent bool
	// Told: its answer held a digest. Plain memberlist has none, nor a node with sync.digest off.
	Told   bool
	Digest membership.Digest
}

// AskDigests returns what the other members that this node holds, alive or suspect, say of their views, sorted by name, and this node's own digest
// of the same moment. Failed members are not asked. It pings all of them, or 512 at random of more; what others said last stands with its time. It fails with
// ErrNoDigest when sync.digest is off, and when ctx ends or the node is closed.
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
	case n.detector.Context().Err() != nil: // not all had the time to answer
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
