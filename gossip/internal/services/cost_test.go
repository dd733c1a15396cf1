package services

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// members is a node whose goroutines do not run: what they do is done by the test.
type members struct {
	boards.Node
	component.Host
	core   *membership.Core
	boards *boards.Replicator
}

func (m *members) View() *membership.View         { return m.core.View(time.Now()) }
func (*members) Lives([]string) map[string]uint32 { return nil }
func (*members) Doubts(string) bool               { return false }
func (*members) Reborn() uint64                   { return 0 }
func (*members) About() []byte                    { return []byte("about") }
func (*members) Go(func(context.Context)) bool    { return true }
func (m *members) Slots() *boards.Snapshot        { return m.boards.Snapshot() }
func (*members) Incomplete() bool                 { return false }
func (*members) Known() int                       { return 1 }
func (*members) Unreached() []membership.Member   { return nil }
func (*members) MissesProbes() bool               { return false }
func (*members) ExpectAnswer(string) bool         { return false }
func (*members) Overdue(string)                   {}
func (*members) Understands(netip.AddrPort) bool  { return true }
func (*members) Connect(context.Context, netip.AddrPort, time.Duration) error {
	return nil
}

const kind = 2

// amongManyBoards has a node know that many members with a service each, and returns what has one of these change and its list be up to date.
func amongManyBoards(tb testing.TB, count int) (change func()) {
	tb.Helper()
	now := time.Now()
	core, err := membership.New(membership.Config{Self: "n"}, now)
	if err != nil {
		tb.Fatal(err)
	}
	node := &members{core: core}
	node.boards = boards.New(node, boards.Config{
		Name: "n", MaxBytes: 1 << 26, MaxMessage: 1000, GossipInterval: time.Second, ProbeInterval: time.Second, Nodes: func() int { return count },
	})
	publish := func(c []service.Change) uint64 { return uint64(len(c)) }
	keeper, run := Component(node, kind, nil, publish).API.(*Catalog), uint64(now.Unix())<<32
	told := func(i int, version uint32) wire.Board {
		state := service.Passing
		if version%2 == 0 {
			state = service.Failing
		}
		body, err := service.Encode(service.Body{Name: "web", Port: 80, State: state})
		if err != nil {
			tb.Fatal(err)
		}
		return wire.Board{Owner: fmt.Sprint("m", i), Run: run, Slots: []wire.BoardSlot{{Number: 1, Version: version, Kind: kind, Body: body}}}
	}
	var all wire.Boards
	for i := range count {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 73, byte(i >> 8), byte(i)}), 7946)
		core.Step(now, membership.Joined{Name: fmt.Sprint("m", i), Addr: addr, Tags: map[string]string{"role": "web"}})
		all.Boards = append(all.Boards, told(i, 1))
	}
	step := func(msg *wire.Boards, serving int) {
		node.boards.Hear(msg, 1)
		node.boards.Step(now)
		got := 0
		for _, i := range keeper.Now().Of("web") {
			if i.Serving {
				got++
			}
		}
		if got != serving {
			tb.Fatalf("%d instances serve, not %d", got, serving)
		}
	}
	step(&all, count)
	version := uint32(1)
	return func() {
		version++
		step(&wire.Boards{Boards: []wire.Board{told(7, version)}}, count-int(version+1)%2)
	}
}

// A node hears of changes several times a second, and looks again only at what has changed.
func TestOneChangeCostsTheSameAmongManyBoards(t *testing.T) {
	few, many := testing.AllocsPerRun(20, amongManyBoards(t, 20)), testing.AllocsPerRun(20, amongManyBoards(t, 1000))
	if many > few+500 { // one for every other board
		t.Errorf("a change takes %v allocations among 1000 boards, %v among 20", many, few)
	}
}

func BenchmarkOneChangeAmongManyBoards(b *testing.B) {
	for _, count := range []int{100, 1000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			change := amongManyBoards(b, count)
			b.ReportAllocs()
			for b.Loop() {
				change()
			}
		})
	}
}
