package probe

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/membership"
)

// watchingNode counts the reads of its view, and records its connection.
type watchingNode struct {
	prober
	current atomic.Pointer[membership.View]
	reads   atomic.Int32
	watched atomic.Value
}

func (n *watchingNode) View() *membership.View {
	n.reads.Add(1)
	return n.current.Load()
}

func (n *watchingNode) SetWatchEnded(func()) {}

func (n *watchingNode) Watch(ctx context.Context, addr netip.AddrPort, _ time.Duration) error {
	n.watched.Store(addr)
	<-ctx.Done()
	return nil
}

func TestWatchWakesOnlyForANewSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(watchingNode)
		n.current.Store(viewOf(t, 1))
		r := NewRing(n, health.New(time.Second, time.Second/2), "n1", time.Second, round)
		go r.Watch(t.Context(), n, func(string) bool { return true })
		synctest.Wait()
		change := func(name string, view *membership.View) {
			before, _ := Successor("n1", n.current.Swap(view).All())
			want, _ := Successor("n1", view.All())
			n.reads.Store(0)
			r.MemberChanged(name)
			time.Sleep(time.Second)
			if got := n.watched.Load(); got != want.Addr {
				t.Errorf("after the change of %s, %v is watched, want %v", name, got, want.Addr)
			}
			if want.Name == before.Name && n.reads.Load() > 0 {
				t.Errorf("the change of %s caused a search", name)
			}
		}
		members := alive(40)
		for i := 1; i < len(members); i++ {
			change(members[i].Name, viewOf(t, i+1))
		}
		for i := len(members) - 1; i > 1; i-- {
			change(members[i].Name, viewOf(t, i))
		}
	})
}

// The news of a successor's restart may arrive before its old connection ends, so a later change must reveal it.
func TestAnyChangeWakesAWatchWithoutAConnection(t *testing.T) {
	r := NewRing(new(watchingNode), health.New(time.Second, time.Second/2), "n1", time.Second, round)
	r.distance.Store(r.distanceTo("n2") - 1)
	for _, backingOff := range []bool{false, true} {
		r.backingOff.Store(backingOff)
		r.MemberChanged("n2")
		if woken := len(r.changed) > 0; woken != backingOff {
			t.Errorf("backing off: %v, woken: %v", backingOff, woken)
		}
	}
}
