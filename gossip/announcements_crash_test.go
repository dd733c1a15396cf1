package gossip_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
)

// Another member remembers announcements that their node has changed since. They must not come back.
func TestChangesOfAnnouncementsAroundACrash(t *testing.T) {
	for _, withBoard := range []bool{true, false} {
		gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
			f := newFleet(t, network, 0, nil)
			start := func(i int, board []byte) *gossip.Node {
				n := f.start(fmt.Sprint("n", i+1), fmt.Sprintf("10.0.0.%d:7946", i+1), false)
				t.Cleanup(func() { must(t, n.Close()) })
				if board != nil {
					must(t, n.RecallBoard(board))
				}
				if i > 0 {
					_, err := n.Join(t.Context(), []string{"10.0.0.1:7946"})
					must(t, err)
				}
				time.Sleep(time.Second)
				return n
			}
			other, n := start(0, nil), start(1, nil)
			must(t, n.Announce("kept", "1"), n.Announce("replaced", "1"), n.Announce("withdrawn", "1"))
			time.Sleep(10 * time.Second)
			change := func() { must(t, n.Announce("replaced", "2"), n.Announce("withdrawn", "")) }
			network.Partition(network.Host(fleetSeed))
			var board []byte
			if withBoard {
				change()
				board = n.SaveBoard()
			}
			must(t, n.Close())
			network.Heal()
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
		})
	}
}
