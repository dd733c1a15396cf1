//go:build linux

package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// notYetDurable is the second that docs/sessions.md exempts, and half as much again for a busy machine.
	notYetDurable = 1500 * time.Millisecond
	// clockSlack covers the conversion of a release's time, which has milliseconds, to the run's clock.
	clockSlack = 100 * time.Millisecond
	// mostShown bounds the violations of one kind that are spelled out.
	mostShown = 10
)

// exchange is a request that succeeded.
type exchange struct{ sent, answered time.Duration }

// sessionRecord is what the history says of one epoch of one session.
type sessionRecord struct {
	id       string
	epoch    uint64
	opens    []exchange
	renewals []exchange // opens too
	closed   bool
	released int
}

type sessionHistory struct {
	byName  map[string]*sessionRecord
	byID    map[string][]*sessionRecord
	inOrder []*sessionRecord
	alive   map[string][]exchange // by host: the polls in which everybody saw it alive
	exempt  []exchange            // times in which a new session may be lost
}

func sessionName(id string, epoch uint64) string { return fmt.Sprintf("%s@%d", id, epoch) }

// timed splits the Text of a session event.
func timed(e event) (time.Duration, []string) {
	words := strings.Fields(e.Text)
	at, _ := strconv.ParseInt(words[0], 10, 64)
	return time.Duration(at), words[1:]
}

func readSessions(h history) *sessionHistory {
	s := &sessionHistory{byName: map[string]*sessionRecord{}, byID: map[string][]*sessionRecord{}, alive: map[string][]exchange{}}
	of := func(e event) *sessionRecord {
		name := sessionName(e.Key, e.Value)
		if s.byName[name] == nil {
			r := &sessionRecord{id: e.Key, epoch: e.Value}
			s.byName[name], s.byID[e.Key], s.inOrder = r, append(s.byID[e.Key], r), append(s.inOrder, r)
		}
		return s.byName[name]
	}
	var roundBegan time.Duration
	for _, e := range h {
		switch e.Kind {
		case kindHealed:
			roundBegan = 0
		case kindFault:
			if roundBegan == 0 {
				roundBegan = e.At
			}
			// The fault takes effect shortly after its record.
			switch e.Key {
			case "power-loss", "power-loss-all", "kill-all", "kill-agent":
				s.exempt = append(s.exempt, exchange{e.At - notYetDurable, e.At + time.Second})
			case "wipe-disk": // the round's other fault may have kept the host from replicating
				s.exempt = append(s.exempt, exchange{roundBegan - notYetDurable, e.At + time.Second})
			}
		case kindOpened:
			sent, _ := timed(e)
			r := of(e)
			r.opens, r.renewals = append(r.opens, exchange{sent, e.At}), append(r.renewals, exchange{sent, e.At})
		case kindKeptAlive:
			sent, names := timed(e)
			for _, name := range names {
				s.byName[name].renewals = append(s.byName[name].renewals, exchange{sent, e.At})
			}
		case kindSeenAlive:
			began, hosts := timed(e)
			for _, host := range hosts {
				s.alive[host] = append(s.alive[host], exchange{began, e.At})
			}
		case kindClosing:
			of(e).closed = true
		case kindReleased:
			of(e).released++
		}
	}
	return s
}

// unreleased returns the sessions that needed a release and got none, and counts those lost before they were durable.
// A client that has reconnected needs only the release of its last session.
func (s *sessionHistory) unreleased() (missing []*sessionRecord, exempt int) {
	for _, r := range s.inOrder {
		if r.released > 0 || r.closed || slices.ContainsFunc(s.byID[r.id], func(later *sessionRecord) bool { return later.epoch > r.epoch }) {
			continue
		}
		at := r.opens[0].sent
		if slices.ContainsFunc(s.exempt, func(x exchange) bool { return x.sent <= at && at <= x.answered }) {
			exempt++
		} else {
			missing = append(missing, r)
		}
	}
	return missing, exempt
}

// within reports whether an exchange lay wholly in the span before a moment.
func within(exchanges []exchange, span, before time.Duration) bool {
	return slices.ContainsFunc(exchanges, func(x exchange) bool {
		return x.sent > before-span+clockSlack && x.answered < before-clockSlack
	})
}

// fault says what is wrong with a release, or returns "".
func (s *sessionHistory) fault(release event) string {
	ended, words := timed(release)
	r, ttl := s.byName[sessionName(release.Key, release.Value)], clientTTL
	if strings.HasPrefix(r.id, probePrefix) {
		ttl = probeTTL
	}
	switch why, owner := words[0], words[1]; {
	case why == "expired" && within(r.renewals, ttl, ended):
		return "expired despite a keepalive within its TTL"
	case why != "expired" && within(s.alive[owner], *grace, ended):
		return "was released as lost although all saw " + owner + " alive within the grace"
	}
	for _, other := range s.byID[r.id] {
		if other.epoch <= r.epoch && slices.ContainsFunc(other.opens, func(x exchange) bool { return x.sent > ended+clockSlack }) {
			return fmt.Sprintf("removes a client that has reconnected since, with epoch %d", other.epoch)
		}
	}
	return ""
}

func checkSessions(h history, f *findings) {
	s, wrong, lost := readSessions(h), 0, 0
	releases := h.of(kindReleased)
	for _, e := range releases {
		if strings.Contains(e.Text, " lost ") {
			lost++
		}
		if fault := s.fault(e); fault != "" {
			if wrong++; wrong <= mostShown {
				f.violation("%s %s (released by %s at %.1fs)", sessionName(e.Key, e.Value), fault, e.Host, (e.At - h[0].At).Seconds())
			}
		}
	}
	missing, exempt := s.unreleased()
	for _, r := range missing[:min(len(missing), mostShown)] {
		f.violation("%s, opened at %.1fs, was never released", sessionName(r.id, r.epoch), (r.opens[0].sent - h[0].At).Seconds())
	}
	released := 0
	for _, r := range s.inOrder {
		released += min(r.released, 1)
	}
	if released == 0 {
		f.violation("no session was released")
		return
	}
	f.note("%d sessions, %d released, %d missing, %d lost before they were durable; %d releases, %d of them for a lost host, %d wrong",
		len(s.inOrder), released, len(missing), exempt, len(releases), lost, wrong)
	duplicates := len(releases) - released
	f.note("%d duplicates (%.1f%% of released sessions); the program crashed %d times before acknowledging",
		duplicates, 100*float64(duplicates)/float64(released), len(h.of(kindCrashing)))
}
