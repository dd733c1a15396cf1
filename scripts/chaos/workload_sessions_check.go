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
	// notYetDurable is the second that docs/features/sessions.md exempts, and a margin. Waiting for a CPU extends it.
	notYetDurable = 1500 * time.Millisecond
	// restartTime is how long the sessions of a stopped agent are kept while its host responds.
	restartTime = 30 * time.Second
	// clockSlack covers the conversion of a release's time, which has milliseconds, to the run's clock.
	clockSlack = 100 * time.Millisecond
	// mostShown bounds the violations of one kind that are spelled out.
	mostShown = 10
)

// exchange is a request that succeeded.
type exchange struct{ sent, answered time.Duration }

// sessionRecord is what the history says of one epoch of one session.
type sessionRecord struct {
	id, host string
	epoch    uint64
	opens    []exchange
	renewals []exchange // opens too
	closed   bool
	released int
}

// precedes reports whether another session of the client replaces this one. A wrong clock can give it a lower epoch.
func (r *sessionRecord) precedes(other *sessionRecord) bool {
	return other.epoch > r.epoch || len(other.opens) > 0 && other.opens[0].sent > r.opens[0].sent
}

type sessionHistory struct {
	byName   map[string]*sessionRecord
	byID     map[string][]*sessionRecord
	inOrder  []*sessionRecord
	alive    map[string][]exchange // by host: the polls in which everybody saw it alive
	exempt   map[string][]exchange // by host: times in which a new session may be lost
	restarts []exchange            // times in which no host may be considered lost, because only an agent is down
	skews    []skew
}

func sessionName(id string, epoch uint64) string { return fmt.Sprintf("%s@%d", id, epoch) }

// timed splits the Text of a session event.
func timed(e event) (time.Duration, []string) {
	words := strings.Fields(e.Text)
	at, _ := strconv.ParseInt(words[0], 10, 64)
	return time.Duration(at), words[1:]
}

