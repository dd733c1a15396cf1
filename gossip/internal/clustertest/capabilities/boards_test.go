package capabilities

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
)

// sees says what is wrong with the slots that the node has of the owner, empty or not, but for the one about the owner itself.
func sees(n *gossip.Node, owner string, want ...string) error {
	var got []string
	for _, s := range n.Boards().Of(owner) {
		if s.Kind != gossip.SlotAbout && !s.Old {
			got = append(got, string(s.Body))
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("%s has %q of %s, not %q", harness.Name(n), got, owner, want)
	}
	return nil
}

func TestBoardsReachAll(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := []*gossip.Node{harness.Start(t, harness.Quick("a")), harness.Start(t, harness.Quick("b")), harness.Start(t, harness.Quick("c"))}
		for _, n := range nodes[1:] {
			if _, err := n.Join(t.Context(), []string{nodes[0].View().Self().Addr.String()}); err != nil {
				t.Fatal(err)
			}
		}
		woken := make(chan struct{}, 1000)
		harness.Replicator(nodes[2]).OnChange(func() { woken <- struct{}{} })
		all := func(owner string, want ...string) {
			t.Helper()
			harness.Eventually(t, func() error {
				for _, n := range nodes {
					if err := sees(n, owner, want...); err != nil {
						return err
					}
				}
				return nil
			})
		}
		for _, key := range []string{"web", "db"} {
			if err := nodes[0].Post(key, gossip.SlotService, []byte(key+" passes")); err != nil {
				t.Fatal(err)
			}
		}
		all("a", "web passes", "db passes")
		if err := nodes[0].Post("web", gossip.SlotService, []byte("web fails")); err != nil {
			t.Fatal(err)
		}
		all("a", "web fails", "db passes")
		if err := nodes[0].Clear("web"); err != nil {
			t.Fatal(err)
		}
		all("a", "db passes")
		if len(woken) < 3 {
			t.Errorf("the listener was called %d times for 3 changes", len(woken))
		}
	})
}

// A new process of a node goes on from what the one before has posted, which it has kept or gets from the member that it joins through.
func TestBoardAfterARestart(t *testing.T) {
	for _, kept := range []bool{true, false} {
		harness.RunVirtual(t, fmt.Sprintf("kept=%v", kept), func(t *testing.T) {
			other := harness.Start(t, harness.Quick("other"))
			first := harness.Start(t, harness.Quick("n"))
			if _, err := first.Join(t.Context(), []string{harness.Detector(other).Address().String()}); err != nil {
				t.Fatal(err)
			}
			for _, key := range []string{"web", "db"} {
				if err := first.Post(key, gossip.SlotService, []byte(key+" drains")); err != nil {
					t.Fatal(err)
				}
			}
			harness.Eventually(t, func() error { return sees(other, "n", "web drains", "db drains") })
			saved := first.SaveBoard()
			if err := first.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := first.Close(); err != nil {
				t.Fatal(err)
			}

			second := harness.Start(t, harness.Quick("n"))
			if kept {
				if err := second.RecallBoard(saved); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := second.Join(t.Context(), []string{harness.Detector(other).Address().String()}); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, func() error {
				old := 0
				for _, s := range second.Boards().Of("n") {
					if s.Old && s.Kind == gossip.SlotService {
						old++
					}
				}
				if old != 2 {
					return fmt.Errorf("the new process sees %v of the one before", second.Boards().Of("n"))
				}
				return nil
			})
			if err := second.Post("db", gossip.SlotService, []byte("db passes")); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, func() error {
				for _, n := range []*gossip.Node{second, other} {
					if slots := n.Boards().Of("n"); len(slots) != 2 || string(slots[1].Body) != "db passes" || slots[0].Old || slots[1].Old {
						return fmt.Errorf("%s has %v", harness.Name(n), slots)
					}
				}
				return nil
			})
		})
	}
}

func TestAwaitBoard(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		var nodes []*gossip.Node
		for _, name := range []string{"a", "b", "c"} {
			c := harness.Quick(name)
			c.Detector, c.SuspicionMult = gossip.DetectorMemberlist, 50 // so that one that is gone counts for 10 s yet
			nodes = append(nodes, harness.Start(t, c))
		}
		for _, n := range nodes[1:] {
			if _, err := n.Join(t.Context(), []string{harness.Detector(nodes[0]).Address().String()}); err != nil {
				t.Fatal(err)
			}
		}
		harness.Eventually(t, func() error {
			if len(harness.Detector(nodes[0]).Others()) != 2 {
				return fmt.Errorf("%d others", len(harness.Detector(nodes[0]).Others()))
			}
			return nil
		})
		for i := range 20 { // more than are sent at once
			if err := nodes[0].Post(fmt.Sprint(i), gossip.SlotService, []byte("drains")); err != nil {
				t.Fatal(err)
			}
		}
		if silent, err := nodes[0].AwaitBoard(t.Context()); err != nil {
			t.Fatal(silent, err)
		}
		for _, n := range nodes {
			if got := len(n.Boards().Of("a")); got != 21 {
				t.Errorf("%s has %d slots, not 21", harness.Name(n), got)
			}
		}

		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		if err := nodes[0].Post("web", gossip.SlotService, []byte("drains")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if silent, err := nodes[0].AwaitBoard(ctx); !errors.Is(err, context.DeadlineExceeded) || fmt.Sprint(silent) != "[c]" {
			t.Errorf("silent: %v, %v", silent, err)
		}
	})
}

// Another program that gossips by memberlist, such as Serf, is in the cluster: boards get past it, and it hears nothing of them.
//
// The nodes need sockets, because only gossip/transport shows them the streams that they accept.
func TestBoardsBesideAnotherProgram(t *testing.T) {
	for _, payload := range [][]byte{nil, {1, 0x90}} { // plain memberlist; Serf tells its coordinates
		other := harness.StartOther(t, "other", 0, func(p *harness.OtherProgram, _ *memberlist.Config) { p.Payload = payload })
		nodes := []*gossip.Node{harness.Start(t, harness.Quick("a")), harness.Start(t, harness.Quick("b"))}
		for _, n := range nodes {
			if _, err := n.Join(t.Context(), []string{other.LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 12 {
			state := fmt.Sprint("state ", i)
			if err := nodes[i%2].Post("web", gossip.SlotService, []byte(state)); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, func() error { return sees(nodes[(i+1)%2], harness.Name(nodes[i%2]), state) })
		}
		harness.Eventually(t, func() error {
			if pending := harness.Parts(nodes[0]).Outbox.Waiting() + harness.Parts(nodes[1]).Outbox.Waiting(); pending > 0 {
				return fmt.Errorf("%d messages wait to be gossiped", pending)
			}
			return nil
		})
		ours := func() uint64 {
			return nodes[0].Stats().Tap.Messages[wire.User] + nodes[1].Stats().Tap.Messages[wire.User]
		}
		before := ours()
		harness.Eventually(t, func() error { // sums go beside pings, to whomever
			if ours() == before {
				return errors.New("no sum was told")
			}
			return nil
		})
		other.Mu.Lock()
		heard := slices.Clone(other.Heard)
		other.Mu.Unlock()
		if len(heard) > 0 || len(other.Errors()) > 0 {
			t.Errorf("with the payload %x the other program has heard %q, and complains %q", payload, heard, other.Errors())
		}
	}
}
