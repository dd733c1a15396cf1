package gossip

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip/wire"
)

// A node that crashed and is started again at another address is let in as soon as its old self is held failed, though one of its seeds stands still.
func TestAFrozenSeedDoesNotHoldUpARestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		frozen, _ := listen(t, host, 0) // the host accepts, and nobody answers
		nodes := cluster(t, 3, nil)
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		c := quick("n3")
		c.StreamTimeout = 10 * time.Second
		again := start(t, c)
		conflicts, began := 0, time.Now()
		if _, err := again.JoinUntil(t.Context(), append(seedOf(nodes[0]), frozen.Addr().String()), func(int, time.Duration, error) { conflicts++ }); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); conflicts == 0 || took >= c.StreamTimeout {
			t.Errorf("it was let in after %v and %d conflicts", took, conflicts)
		}
	})
}

// The newcomer's own table is full before it has its seed, so it has to ask other members whether they list it.
func TestRefusalOutlastsMembersThatDoNotRespond(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, func(c *Config) { c.MaxMembers = 3 })
		c := quick("late")
		c.MaxMembers = 3
		late := start(t, c)
		joined := make(chan error, 1)
		go func() {
			_, err := late.Join(t.Context(), seedOf(nodes[0]))
			joined <- err
		}()
		eventually(t, func() error {
			if info := late.Info(); !info.Confirming {
				return errors.New("the join is not being confirmed")
			}
			return nil
		})
		if err := <-joined; !errors.Is(err, ErrNotAdmitted) || late.Info().Confirming {
			t.Fatalf("join: %v, %+v", err, late.Info())
		}
		for _, n := range nodes {
			n.Close()
		}
		if err := late.joins.Check(t.Context(), nil); !errors.Is(err, ErrNotAdmitted) || late.Info().Refusal == "" {
			t.Errorf("the refusal ended although no member lists the node: %v", err)
		}
	})
}

// A higher limit takes a restart of all members. A refused node that hears them leave has no member left to try.
func TestRefusedNodeJoinsAfterTheMembersRestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 2, func(c *Config) { c.MaxMembers = 2 })
		late := start(t, quick("late"))
		if _, err := late.Join(t.Context(), seedOf(nodes[0])); !errors.Is(err, ErrNotAdmitted) {
			t.Fatalf("join: %v", err)
		}
		for _, n := range nodes {
			if err := n.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			// An ack carries this by chance.
			n.detector.Send(late.Self().Addr, wire.EncodeDead(n.cfg.Name, n.cfg.Name, n.Self().Incarnation))
			n.Close()
		}
		eventually(t, func() error { return wantCounts(late, 1, 0, 2) })
		time.Sleep(time.Minute)

		c := quick("n1")
		c.Port = int(nodes[0].Self().Addr.Port())
		start(t, c)
		eventually(t, func() error {
			if s := late.JoinState(); !s.Serves {
				return fmt.Errorf("the node does not serve: %+v", s)
			}
			return nil
		})
	})
}
