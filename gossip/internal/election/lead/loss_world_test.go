//go:build !race

package lead

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// totalLoss is how the voters n1 to n3 are lost and bootstrapped again, while n4 holds a long lease behind a partition.
// n5 remembers the old voters.
type totalLoss struct {
	name     string
	wish     Reconfiguration
	survivor bool          // n3 keeps its state, and returns with n5
	dead     bool          // n2 and n3 never return
	returns  time.Duration // n5 rejoins at a random time before this, counted from the start of the bootstrap
	after    time.Duration // and after this
}

const lostLease = 40 * time.Second

var totalLosses = []totalLoss{
	{name: "a member remembers the leases", wish: Reconfiguration{Names: []string{"n1", "n2", "n3"}}},
	{name: "it rejoins during the bootstrap", wish: Reconfiguration{Names: []string{"n1", "n2", "n3"}}, returns: 6 * time.Second},
	{name: "it rejoins before the first grant", wish: Reconfiguration{Names: []string{"n1"}}, returns: 6 * time.Second},
	{name: "one old voter returns", wish: Reconfiguration{Names: []string{"n1"}, Previous: lostLease}, survivor: true,
		after: 5 * time.Second, returns: time.Minute},
	{name: "nobody remembers the gone voters", wish: Reconfiguration{Names: []string{"n1"}, Gone: []string{"n2", "n3"}}, dead: true,
		after: 11 * time.Minute, returns: time.Minute},
}

// run returns what went wrong.
func (loss totalLoss) run(seed uint64) string {
	c := conditions{voters: 3, others: 2, leads: 1, loss: 0.02, delay: 2 * time.Millisecond, drift: 0.004}
	c.ownLeases = map[string]time.Duration{"n4": lostLease}
	w := newWorld(c, seed)
	n1, n3, n4, n5 := w.machines[0], w.machines[2], w.machines[3], w.machines[4]
	isolate := func(m *machine, cut bool) {
		for i := range w.cut {
			w.cut[i][m.index], w.cut[m.index][i] = cut && i != m.index, cut && i != m.index
		}
	}
	for !n4.holds(0) { // the other candidates get out of its way
		for _, m := range w.machines {
			if m != n4 {
				m.leases[0].Rest(m.clock() + 2*time.Second)
			}
		}
		w.run(time.Second)
	}
	w.run(3 * time.Second)
	old, up := w.newest().Group, []string{}
	w.away = true
	for _, m := range w.machines {
		switch {
		case m == n4, m == n5 && loss.returns > 0, m == n3 && loss.survivor:
			isolate(m, true)
		case m == n5:
			up = append(up, m.name)
		case m != n1 && loss.dead:
			m.crash(time.Hour)
		default:
			m.crash(time.Second)
			m.forget()
			up = append(up, m.name)
		}
	}
	w.run(time.Second + time.Millisecond)
	loss.wish.New, loss.wish.Lease = true, DefaultLease
	n1.arrangement = Arrange(n1.clock(), loss.wish, up, nil, w.r.Uint64())
	w.run(loss.after + w.upTo(loss.returns))
	for _, m := range []*machine{n3, n5} {
		isolate(m, false)
	}
	isolate(n4, true)
	w.run(lostLease + 15*time.Second)
	isolate(n4, false)
	w.run(30 * time.Second)

	if wrong := slices.Concat(w.twice, w.backward, w.broken); len(wrong) > 0 {
		return wrong[0]
	}
	if w.bootstrapped == old || len(w.holding(0)) == 0 {
		return "there is no leader after the bootstrap"
	}
	for _, m := range w.machines {
		if v := m.voters.Current; m.up && (v == nil || v.Group != w.bootstrapped) {
			return m.name + " does not follow the new voters"
		}
		if m.voter != nil && m.voter.group == old {
			return m.name + " is still a voter of the old group"
		}
	}
	return ""
}

func wrongAfterATotalLoss(*testing.T) string {
	for _, loss := range totalLosses {
		for seed := range uint64(5 + *worldHours/10) {
			if wrong := loss.run(seed); wrong != "" {
				return fmt.Sprintf("%s, seed %d: %s", loss.name, seed, wrong)
			}
		}
	}
	return ""
}

func TestBootstrapAfterATotalLoss(t *testing.T) {
	testtier.System(t)
	if wrong := wrongAfterATotalLoss(t); wrong != "" {
		t.Error(wrong)
	}
}
