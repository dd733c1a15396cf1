package gossip

import (
	"bytes"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

// otherProgram is a program that gossips by memberlist itself, and what it hears that is not its own.
type otherProgram struct {
	*memberlist.Memberlist
	payload []byte // of its acks
	queue   memberlist.TransmitLimitedQueue

	mu    sync.Mutex
	heard []string     // guarded by mu
	news  []string     // guarded by mu; its own messages that came in
	log   bytes.Buffer // guarded by mu
}

func (p *otherProgram) note(how string, b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if string(b) != "its own state" {
		p.heard = append(p.heard, fmt.Sprintf("%s %x", how, b[:min(len(b), 8)]))
	}
}

// itsMessage is a message that it gossips.
type itsMessage []byte

func (itsMessage) Invalidates(memberlist.Broadcast) bool { return false }
func (m itsMessage) Message() []byte                     { return m }
func (itsMessage) Finished()                             {}
func (itsMessage) UniqueBroadcast()                      {}

func (p *otherProgram) NodeMeta(int) []byte { return []byte("its meta") }

func (p *otherProgram) GetBroadcasts(overhead, limit int) [][]byte {
	return p.queue.GetBroadcasts(overhead, limit)
}

func (p *otherProgram) LocalState(bool) []byte                                     { return []byte("its own state") }
func (p *otherProgram) MergeRemoteState(b []byte, _ bool)                          { p.note("state", b) }
func (p *otherProgram) AckPayload() []byte                                         { return p.payload }
func (p *otherProgram) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {}

func (p *otherProgram) NotifyMsg(b []byte) {
	if !strings.HasPrefix(string(b), "its news") {
		p.note("message", b)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.news = append(p.news, string(b))
}

func (p *otherProgram) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(b)
}

// errors returns the lines of its log that its operators would look into.
func (p *otherProgram) errors() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(strings.Split(p.log.String(), "\n"), func(line string) bool {
		// Its probes of its own members time out on a busy machine.
		probeTimeout := strings.Contains(line, "Failed fallback TCP ping") && strings.Contains(line, "i/o timeout")
		return !strings.Contains(line, "[ERR]") || probeTimeout
	})
}

