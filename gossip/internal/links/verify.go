package links

import (
	"context"
	"hash/crc32"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/incident"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// Finding groups takes several rounds of tests, but checking them takes one. So an inquiry first tries the incidents
// that some member has found before.

const (
	// sampledLinks of an incident show whether it is still present.
	sampledLinks = 4
	offerFor     = time.Minute
)

// wireResult is the complete result of an inquiry. Groups are bitmaps over the members that took part.
type wireResult struct {
	Members uint32       `codec:"m"` // their checksum
	Found   []wireGroups `codec:"f"`
}

type wireGroups struct {
	State    uint8    `codec:"s"`
	Directed bool     `codec:"d,omitempty"`
	Groups   [][]byte `codec:"g"` // From, To and Relays
}

func checksum(members []string) uint32 {
	return crc32.ChecksumIEEE([]byte(strings.Join(members, "\x00")))
}

// encode returns nil unless the result is worth trying again.
func (q inquiry) encode() *wireResult {
	if len(q.Found) == 0 || len(q.Unexplained) > 0 {
		return nil
	}
	if slices.ContainsFunc(q.Unplaced, func(name string) bool { return slices.Contains(q.members, name) }) {
		return nil
	}
	w := &wireResult{Members: checksum(q.members)}
	for _, i := range q.Found {
		one := wireGroups{State: uint8(link.StateOf(i.Kind)), Directed: i.Directed}
		for _, group := range [][]string{i.From, i.To, i.Relays} {
			var bitmap big.Int
			for k, name := range q.members { // both are sorted
				if len(group) > 0 && group[0] == name {
					bitmap.SetBit(&bitmap, k, 1)
					group = group[1:]
				}
			}
			one.Groups = append(one.Groups, bitmap.Bytes())
		}
		w.Found = append(w.Found, one)
	}
	return w
}

func (w *wireResult) decode(members []string) (found []incident.Incident) {
	if len(w.Found) > maxNoticed {
		return nil
	}
	for _, one := range w.Found {
		var groups [3][]string
		state := link.State(one.State)
		if !state.Problem() || len(one.Groups) < len(groups) {
			return nil
		}
		for g := range groups {
			bitmap := new(big.Int).SetBytes(one.Groups[g])
			for k, name := range members {
				if bitmap.Bit(k) == 1 {
					groups[g] = append(groups[g], name)
				}
			}
		}
		found = append(found, incident.Incident{
			Kind: state.String(), Fault: state.Fault(), Directed: one.Directed, From: groups[0], To: groups[1], Relays: groups[2],
		})
	}
	return found
}

// offered is a result for other inquiries to try.
type offered struct {
	result *wireResult
	at     time.Time // when it was last known to hold
}

func (m *Monitor) offer() message {
	msg := message{Searching: m.inquirer.searching.Load()}
	if o := m.inquirer.offered.Load(); o != nil && time.Since(o.at) < offerFor {
		msg.Result, msg.Age = o.result, time.Since(o.at).Milliseconds()
	}
	return msg
}

// knownIncidents returns the latest result of an inquiry among the same members, or nil. It waits for a member that is
// still searching, because two searches would halve each other's budget.
func (m *Monitor) knownIncidents(ctx context.Context, members []string, responses map[string]response) []incident.Incident {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	var latest response
	for _, member := range members {
		r := responses[member]
		for r.Searching && wait.For(ctx, grace) {
			_, again := m.collect(ctx, poll{kind: typeCheck, requests: map[string]message{member: {}}})
			r = again[member]
		}
		usable := r.Result != nil && r.Result.Members == checksum(members)
		newer := latest.Result == nil || r.Age < latest.Age
		if usable && newer {
			latest = r
		}
	}
	if latest.Result == nil {
		return nil
	}
	return latest.Result.decode(members)
}

// verdict is what some tests have shown about an incident.
type verdict struct {
	tests, refuting int
	faulty          []incident.Result
}

// ended also holds if one of the groups has no running member left.
func (v verdict) ended() bool {
	repaired := v.refuting > 0 && len(v.faulty) == 0
	return repaired || v.tests == 0
}

// verification is the outcome of verify.
type verification struct {
	verdicts  []verdict // by incident
	exceeded  bool      // a test has found a fault that is in none of them
	responses map[string]response
}

// verify tests at most that many random links of each incident, and runs the other tests in the same round.
func (m *Monitor) verify(ctx context.Context, incidents []incident.Incident, most int, tests ...incident.Test) verification {
	view := m.host.View()
	running := func(names []string) []string {
		return slices.DeleteFunc(random.Shuffled(names), func(name string) bool {
			member, known := view.Member(name)
			gone := !known || member.State == membership.Left
			return gone || isLost(member)
		})
	}
	v := verification{verdicts: make([]verdict, len(incidents))}
	for k, i := range incidents {
		pairing := i.Pairing(running(i.From), running(i.To), most)
		tests, v.verdicts[k].tests = append(tests, pairing...), len(pairing)
	}
	var results []incident.Result
	results, v.responses = m.runTests(ctx, tests)
	for _, r := range results {
		v.exceeded = v.exceeded || incident.Exceeds(r, incidents)
		for k, i := range incidents {
			switch one := &v.verdicts[k]; {
			case !i.Between(r.From, r.To):
			case i.RefutedBy(r):
				one.refuting++
			case r.Found == i.Fault:
				one.faulty = append(one.faulty, r)
			}
		}
	}
	return v
}

func (m *Monitor) anyEnded(ctx context.Context, incidents []incident.Incident) bool {
	return slices.ContainsFunc(m.verify(ctx, incidents, sampledLinks).verdicts, verdict.ended)
}

// confirm has every member of the groups test a link, and tests the hints that the incidents do not explain. It returns
// the incidents with the new measurements, or nil if they no longer hold.
func (m *Monitor) confirm(ctx context.Context, known []incident.Incident, hints map[string]response) ([]incident.Incident, map[string]response) {
	var tests []incident.Test
	for member, r := range hints {
		if k := slices.IndexFunc(r.Peers, func(peer string) bool { return !explains(known, member, peer) }); k >= 0 {
			tests = append(tests, incident.Test{From: member, To: r.Peers[k], For: incident.AnyFault})
		}
	}
	v := m.verify(ctx, known, math.MaxInt, random.Some(tests, maxFanOut)...)
	for k, one := range v.verdicts {
		holds := one.refuting == 0 && 2*len(one.faulty) > one.tests
		if !holds || v.exceeded {
			return nil, nil
		}
		known[k] = known[k].MeasuredBy(one.faulty)
	}
	return known, v.responses
}

func explains(incidents []incident.Incident, a, b string) bool {
	return slices.ContainsFunc(incidents, func(i incident.Incident) bool { return i.Between(a, b) })
}
