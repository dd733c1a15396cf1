package capabilities

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

const (
	clients = 2000             // at each machine
	grace   = 10 * time.Second // the default
)

// lost counts how often each session was told to somebody who is to release it. It begins after the events that were told before.
func (m *machines) lost(after []uint64, at ...int) map[string]int {
	told := map[string]int{}
	for _, i := range at {
		k := m.nodes[i].Sessions()
		for id := after[i] + 1; id <= k.Newest(); id++ {
			if ev, err := k.Next(m.t.Context(), id); err == nil && ev.Kind == session.Lost && ev.Yours {
				told[ev.Session.ID]++
			}
		}
	}
	return told
}

func (m *machines) openSessions() (events []uint64) {
	for i, n := range m.nodes {
		for j := range clients {
			if _, err := n.Sessions().Open(session.Session{ID: fmt.Sprintf("%d-%d", i+1, j), TTL: time.Hour}); err != nil {
				m.t.Fatal(err)
			}
		}
	}
	time.Sleep(10 * time.Second)
	for _, n := range m.nodes {
		events = append(events, n.Sessions().Newest())
	}
	return events
}

// check says whether all sessions of n3 were told within a time, hardly any twice, and none of the others'.
func (m *machines) check(when string, events []uint64, within time.Duration) {
	m.t.Helper()
	var told map[string]int
	began := time.Now()
	for len(told) < clients && time.Since(began) < within {
		time.Sleep(100 * time.Millisecond)
		told = m.lost(events, 0, 1, 3, 4)
	}
	m.t.Logf("%s: %d sessions were told after %v", when, len(told), time.Since(began))
	time.Sleep(20 * time.Second)
	twice := 0
	for id, times := range m.lost(events, 0, 1, 3, 4) {
		if id[:2] != "3-" {
			m.t.Errorf("%s: session %s is told lost, though its node is up", when, id)
		}
		if times > 1 {
			twice++
		}
	}
	if len(told) < clients || twice > clients/100 {
		m.t.Errorf("%s: %d of %d sessions were told within %v, %d of them twice", when, len(told), clients, within, twice)
	}
}

// TestAMachineDiesWithItsClients has the others told of all sessions of the one that goes off.
func TestAMachineDiesWithItsClients(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		events := m.openSessions()
		m.isolate(2)
		for {
			if n3, _ := m.nodes[0].View().Member("n3"); n3.State == membership.Failed {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(grace - time.Second) // other nodes may have reached their verdict slightly earlier
		if told := m.lost(events, 0, 1, 3, 4); len(told) > 0 {
			t.Errorf("%d sessions were released within the grace", len(told))
		}
		m.check("after the grace", events, 3*time.Second)
	})
}

// TestAMachineDiesWhileOneIsCutOff has those that are together tell what they know at once, and the one that comes back tell none of it again.
func TestAMachineDiesWhileOneIsCutOff(t *testing.T) {
	testtier.System(t)
	for _, within := range []time.Duration{time.Minute, 15 * time.Minute} {
		t.Run(fmt.Sprint("for ", within), func(t *testing.T) {
			onMachines(t, func(t *testing.T, m *machines) {
				events := m.openSessions()
				m.split(1)
				time.Sleep(30 * time.Second)
				m.isolate(2)
				time.Sleep(within)
				if told := m.lost(events, 0); len(told) > 0 {
					t.Errorf("%d sessions were told lost by the node that is cut off", len(told))
				}
				before := m.lost(events, 1, 3, 4)
				maps.DeleteFunc(before, func(id string, _ int) bool { return id[:2] != "3-" })
				m.split(0)
				time.Sleep(20 * time.Second)
				after, twice := m.lost(events, 0, 1, 3, 4), 0
				for id := range before {
					if after[id] > before[id] {
						twice++
					}
				}
				t.Logf("%d of %d sessions were told again", twice, len(before))
				if len(before) < clients || twice > clients/100 {
					t.Errorf("%d of %d sessions were told in the partition, %d of them again after it", len(before), clients, twice)
				}
			})
		})
	}
}

// TestAMachineDiesInAPartition has them told once the others are together again: a node that is cut off tells nothing.
func TestAMachineDiesInAPartition(t *testing.T) {
	testtier.System(t)
	onMachines(t, func(t *testing.T, m *machines) {
		events := m.openSessions()
		m.isolate(2)
		m.split(2)
		time.Sleep(time.Minute)
		if told := m.lost(events, 0, 1, 3, 4); len(told) > 0 {
			t.Errorf("%d sessions were told lost by nodes that are cut off", len(told))
		}
		m.split(0)
		m.check("after the partition", events, grace+5*time.Second)
	})
}