func (p *otherProgram) names() []string {
	var names []string
	for _, m := range p.Members() {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}

func unedited(*otherProgram, *memberlist.Config) {}

func startOther(t *testing.T, name string, port int, edit func(*otherProgram, *memberlist.Config)) *otherProgram {
	t.Helper()
	p := &otherProgram{}
	p.queue.NumNodes, p.queue.RetransmitMult = func() int { return p.NumMembers() }, 1
	c := memberlist.DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, host, port, p
	c.ProbeInterval, c.ProbeTimeout, c.GossipInterval, c.PushPullInterval = 200*time.Millisecond, 100*time.Millisecond, 20*time.Millisecond, 200*time.Millisecond
	c.Delegate, c.Ping = p, p
	edit(p, c)
	p.Memberlist = startPlain(t, c)
	return p
}

// When another program has the address of a failed member, such as a Serf agent with its default settings beside ours, neither gets into the
// other's cluster, and it is left alone.
func TestWhoeverHasTheAddressOfAFailedMemberIsNotDrawnIn(t *testing.T) {
	testtier.System(t)
	for _, tc := range []struct {
		name     string
		payload  []byte
		protocol [3]uint8 // of its delegate: the least, the greatest, the one it speaks
		compress bool
	}{
		{"Serf, which tells itself in its acks", append([]byte{1}, make([]byte, 60)...), [3]uint8{2, 5, 5}, false},
		{"one that does not, of another protocol", nil, [3]uint8{2, 5, 5}, false},
		{"one that nothing tells from ours, as Alertmanager", nil, [3]uint8{}, true},
	} {
		test := func(t *testing.T) {
			serf := func(p *otherProgram, c *memberlist.Config) {
				p.payload = tc.payload
				c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = tc.protocol[0], tc.protocol[1], tc.protocol[2]
				c.EnableCompression = tc.compress
			}
			nodes := cluster(t, 4, func(c *Config) {
				c.HealInterval = 20 * time.Millisecond
			})
			nodes[3].Close()
			for _, n := range nodes[:3] {
				eventually(t, func() error { return wantCounts(n, 3, 1, 0) })
			}
			taken := startOther(t, "serf1", int(nodes[3].Self().Addr.Port()), serf)
			second := startOther(t, "serf2", 0, serf)
			if _, err := second.Join([]string{taken.LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
			asked := nodes[0].Stats().Heal.Attempts
			apart := func() bool { return taken.NumMembers() <= 2 && nodes[0].View().Len() == 4 }
			for i := 0; apart() && (nodes[0].Stats().Heal.Attempts < asked+3 || i < 10); i++ { // there are news all the time
				if _, err := nodes[i%3].UpdateTags(t.Context(), map[string]string{"k": fmt.Sprint(i)}, nil); err != nil {
					t.Fatal(err)
				}
			}
			if got := fmt.Sprint(taken.names(), second.names()); got != "[serf1 serf2] [serf1 serf2]" {
				t.Errorf("they see %s", got)
			}
			third := startOther(t, "serf3", 0, serf)
			if _, err := third.Join([]string{taken.LocalNode().Address()}); err != nil {
				t.Errorf("nobody can join them any more: %v", err)
			}
			if lines := taken.errors(); len(lines) > 0 {
				t.Errorf("its log has %d errors:\n%s", len(lines), strings.Join(lines, "\n"))
			}
			if err := wantCounts(nodes[0], 3, 1, 0); err != nil {
				t.Error(err)
			}
		}
		runVirtual(t, tc.name, test)
	}
}

// A program that gossips by memberlist itself, such as Alertmanager, may be a member. It understands nothing of our messages, and gets none,
// whoever joins whom; our nodes get them beside it.
//
// The nodes need sockets, because only gossip/transport shows them the streams that they accept.
func TestOnlyOurNodesGetOurMessages(t *testing.T) {
	first := startOther(t, "plain1", 0, unedited)
	edit := func(c *Config) { c.HealInterval = 0 }
	nodes := cluster(t, 4, edit)
	if _, err := nodes[0].Join(t.Context(), []string{first.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	second := startOther(t, "plain2", 0, unedited)
	if _, err := second.Join(seedOf(nodes[1])); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		eventually(t, func() error { return wantCounts(n, 6, 0, 0) })
	}
	nodes[3].Close() // witnesses testify
	for _, n := range nodes[:3] {
		eventually(t, func() error { return wantCounts(n, 5, 1, 0) })
	}
	if err := nodes[0].ForceLeave(t.Context(), "n4", false); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:3] {
		eventually(t, func() error { return wantCounts(n, 5, 0, 1) })
	}
	eventually(t, func() error { // else the newcomer takes n4 over as alive
		if held := nodes[2].parts().Memberlist.NumMembers(); held != 5 {
			return fmt.Errorf("the engine holds %d members", held)
		}
		return nil
	})
	late := quick("late")
	edit(&late)
	n := start(t, late)
	if _, err := n.Join(t.Context(), seedOf(nodes[2])); err != nil {
		t.Fatal(err)
	}
	if err := wantState(n, "n4", membership.Left); err != nil {
		t.Errorf("a newcomer has not got the memory: %v", err)
	}
	for _, p := range []*otherProgram{first, second} {
		p.mu.Lock()
		if len(p.heard) > 0 {
			t.Errorf("%s has heard %d messages of ours, such as %s", p.LocalNode().Name, len(p.heard), p.heard[0])
		}
		p.mu.Unlock()
	}
}

// However much another program gossips, or somebody who is no program at all, costs no more than what may be handed on.
func TestAFloodOfOthersMessagesIsBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, slow("n1"))
		arrive(t, n, aliveAt(t, "plain", 1))
		eventually(t, func() error { return wantCounts(n, 2, 0, 0) })
		n.parts().Lock.Lock() // nothing that is begun comes to its end
		defer n.parts().Lock.Unlock()
		before := runtime.NumGoroutine()
		for i := range 5000 {
			delegate{n}.NotifyMsg(fmt.Append(nil, "news ", i))
		}
		if begun := runtime.NumGoroutine() - before; begun > 2*budget.Burst {
			t.Errorf("%d goroutines hand on 5000 messages", begun)
		}
	})
}

// What another program gossips reaches its own nodes, though most of those that it tells are ours.
func TestWhatOthersGossipIsHandedOn(t *testing.T) { inVirtualTime(t, testWhatOthersGossipIsHandedOn) }

