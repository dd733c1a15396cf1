package doctor

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/wire"
)

// standIn listens on the gossip port while no agent does. It answers only TCP pings for its own random name.
type standIn struct {
	name     string
	pinged   atomic.Bool
	expected sync.Map // sequence number to chan struct{}
	close    func()
}

func listen(h *Host) (*standIn, error) {
	udp, err := net.ListenUDP(network("udp", h.Bind), net.UDPAddrFromAddrPort(h.Bind))
	if err != nil {
		return nil, err
	}
	tcp, err := net.ListenTCP(network("tcp", h.Bind), net.TCPAddrFromAddrPort(h.Bind))
	if err != nil {
		udp.Close()
		return nil, err
	}
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	s := &standIn{name: "doctor-" + rand.Text(), close: func() {
		cancel()
		udp.Close()
		tcp.Close()
		wg.Wait()
	}}
	wg.Go(func() { s.receive(udp, h.peeker()) })
	for range maxPeers {
		wg.Go(func() {
			for {
				conn, err := tcp.Accept()
				if err != nil {
					return
				}
				s.serve(ctx, h, conn)
			}
		})
	}
	return s, nil
}

// expect returns a sequence number, and a channel that is closed when its ack arrives.
func (s *standIn) expect() (uint32, <-chan struct{}) {
	seqNo, arrived := newSeqNo(), make(chan struct{})
	s.expected.Store(seqNo, arrived)
	return seqNo, arrived
}

func (s *standIn) receive(conn *net.UDPConn, peeker *wire.Peeker) {
	for buf := make([]byte, 1<<16); ; {
		n, err := conn.Read(buf)
		if err != nil {
			return
		}
		_ = peeker.Peek(buf[:n], func(seen wire.Seen) {
			if arrived, ok := s.expected.LoadAndDelete(seen.SeqNo); ok {
				close(arrived.(chan struct{}))
			}
		})
	}
}

func (s *standIn) serve(ctx context.Context, h *Host, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(callbackTimeout))
	buf := make([]byte, 1024)
	for n := 0; n < len(buf); {
		more, err := conn.Read(buf[n:])
		if err != nil {
			return
		}
		n += more
		if ping, _, _ := wire.UnwrapStream(buf[:n], h.Cluster, h.Keys); bytes.Contains(ping, []byte(s.name)) {
			s.pinged.Store(true)
			_, _ = conn.Write(wire.EncodeAck(wire.OwnPings))
			return
		}
	}
}
