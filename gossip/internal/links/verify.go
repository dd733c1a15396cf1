package links

import (
	"context"
	"hash/crc32"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/incident"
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

// wireResult is the result of an inquiry. Groups are bitmaps over the live members.
type wireResult struct {
	Live     uint32       `codec:"m"` // their checksum
	Unplaced []byte       `codec:"u,omitempty"`
	Found    []wireGroups `codec:"f"`
}

type wireGroups struct {
	State    uint8  `codec:"s"`
	Directed bool   `codec:"d,omitempty"`
	Measured int    `codec:"n"`
	From     []byte `codec:"f"`
	To       []byte `codec:"t"`
	Relays   []byte `codec:"r,omitempty"`
}

// roster lists members in the order of words.Compare, as groups do.
type roster []string

func (r roster) checksum() uint32 { return crc32.ChecksumIEEE([]byte(strings.Join(r, "\x00"))) }

func (r roster) encode(group []string) []byte {
	var bitmap big.Int
	for k, name := range r {
		if len(group) > 0 && group[0] == name {
			bitmap.SetBit(&bitmap, k, 1)
			group = group[1:]
		}
	}
	return bitmap.Bytes()
}

func (r roster) decode(encoded []byte) (group []string) {
	bitmap := new(big.Int).SetBytes(encoded)
	for k, name := range r {
		if bitmap.Bit(k) == 1 {
			group = append(group, name)
		}
	}
	return group
}

// share offers a result to later inquiries, if it is worth trying.
func (s *inquirer) share(q inquiry, at time.Time) {
	if len(q.Found) == 0 || len(q.Unexplained) > 0 {
		return
	}
	w := &wireResult{Live: q.live.checksum(), Unplaced: q.live.encode(q.Unplaced)}
	for _, i := range q.Found {
		w.Found = append(w.Found, wireGroups{
			State: uint8(link.StateOf(i.Kind)), Directed: i.Directed, Measured: i.Measured,
			From: q.live.encode(i.From), To: q.live.encode(i.To), Relays: q.live.encode(i.Relays),
		})
	}
	s.offered.Store(&offered{w, at})
}

func (w *wireResult) decode(live roster) (c incident.Conclusion) {
	if w.Live != live.checksum() || len(w.Found) > maxNoticed {
		return c
	}
	c.Unplaced = live.decode(w.Unplaced)
	for _, one := range w.Found {
		state := link.State(one.State)
		if !state.Problem() {
			return incident.Conclusion{}
		}
		c.Found = append(c.Found, incident.Incident{
			Kind: state.String(), Fault: state.Fault(), Directed: one.Directed, Measured: one.Measured,
			From: live.decode(one.From), To: live.decode(one.To), Relays: live.decode(one.Relays),
		})
	}
	return c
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

// knownIncidents returns the latest result of an inquiry among the same members, if any. It waits for a member that is
// still searching, because two searches would halve each other's budget.
func (m *Monitor) knownIncidents(ctx context.Context, live roster, responses map[string]response) (latest incident.Conclusion) {
	age := int64(math.MaxInt64)
	for _, member := range live {
		r := responses[member]
		for r.Searching && hasTime(ctx) {
			wait.For(ctx, grace)
			_, again := m.collect(ctx, poll{kind: typeCheck, requests: map[string]message{member: {}}})
			r = again[member]
		}
		if r.Result == nil || r.Age >= age {
			continue
		}
		c := r.Result.decode(live)
		improvable := slices.ContainsFunc(c.Unplaced, func(name string) bool { return responses[name].Response })
		if len(c.Found) > 0 && !improvable {
			latest, age = c, r.Age
		}
	}
	return latest
}

// verdict is what some tests have shown about an incident.
type verdict struct {
	tests, refuting int
	faulty          []incident.Result
	expected        int // refuting tests that the groups of a delay allow for
}

// ended also holds if one of the groups has no running member left.
func (v verdict) ended() bool {
	repaired := v.refuting > 0 && len(v.faulty) == 0
	return repaired || v.tests == 0
}

// changed reports whether the groups of an incident that has not ended may be different now.
func (v verdict) changed() bool { return v.refuting > v.expected }

// verification is the outcome of verify.
type verification struct {
	verdicts  []verdict // by incident
	exceeded  bool      // a test has found a fault that is in none of them
	results   []incident.Result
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
	v.results, v.responses = m.runTests(ctx, tests)
	for _, r := range v.results {
		v.exceeded = v.exceeded || incident.Exceeds(r, incidents)
		for k, i := range incidents {
			switch one := &v.verdicts[k]; {
			case !i.Between(r.From, r.To):
			case i.RefutedBy(r):
				one.refuting++
				if m.isExpectedException(i, r) {
					one.expected++
				}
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
// the incidents with the new measurements, or nil if the tests do not show that they still hold.
func (m *Monitor) confirm(ctx context.Context, known []incident.Incident, hints map[string]response) ([]incident.Incident, verification) {
	var tests []incident.Test
	for member, r := range hints {
		unexplained := func(peer string) bool {
			return !explains(known, member, peer, slices.Contains(r.silentPeers(), peer))
		}
		if k := slices.IndexFunc(r.Peers, unexplained); k >= 0 {
			tests = append(tests, incident.Test{From: member, To: r.Peers[k], For: incident.AnyFault})
		}
	}
	v := m.verify(ctx, known, math.MaxInt, random.Some(tests, maxFanOut)...)
	for k, one := range v.verdicts {
		holds := one.refuting == 0 && known[k].ConfirmedBy(one.faulty)
		if !holds || v.exceeded {
			return nil, v
		}
		known[k] = known[k].MeasuredBy(one.faulty)
	}
	return known, v
}

func explains(incidents []incident.Incident, a, b string, silent bool) bool {
	return slices.ContainsFunc(incidents, func(i incident.Incident) bool { return i.Explains(a, b, silent) })
}
