package detection

import (
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

// itsMessage is a message that it gossips.
type itsMessage []byte

func (itsMessage) Invalidates(memberlist.Broadcast) bool { return false }

func (m itsMessage) Message() []byte { return m }

func (itsMessage) Finished() {}

func (itsMessage) UniqueBroadcast() {}

func unedited(*harness.OtherProgram, *memberlist.Config) {}

// When another program has the address of a failed member, such as a Serf agent with its default settings beside ours,
// neither gets into the other's cluster, and it is left alone.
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
			serf := func(p *harness.OtherProgram, c *memberlist.Config) {
				p.Payload = tc.payload
				c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = tc.protocol[0], tc.protocol[1], tc.protocol[2]
				c.EnableCompression = tc.compress
			}
			nodes := harness.Cluster(t, 4, func(c *gossip.Config) {
				c.HealInterval = 20 * time.Millisecond
			})
			nodes[3].Close()
			for _, n := range nodes[:3] {
				harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 1, 0) })
			}
			taken := harness.StartOther(t, "serf1", int(nodes[3].Self().Addr.Port()), serf)
			second := harness.StartOther(t, "serf2", 0, serf)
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
			if got := fmt.Sprint(taken.Names(), second.Names()); got != "[serf1 serf2] [serf1 serf2]" {
				t.Errorf("they see %s", got)
			}
			third := harness.StartOther(t, "serf3", 0, serf)
			if _, err := third.Join([]string{taken.LocalNode().Address()}); err != nil {
				t.Errorf("nobody can join them any more: %v", err)
			}
			if lines := taken.Errors(); len(lines) > 0 {
				t.Errorf("its log has %d errors:\n%s", len(lines), strings.Join(lines, "\n"))
			}
			if err := harness.WantCounts(nodes[0], 3, 1, 0); err != nil {
				t.Error(err)
			}
		}
		harness.RunVirtual(t, tc.name, test)
	}
}

// A program that gossips by memberlist itself, such as Alertmanager, may be a member. It understands nothing of our
// messages, and gets none, whoever joins whom; our nodes get them beside it.
//
// The nodes need sockets, because only gossip/transport shows them the streams that they accept.
func TestOnlyOurNodesGetOurMessages(t *testing.T) {
	first := harness.StartOther(t, "plain1", 0, unedited)
	edit := func(c *gossip.Config) { c.HealInterval = 0 }
	nodes := harness.Cluster(t, 4, edit)
	if _, err := nodes[0].Join(t.Context(), []string{first.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	second := harness.StartOther(t, "plain2", 0, unedited)
	if _, err := second.Join(harness.SeedOf(nodes[1])); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 6, 0, 0) })
	}
	nodes[3].Close() // witnesses testify
	for _, n := range nodes[:3] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 5, 1, 0) })
	}
	if err := nodes[0].ForceLeave(t.Context(), "n4", false); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:3] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 5, 0, 1) })
	}
	harness.Eventually(t, func() error { // else the newcomer takes n4 over as alive
		if held := harness.Parts(nodes[2]).Memberlist.NumMembers(); held != 5 {
			return fmt.Errorf("the engine holds %d members", held)
		}
		return nil
	})
	late := harness.Quick("late")
	edit(&late)
	n := harness.Start(t, late)
	if _, err := n.Join(t.Context(), harness.SeedOf(nodes[2])); err != nil {
		t.Fatal(err)
	}
	if err := harness.WantState(n, "n4", membership.Left); err != nil {
		t.Errorf("a newcomer has not got the memory: %v", err)
	}
	for _, p := range []*harness.OtherProgram{first, second} {
		p.Mu.Lock()
		if len(p.Heard) > 0 {
			t.Errorf("%s has heard %d messages of ours, such as %s", p.LocalNode().Name, len(p.Heard), p.Heard[0])
		}
		p.Mu.Unlock()
	}
}

// However much another program gossips, or somebody who is no program at all, costs no more than what may be handed on.
func TestAFloodOfOthersMessagesIsBounded(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Slow("n1"))
		harness.Arrive(t, n, harness.AliveAt(t, "plain", 1))
		harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 0, 0) })
		harness.Parts(n).Lock.Lock() // nothing that is begun comes to its end
		defer harness.Parts(n).Lock.Unlock()
		before := runtime.NumGoroutine()
		for i := range 5000 {
			harness.Delegate(n).NotifyMsg(fmt.Append(nil, "news ", i))
		}
		if begun := runtime.NumGoroutine() - before; begun > 2*budget.Burst {
			t.Errorf("%d goroutines hand on 5000 messages", begun)
		}
	})
}

