package links

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/links/link"
)

// series is a sequence of echo requests to one member.
type series struct {
	m        *Monitor
	member   string
	id       uint64
	arrived  chan struct{}   // holds a token after an answer
	answered context.Context // ends with the first answer

	sent []time.Time     // guarded by m.mu
	rtts []time.Duration // likewise
}

func (m *Monitor) newSeries(member string) (s *series, done func()) {
	answered, answer := context.WithCancel(context.Background())
	s = &series{m: m, member: member, arrived: make(chan struct{}, 1), answered: answered}
	s.id, done = m.await(func(from string, response message) {
		seq := response.Seq
		asked := from == member && uint(seq) < uint(len(s.sent))
		if asked && s.rtts[seq] == link.Lost {
			s.rtts[seq] = time.Since(s.sent[seq])
			answer()
			wait.Signal(s.arrived)
		}
	})
	return s, done
}

func (s *series) send(ctx context.Context, padding []byte) {
	s.m.mu.Lock()
	seq := len(s.sent)
	s.sent, s.rtts = append(s.sent, time.Now()), append(s.rtts, link.Lost)
	s.m.mu.Unlock()
	if ctx.Err() == nil {
		s.m.send(s.member, message{Type: typeEcho, ID: s.id, Seq: seq, Padding: padding})
	}
}

// paces waits for the scheduler, and returns false without a charge if ctx ends first.
func (m *Monitor) paces(ctx context.Context, packets int) bool {
	return ctx.Err() == nil && m.host.PaceRequested(ctx, packets)
}

func (s *series) sendPaced(ctx context.Context, padding []byte) bool {
	granted := s.m.paces(ctx, 1)
	if granted {
		s.send(ctx, padding)
	}
	return granted
}

// awaitNext reports whether an answer has arrived since the last call, or does by the deadline.
func (s *series) awaitNext(ctx context.Context, deadline time.Time) bool {
	return !wait.Unless(ctx, s.arrived, time.Until(deadline)) && ctx.Err() == nil
}

// trips returns the round-trip times so far, in the order of sending.
func (s *series) trips() []time.Duration {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	return slices.Clone(s.rtts)
}

// settled returns the trips whose outcome is certain. An echo is lost only if a later one was answered, which rules out
// a pause or a crash, and if it is too old to have been overtaken.
func (s *series) settled() []time.Duration {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	end, overdue := 0, 2*slices.Max(s.rtts)+5*echoSpacing
	for i, rtt := range s.rtts {
		if rtt != link.Lost {
			end = i + 1
		} else if time.Since(s.sent[i]) < overdue {
			break
		}
	}
	return slices.Clone(s.rtts[:end])
}

// measureLoss sends echoes until they show whether the link is lossy. It returns no state if ctx ends first.
func (m *Monitor) measureLoss(ctx context.Context, member string, expected bool) (o link.Observation) {
	s, done := m.newSeries(member)
	defer done()
	for o.State == 0 && s.sendPaced(ctx, nil) {
		wait.For(ctx, echoSpacing)
		o = link.JudgeSeries(s.settled(), expected)
	}
	return o
}

// quickestEcho sends a few echoes, and returns the round-trip time of the first answer, or link.Lost.
func (m *Monitor) quickestEcho(ctx context.Context, member string, timeout time.Duration) time.Duration {
	s, done := m.newSeries(member)
	defer done()
	for _, patience := range []time.Duration{pingSpacing, pingSpacing, timeout} {
		if s.sendPaced(ctx, nil) && s.awaitNext(ctx, time.Now().Add(patience)) {
			return slices.Min(link.Answered(s.trips()))
		}
	}
	return link.Lost
}

// losesLarge reports whether echo requests that fill a packet are lost, while small ones between them are answered.
func (m *Monitor) losesLarge(ctx context.Context, member string, rtt time.Duration) bool {
	const attempts = 6
	padding := m.fullPadding()
	large, done := m.newSeries(member)
	defer done()
	for range attempts {
		if !large.sendPaced(ctx, padding) || large.awaitNext(ctx, time.Now().Add(rtt+pingSpacing/2)) {
			return false
		}
		if m.quickestEcho(ctx, member, grace+rtt) == link.Lost {
			return false
		}
	}
	return large.answered.Err() == nil
}

// passesLarge reports whether one echo request that fills a packet is answered in that time.
func (m *Monitor) passesLarge(ctx context.Context, member string, timeout time.Duration) bool {
	large, done := m.newSeries(member)
	defer done()
	return large.sendPaced(ctx, m.fullPadding()) && large.awaitNext(ctx, time.Now().Add(timeout))
}

// fullPadding makes an echo request fill a packet.
func (m *Monitor) fullPadding() []byte {
	const overhead = 48
	padding := make([]byte, max(0, m.cfg.MaxMessage-overhead-len(m.host.Name())))
	_, _ = rand.NewChaCha8([32]byte{}).Read(padding) // zeros would be compressed
	return padding
}
