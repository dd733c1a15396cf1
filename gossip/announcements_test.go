package gossip

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestAnnouncementsTravelAndStay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
		texts := func(n *Node) string {
			var all []string
			for _, a := range n.Announcements() {
				all = append(all, a.Node+" "+a.Key+"="+a.Text)
			}
			return strings.Join(all, ", ")
		}
		watchers := make([]*Watcher, len(nodes))
		for i, n := range nodes {
			watchers[i] = n.Watch(0)
		}
		if err := nodes[0].Announce("deploy", "v2.5"); err != nil {
			t.Fatal(err)
		}
		told := func(w *Watcher, within time.Duration) (all []string) {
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
		eventually(t, func() error {
			if text := texts(nodes[2]); text != "" {
				return fmt.Errorf("it was taken down, and another node reads %s", text)
			}
			return nil
		})
	})
}

func TestAnnouncementsAreBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, quick("a"))
		for i := range MaxAnnouncements {
			if err := n.Announce(fmt.Sprint("key", i), strings.Repeat("x", MaxAnnouncementText)); err != nil {
				t.Fatal(err)
			}
		}
		for _, a := range [][2]string{{"one more", "x"}, {"", "x"}, {strings.Repeat("k", MaxAnnouncementKey+1), "x"}, {"key1", strings.Repeat("x", MaxAnnouncementText+1)}, {"key1", "\xff"}} {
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
		if err := n.Announce("key1", "x"); !errors.Is(err, ErrClosed) {
			t.Errorf("of a closed node: %v", err)
		}
	})
}

// What a node has announced outlives its restart, and is no news then.
func TestAnnouncementsOutliveARestart(t *testing.T) {
	for _, what := range []string{"with its board", "without it"} {
		runVirtual(t, what, func(t *testing.T) {
			first, other := start(t, quick("a")), start(t, quick("b"))
			if _, err := first.Join(t.Context(), seedOf(other)); err != nil {
				t.Fatal(err)
			}
			if err := first.Announce("deploy", "v2.5"); err != nil {
				t.Fatal(err)
			}
			has := func(n *Node) error {
				if all := n.Announcements(); len(all) != 1 || all[0].Text != "v2.5" {
					return fmt.Errorf("%s reads %+v", n.cfg.Name, all)
				}
				return nil
			}
			eventually(t, func() error { return has(other) })
			saved := first.SaveBoard()
			if err := errors.Join(first.Leave(t.Context()), first.Close()); err != nil {
				t.Fatal(err)
			}
			events := other.Watch(0)
			again := start(t, quick("a"))
			if what == "with its board" {
				if err := again.RecallBoard(saved); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := again.Join(t.Context(), seedOf(other)); err != nil {
				t.Fatal(err)
			}
			eventually(t, func() error {
				for _, n := range []*Node{again, other} {
					slots := n.Boards().Of("a")
					if len(slots) == 0 || slices.ContainsFunc(slots, func(s Slot) bool { return s.Old }) { // of the last run
						return fmt.Errorf("%s holds %+v", n.cfg.Name, slots)
					}
				}
				return errors.Join(has(again), has(other))
			})
			for {
				read, wait, err := events.events.Poll()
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
