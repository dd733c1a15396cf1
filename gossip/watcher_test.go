package gossip

import (
	"errors"
	"testing"
)

func TestSlowWatcherLearnsOfLostOptInEvents(t *testing.T) {
	withLoneNode(t, func(t *testing.T, n *Node) {
		w := n.Watch(0).Include("wanted")
		emit := componentHost{n.detector, n}.Emit
		for range n.cfg.EventBuffer + 2 {
			emit(EventDetail{Kind: "other"})
		}
		emit(EventDetail{Kind: "wanted"})
		_ = n.Close()
		if ev, err := w.Next(t.Context()); err != nil || ev.Lost != 3 {
			t.Errorf("got %+v, %v; want 3 lost", ev, err)
		}
		if ev, err := w.Next(t.Context()); err != nil || ev.Detail == nil || ev.Detail.Kind != "wanted" {
			t.Errorf("got %+v, %v; want the included event", ev, err)
		}
		if _, err := w.Next(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("got %v at the end", err)
		}
	})
}

func TestDiscardHistoryFreesOptInEvents(t *testing.T) {
	withLoneNode(t, func(t *testing.T, n *Node) {
		w := n.Watch(0).Include("wanted")
		componentHost{n.detector, n}.Emit(EventDetail{Kind: "wanted"})
		n.DiscardHistory()
		if ev, err := w.Next(t.Context()); err != nil || ev.Lost != 1 {
			t.Errorf("got %+v, %v; want 1 lost", ev, err)
		}
	})
}
