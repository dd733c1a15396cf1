package links

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// idleHost never runs a test, so the link of every test that was started stays marked.
type idleHost struct {
	component.Host
	view *membership.View
}

func (h idleHost) View() *membership.View      { return h.view }
func (h idleHost) Known() int                  { return h.view.Len() }
func (idleHost) Started() time.Time            { return time.Now() }
func (idleHost) Strained() bool                { return false }
func (idleHost) Go(func(context.Context)) bool { return true }

// viewOf returns the view of the node "self" after the peers have joined.
func viewOf(t *testing.T, peers ...string) *membership.View {
	return coreOf(t, peers...).View(time.Now())
}

func coreOf(t *testing.T, peers ...string) *membership.Core {
	core, err := membership.New(membership.Config{
		Self: "self", SuspicionLapse: time.Minute, LongestSuspicion: time.Minute, FailedRetention: time.Hour,
		LeftRetention: time.Hour, MaxMembers: 16, JournalTotal: 64,
	}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range append([]string{"self"}, peers...) {
		addr := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(i+1))
		core.Step(time.Now(), membership.Joined{Name: name, Addr: addr})
	}
	return core
}

func TestBrokenLinkPromptsTestsOfUnprobedLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := viewOf(t, "broken", "probed", "unprobed")
		cfg := Config{ProbeInterval: time.Second, ProbeTimeout: time.Second}
		m := Component(idleHost{view: view}, cfg).API.(*Monitor)
		m.peers["broken"] = &peer{
			Peer: "broken", State: link.Broken, Since: time.Now(), At: time.Now(),
			reported: link.Broken,
		}
		go m.run(t.Context())
		tested := func(name string) bool {
			m.mu.Lock()
			defer m.mu.Unlock()
			return m.peers[name] != nil && m.peers[name].testing
		}
		time.Sleep(20 * time.Second)
		if m.noteProbe("probed", time.Millisecond, true); tested("unprobed") {
			t.Error("a link was tested before routine probes had time to pass it")
		}
		time.Sleep(20 * time.Second)
		if !tested("unprobed") || tested("probed") {
			t.Errorf("tested the unprobed link: %t; the probed one: %t", tested("unprobed"), tested("probed"))
		}
	})
}
