package links

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/query"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

const (
	reportTimeout   = 3 * time.Second         // for a member's first response
	probeTimeout    = 40 * time.Second        // the budget allows about two tests per second
	stragglersAfter = 2300 * time.Millisecond // longer than a check that does not wait for the budget
	// busyRounds is how seldom a member that is running tests is asked again. It sends their outcome unasked.
	busyRounds = 4
)

// response is a member's latest response in a survey.
type response struct {
	message
	at time.Time
}

// surveyor runs the surveys of one type, one at a time.
type surveyor struct {
	callers atomic.Int32
	turn    chan struct{} // held during a survey; guards the fields below

	began   time.Time
	members []membership.Member
	reports map[string]response
}

// survey returns the members and their reports, which must not be changed. Callers that wait at the same time share the
// next survey.
func (m *Monitor) survey(ctx context.Context, kind uint8) ([]membership.Member, map[string]response, error) {
	called, s := time.Now(), m.surveyors[kind]
	s.callers.Add(1)
	defer s.callers.Add(-1)
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	if !s.began.After(called) {
		began := time.Now()
		members, reports := m.collect(ctx, poll{kind: kind})
		if ctx.Err() != nil {
			return nil, nil, ctx.Err()
		}
		s.began, s.members, s.reports = began, members, reports
	}
	members, reports := s.members, s.reports
	if s.callers.Load() == 1 { // the reports of a large cluster take megabytes
		s.began, s.members, s.reports = time.Time{}, nil, nil
	}
	return members, reports, nil
}

// poll is one request to many members.
type poll struct {
	kind     uint8
	requests map[string]message // by member; nil asks all members for the same
	lenient  bool               // it need not wait for the last members
}

// collect sends a request to every member that has not left. Failed members are asked too, because they may be running
// behind a broken link, but they get time for only two requests unless they have shown a sign of life.
func (m *Monitor) collect(ctx context.Context, p poll) ([]membership.Member, map[string]response) {
	var members []membership.Member
	for member := range m.host.View().All() {
		if _, asked := p.requests[member.Name]; p.requests != nil && !asked {
			continue
		}
		if member.State != membership.Left || member.Local {
			members = append(members, member)
		}
	}
	var responses map[string]response
	started, timeout := time.Now(), reportTimeout+time.Duration(len(members))*500*time.Microsecond
	busyTimeout, ownID := probeTimeout, rand.Uint64()
	if p.kind == typeCheck {
		busyTimeout = checkTimeout + time.Second
	}
	request := func(round query.Round, member string) message {
		r := p.requests[member]
		r.Type, r.ID, r.Age = p.kind, round.ID, r.Age+time.Since(started).Milliseconds()
		r.Short, r.Overdue = round.Number >= 2, round.Overdue || responses[member].Overdue
		return r
	}
	asksItself := slices.ContainsFunc(members, func(member membership.Member) bool { return member.Local })
	m.queries.Run(ctx, query.Query[response]{
		Timeout: max(busyTimeout, timeout),
		Replaces: func(earlier, later response) bool {
			return earlier.Busy || earlier.Short && !later.Short && !later.Busy
		},
		Pending: func(received map[string]response) ([]string, bool) {
			var pending []string
			responses = received
			if asksItself {
				own := m.responses(m.host.Name(), request(query.Round{ID: ownID}, m.host.Name()))[0]
				own.Response = true
				responses[m.host.Name()] = response{own, time.Now()}
			}
			for _, member := range members {
				r := responses[member.Name]
				limit := timeout
				if r.Busy {
					limit = busyTimeout
				} else if m.seemsGone(member) {
					limit = min(timeout, m.cfg.ProbeTimeout*3/2)
				}
				if (r.Busy || !r.Response) && time.Since(started) < limit {
					pending = append(pending, member.Name)
				}
			}
			// The next round of an inquiry makes up for a few members that are short of budget.
			enough := p.lenient && time.Since(started) > stragglersAfter
			enough = enough && len(pending) <= len(members)/4
			return pending, len(pending) == 0 || enough
		},
		Send: func(round query.Round, member string) {
			awaited := p.kind == typeProbe && len(members) <= maxFanOut // a reader waits, and the requests are few
			rests := responses[member].Busy && round.Number%busyRounds != 0 && !awaited
			switch local := member == m.host.Name(); {
			case local && p.kind == typeProbe:
				m.respondAfterProbe(member, request(round, member))
			case !local && !rests:
				m.requests.Add(1)
				m.send(member, request(round, member))
			}
		},
	})
	maps.DeleteFunc(responses, func(_ string, r response) bool { return !r.Response || r.Busy })
	return members, responses
}

// Diagnose collects the state of all links. With probe, every member tests its links first.
func (m *Monitor) Diagnose(ctx context.Context, probe bool) (members []string, d link.Diagnosis, err error) {
	kind := uint8(typeLinks)
	if probe {
		kind = typeProbe
	}
	asked, responses, err := m.survey(ctx, kind)
	if err != nil {
		return nil, d, err
	}
	reports := make([]link.Member, len(asked))
	var silent []string
	hinted := false
	for _, member := range asked {
		r, reported := responses[member.Name]
		hinted = hinted || r.HasHints
		if !reported && m.host.Understands(member.Addr) {
			silent = append(silent, member.Name)
		}
	}
	incidents, inquiry := m.incidents(ctx, hinted, silent)
	for i, member := range asked {
		r, reported := responses[member.Name]
		reports[i] = link.Member{
			Name: member.Name, Failed: member.State == membership.Failed, Reported: reported,
			Unfinished: r.Unfinished, Checks: inquiry.tested[member.Name],
		}
		for _, w := range r.Links {
			reports[i].Links = append(reports[i].Links, w.decode(r.at))
		}
		members = append(members, member.Name)
	}
	return members, link.Conclude(reports, probe, incidents...), nil
}

// Measurements collects what all members have measured, and the names of those that did not report.
func (m *Monitor) Measurements(ctx context.Context) (all []Measurements, unknown []string, err error) {
	members, responses, err := m.survey(ctx, typeMeasurements)
	for _, member := range members {
		if r := responses[member.Name]; r.Measured != nil {
			all = append(all, r.Measured.decode(member.Name, r.at))
		} else {
			unknown = append(unknown, member.Name)
		}
	}
	return all, unknown, err
}
