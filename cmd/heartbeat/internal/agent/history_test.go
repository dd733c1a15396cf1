//go:build unix

package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"
	"pgregory.net/rapid"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

var noon = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)

// witness is a history that follows a core.
type witness struct {
	*history
	core   *membership.Core
	events uint64
}

func newWitness(t testing.TB, h *history, now time.Time) *witness {
	t.Helper()
	core, err := membership.New(membership.Config{Self: "n0", StableAfter: time.Minute, FailedRetention: 10 * time.Minute}, now)
	if err != nil {
		t.Fatal(err)
	}
	w := &witness{history: h, core: core}
	h.begin(core.View(now))
	return w
}

func (w *witness) step(now time.Time, in membership.Input) {
	for _, effect := range w.core.Step(now, in) {
		if changed, ok := effect.(membership.Changed); ok {
			w.events++
			w.note(gossip.Event{ID: w.events, Change: changed.Change})
		}
	}
}

// shown are the states that the core shows, with its own condition under the empty name.
func (w *witness) shown(now time.Time) map[string]string {
	view := w.core.View(now)
	states := map[string]string{itself: view.Condition().String()}
	for m := range view.All() {
		states[m.Name] = m.State.String()
	}
	return states
}

// statesAt reads a history as its clients do.
func statesAt(h httpapi.History, moment time.Time) map[string]string {
	states := map[string]string{}
	read := func(name string, list []httpapi.StateAt) {
		for _, s := range list {
			if !s.At.After(moment) {
				states[name] = s.State
			}
		}
		if states[name] == unknown {
			delete(states, name)
		}
	}
	read(itself, h.Conditions)
	for name, list := range h.Members {
		read(name, list)
	}
	return states
}

func drawInput(t *rapid.T) membership.Input {
	name := fmt.Sprintf("n%d", rapid.IntRange(0, 4).Draw(t, "name"))
	inc := rapid.Uint32Range(1, 5).Draw(t, "incarnation")
	switch rapid.IntRange(0, 6).Draw(t, "kind") {
	case 0, 1:
		return membership.Joined{Name: name, Addr: netip.MustParseAddrPort("127.0.1.1:7946"), Incarnation: inc}
	case 2:
		return membership.Accused{Subject: name, Incarnation: inc, Accuser: "n9", Source: membership.SourceInbound}
	case 3:
		return membership.EngineFailed{Name: name, Incarnation: inc}
	case 4:
		return membership.ForcedOut{Subject: name, Incarnation: inc, Prune: true, By: "n9"}
	case 5:
		return membership.Health{Score: rapid.IntRange(0, 8).Draw(t, "score")}
	}
	return membership.Tick{}
}

// At each moment from which on it is complete, the history has the states that the
// node had, whatever happens and however often the agent is started anew.
func TestHistoryIsWhatTheNodeSaw(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		now := noon
		w := newWitness(t, newHistory(stateFile{}, "c"), now)
		type look struct {
			at     time.Time
			states map[string]string
		}
		looks := []look{{now, w.shown(now)}}
		for range rapid.IntRange(1, 60).Draw(rt, "steps") {
			now = now.Add(time.Duration(rapid.IntRange(1, 300).Draw(rt, "seconds")) * time.Second)
			if rapid.IntRange(0, 9).Draw(rt, "restart") > 0 {
				w.step(now, drawInput(rt))
				looks = append(looks, look{now, w.shown(now)})
				continue
			}
			data, err := w.encode(now)
			if err != nil {
				rt.Fatal(err)
			}
			looks = append(looks, look{now, map[string]string{}})
			h := newHistory(stateFile{}, "c")
			if h.past, err = decodePast(data); err != nil {
				rt.Fatal(err)
			}
			now = now.Add(time.Second)
			w = newWitness(t, h, now)
			looks = append(looks, look{now, w.shown(now)})
		}
		since := now.Add(-time.Duration(rapid.IntRange(0, 3600).Draw(rt, "since")) * time.Second)
		got, newest := w.History(since)
		if newest != w.events {
			rt.Errorf("it ends with event %d, want %d", newest, w.events)
		}
		for _, l := range looks {
			if l.at.Before(since) {
				continue
			}
			if diff := cmp.Diff(l.states, statesAt(got, l.at)); diff != "" {
				rt.Fatalf("at %v (-node +history):\n%s", l.at, diff)
			}
		}
	})
}

