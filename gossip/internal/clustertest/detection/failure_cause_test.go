package detection

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

func deadAt(t testing.TB, name, from string, incarnation uint32) []byte {
	return harness.EngineMessage(t, wire.Dead, harness.AccusationBody{Incarnation: incarnation, Node: name, From: from})
}

func suspectAt(t testing.TB, name, from string, incarnation uint32) []byte {
	return harness.EngineMessage(t, wire.Suspect, harness.AccusationBody{Incarnation: incarnation, Node: name, From: from})
}

// credulous is a slow node that applies a dead message without probing the member first.
func credulous(name string) gossip.Config {
	c := harness.Slow(name)
	c.Detector = gossip.DetectorMemberlist
	return c
}

func TestCauseOfALoss(t *testing.T) {
	for _, tc := range []struct {
		name string
		// Each step's messages arrive at once; then s must be in the state.
		steps []func(t *testing.T) ([][]byte, membership.State)
	}{
		{"a leave", []func(t *testing.T) ([][]byte, membership.State){
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{harness.AliveAt(t, "s", 1)}, membership.Alive
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{deadAt(t, "s", "s", 1)}, membership.Left
			},
		}},
		{"a failure", []func(t *testing.T) ([][]byte, membership.State){
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{harness.AliveAt(t, "s", 1)}, membership.Alive
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{deadAt(t, "s", "n2", 1)}, membership.Failed
			},
		}},
		{"a leave while suspect", []func(t *testing.T) ([][]byte, membership.State){
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{harness.AliveAt(t, "s", 1)}, membership.Alive
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{suspectAt(t, "s", "n2", 1)}, membership.Suspect
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{deadAt(t, "s", "s", 1)}, membership.Left
			},
		}},
		{"a leave, a restart and a failure that are read in one go", []func(t *testing.T) ([][]byte, membership.State){
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{harness.AliveAt(t, "s", 1)}, membership.Alive
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{deadAt(t, "s", "s", 1)}, membership.Left
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{harness.AliveAt(t, "s", 2), deadAt(t, "s", "n2", 2)}, membership.Failed
			},
		}},
		{"a failure that is refuted and found again in one go", []func(t *testing.T) ([][]byte, membership.State){
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{harness.AliveAt(t, "s", 1)}, membership.Alive
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{deadAt(t, "s", "n2", 1)}, membership.Failed
			},
			func(t *testing.T) ([][]byte, membership.State) {
				return [][]byte{deadAt(t, "s", "n3", 1), harness.AliveAt(t, "s", 2), deadAt(t, "s", "n2", 2)}, membership.Failed
			},
		}},
	} {
		harness.RunVirtual(t, tc.name, func(t *testing.T) {
			n := harness.Start(t, credulous("n1"))
			for _, step := range tc.steps {
				messages, want := step(t)
				harness.Arrive(t, n, messages...)
				harness.Eventually(t, func() error { return harness.WantState(n, "s", want) })
			}
		})
	}
}

// A leave is gossiped for seconds. What still passes of it after the member was
// started again must not make a later crash look like a leave.
func TestEchoOfALeaveDoesNotHideACrash(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		c := harness.Quick("n1")
		c.ProbeInterval = 500 * time.Millisecond
		n := harness.Start(t, c)
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		harness.Arrive(t, n, deadAt(t, "s", "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Left) })
		harness.Arrive(t, n, harness.AliveAt(t, "s", 2))
		// Nothing answers at its address, so the node finds the crash by itself.
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Suspect) })
		harness.Arrive(t, n, deadAt(t, "s", "s", 1))
		harness.Eventually(t, func() error {
			if m, _ := n.View().Member("s"); m.State == membership.Alive || m.State == membership.Suspect {
				return fmt.Errorf("it is still %v", m.State)
			}
			return nil
		})
		if err := harness.WantState(n, "s", membership.Failed); err != nil {
			t.Error(err)
		}
	})
}

// While a cluster moves to encryption plain messages count, also for the tap.
func TestCauseOfALossWhilePlainMessagesAreAccepted(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		c := credulous("n1")
		var err error
		if c.Keyring, err = gossip.NewKeyring(harness.NewKey(t, 128)); err != nil {
			t.Fatal(err)
		}
		c.AcceptPlain, c.SendPlain = true, true
		n := harness.Start(t, c)
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		harness.Arrive(t, n, deadAt(t, "s", "n2", 1))
		harness.Eventually(t, func() error {
			if m, _ := n.View().Member("s"); m.State == membership.Alive {
				return fmt.Errorf("it is still %v", m.State)
			}
			return nil
		})
		if err := harness.WantState(n, "s", membership.Failed); err != nil {
			t.Error(err)
		}
	})
}

// Two nodes with one name must not confuse what is known of the one that is
// held: the other one's messages are none of its.
func TestNamesakeDoesNotSpeakForAMember(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Slow("n1"))
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		harness.Arrive(t, n, harness.EngineMessage(t, wire.Alive, harness.AliveBody{
			Incarnation: 99, Node: "s", Addr: []byte{127, 0, 0, 2}, Port: 9, Vsn: []uint8{1, 5, 2, 0, 0, 0},
		}))
		harness.Arrive(t, n, suspectAt(t, "s", "n2", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Suspect) })
		if m, _ := n.View().Member("s"); m.Incarnation != 1 {
			t.Errorf("the namesake raised its incarnation to %d", m.Incarnation)
		}
	})
}

// Who only overhears that a stranger leaves has no member to show for it.
func TestLeaveOfAStrangerIsNoMember(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Slow("n1"))
		harness.Arrive(t, n, deadAt(t, "stranger", "stranger", 7))
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		if m, ok := n.View().Member("stranger"); ok {
			t.Errorf("it is a member: %+v", m)
		}
	})
}

// Names come from the network and go to terminals.
func TestNamesFromTheNetworkGarbleNoTerminal(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Slow("n1"))
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		evil := "\x1b[2J\x07evil"
		order, err := wire.Encode(&wire.ForcedOut{Subject: evil, By: evil, ID: 1, Prune: true})
		if err != nil {
			t.Fatal(err)
		}
		memory, err := wire.Encode(&wire.StateSync{Records: []wire.Record{{Name: evil, Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Incarnation: 1, State: wire.StateFailed}}})
		if err != nil {
			t.Fatal(err)
		}
		harness.Arrive(t, n, suspectAt(t, "s", evil, 1), append([]byte{byte(wire.User)}, order...))
		harness.Delegate(n).MergeRemoteState(memory, false)
		harness.Arrive(t, n, suspectAt(t, "s", "n2", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Suspect) })
		if text := fmt.Sprint(n.Journal(""), n.View().Members()); strings.Contains(text, "\x1b") {
			t.Errorf("%q", text)
		}
	})
}
