package gossip

import (
	"maps"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// readmissionRounds of gossip suffice to send a change of the metadata.
const readmissionRounds = 8

// AwaitsReadmission reports whether the node has returned after a leave, and does not count toward a majority yet.
func (n *Node) AwaitsReadmission() bool { return n.tags.Load().returning != membership.Readmitted }

// advertiseReadmission does nothing once the node leaves, so that its next run finds the step that the others know.
func (n *Node) advertiseReadmission(step membership.Readmission) {
	n.turn.Lock()
	defer n.turn.Unlock()
	before := n.tags.Load()
	if before.returning == step || n.detector.Left() {
		return
	}
	tags, _ := n.encodeTags(before.tags, step) // they have been encoded before
	n.tags.Store(tags)
	_ = n.detector.Announce(readmissionRounds * n.cfg.GossipInterval) // gossip goes on after the timeout
	n.detector.Drain()
}

// encodeTags adds the step of a readmission to the metadata, unless the tags leave no room for it.
func (n *Node) encodeTags(tags map[string]string, returning membership.Readmission) (*localTags, error) {
	meta, err := wire.EncodeMeta(tags, n.life)
	if err != nil {
		return nil, err
	}
	if returning != membership.Readmitted {
		marked := map[string]string{membership.TagReturning: returning.Tag()}
		maps.Copy(marked, tags)
		fuller, _ := wire.EncodeMeta(marked, n.life)
		if _, life, _ := wire.DecodeMeta(fuller); life == n.life {
			meta = fuller
		}
	}
	return &localTags{tags: tags, meta: meta, returning: returning}, nil
}
