package links

import (
	"context"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/incident"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// The node that is asked for the cuts has the members test the links that package incident selects. Records of earlier
// tests are only hints, because most are minutes old in a large cluster.

const (
	// inquiryTimeout is the time after which no further round of tests begins.
	inquiryTimeout = 15 * time.Second
	// A result with cuts is reused for a time that grows with its cost, because dashboards ask again and again.
	reusePerMember = 100 * time.Millisecond
	longestReuse   = 10 * time.Second
)

// inquiry is the result of one search for cuts. It is never changed.
type inquiry struct {
	cuts    incident.Cuts
	tested  map[string][]link.Observation // by member
	expires time.Time
}

// inquirer runs one inquiry at a time.
type inquirer struct {
	turn chan struct{} // held during an inquiry; guards last
	last inquiry
}

// Incidents explains the failed members and, if some member has reported a cut link, the cuts. silent are the members
// that have just failed to respond to the caller.
func (m *Monitor) Incidents(ctx context.Context, anyCut bool, silent []string) []incident.Incident {
	incidents, _ := m.incidents(ctx, anyCut, silent)
	return incidents
}

func (m *Monitor) incidents(ctx context.Context, anyCut bool, silent []string) ([]incident.Incident, inquiry) {
	var result inquiry
	if anyCut {
		result = m.sharedInquiry(ctx, silent)
	}
	var members []incident.Member
	for member := range m.host.View().All() {
		failed := member.State == membership.Failed
		if member.State == membership.Left || failed && member.Ephemeral() {
			continue
		}
		members = append(members, incident.Member{
			Name: member.Name, Addr: member.Addr.Addr(), Tags: member.Tags, Since: member.Since,
			Lost: failed || member.Unreachable, Doubted: slices.Contains(silent, member.Name),
		})
	}
	return incident.Explain(members, result.cuts), result
}

func (m *Monitor) sharedInquiry(ctx context.Context, silent []string) inquiry {
	called, s := time.Now(), &m.inquirer
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return inquiry{}
	}
	if called.Before(s.last.expires) {
		return s.last
	}
	result := m.inquire(ctx, silent)
	if ctx.Err() == nil {
		s.last = result
	}
	return result
}

func (m *Monitor) inquire(ctx context.Context, silent []string) inquiry {
	began, live := time.Now(), []string{m.host.Name()}
	tests := map[string][]string{m.host.Name(): nil}
	for _, member := range m.others("") {
		live = append(live, member.Name)
		if m.host.Understands(member.Addr) && !slices.Contains(silent, member.Name) {
			tests[member.Name] = nil
		}
	}
	_, first := m.collect(ctx, poll{kind: typeCheck, tests: tests})
	q := incident.NewInquiry(slices.Collect(maps.Keys(first)))
	result := inquiry{tested: make(map[string][]link.Observation)}
	for responses := first; ctx.Err() == nil; {
		for member, r := range responses {
			q.Hint(member, r.Peers)
			for _, w := range r.Links[:min(len(r.Links), incident.MaxTests)] {
				o := w.decode(r.at)
				q.Record(member, o.Peer, o.Reach())
				result.tested[member] = append(result.tested[member], o)
			}
		}
		if time.Since(began) > inquiryTimeout {
			break
		}
		tests = q.Next()
		if len(tests) == 0 {
			break
		}
		_, responses = m.collect(ctx, poll{kind: typeCheck, tests: tests})
	}
	result.cuts, result.expires = q.Conclude(live), time.Now()
	if len(result.cuts.Found) > 0 {
		result.expires = result.expires.Add(min(time.Duration(len(live))*reusePerMember, longestReuse))
	}
	return result
}