// A member that comes and goes makes the history shorter, and it says so.
func TestHistoryIsBounded(t *testing.T) {
	now := noon
	w := newWitness(t, newHistory(stateFile{}, "c"), now)
	for inc := range uint32(maxChanges) {
		now = now.Add(10 * time.Millisecond)
		w.step(now, membership.Joined{Name: "n1", Addr: netip.MustParseAddrPort("127.0.1.1:7946"), Incarnation: inc + 1})
		w.step(now, membership.EngineFailed{Name: "n1", Incarnation: inc + 1})
	}
	got, _ := w.History(noon.Add(-time.Hour))
	if n := len(got.Members["n1"]); n < maxChanges || n > maxChanges+1 {
		t.Errorf("%d changes are remembered, want %d", n, maxChanges)
	}
	if want := maxChanges / 2 * 10 * time.Millisecond; now.Sub(got.Since) != want {
		t.Errorf("it says to be complete for %v, want %v", now.Sub(got.Since), want)
	}
	if len(got.Conditions) != 1 || got.Conditions[0] != (httpapi.StateAt{At: got.Since, State: "connected"}) {
		t.Errorf("conditions %v", got.Conditions)
	}
	if data, err := w.encode(now); err != nil || len(data) > 2<<20 {
		t.Errorf("the file has %d bytes: %v", len(data), err)
	}
}

// A new history begins with the agent, and has nothing of a member that only changes its tags.
func TestHistoryHasWhatItSawAlone(t *testing.T) {
	w := newWitness(t, newHistory(stateFile{}, "c"), noon)
	addr := netip.MustParseAddrPort("127.0.1.1:7946")
	w.step(noon.Add(time.Second), membership.Joined{Name: "n1", Addr: addr, Incarnation: 1})
	w.step(noon.Add(time.Minute), membership.Updated{Name: "n1", Addr: addr, Tags: map[string]string{"a": "b"}, Incarnation: 2})
	if w.events != 2 {
		t.Fatalf("the node tells %d events", w.events)
	}
	got, _ := w.History(noon.Add(-time.Hour))
	want := httpapi.History{
		Since:      noon,
		Conditions: []httpapi.StateAt{{At: noon, State: "connected"}},
		Members:    map[string][]httpapi.StateAt{"n1": {{At: noon.Add(time.Second), State: "alive"}}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("history (-want +got):\n%s", diff)
	}
}

// A clock that was set back, here while the agent did not run, leaves nothing in the future.
func TestHistoryWithAClockThatWasSetBack(t *testing.T) {
	w := newWitness(t, newHistory(stateFile{}, "c"), noon)
	w.step(noon.Add(time.Minute), membership.Joined{Name: "n1", Addr: netip.MustParseAddrPort("127.0.1.1:7946"), Incarnation: 1})
	now := noon.Add(-24 * time.Hour)
	w = newWitness(t, w.history, now)
	got, _ := w.History(now.Add(-time.Hour))
	want := httpapi.History{
		Since:      now,
		Conditions: []httpapi.StateAt{{At: now, State: "connected"}, {At: now, State: "unknown"}, {At: now, State: "connected"}},
		Members:    map[string][]httpapi.StateAt{"n1": {{At: now, State: "alive"}, {At: now, State: "unknown"}}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("history (-want +got):\n%s", diff)
	}
}

// Large histories are written less often, but always at the end.
func TestHistoryIsNotWrittenAllTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, err := openDataDir(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer d.close()
		h := newHistory(stateFile{dir: d, replace: gossip.WriteFileAtomic, log: zerolog.Nop()}, "c")
		w := newWitness(t, h, time.Now())
		for i := range 4000 {
			w.step(time.Now(), membership.Joined{Name: fmt.Sprint("member-", i), Addr: netip.MustParseAddrPort("127.0.1.1:7946"), Incarnation: 1})
		}
		if !h.save(false) {
			t.Fatal("it is not saved")
		}
		if h.save(false) {
			t.Error("it is saved again at once")
		}
		if !h.save(true) {
			t.Error("it is not saved at the end")
		}
		time.Sleep(10 * time.Second)
		if !h.save(false) {
			t.Error("it is not saved after a while")
		}
	})
}

