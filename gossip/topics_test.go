package gossip

import (
	"testing"

	"heartbeat/gossip/wire"
)

// Each capability chooses its own topic, and two with the same one would receive each other's messages.
func TestTopicsAreUnique(t *testing.T) {
	withLoneNode(t, func(t *testing.T, n *Node) {
		owners := map[uint8]string{wire.AboutRelay: "the channel", wire.AboutChannel: "the channel"}
		for _, c := range n.components {
			if c.OnMessage == nil {
				continue
			}
			if other, taken := owners[c.Topic]; taken {
				t.Errorf("%s and %s both use topic %d", other, c.Name, c.Topic)
			}
			owners[c.Topic] = c.Name
		}
	})
}
