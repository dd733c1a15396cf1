package links

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

const (
	retryAfter    = 300 * time.Millisecond
	reportTimeout = 3 * time.Second // for a member's first response
	probeTimeout  = 9500 * time.Millisecond
	// Requests are sent in bursts, so that the reports do not overflow the socket's buffer.
	burst      = 32
	perRequest = 500 * time.Microsecond
	// maxRelayed bounds the requests that one round sends through relays.
	maxRelayed = 512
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
		members, reports := m.collect(ctx, kind)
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

// collect sends a request to every member that has not left. Failed members are asked too, because they may be running
// behind a broken link.
func (m *Monitor) collect(ctx context.Context, kind uint8) ([]membership.Member, map[string]response) {
	var members []membership.Member
	received := make(map[string]response) // guarded by m.mu; has a key for each member that is asked
	for member := range m.host.View().All() {
		if member.State != membership.Left || member.Local {
			members, received[member.Name] = append(members, member), response{}
		}
	}
	arrived := make(chan struct{}, 1)
	id, done := m.await(func(from string, msg message) {
		before, asked := received[from]
		if asked && (!before.Response || before.Busy || before.Short && !msg.Short && !msg.Busy) {
			received[from] = response{msg, time.Now()}
			select {
			case arrived <- struct{}{}:
			default:
			}
		}
	})
	defer done()
	started, next := time.Now(), time.Now()
	timeout := reportTimeout + time.Duration(len(members))*perRequest
	for round := 0; ; {
		request := message{Type: kind, ID: id, Age: time.Since(started).Milliseconds(), Short: round >= 2}
		own := m.responses(m.host.Name(), request)[0]
		m.mu.Lock()
		responses := maps.Clone(received)
		m.mu.Unlock()
		own.Response = true
		responses[m.host.Name()] = response{own, time.Now()}
		var pending, reached []membership.Member
		for _, member := range members {
			r := responses[member.Name]
			if r.Busy && time.Since(started) < probeTimeout || !r.Response && time.Since(started) < timeout {
				pending = append(pending, member)
			}
			if r.Response && r.Origin == "" && !r.TCP && !member.Local {
				reached = append(reached, member)
			}
		}
		if len(pending) == 0 || ctx.Err() != nil {
			maps.DeleteFunc(responses, func(_ string, r response) bool { return !r.Response || r.Busy })
			return members, responses
		}
		if !time.Now().Before(next) {
			m.request(ctx, request, round, pending, reached, responses)
			round, next = round+1, time.Now().Add(retryAfter)
		}
		if !wait.Unless(ctx, arrived, min(time.Until(next), max(time.Until(started.Add(probeTimeout)), echoSpacing))) {
			wait.For(ctx, 2*time.Millisecond+time.Duration(len(members))*50*time.Microsecond) // more will follow
		}
	}
}

// request sends one round. It repeats the path that has worked for a member, and tries all paths to the others.
func (m *Monitor) request(
	ctx context.Context, request message, round int, pending, reached []membership.Member, responses map[string]response,
) {
	relayed := 0
	for i, member := range pending {
		if i%burst == burst-1 && !wait.For(ctx, burst*perRequest) {
			return
		}
		switch r := responses[member.Name]; {
		case member.Local:
		case r.Origin != "":
			m.relay(r.Origin, member.Name, request)
			m.send(member.Name, request)
		case r.TCP:
			m.sendTCP(member.Name, request)
		default:
			m.send(member.Name, request)
			if r.Response || round == 0 {
				continue
			}
			if round%4 == 1 {
				m.sendTCP(member.Name, request)
			}
			if relayed < maxRelayed {
				for _, relay := range m.chooseRelays(reached, min(maxFanOut, 1+maxRelayed/len(pending))) {
					m.relay(relay, member.Name, request)
					relayed++
				}
			}
		}
	}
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
	for i, member := range asked {
		r, reported := responses[member.Name]
		reports[i] = link.Member{
			Name: member.Name, Tags: member.Tags, Failed: member.State == membership.Failed, Reported: reported,
		}
		for _, w := range r.Links {
			reports[i].Links = append(reports[i].Links, w.decode(r.at))
		}
		members = append(members, member.Name)
	}
	return members, link.Conclude(reports, probe), nil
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