func readSessions(h history) *sessionHistory {
	s := &sessionHistory{byName: map[string]*sessionRecord{}, byID: map[string][]*sessionRecord{}, alive: map[string][]exchange{},
		exempt: map[string][]exchange{}, skews: h.skews()}
	of := func(e event) *sessionRecord {
		name := sessionName(e.Key, e.Value)
		if s.byName[name] == nil {
			r := &sessionRecord{id: e.Key, epoch: e.Value}
			s.byName[name], s.byID[e.Key], s.inOrder = r, append(s.byID[e.Key], r), append(s.inOrder, r)
		}
		return s.byName[name]
	}
	var round history // its faults
	for i, e := range h {
		switch e.Kind {
		case kindHealed:
			if len(round) == 1 && slices.Contains([]string{"kill-agent", "restart-agent", "pause-agent"}, round[0].Key) {
				s.restarts = append(s.restarts, exchange{round[0].At, min(e.At, round[0].At+restartTime-time.Second)})
			}
			round = nil
		case kindFault:
			round = append(round, e)
		case kindKilled:
			since := e.At
			if slices.ContainsFunc(round, func(e event) bool { return e.Key == "wipe-disk" || e.Key == "restore-disk" }) {
				since = round[0].At // the round's other fault may have kept the host from replicating
			}
			since -= notYetDurable + h[:i+1].starvedBefore(2*notYetDurable)
			s.exempt[e.Host] = append(s.exempt[e.Host], exchange{since, e.At})
		case kindOpened:
			sent, _ := timed(e)
			r := of(e)
			r.host = e.Host
			r.opens, r.renewals = append(r.opens, exchange{sent, e.At}), append(r.renewals, exchange{sent, e.At})
		case kindKeptAlive:
			sent, names := timed(e)
			for _, name := range names {
				if r := s.byName[name]; r != nil { // else it was opened before this part of the history
					r.renewals = append(r.renewals, exchange{sent, e.At})
				}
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
		if r.released > 0 || r.closed || slices.ContainsFunc(s.byID[r.id], r.precedes) {
			continue
		}
		open := r.opens[0]
		if slices.ContainsFunc(s.exempt[r.host], func(x exchange) bool { return x.sent <= open.answered && open.sent <= x.answered }) {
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

func isLost(release event) bool { return strings.Contains(release.Text, " lost ") }

// fault says what is wrong with a release, or returns "". Its time is from the clock of a node that it does not name,
// so it is right if it is right by any clock that a node had at that time.
func (s *sessionHistory) fault(release event) string {
	ended, _ := timed(release)
	for _, skew := range s.skews {
		if at := ended - skew.by; skew.from <= at && at <= skew.to && s.faultAt(release, at) == "" {
			return ""
		}
	}
	return s.faultAt(release, ended)
}

func (s *sessionHistory) faultAt(release event, ended time.Duration) string {
	_, words := timed(release)
	r, ttl := s.byName[sessionName(release.Key, release.Value)], clientTTL
	if strings.HasPrefix(r.id, probePrefix) {
		ttl = probeTTL
	}
	switch why, owner := words[0], words[1]; {
	case why == "expired" && within(r.renewals, ttl, ended):
		return "expired despite a keepalive within its TTL"
	case why == "expired":
	case within(s.alive[owner], *grace, ended):
		return "was released as lost although all saw " + owner + " alive within the grace"
	case slices.ContainsFunc(s.restarts, func(x exchange) bool { return x.sent < ended && ended < x.answered }):
		return fmt.Sprintf("was released as lost although only an agent was down, for less than %v", restartTime)
	}
	// Epochs are times, and nodes raise theirs above any that they know. They order connections only while clocks
	// agree.
	if slices.ContainsFunc(s.skews, func(k skew) bool { return k.from <= release.At && ended-max(k.by, 0)-time.Minute <= k.to }) {
		return ""
	}
	for _, other := range s.byID[r.id] {
		if other.epoch <= r.epoch && slices.ContainsFunc(other.opens, func(x exchange) bool { return x.sent > ended+clockSlack }) &&
			!skewedBetween(s.skews, other.opens[0].sent, other.opens[0].answered) {
			return fmt.Sprintf("removes a client that has reconnected since, with epoch %d", other.epoch)
		}
	}
	return ""
}

// deadHostsReleased requires the release of every durable session of the hosts without power. Any other host may have
// to release one, so all of those must be healthy.
func deadHostsReleased(o outage) (required bool, err error) {
	if len(o.down) == 0 {
		return true, nil
	}
	if !o.majority() || len(o.healthy)+len(o.down) < len(o.hosts) ||
		o.faults.last(kindFault, failReleases).Kind != "" {
		return false, nil
	}
	const oldest = time.Minute // longer than any client stays
	recent := o.before[len(o.before.until(func(e event) bool { return e.At > o.faults[0].At-oldest })):]
	missing, _ := readSessions(slices.Concat(recent, o.events)).unreleased()
	missing = slices.DeleteFunc(missing, func(r *sessionRecord) bool {
		return !slices.Contains(o.down, r.host) || r.opens[0].answered > aloneSince(o, r.host)
	})
	if len(missing) > 0 {
		err = fmt.Errorf("%d sessions of %v were not released, such as %s", len(missing), o.down, sessionName(missing[0].id, missing[0].epoch))
	}
	return true, err
}

// aloneSince returns from when the round's shutdowns left a host with no replica for its new sessions. Only its own
// disk has those, so they are released when it returns.
func aloneSince(o outage, host string) time.Duration {
	others := slices.DeleteFunc(o.before.of(kindStopping), func(e event) bool { return e.At < o.faults[0].At || e.Host == host })
	if len(others) < len(o.hosts)-1 {
		return forever
	}
	return others[len(others)-1].At - notYetDurable
}

func checkReleases(h history, f *findings) {
	s, wrong, lost := readSessions(h), 0, 0
	releases := h.of(kindReleased)
	for _, e := range releases {
		if isLost(e) {
			lost++
		}
		if fault := s.fault(e); fault != "" {
			if wrong++; wrong <= mostShown {
				f.violation("%s %s (released by %s at %.1fs)", sessionName(e.Key, e.Value), fault, e.Host, h.seconds(e))
			}
		}
	}
	f.note("%d releases, %d of them for a lost host, %d wrong", len(releases), lost, wrong)
}

// checkAllReleased runs when every session has ended.
func checkAllReleased(h history, f *findings) {
	s := readSessions(h)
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
	f.note("%d sessions, %d released, %d missing, %d lost before they were durable", len(s.inOrder), released, len(missing), exempt)
	duplicates := len(h.of(kindReleased)) - released
	f.note("%d duplicates (%.1f%% of released sessions); the program crashed %d times before acknowledging",
		duplicates, 100*float64(duplicates)/float64(released), len(h.of(kindCrashing)))
}
