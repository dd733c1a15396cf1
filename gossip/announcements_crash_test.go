package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/fabric"
	"heartbeat/simulator/virtual/bubble"
)

// Another member remembers announcements that their node has changed since. They must not come back.
func TestChangesOfAnnouncementsAroundACrash(t *testing.T) {
	for _, withBoard := range []bool{true, false} {
		check := func(errs ...error) {
			t.Helper()
			if err := errors.Join(errs...); err != nil {
				t.Fatal(err)
			}
		}
		check(bubble.Run(t, func(ctx context.Context) error {
			var cut atomic.Bool
			net := fabric.New(fabric.Config{Links: func(int, int, fabric.Proto) fabric.Link {
				return fabric.Link{Delay: time.Millisecond, Cut: cut.Load()}
			}})
			start := func(i int, board []byte) *gossip.Node {
				endpoint, err := net.Listen(i, netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", i+1)))
				check(err)
				cfg := gossip.LAN()
				cfg.Name, cfg.Transport = fmt.Sprint("n", i+1), endpoint
				n, err := gossip.Start(ctx, cfg)
				check(err)
				if board != nil {
					check(n.RecallBoard(board))
				}
				if i > 0 {
					_, err = n.Join(ctx, []string{"10.0.0.1:7946"})
					check(err)
				}
				time.Sleep(time.Second)
				return n
			}
			other, n := start(0, nil), start(1, nil)
			check(n.Announce("kept", "1"), n.Announce("replaced", "1"), n.Announce("withdrawn", "1"))
			time.Sleep(10 * time.Second)
			change := func() { check(n.Announce("replaced", "2"), n.Announce("withdrawn", "")) }
			cut.Store(true)
			var board []byte
			if withBoard {
				change()
				board = n.SaveBoard()
			}
			check(n.Close())
			cut.Store(false)
			if n = start(1, board); !withBoard {
				change()
			}
			time.Sleep(time.Minute)
			for _, reader := range []*gossip.Node{n, other} {
				var got []string
				for _, a := range reader.Announcements() {
					got = append(got, a.Key+"="+a.Text)
				}
				if !slices.Equal(got, []string{"kept=1", "replaced=2"}) {
					t.Errorf("with its board %v: %s reads %v", withBoard, reader.Info().Name, got)
				}
			}
			defer time.Sleep(time.Minute) // memberlist's probes outlive Close
			return errors.Join(n.Close(), other.Close())
		}))
	}
}
