//go:build !race

package lead

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/simulator/testtier"
)

// ledger is what the leaders of lead 0 were told about its record.
type ledger struct {
	started  map[string]uint64 // the token under which each run was started
	inSync   map[string]bool   // the nodes that have all data: a superset of every set that may be in force
	sets     int
	breaches []string

	working map[string]bool // the nodes that started their work under fencedLead, and were not fenced since
	starts  int
}

// terms returns random conditions for a candidate. A restarted agent resumes its lease under new ones.
func (w *world) terms(node string) Terms {
	if !w.extended {
		return Terms{Lease: w.ownLeases[node]}
	}
	leases := []time.Duration{0, time.Second, 3 * time.Second, 20 * time.Second}
	return Terms{Lease: leases[w.r.IntN(len(leases))], Priority: w.r.IntN(3)}
}

// write has the leader of lead 0 start the job of this minute, or change the eligible set. It gives up on some writes,
// which may still be applied later.
func (m *machine) write(now time.Duration) {
	w, held := m.world, m.leases[0].Held(now)
	if m.writing != nil && w.r.IntN(10) == 0 {
		m.writing = nil
	}
	if m.writing == nil && held.Number != 0 && w.r.IntN(10) == 0 {
		write := &Write{Op: StartRun, Run: Run{ID: fmt.Sprint(int(w.now.Minutes()))}}
		if w.r.IntN(2) == 0 {
			write = &Write{Op: SetEligible, Eligible: []string{m.name}}
			for _, other := range w.machines {
				if w.r.IntN(4) > 0 {
					write.Eligible = append(write.Eligible, other.name)
				}
			}
			for _, node := range write.Eligible {
				w.inSync[node] = true
			}
		}
		m.writing = &Claim{Lead: leadName(0), Node: m.name, Number: w.r.Uint64() | 1, Term: held.Term, Write: write}
	}
	if m.writing != nil {
		m.toVoters(Letter{Claims: []Claim{*m.writing}, Retry: true})
	}
}

func (m *machine) written(r *Result) {
	w, c := m.world, m.writing
	switch {
	case c == nil || c.Number != r.Number:
		return
	case r.Outcome == Outdated:
		c.Write.After = max(c.Write.After, r.After)
		return
	case r.Outcome == Done && c.Write.Op == StartRun:
		if token, ok := w.started[r.Run.ID]; ok && token != c.Term {
			w.breaches = append(w.breaches, fmt.Sprintf("%v: run %s started twice", w.now, r.Run.ID))
		}
		w.started[r.Run.ID] = c.Term
	case r.Outcome == Done && m.leases[0].Held(m.clock()).Term == c.Term:
		// The leader stops waiting for the other nodes, and acknowledges writes that they lack.
		maps.DeleteFunc(w.inSync, func(node string, _ bool) bool { return !slices.Contains(c.Write.Eligible, node) })
		w.sets++
	}
	m.writing = nil
}

const fencedLead = 1

// fence has the leader of fencedLead fence one node now and then, and start its work when none is left.
func (m *machine) fence(now time.Duration) {
	w, l := m.world, m.leases[fencedLead]
	switch {
	case !l.Holds(now) || !l.Fencing() || l.number != m.fencing || w.r.IntN(50) > 0:
	case len(m.due) > 0:
		delete(w.working, m.due[0])
		m.due = m.due[1:]
	default:
		l.Fenced(now)
		w.working[m.name] = true
		if w.starts++; len(w.working) > 1 {
			w.breaches = append(w.breaches, fmt.Sprintf("%v: %s starts with %v unfenced", w.now, m.name, sortedKeys(w.working)))
		}
	}
}

func TestFenceBacklogIsBounded(t *testing.T) {
	var table Table
	for i := range 40 * MaxLeads {
		lead := fmt.Sprint("lead", i/40)
		row := table.Rows[lead]
		table.Apply(Claim{
			Lead: lead, Node: fmt.Sprintf("%0100d", i), Number: uint64(i + 1), Fencing: true,
			Take: true, SeenTerm: row.Term, Next: row.Term + 1,
		})
	}
	size := 0
	for lead, row := range table.Rows {
		nodes := row.Backlog.List()
		if size += len(strings.Join(nodes, "")); len(nodes) > MaxBacklog+1 || !slices.Contains(nodes, "") {
			t.Fatalf("the backlog of %s is too long, or hides that it is incomplete: %q", lead, nodes)
		}
	}
	if size > maxBacklogBytes || size < maxBacklogBytes/2 {
		t.Errorf("the backlogs have %d bytes", size)
	}
}

func TestRecordsAndOwnLeasesAmongFaults(t *testing.T) {
	testtier.System(t)
	c := rough(3)
	c.extended = true
	check := func(seed uint64, w *world) {
		if wrong := slices.Concat(w.twice, w.backward, w.broken, w.breaches); len(wrong) > 0 {
			t.Errorf("seed %d: %s, and %d more", seed, wrong[0], len(wrong)-1)
		}
		if w.holders < 10 || len(w.started) < 3 || w.sets < 10 || w.starts < 3 {
			t.Errorf("seed %d: only %d leaders, %d runs, %d eligible sets and %d completed fences",
				seed, w.holders, len(w.started), w.sets, w.starts)
		}
	}
	w := newWorld(c, 0)
	w.run(20 * time.Minute)
	check(0, w)
	inHours(c, *worldHours, check)
}

// Voters of d3755a3 apply the same log, and must reach the limit at the same write.
func TestRecordSizeIsThatOfEarlierVoters(t *testing.T) {
	run := Run{ID: "2026-01-01T00:00:00Z", Node: "n1", Term: 7, Caller: "user:root"}
	table := Table{Records: map[string]Record{"a": {Run: run, Times: []int64{1 << 30, 1 << 31}, Position: "7 1 0/1"}}}
	oldRun := []any{run.ID, run.Node, run.Term, 0, 0, 0, 0, false, false, 0, 0, 0}
	if got, want := table.recordBytes(), len(pack.Encode(map[string]any{"a": []any{0, oldRun, nil, nil}})); got != want {
		t.Errorf("the records count as %d bytes, want %d", got, want)
	}
}
