package gossip

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// sees says what is wrong with the slots that the node has of the owner, empty or not, but for the one about the owner itself.
func sees(n *Node, owner string, want ...string) error {
	var got []string
	for _, s := range n.Boards().Of(owner) {
		if s.Kind != SlotAbout && !s.Old {
			got = append(got, string(s.Body))
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("%s has %q of %s, not %q", n.cfg.Name, got, owner, want)
	}
	return nil
}

func TestBoardsReachAll(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := []*Node{start(t, quick("a")), start(t, quick("b")), start(t, quick("c"))}
		for _, n := range nodes[1:] {
			if _, err := n.Join(t.Context(), []string{nodes[0].View().Self().Addr.String()}); err != nil {
				t.Fatal(err)
			}
		}
		woken := make(chan struct{}, 1000)
		nodes[2].boards.OnChange(func() { woken <- struct{}{} })
		all := func(owner string, want ...string) {
			t.Helper()
			eventually(t, func() error {
				for _, n := range nodes {
					if err := sees(n, owner, want...); err != nil {
						return err
					}
				}
				return nil
			})
		}
		for _, key := range []string{"web", "db"} {
			if err := nodes[0].Post(key, SlotService, []byte(key+" passes")); err != nil {
				t.Fatal(err)
			}
		}
		all("a", "web passes", "db passes")
		if err := nodes[0].Post("web", SlotService, []byte("web fails")); err != nil {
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
		runVirtual(t, fmt.Sprintf("kept=%v", kept), func(t *testing.T) {
			other := start(t, quick("other"))
			first := start(t, quick("n"))
			if _, err := first.Join(t.Context(), []string{other.detector.Address().String()}); err != nil {
				t.Fatal(err)
			}
			for _, key := range []string{"web", "db"} {
				if err := first.Post(key, SlotService, []byte(key+" drains")); err != nil {
					t.Fatal(err)
				}
			}
			eventually(t, func() error { return sees(other, "n", "web drains", "db drains") })
			saved := first.SaveBoard()
			if err := first.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := first.Close(); err != nil {
				t.Fatal(err)
			}

			second := start(t, quick("n"))
			if kept {
				if err := second.RecallBoard(saved); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := second.Join(t.Context(), []string{other.detector.Address().String()}); err != nil {
				t.Fatal(err)
			}
			eventually(t, func() error {
				old := 0
				for _, s := range second.Boards().Of("n") {
					if s.Old && s.Kind == SlotService {
						old++
					}
				}
				if old != 2 {
					return fmt.Errorf("the new process sees %v of the one before", second.Boards().Of("n"))
				}
				return nil
			})
			if err := second.Post("db", SlotService, []byte("db passes")); err != nil {
				t.Fatal(err)
			}
			eventually(t, func() error {
				for _, n := range []*Node{second, other} {
					if slots := n.Boards().Of("n"); len(slots) != 2 || string(slots[1].Body) != "db passes" || slots[0].Old || slots[1].Old {
						return fmt.Errorf("%s has %v", n.cfg.Name, slots)
					}
				}
				return nil
			})
		})
	}
}

func TestAwaitBoard(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var nodes []*Node
		for _, name := range []string{"a", "b", "c"} {
			c := quick(name)
			c.Detector, c.SuspicionMult = DetectorMemberlist, 50 // so that one that is gone counts for 10 s yet
			nodes = append(nodes, start(t, c))
		}
		for _, n := range nodes[1:] {
			if _, err := n.Join(t.Context(), []string{nodes[0].detector.Address().String()}); err != nil {
				t.Fatal(err)
			}
		}
		eventually(t, func() error {
			if len(nodes[0].detector.Others()) != 2 {
				return fmt.Errorf("%d others", len(nodes[0].detector.Others()))
			}
			return nil
		})
		for i := range 20 { // more than are sent at once
			if err := nodes[0].Post(fmt.Sprint(i), SlotService, []byte("drains")); err != nil {
				t.Fatal(err)
			}
		}
		if silent, err := nodes[0].AwaitBoard(t.Context()); err != nil {
			t.Fatal(silent, err)
		}
		for _, n := range nodes {
			if got := len(n.Boards().Of("a")); got != 21 {
				t.Errorf("%s has %d slots, not 21", n.cfg.Name, got)
			}
		}

		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		if err := nodes[0].Post("web", SlotService, []byte("drains")); err != nil {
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
		other := startOther(t, "other", 0, func(p *otherProgram, _ *memberlist.Config) { p.payload = payload })
		nodes := []*Node{start(t, quick("a")), start(t, quick("b"))}
		for _, n := range nodes {
			if _, err := n.Join(t.Context(), []string{other.LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 12 {
			state := fmt.Sprint("state ", i)
			if err := nodes[i%2].Post("web", SlotService, []byte(state)); err != nil {
				t.Fatal(err)
			}
			eventually(t, func() error { return sees(nodes[(i+1)%2], nodes[i%2].cfg.Name, state) })
		}
		eventually(t, func() error {
			if pending := nodes[0].parts().Outbox.Waiting() + nodes[1].parts().Outbox.Waiting(); pending > 0 {
				return fmt.Errorf("%d messages wait to be gossiped", pending)
			}
			return nil
		})
		ours := func() uint64 {
			return nodes[0].Stats().Tap.Messages[wire.User] + nodes[1].Stats().Tap.Messages[wire.User]
		}
		before := ours()
		eventually(t, func() error { // sums go beside pings, to whomever
			if ours() == before {
				return errors.New("no sum was told")
			}
			return nil
		})
		other.mu.Lock()
		heard := slices.Clone(other.heard)
		other.mu.Unlock()
		if len(heard) > 0 || len(other.errors()) > 0 {
			t.Errorf("with the payload %x the other program has heard %q, and complains %q", payload, heard, other.errors())
		}
	}
}
