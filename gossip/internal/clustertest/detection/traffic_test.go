package detection

import (
	"fmt"
	"net"
	"testing"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/transport"
)

// Traffic is counted by whom it is with, and all of it once.
func TestTrafficByPeer(t *testing.T) {
	nodes := harness.Cluster(t, 2, nil)
	stranger, err := net.Dial("udp", nodes[0].Self().Addr.String())
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	harness.Eventually(t, func() error {
		if _, err := stranger.Write([]byte{8, 'x'}); err != nil {
			return err
		}
		s := nodes[0].Stats().Transport
		members, unknown := s.Peers[transport.PeerMember], s.Peers[transport.PeerUnknown]
		if members.PacketsIn == 0 || members.PacketsOut == 0 || members.PacketBytesIn == 0 || unknown.PacketsIn == 0 || unknown.StreamsIn+members.StreamsIn+s.Peers[transport.PeerSelf].StreamsIn == 0 {
			return fmt.Errorf("%+v", s.Peers)
		}
		if sum := members.PacketsIn + unknown.PacketsIn + s.Peers[transport.PeerSelf].PacketsIn; sum != s.PacketsIn {
			return fmt.Errorf("%d packets by class, %d in all", sum, s.PacketsIn)
		}
		return nil
	})
}
