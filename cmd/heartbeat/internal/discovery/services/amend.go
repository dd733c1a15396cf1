package services

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip/httpapi"
)

// ErrNoInstance means that this node has no instance with the ID.
var ErrNoInstance = errors.New("no such instance")

// Amend changes a copy of a registered instance's definition, and applies it. change must not call s.
// A check that it adds keeps traffic away until it has passed, unless passing is set. A new TTL check then starts as
// passing.
func (s *Services) Amend(ctx context.Context, id string, passing bool, change func(*Definition) error) error {
	err := s.amend(id, passing, change)
	return cmp.Or(s.flush(ctx), err) // a client that retries a removal takes "not found" for success
}

func (s *Services) amend(id string, passing bool, change func(*Definition) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.own[id]
	if old == nil {
		return ErrNoInstance
	}
	d := old.Definition
	d.Checks, d.Tags = slices.Clone(d.Checks), map[string]string{}
	maps.Copy(d.Tags, old.Tags)
	if err := change(&d); err != nil {
		return err
	}
	if err := d.finish(); err != nil {
		return invalid(err)
	}
	next, now := s.prepare(d, true), time.Now()
	next.graceFrom = now
	if !passing && len(next.checks) > len(old.checks) {
		next.before = standing{}
	}
	if passing && next.beat.pending() && !old.beat.pending() {
		next.beat = &Beat{Every: d.ttl(), Last: now.UTC().Round(0), Declared: true}
	}
	return s.admit(next)
}

func invalid(err error) error {
	return httpapi.BadRequest(err.Error(), "see docs/features/services.md for the fields of a service")
}

// Detail is an instance of this node with the results of its checks. Its definition must not be changed.
type Detail struct {
	Definition
	Results []Result // one for each of Checks
	Drain   *Drain   // its own or the node's, if any
}

// Result is the state of one check. A check without a result yet is failing.
type Result struct {
	Grade  health.Grade
	Reason string
}

// Details returns this node's instances by ID.
func (s *Services) Details() map[string]Detail {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, now := make(map[string]Detail, len(s.own)), time.Now()
	for id, svc := range s.own {
		d, running := Detail{Definition: svc.Definition, Drain: cmp.Or(svc.drain, s.nodeDrain(id))}, svc.checks
		for _, c := range svc.Checks {
			var alone service
			if c.TTL > 0 {
				alone.beat = svc.beat
			} else {
				alone.checks, alone.before, running = running[:1], svc.before, running[1:]
			}
			found := alone.find(now)
			if found.Starting {
				found.Grade = health.Failing
			}
			d.Results = append(d.Results, Result{found.Grade, found.Reason})
		}
		all[id] = d
	}
	return all
}