func TestUnusableHistoriesAreSetAside(t *testing.T) {
	w := newWitness(t, newHistory(stateFile{}, "another"), noon)
	foreign, err := w.encode(noon)
	if err != nil {
		t.Fatal(err)
	}
	unordered, err := seal(historyKind, historyVersion, past{Since: noon, States: map[string]string{}, Changes: []change{{At: noon.Add(-time.Second)}}})
	if err != nil {
		t.Fatal(err)
	}
	later, err := seal(historyKind, "2", past{})
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{
		"torn": foreign[:len(foreign)/2], "empty": {}, "foreign": foreign, "unordered": unordered, "of a later version": later, "too large": bytes.Repeat([]byte("a"), maxKeptBytes+1),
	} {
		t.Run(name, func(t *testing.T) {
			var log logLines
			k := testStateFile(t, t.TempDir(), &log)
			path := k.dir.file(historyName)
			if err := os.WriteFile(path, data, 0o600); err != nil {
				t.Fatal(err)
			}
			h := newHistory(k, "")
			h.load()
			if aside, err := filepath.Glob(path + ".corrupt-*"); err != nil || len(aside) != 1 || !strings.Contains(log.String(), aside[0]) {
				t.Errorf("set aside: %v, %v; the log says:\n%s", aside, err, &log)
			}
			w := newWitness(t, h, noon)
			if got, _ := w.History(noon); len(got.Conditions) != 1 || !h.save(false) {
				t.Errorf("it does not begin anew: %+v\n%s", got, &log)
			}
		})
	}
}

// A file of the first version opens for ever.
func TestOldHistory(t *testing.T) {
	data, err := os.ReadFile("../test/promises/testdata/old/members.history")
	if err != nil {
		t.Fatal(err)
	}
	h := newHistory(stateFile{}, "old")
	if h.past, err = decodePast(data); err != nil {
		t.Fatal(err)
	}
	got, _ := h.History(time.Time{})
	text, err := json.Marshal(got.Members)
	if want := `{"n1":[["2026-12-20T08:00:00Z","alive"]],"n2":[["2026-12-20T08:00:01.5Z","alive"],["2026-12-20T08:10:00Z","suspect"],["2026-12-20T08:10:02Z","failed"]]}`; err != nil || string(text) != want {
		t.Errorf("members are\n%s, want\n%s", text, want)
	}
}

