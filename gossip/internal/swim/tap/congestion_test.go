package tap

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// backlogged is a node and its transport. Neither answers nor injected packets reach memberlist in time.
type backlogged struct {
	Node
	sendTakes time.Duration
	recovers  bool // from the congestion of a mass failure, which has just ended
	packets   chan *memberlist.Packet

	sent, accusations, takeovers atomic.Int32
}

func (*backlogged) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IP{10, 0, 1, 1}, 1, nil
}

func (b *backlogged) WriteTo([]byte, string) (time.Time, error) {
	b.sent.Add(1)
	time.Sleep(b.sendTakes)
	return time.Now(), nil
}

func (*backlogged) DialTimeout(string, time.Duration) (net.Conn, error) {
	return nil, os.ErrDeadlineExceeded
}

func (b *backlogged) Offer(in membership.Input) bool {
	if _, accused := in.(membership.Accused); accused {
		b.accusations.Add(1)
	}
	return true
}

func (b *backlogged) PacketCh() <-chan *memberlist.Packet                  { return b.packets }
func (*backlogged) StreamCh() <-chan net.Conn                              { return nil }
func (*backlogged) Shutdown() error                                        { return nil }
func (*backlogged) SetInbound(func(*memberlist.Packet) *memberlist.Packet) {}
func (*backlogged) Inject(*memberlist.Packet)                              {}
func (*backlogged) Pinging(membership.Target, uint32)                      {}
func (*backlogged) Probed(string, time.Duration, bool)                     {}
func (*backlogged) AnsweredByTCP(string)                                   {}
func (*backlogged) NeedsTCP(string) bool                                   { return false }
func (b *backlogged) TakeOver(membership.Target)                           { b.takeovers.Add(1) }

// start runs memberlist behind a tap, and gives it 200 new members to gossip about.
func (b *backlogged) start(t *testing.T, cfg *memberlist.Config, congested bool) {
	t.Helper()
	local := health.New(cfg.ProbeInterval, cfg.ProbeTimeout)
	scheduler := budget.NewScheduler(cfg.ProbeInterval, local)
	for i := 0; congested && i < 3; i++ {
		local.NoteAnswer(fmt.Sprint(i), 2*time.Second)
	}
	if b.recovers {
		local.NoteSuspects(false, time.Now())
		local.NoteDrop()
		time.Sleep(4 * cfg.ProbeInterval)
	}
	table := peers.NewPeerTable(1000, func(int) time.Duration { return time.Minute })
	tapConfig := Config{
		Name: "self", Cluster: cfg.Label, Verdicts: true, PeerTable: table, Scheduler: scheduler, Health: local,
		Contact: new(isolation.Contact), Allowed: func(netip.Addr) bool { return true }, StreamTimeout: cfg.TCPTimeout,
		ProbeTimeout: cfg.ProbeTimeout, ProbeInterval: cfg.ProbeInterval,
		GossipInterval: cfg.GossipInterval, GossipNodes: cfg.GossipNodes,
	}
	if cfg.SecretKey != nil {
		tapConfig.Keys = func() [][]byte { return [][]byte{cfg.SecretKey} }
	}
	tapConfig.Contact.DisableCheck()
	tap := New(b, tapConfig)
	b.packets = make(chan *memberlist.Packet)
	cfg.Name, cfg.Transport, cfg.LogOutput, cfg.PushPullInterval = "self", tap.Wrap(b), io.Discard, 0
	list, err := memberlist.Create(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = list.Shutdown()
		tap.Close()
		time.Sleep(time.Minute) // for memberlist's last probe
	})
	for i := range byte(200) {
		m := *list.LocalNode()
		m.Name, m.Addr = fmt.Sprint("n", i), net.IP{10, 0, 0, i + 1}
		table.Joined(m.Name, peers.PeerAddr(&m))
		table.Settle(m.Name, true)
		alive, err := peers.EncodeAlive(&m, 1)
		if err != nil {
			t.Fatal(err)
		}
		packet, err := wire.Wrap(alive, cfg.Label, cfg.SecretKey)
		if err != nil {
			t.Fatal(err)
		}
		b.packets <- &memberlist.Packet{Buf: packet, From: &net.UDPAddr{}}
	}
}

func TestOverloadedMemberlistAccusesNobody(t *testing.T) {
	for name, c := range map[string]struct {
		congested, accuses bool
		recovers           bool
		sendTakes          time.Duration
		label              string
		key                []byte
	}{
		"healthy":                           {accuses: true},
		"congested":                         {congested: true},
		"congested, with a label":           {congested: true, label: "prod"},
		"congested, with a label and a key": {congested: true, label: "prod", key: make([]byte, 16)},
		"recovering from a mass failure":    {recovers: true},
		"starved":                           {sendTakes: 700 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			node, cfg := &backlogged{sendTakes: c.sendTakes, recovers: c.recovers}, memberlist.DefaultLANConfig()
			cfg.Label, cfg.SecretKey = c.label, c.key
			node.start(t, cfg, c.congested)
			time.Sleep(10 * time.Second)
			accusations, takeovers := node.accusations.Load(), node.takeovers.Load()
			if (accusations > 0) != c.accuses || (takeovers > 0) == c.accuses {
				t.Errorf("%s: %d accusations, and %d patient probes", name, accusations, takeovers)
			}
		})
	}
}

func TestCongestionSlowsGossip(t *testing.T) {
	for congested, want := range map[bool]int32{false: 90, true: 30} {
		synctest.Test(t, func(t *testing.T) {
			node, cfg := new(backlogged), memberlist.DefaultLANConfig()
			cfg.ProbeInterval = 0
			node.start(t, cfg, congested)
			time.Sleep(6 * time.Second)
			if got := node.sent.Load(); got > want || got < want-2*int32(cfg.GossipNodes) {
				t.Errorf("congested %v: %d packets in 6 s, want about %d", congested, got, want)
			}
		})
	}
}