func testWhatOthersGossipIsHandedOn(t *testing.T) {
	first, second := startOther(t, "plain1", 0, unedited), startOther(t, "plain2", 0, unedited)
	nodes := cluster(t, 5, nil)
	for _, p := range []*otherProgram{first, second} {
		if _, err := p.Join(seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, func() error {
		if a, b := first.NumMembers(), second.NumMembers(); a != 7 || b != 7 {
			return fmt.Errorf("they see %d and %d members", a, b)
		}
		return nil
	})
	for _, n := range nodes {
		eventually(t, func() error { return wantCounts(n, 7, 0, 0) })
	}
	for i := range 15 {
		first.queue.QueueBroadcast(itsMessage(fmt.Sprint("its news ", i)))
	}
	eventually(t, func() error {
		second.mu.Lock()
		defer second.mu.Unlock()
		slices.Sort(second.news)
		if got := len(slices.Compact(slices.Clone(second.news))); got != 15 {
			return fmt.Errorf("%d of 15 messages have arrived", got)
		}
		return nil
	})
	second.mu.Lock()
	defer second.mu.Unlock()
	if len(second.news) > 15*(1+len(nodes)) {
		t.Errorf("15 messages have arrived %d times", len(second.news))
	}
}

// A node vouches for the sender of an accusation against it. That must not turn a plain member into an agent.
func TestVouchingLeavesAPlainMemberPlain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		other := startOther(t, "plain", 0, func(_ *otherProgram, c *memberlist.Config) { c.ProbeInterval = time.Hour })
		addr := other.LocalNode().Address()
		n := start(t, credulous("n1"))
		if _, err := n.Join(t.Context(), []string{addr}); err != nil {
			t.Fatal(err)
		}
		n.parts().Tap.Vouch(netip.MustParseAddrPort(addr))
		if !n.detector.Plain(netip.MustParseAddrPort(addr)) {
			t.Error("the plain member would receive our messages")
		}
		_ = other.Shutdown()
		arrive(t, n, deadAt(t, "plain", "n2", 5))
		eventually(t, func() error { return wantCounts(n, 1, 1, 0) })
		if n.detector.Understands(netip.MustParseAddrPort(addr)) {
			t.Error("the plain member would receive our messages while it is failed")
		}
	})
}

// An accusation shows that a member runs at its sender's address. A later verdict outdates that evidence.
func TestStrangerAtTheAddressOfAFailedAccuserGetsNoGossip(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, func(c *Config) {
			c.GossipInterval = LAN().GossipInterval
		})
		accused := nodes[0].Self()
		nodes[3].parts().Tap.SendTo(membership.Target{Name: "n1", Addr: accused.Addr},
			wire.EncodeSuspect("n1", "n4", accused.Incarnation))
		nodes[3].Close()
		for _, n := range nodes[:3] {
			eventually(t, func() error { return wantCounts(n, 3, 1, 0) })
		}
		if nodes[0].Self().Incarnation == accused.Incarnation {
			t.Fatal("n1 did not receive the accusation")
		}
		time.Sleep(4 * pollInterval) // gossip that was sent before the verdicts is still in flight
		stranger := startOther(t, "stranger", int(nodes[3].Self().Addr.Port()), unedited)
		for i := range 10 {
			if _, err := nodes[0].UpdateTags(t.Context(), map[string]string{"k": fmt.Sprint(i)}, nil); err != nil {
				t.Fatal(err)
			}
		}
		if stranger.NumMembers() != 1 {
			t.Errorf("the stranger lists %v", stranger.names())
		}
	})
}

func TestOtherProgramGetsNoStateWithAnotherStreamTimeout(t *testing.T) {
	other := startOther(t, "plain", 0, unedited)
	c := quick("n1")
	c.Engine = func(mc *memberlist.Config) { mc.TCPTimeout += time.Second }
	if _, err := start(t, c).Join(t.Context(), []string{other.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		if names := other.names(); len(names) != 2 {
			return fmt.Errorf("it lists %v", names)
		}
		return nil
	})
	other.mu.Lock()
	defer other.mu.Unlock()
	if len(other.heard) > 0 {
		t.Errorf("it has heard %s", other.heard[0])
	}
}