// What another program gossips reaches its own nodes, though most of those that it tells are ours.
func TestWhatOthersGossipIsHandedOn(t *testing.T) {
	harness.InVirtualTime(t, testWhatOthersGossipIsHandedOn)
}

func testWhatOthersGossipIsHandedOn(t *testing.T) {
	first, second := harness.StartOther(t, "plain1", 0, unedited), harness.StartOther(t, "plain2", 0, unedited)
	nodes := harness.Cluster(t, 5, nil)
	for _, p := range []*harness.OtherProgram{first, second} {
		if _, err := p.Join(harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
	}
	harness.Eventually(t, func() error {
		if a, b := first.NumMembers(), second.NumMembers(); a != 7 || b != 7 {
			return fmt.Errorf("they see %d and %d members", a, b)
		}
		return nil
	})
	for _, n := range nodes {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 7, 0, 0) })
	}
	for i := range 15 {
		first.Queue.QueueBroadcast(itsMessage(fmt.Sprint("its news ", i)))
	}
	harness.Eventually(t, func() error {
		second.Mu.Lock()
		defer second.Mu.Unlock()
		slices.Sort(second.News)
		if got := len(slices.Compact(slices.Clone(second.News))); got != 15 {
			return fmt.Errorf("%d of 15 messages have arrived", got)
		}
		return nil
	})
	second.Mu.Lock()
	defer second.Mu.Unlock()
	if len(second.News) > 15*(1+len(nodes)) {
		t.Errorf("15 messages have arrived %d times", len(second.News))
	}
}

// A node vouches for the sender of an accusation against it. That must not turn a plain member into an agent.
func TestVouchingLeavesAPlainMemberPlain(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		other := harness.StartOther(t, "plain", 0, func(_ *harness.OtherProgram, c *memberlist.Config) { c.ProbeInterval = time.Hour })
		addr := other.LocalNode().Address()
		n := harness.Start(t, credulous("n1"))
		if _, err := n.Join(t.Context(), []string{addr}); err != nil {
			t.Fatal(err)
		}
		harness.Parts(n).Tap.Vouch(netip.MustParseAddrPort(addr))
		if !harness.Detector(n).Plain(netip.MustParseAddrPort(addr)) {
			t.Error("the plain member would receive our messages")
		}
		_ = other.Shutdown()
		harness.Arrive(t, n, deadAt(t, "plain", "n2", 5))
		harness.Eventually(t, func() error { return harness.WantCounts(n, 1, 1, 0) })
		if harness.Detector(n).Understands(netip.MustParseAddrPort(addr)) {
			t.Error("the plain member would receive our messages while it is failed")
		}
	})
}

// An accusation shows that a member runs at its sender's address. A later verdict outdates that evidence.
func TestStrangerAtTheAddressOfAFailedAccuserGetsNoGossip(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, func(c *gossip.Config) {
			c.GossipInterval = gossip.LAN().GossipInterval
		})
		accused := nodes[0].Self()
		harness.Parts(nodes[3]).Tap.SendTo(membership.Target{Name: "n1", Addr: accused.Addr},
			wire.EncodeSuspect("n1", "n4", accused.Incarnation))
		nodes[3].Close()
		for _, n := range nodes[:3] {
			harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 1, 0) })
		}
		if nodes[0].Self().Incarnation == accused.Incarnation {
			t.Fatal("n1 did not receive the accusation")
		}
		time.Sleep(4 * harness.PollInterval) // gossip that was sent before the verdicts is still in flight
		stranger := harness.StartOther(t, "stranger", int(nodes[3].Self().Addr.Port()), unedited)
		for i := range 10 {
			if _, err := nodes[0].UpdateTags(t.Context(), map[string]string{"k": fmt.Sprint(i)}, nil); err != nil {
				t.Fatal(err)
			}
		}
		if stranger.NumMembers() != 1 {
			t.Errorf("the stranger lists %v", stranger.Names())
		}
	})
}

func TestOtherProgramGetsNoStateWithAnotherStreamTimeout(t *testing.T) {
	other := harness.StartOther(t, "plain", 0, unedited)
	c := harness.Quick("n1")
	c.Engine = func(mc *memberlist.Config) { mc.TCPTimeout += time.Second }
	if _, err := harness.Start(t, c).Join(t.Context(), []string{other.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, func() error {
		if names := other.Names(); len(names) != 2 {
			return fmt.Errorf("it lists %v", names)
		}
		return nil
	})
	other.Mu.Lock()
	defer other.Mu.Unlock()
	if len(other.Heard) > 0 {
		t.Errorf("it has heard %s", other.Heard[0])
	}
}
