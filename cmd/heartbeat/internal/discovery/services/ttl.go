package services

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

var _ httpapi.TTLChecks = (*Services)(nil)

// Beat is the state of a TTL check. It is immutable, because snapshots share it.
type Beat struct {
	Every time.Duration `json:"every"`
	// Last is zero unless the last beat passed, so versions without the fields below see a failing check.
	Last time.Time `json:"last"`

	Failure  string    `json:"failure,omitempty"`  // as reported by the last beat
	Warning  string    `json:"warning,omitempty"`  // likewise
	Declared bool      `json:"declared,omitempty"` // by the definition, not by a beat
	Awaited  time.Time `json:"awaited,omitzero"`   // since when, until the first beat arrives
}

func (b *Beat) pending() bool { return b != nil && !b.Awaited.IsZero() }

func (b *Beat) due() time.Time {
	if b.pending() {
		return b.Awaited.Add(b.Every)
	}
	return b.Last.Add(b.Every)
}

// declare returns the state under a definition with that TTL, or with none if it is 0.
func (b *Beat) declare(ttl time.Duration, now time.Time) *Beat {
	switch {
	case ttl == 0 && b != nil && b.Declared:
		return nil
	case ttl == 0:
		return b
	case b == nil:
		b = &Beat{Awaited: now.UTC().Round(0)}
	}
	next := *b
	next.Every, next.Declared = ttl, true
	return &next
}

// Beat implements httpapi.OwnServices.
func (s *Services) Beat(ctx context.Context, id string, every time.Duration, tags map[string]string) error {
	if err := s.beat(id, Beat{Every: every, Last: time.Now().UTC().Round(0)}, tags); err != nil {
		return err
	}
	return s.flush(ctx)
}

// FailTTL implements httpapi.TTLChecks.
func (s *Services) FailTTL(ctx context.Context, id string, every time.Duration, tags map[string]string, message string) error {
	reason := health.Shorten("ttl: " + cmp.Or(plaintext.Clean(check.Redact(message)), "reported as failed"))
	if err := s.beat(id, Beat{Every: every, Failure: reason}, tags); err != nil {
		return err
	}
	return s.flush(ctx)
}

// WarnTTL is like Beat for an existing TTL check, which then reports a warning until the next beat.
func (s *Services) WarnTTL(ctx context.Context, id, message string) error {
	reason := health.Shorten("ttl: " + cmp.Or(plaintext.Clean(check.Redact(message)), "reported a warning"))
	if err := s.beat(id, Beat{Last: time.Now().UTC().Round(0), Warning: reason}, nil); err != nil {
		return err
	}
	return s.flush(ctx)
}

func (s *Services) beat(id string, beat Beat, tags map[string]string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	svc, err := s.lookup(id)
	if err != nil {
		return err
	}
	d := newDefinition()
	d.Name = id
	if svc != nil {
		d = svc.Definition
	}
	if svc != nil && svc.beat != nil {
		beat.Every, beat.Declared = cmp.Or(beat.Every, svc.beat.Every), svc.beat.Declared
	}
	switch {
	case beat.Every == 0:
		return httpapi.BadRequest(fmt.Sprintf("%.80q has no TTL check", id),
			"give the TTL with the first beat, as in --every 25h, or add a ttl check to the definition")
	case beat.Declared && beat.Every != d.ttl():
		return httpapi.BadRequest(fmt.Sprintf("the definition of %s sets its TTL to %s", id, words.Duration(d.ttl())),
			"omit --every, or change the definition")
	case svc == nil || tags != nil:
		d.Tags = tags
		if err := d.finish(); err != nil {
			return httpapi.BadRequest(err.Error(), "change the name or the tags")
		}
		next := s.prepare(d, true)
		next.beat = &beat
		if err := s.admit(next); err != nil {
			return err
		}
		svc = next
	}
	svc.beat = &beat
	if beat.Failure != "" {
		return s.publishNow([]string{id})
	}
	s.touch()
	return s.refresh(svc)
}

// ClearTTL implements httpapi.TTLChecks.
func (s *Services) ClearTTL(ctx context.Context, id string) error {
	err := s.clearTTL(id)
	return cmp.Or(s.flush(ctx), err)
}

func (s *Services) clearTTL(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	svc, err := s.lookup(id)
	switch {
	case svc == nil:
		return cmp.Or(err, httpapi.NoSuchService(id))
	case svc.beat == nil || svc.beat.Declared:
		return httpapi.BadRequest(id+" has no TTL check that a beat added", "change its definition instead")
	}
	svc.beat = nil
	s.touch()
	return s.refresh(svc)
}