func FuzzDecodePast(f *testing.F) {
	w := newWitness(f, newHistory(stateFile{}, "c"), noon)
	data, err := w.encode(noon)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Add([]byte(`{"since":"0000-01-01T00:00:00+23:00","states":{},"changes":[{"at":"9999-12-31T23:59:59-23:00"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var content json.RawMessage
		if json.Unmarshal(data, &content) == nil {
			var err error
			if data, err = seal(historyKind, historyVersion, content); err != nil {
				t.Skip()
			}
		}
		p, err := decodePast(data)
		if err != nil {
			return
		}
		h := newHistory(stateFile{}, "")
		h.past = p
		w := newWitness(t, h, noon)
		got, _ := w.History(noon.Add(-time.Hour))
		if _, err := json.Marshal(got); err != nil {
			t.Errorf("%+v cannot be sent: %v", got, err)
		}
		if _, err := w.encode(noon); err != nil {
			t.Errorf("%+v cannot be saved: %v", w.past, err)
		}
	})
}

// An agent that is killed knows afterwards what was before, and that it has seen
// nothing in between.
func TestHistoryOutlivesSIGKILL(t *testing.T) {
	a := begin(t, "a")
	dir := t.TempDir()
	config := childFile("b", reservedPort(t)+fmt.Sprintf("data_dir: %s\ncluster: {seeds: [%q]}\n", dir, a.gossip))
	// With the usual quick probes, b would suspect a on a busy machine, and the history would have that too.
	config = strings.Replace(config, "interval: 200ms, timeout: 100ms", "interval: 10s, timeout: 5s", 1)
	b := spawn(t, config)
	states := func(want ...string) {
		t.Helper()
		eventually(t, func() string {
			h, err := b.api.History(t.Context(), time.Hour)
			if err != nil {
				return err.Error()
			}
			var got []string
			for _, s := range h.Members["a"] {
				got = append(got, s.State)
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				return fmt.Sprintf("a was %v, want %v", got, want)
			}
			return ""
		})
	}
	states("alive")
	eventually(t, func() string {
		data, err := os.ReadFile(filepath.Join(dir, historyName))
		if err != nil || !strings.Contains(string(data), `"name":"a"`) {
			return fmt.Sprintf("the history is not saved: %v", err)
		}
		return ""
	})
	b.signal(t, syscall.SIGKILL)
	b.exit(t)
	b = spawn(t, config)
	states("alive", "unknown", "alive")
}

// What happened right before the end is saved, though the last saving was just before.
func TestHistoryIsSavedAtTheEnd(t *testing.T) {
	a := begin(t, "a")
	dir := t.TempDir()
	file := filepath.Join(dir, historyName)
	b := begin(t, "b", "data_dir="+dir)
	eventually(t, func() string {
		if _, err := os.Stat(file); err != nil {
			return err.Error()
		}
		return ""
	})
	if _, err := b.api.Join(t.Context(), []string{a.gossip}); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() string {
		h, err := b.api.History(t.Context(), time.Hour)
		if err != nil || h.Members["a"] == nil {
			return fmt.Sprintf("a is not in the history: %v", err)
		}
		return ""
	})
	b.stop()
	if err := <-b.done; err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	p, err := decodePast(data)
	if err != nil || !slices.ContainsFunc(p.Changes, func(c change) bool { return c.Name == "a" }) {
		t.Errorf("the file has %+v, %v", p, err)
	}
}

// Who was too slow to read all events says that something is missing, and goes on with
// what the node shows.
func TestHistoryWithLostEvents(t *testing.T) {
	cfg := gossip.Local()
	cfg.Name, cfg.Bind, cfg.Port, cfg.EventBuffer, cfg.Logger = "a", "127.0.0.1", 0, 16, zerolog.Nop()
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	a := &agent{node: node, history: newHistory(stateFile{}, "")}
	a.history.begin(node.View())
	for i := range 2 * cfg.EventBuffer {
		if _, err := node.UpdateTags(t.Context(), map[string]string{"turn": fmt.Sprint(i)}, nil); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	a.work.Go(func() { a.record(ctx) })
	defer a.work.Wait()
	defer cancel()
	eventually(t, func() string {
		h, newest := a.history.History(time.Time{})
		var states []string
		for _, s := range h.Conditions {
			states = append(states, s.State)
		}
		if want := "[connected unknown connected]"; fmt.Sprint(states) != want || newest != node.View().Changes() {
			return fmt.Sprintf("the conditions are %v up to event %d, want %s, %d", states, newest, want, node.View().Changes())
		}
		return ""
	})
}
