package capabilities

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/sessions/session"
)

// The nodes have no store, so only replicas can keep a session, as with a failing disk.
func TestLeaveLosesNoAcknowledgedSession(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		opened := 0
		open := func() error {
			_, err := nodes[0].Sessions().Open(session.Session{ID: fmt.Sprint("s", opened), TTL: time.Hour}) // as the API does
			if err == nil {
				opened++
			}
			return err
		}
		for range 200 { // more than fit into a packet
			if err := open(); err != nil {
				t.Fatal(err)
			}
		}
		if err := nodes[0].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := open(); !errors.Is(err, gossip.ErrLeft) {
			t.Errorf("an open after the leave returned %v, want ErrLeft", err)
		}
		nodes[0].Close()
		for _, n := range nodes[1:] {
			if got := n.Sessions().Stats().Copies; got != opened {
				t.Errorf("%s has %d of %d acknowledged sessions", harness.Name(n), got, opened)
			}
		}
	})
}
