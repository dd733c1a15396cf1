package virtual

import (
	"context"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/internal/contract"
)

func TestNetworkContract(t *testing.T) {
	withBoards(t, 1, "version: 1\nname: contract\n"+contract.Scenario(), func(_ context.Context, p *play) {
		time.Sleep(contract.Settled)
		sockets := make([]*fabric.Endpoint, len(p.nodes))
		for i := range sockets {
			socket, err := p.net.Listen(0, netip.AddrPortFrom(address(0).Addr(), uint16(1000+i)))
			if err != nil {
				t.Error(err)
				return
			}
			defer socket.Kill()
			sockets[i] = socket
		}
		contract.Check(t, contract.Peer{
			Dial: func(node int) (net.Conn, error) {
				return sockets[node].DialTimeout(address(node).String(), contract.Timeout)
			},
			Exchange: func(node int, packet []byte) error {
				sent, err := sockets[node].WriteTo(packet, address(node).String())
				time.Sleep(contract.Timeout)
				switch {
				case err != nil, len(sockets[node].PacketCh()) > 0:
					return err
				case sockets[node].Refused(address(node), sent):
					return syscall.ECONNREFUSED
				}
				return os.ErrDeadlineExceeded
			},
		})
	})
}

// A converged start leaves no gossip behind, and the cluster then detects a crash like one that has joined.
func TestConvergedStart(t *testing.T) {
	const text = `{version: 1, name: converged, cluster: {nodes: 70, warmup: 2s, encryption: true, join: {converged: true}},
  network: {latency: 1ms}, timeline: [{at: 1s, kill: {node: n4}}], duration: 6s}`
	n := withBoards(t, 1, text, func(_ context.Context, p *play) {
		if sent := p.net.Stats(); sent.UDPBytesOut+sent.TCPBytesOut > 70*1000 {
			t.Errorf("the start cost more than 1000 bytes a node: %+v", sent)
		}
	})
	if len(n.refused) != 69 {
		t.Errorf("%d of 69 nodes detected the crash: %v", len(n.refused), n.changes)
	}
}
