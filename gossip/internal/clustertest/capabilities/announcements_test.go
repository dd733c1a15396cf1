package capabilities

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
)

func TestAnnouncementsTravelAndStay(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		texts := func(n *gossip.Node) string {
			var all []string
			for _, a := range n.Announcements() {
				all = append(all, a.Node+" "+a.Key+"="+a.Text)
			}
			return strings.Join(all, ", ")
		}
		watchers := make([]*gossip.Watcher, len(nodes))
		for i, n := range nodes {
			watchers[i] = n.Watch(0)
		}
		if err := nodes[0].Announce("deploy", "v2.5"); err != nil {
			t.Fatal(err)
		}
		told := func(w *gossip.Watcher, within time.Duration) (all []string) {
			ctx, cancel := context.WithTimeout(t.Context(), within)
			defer cancel()
			for {
				ev, err := w.Next(ctx)
				if err != nil {
					return all
				}
				if ev.Announcement != nil {
					all = append(all, ev.Announcement.Text)
					cancel()
				}
			}
		}
		for i, w := range watchers {
			if diff := cmp.Diff([]string{"v2.5"}, told(w, 20*time.Second)); diff != "" {
				t.Errorf("node %d is told (-want +got):\n%s", i, diff)
			}
			if got := texts(nodes[i]); got != nodes[0].Info().Name+" deploy=v2.5" {
				t.Errorf("node %d reads %s", i, got)
			}
			if again := told(w, 200*time.Millisecond); len(again) > 0 {
				t.Errorf("node %d is told again: %v", i, again)
			}
		}
		if err := nodes[0].Announce("deploy", ""); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error {
			if text := texts(nodes[2]); text != "" {
				return fmt.Errorf("it was taken down, and another node reads %s", text)
			}
			return nil
		})
	})
}

func TestAnnouncementsAreBounded(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("a"))
		for i := range gossip.MaxAnnouncements {
			if err := n.Announce(fmt.Sprint("key", i), strings.Repeat("x", gossip.MaxAnnouncementText)); err != nil {
				t.Fatal(err)
			}
		}
		for _, a := range [][2]string{{"one more", "x"}, {"", "x"}, {strings.Repeat("k", gossip.MaxAnnouncementKey+1), "x"}, {"key1", strings.Repeat("x", gossip.MaxAnnouncementText+1)}, {"key1", "\xff"}} {
			if err := n.Announce(a[0], a[1]); err == nil {
				t.Errorf("%.20q: %.20q is announced", a[0], a[1])
			}
		}
		if err := n.Announce("key1", "another"); err != nil {
			t.Error(err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if err := n.Announce("key1", "x"); !errors.Is(err, gossip.ErrClosed) {
			t.Errorf("of a closed node: %v", err)
		}
	})
}

// What a node has announced outlives its restart, and is no news then.
func TestAnnouncementsOutliveARestart(t *testing.T) {
	for _, what := range []string{"with its board", "without it"} {
		harness.RunVirtual(t, what, func(t *testing.T) {
			first, other := harness.Start(t, harness.Quick("a")), harness.Start(t, harness.Quick("b"))
			if _, err := first.Join(t.Context(), harness.SeedOf(other)); err != nil {
				t.Fatal(err)
			}
			if err := first.Announce("deploy", "v2.5"); err != nil {
				t.Fatal(err)
			}
			has := func(n *gossip.Node) error {
				if all := n.Announcements(); len(all) != 1 || all[0].Text != "v2.5" {
					return fmt.Errorf("%s reads %+v", harness.Name(n), all)
				}
				return nil
			}
			harness.Eventually(t, func() error { return has(other) })
			saved := first.SaveBoard()
			if err := errors.Join(first.Leave(t.Context()), first.Close()); err != nil {
				t.Fatal(err)
			}
			events := other.Watch(0)
			again := harness.Start(t, harness.Quick("a"))
			if what == "with its board" {
				if err := again.RecallBoard(saved); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := again.Join(t.Context(), harness.SeedOf(other)); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, func() error {
				for _, n := range []*gossip.Node{again, other} {
					slots := n.Boards().Of("a")
					if len(slots) == 0 || slices.ContainsFunc(slots, func(s gossip.Slot) bool { return s.Old }) { // of the last run
						return fmt.Errorf("%s holds %+v", harness.Name(n), slots)
					}
				}
				return errors.Join(has(again), has(other))
			})
			for {
				read, wait, err := harness.Reader(events).Poll()
				if err != nil || wait != nil {
					break
				}
				if read.Event.Announcement != nil {
					t.Error("it is told again")
				}
			}
		})
	}
}

// Another member remembers announcements that their node has changed since. They must not come back.
func TestChangesOfAnnouncementsAroundACrash(t *testing.T) {
	for _, withBoard := range []bool{true, false} {
		gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
			f := harness.NewFleet(t, network, 0, nil)
			start := func(i int, board []byte) *gossip.Node {
				n := f.Start(fmt.Sprint("n", i+1), fmt.Sprintf("10.0.0.%d:7946", i+1), false)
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
			network.Partition(network.Host(harness.FleetSeed))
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
