package links

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// host is a node without a network.
type host struct {
	component.Host
	posts  [][]byte
	events []component.Event
}

func (*host) Name() string                  { return "n1" }
func (*host) Started() time.Time            { return time.Unix(1e9, 0) }
func (*host) View() *membership.View        { return new(membership.View) }
func (*host) Known() int                    { return 3 }
func (*host) Go(func(context.Context)) bool { return false }
func (h *host) Emit(e component.Event)      { h.events = append(h.events, e) }
func (h *host) PostSummary(body []byte)     { h.posts = append(h.posts, body) }

func entryOf(summary []byte) []board.Shown {
	return []board.Shown{{Body: pack.Encode(wire.About{Links: summary})}}
}

func newMonitor() (*Monitor, *host) {
	h := new(host)
	return Component(h, Config{ProbeInterval: time.Second, ProbeTimeout: time.Second / 2}).API.(*Monitor), h
}

func TestSummaryIsGossipedOnlyOnMaterialChange(t *testing.T) {
	m, h := newMonitor()
	now := h.Started()
	run := func(seconds, lossPercent int, pause time.Duration) Summary {
		for i := range seconds {
			m.pauses = new(health.Pauses)
			m.pauses.Tick(now.Add(time.Second/10 - tick))
			m.pauses.Awake(now)
			m.pauses.Awake(now.Add(pause))
			now = now.Add(pause + time.Second/4)
			m.noteProbe("n2", time.Millisecond, i%100 >= lossPercent)
			m.shareSummaries(now)
		}
		if len(h.posts) == 0 {
			return Summary{}
		}
		return decodeSummary(entryOf(h.posts[len(h.posts)-1]))
	}
	if run(3000, 8, 600*time.Millisecond); len(h.posts) != 0 {
		t.Fatalf("%d posts for short pauses and slight loss", len(h.posts))
	}
	if s := run(3000, 40, 0); len(h.posts) != 1 || s.Loss != 40 {
		t.Fatalf("%d posts for steady loss, the last is %+v", len(h.posts), s)
	}
	if s := run(3000, 1, 0); len(h.posts) != 2 || s.Loss != 0 {
		t.Fatalf("%d posts after the loss ended, the last is %+v", len(h.posts), s)
	}
	if s := run(40, 0, 2*time.Second); len(h.posts) > 2+9 || len(s.Pauses) != summaryPauses || len(h.events) != 40 {
		t.Fatalf("%d posts and %d events for 40 pauses in 90 s, the last is %+v", len(h.posts), len(h.events), s)
	}
}

func TestRecordsAreBoundedAndKeepProblems(t *testing.T) {
	m, h := newMonitor()
	broken := link.Observation{Peer: "bad", State: link.Broken, At: time.Now()}
	if m.record(broken, false); len(h.events)+len(m.problems()) > 0 {
		t.Error("a single background test is reported")
	}
	m.record(broken, false)
	for i := range 1000 {
		m.noteProbe(fmt.Sprint("n", i), time.Millisecond, true)
	}
	if len(m.peers) != maxPeers || len(h.events) != 1 || len(m.problems()) != 1 {
		t.Errorf("%d records, events %v, problems %v", len(m.peers), h.events, m.problems())
	}
}

func FuzzMessages(f *testing.F) {
	now := time.Now()
	f.Add(pack.Encode(linkReports(message{}, []link.Observation{{Peer: "n2", State: link.OneWay, Out: true}}, false, now)[0]))
	f.Add(pack.Encode(message{Measured: encodeStats(Measurements{Pauses: []Pause{{At: now, Length: time.Second}}}, now)}))
	f.Add(pack.Encode(wireSummary{Pauses: [][2]int64{{1 << 62, -1}}, Loss: 1000}))
	f.Fuzz(func(t *testing.T, body []byte) {
		m, _ := newMonitor()
		m.receive("n2", body)
		if s := decodeSummary(entryOf(body)); s.Loss > 100 || len(s.Pauses) > summaryPauses {
			t.Errorf("summary: %+v", s)
		}
		var msg message
		if pack.Decode(body, &msg) != nil {
			return
		}
		members := []link.Member{{Name: "n1", Reported: true}, {Name: "n2"}, {Name: "n3"}}
		for _, w := range msg.Links {
			members[0].Links = append(members[0].Links, w.decode(now))
		}
		if link.Conclude(members, false).OK() {
			t.Error("OK without the reports of two members")
		}
		if msg.Measured != nil && len(msg.Measured.decode("n2", now).Pauses) > health.MaxPauses {
			t.Error("too many pauses")
		}
	})
}

type strainedHost struct {
	*host
	strained bool
}

func (*strainedHost) Known() int       { return 100 }
func (h *strainedHost) Strained() bool { return h.strained }

func TestSummaryWaitsOutAnOverload(t *testing.T) {
	m, inner := newMonitor()
	h, now := &strainedHost{inner, true}, time.Now()
	m.host, m.summaries.unsent, m.summaries.own.Loss = h, true, 50
	m.shareSummaries(now)
	if len(h.posts) != 0 {
		t.Fatal("an overloaded node gossiped its summary")
	}
	h.strained = false
	m.shareSummaries(now.Add(101 * summaryEvery))
	if len(h.posts) != 1 {
		t.Errorf("%d summaries after the overload, want 1", len(h.posts))
	}
}

type crowdedHost struct{ *host }

func (crowdedHost) Known() int { return 10_000 }

func TestLargeSurveyKeepsOnlyTheWorstLinks(t *testing.T) {
	m, inner := newMonitor()
	m.host = crowdedHost{inner}
	var kept []wireLink
	id, done := m.await(func(_ string, response message) { kept = response.Links })
	defer done()
	links := make([]link.Observation, maxPeers)
	for i := range links {
		links[i] = link.Observation{Peer: "fine", State: link.OK}
	}
	links[40] = link.Observation{Peer: "cut", State: link.Broken}
	m.receive("n2", pack.Encode(linkReports(message{Type: typeLinks, ID: id, Response: true}, links, false, time.Now())[0]))
	if len(kept) != 2 || kept[0].Peer != "cut" {
		t.Errorf("kept %+v", kept)
	}
}

// Without this, ten nodes send a third more packets for as long as a delay lasts.
func TestSlowLinkGetsNoLossTestWithoutASign(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := viewOf(t, "n2")
		time.Sleep(time.Hour) // a lost probe of a member that has just joined is no sign
		for _, c := range []struct {
			rtt                       time.Duration
			lostProbe, expected, want bool
		}{
			{rtt: time.Millisecond, want: true},
			{rtt: 300 * time.Millisecond, want: false},
			{rtt: 300 * time.Millisecond, expected: true, want: true},
			{rtt: 300 * time.Millisecond, lostProbe: true, want: true},
			{rtt: time.Second, expected: true, want: false},
			{rtt: time.Second, lostProbe: true, want: false},
		} {
			cfg := Config{ProbeInterval: time.Second, ProbeTimeout: 400 * time.Millisecond}
			m := Component(idleHost{view: view}, cfg).API.(*Monitor)
			m.noteProbe("n2", c.rtt, !c.lostProbe)
			if got := m.isWorthALossTest(c.rtt, c.expected); got != c.want {
				t.Errorf("%+v: got %v", c, got)
			}
		}
	})
}
