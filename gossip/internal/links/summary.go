package links

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/wire"
)

// What counts as a material change, and how often one is gossiped.
const (
	materialPause = time.Second
	materialLoss  = 20  // percentage points of round trips
	lossWindow    = 300 // probes
	summaryPauses = 8
	summaryEvery  = 10 * time.Second
	smallCluster  = 16 // members, whose summaries fit into one packet
	manyPaused    = 6
)

// Summary is what a member gossips about itself. It stays readable after the member has failed.
type Summary struct {
	Pauses []Pause // the latest ones, oldest first, by the member's clock
	Loss   int     // percent of its recent probes; 0 unless that is material
}

// wireSummary is encoded as a map, so that releases can add fields.
type wireSummary struct {
	Pauses [][2]int64 `codec:"p,omitempty"` // Unix time and length in milliseconds
	Loss   int        `codec:"l,omitempty"`
}

// summaries is the state of publishing this node's summary and of following the others'.
type summaries struct {
	own      wireSummary
	unsent   bool
	postedAt time.Time
	window   Totals               // at the start of the current loss window
	latest   map[string]time.Time // the last pause of each member that was emitted
}

func (m *Monitor) shareSummaries(now time.Time) {
	s := &m.summaries
	for _, p := range m.pauses.Take() {
		if p.Length >= materialPause {
			m.emitPause(m.host.Name(), p)
			if !s.unsent && m.host.Known() > smallCluster { // all may have paused, and the first summaries stop the rest
				s.postedAt = now.Add(-rand.N(min(summaryEvery, max(now.Sub(s.postedAt), 1))))
			}
			s.own.Pauses = append(s.own.Pauses, [2]int64{p.At.UnixMilli(), p.Length.Milliseconds()})
			s.own.Pauses, s.unsent = s.own.Pauses[max(0, len(s.own.Pauses)-summaryPauses):], true
		}
	}
	m.mu.Lock()
	totals := m.totals
	m.mu.Unlock()
	if probes := totals.Probes - s.window.Probes; probes >= lossWindow {
		loss := int(100 * (totals.Lost - s.window.Lost) / probes)
		if loss < materialLoss/2 {
			loss = 0
		}
		if s.window = totals; max(loss-s.own.Loss, s.own.Loss-loss) >= materialLoss {
			s.own.Loss, s.unsent = loss, true
		} else if loss == 0 && s.own.Loss > 0 {
			s.own.Loss, s.unsent = 0, true
		}
	}
	// The first write replaces the gossiped state of the previous process, so it must not precede the services.
	if s.unsent && now.Sub(s.postedAt) >= summaryEvery && now.Sub(m.host.Started()) >= summaryEvery {
		m.postSummary(now)
	}
	if m.stateChanged.Swap(false) {
		m.emitOthersPauses()
	}
}

// postSummary holds the summary back during overload. Starved nodes pause, and if they all gossiped that, they would
// starve each other for good. The random delay keeps the whole cluster at about one summary in summaryEvery afterward.
func (m *Monitor) postSummary(now time.Time) {
	s, members := &m.summaries, m.host.Known()
	if members > smallCluster && (m.host.Strained() || s.recent(now) >= manyPaused) {
		s.postedAt = now.Add(rand.N(time.Duration(members) * summaryEvery))
		return
	}
	s.postedAt, s.unsent = now, false
	m.host.PostSummary(pack.Encode(s.own))
}

// recent counts the members that have paused within the last minute.
func (s *summaries) recent(now time.Time) (members int) {
	for _, at := range s.latest {
		if now.Sub(at).Abs() < time.Minute {
			members++
		}
	}
	return members
}

func (m *Monitor) emitOthersPauses() {
	latest := make(map[string]time.Time)
	for owner, entries := range m.host.Slots().All() {
		for _, p := range decodeSummary(entries).Pauses {
			isNew := p.At.After(m.summaries.latest[owner]) && p.At.Add(p.Length).After(m.host.Started())
			if latest[owner] = p.At; isNew && owner != m.host.Name() {
				m.emitPause(owner, p)
			}
		}
	}
	m.summaries.latest = latest
}

// pauseRecord has the ends of each member's latest pauses.
type pauseRecord struct {
	mu sync.Mutex
	at map[string][]time.Time
}

// Pauses returns when each member's latest pauses ended.
func (m *Monitor) Pauses() map[string][]time.Time {
	m.pauseRecord.mu.Lock()
	defer m.pauseRecord.mu.Unlock()
	return maps.Clone(m.pauseRecord.at)
}

// recordPause dates a pause by its end, unless the member's clock puts that in the future.
func (m *Monitor) recordPause(member string, p Pause) {
	r, view, now := &m.pauseRecord, m.host.View(), time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at == nil {
		r.at = make(map[string][]time.Time)
	}
	if len(r.at) > view.Len() {
		maps.DeleteFunc(r.at, func(name string, _ []time.Time) bool {
			_, known := view.Member(name)
			return !known
		})
	}
	earlier := r.at[member]
	at := now.Add(-max(now.Sub(p.At.Add(p.Length)), 0))
	r.at[member] = slices.Concat(earlier[max(0, len(earlier)-summaryPauses+1):], []time.Time{at}) // readers share the old list
}

func (m *Monitor) emitPause(member string, p Pause) {
	m.recordPause(member, p)
	m.host.Emit(component.Event{
		Kind: EventPause, Node: member, Message: fmt.Sprintf("%s was paused for %.1f s", member, p.Length.Seconds()),
		Fields: map[string]string{
			"began": p.At.UTC().Format(time.RFC3339Nano), "duration_ms": strconv.FormatInt(p.Length.Milliseconds(), 10),
		},
	})
}

// Summary returns what a member has gossiped.
func (m *Monitor) Summary(member string) Summary { return decodeSummary(m.host.Slots().Of(member)) }

func decodeSummary(entries []board.Shown) (s Summary) {
	// Most members have no summary, and this runs for all of them whenever the gossiped state changes.
	if len(entries) == 0 || entries[0].Number != 0 || !bytes.Contains(entries[0].Body, []byte("links")) {
		return s
	}
	var w wireSummary
	if about, err := wire.DecodeAbout(entries[0].Body); err != nil || pack.Decode(about.Links, &w) != nil {
		return s
	}
	s.Loss = min(max(w.Loss, 0), 100)
	for _, p := range w.Pauses[max(0, len(w.Pauses)-summaryPauses):] {
		if p[0] > 0 && p[0] < math.MaxInt64/int64(time.Millisecond) {
			s.Pauses = append(s.Pauses, Pause{At: time.UnixMilli(p[0]), Length: fromMillis(p[1])})
		}
	}
	slices.SortFunc(s.Pauses, func(a, b Pause) int { return a.At.Compare(b.At) })
	return s
}
