package services

import (
	"time"

	"heartbeat/gossip/internal/services/service"
	"heartbeat/membership"
)

// shortageLasts is how long a service must lack instances before that is a problem.
const shortageLasts = time.Minute

// overlap is how long two instances must both have been healthy to count as serving together. A new primary passes its
// check shortly before the old one fails.
const overlap = 10 * time.Second

// shortage tracks whether a service has fewer healthy instances than it needs.
//
// Unless an instance states the number, the service needs half of the most instances that were healthy at one time.
// Replicas that fail a check for the primary by design are therefore not missed. Drained and removed instances, and
// those of members that have left, are not missed either.
type shortage struct {
	peak                   int
	healthy, total, needed int
	since                  time.Time // zero: it has enough
}

func (s shortage) update(instances []service.Instance, now time.Time) shortage {
	var draining, stated int
	var oldest time.Time // since when the longest-serving instance is healthy
	s.healthy, s.total = 0, 0
	for _, i := range instances {
		stated = max(stated, int(i.MinHealthy))
		switch {
		case i.Serving && !i.FailOpen:
			if s.healthy++; oldest.IsZero() || i.Body.Since.Before(oldest) {
				oldest = i.Body.Since
			}
		case i.Member.State == membership.Left || i.Member.ForcedOut || i.ZeroWeight:
			continue
		case i.Body.State == service.Draining:
			draining++
		}
		s.total++
	}
	together := s.healthy // a node that has just started learns this from the instances' own times
	for _, i := range instances {
		lost := i.State == service.Lost && i.Wanted() && i.Member.State == membership.Failed
		if s.healthy > 0 && (lost || i.State == service.Failing && i.Served) && i.Since().Sub(oldest) > overlap {
			together++
		}
	}
	s.peak = min(max(s.peak, together), s.total)
	s.needed = (min(s.peak, s.total-draining) + 1) / 2
	short := s.healthy < s.needed
	if stated > 0 {
		s.needed, short = stated, s.healthy+draining < stated
	}
	if !short {
		s.since = time.Time{}
	} else if s.since.IsZero() {
		s.since = now
	}
	return s
}

func (s shortage) lasting(now time.Time) bool {
	return !s.since.IsZero() && now.Sub(s.since) >= shortageLasts
}

func updateShortages(before map[string]shortage, list *service.List, now time.Time) map[string]shortage {
	next := make(map[string]shortage, len(list.Names))
	for _, name := range list.Names {
		next[name] = before[name].update(list.Of(name), now)
	}
	return next
}
