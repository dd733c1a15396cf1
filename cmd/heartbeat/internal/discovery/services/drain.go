package services

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// waitTime bounds how long a drain waits for the other members, and then for balancers.
const waitTime = 10 * time.Second

// Drain takes traffic from an instance, or from the node. It is immutable, because snapshots share it.
type Drain struct {
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until,omitzero"` // zero: until it is undone
	Reason string    `json:"reason,omitempty"`
	// Node marks a node drain, and Except lists the IDs that were exempted from it.
	Node   bool     `json:"node,omitempty"`
	Except []string `json:"except,omitempty"`
}

func (d *Drain) expired(at time.Time) bool {
	return d != nil && !d.Until.IsZero() && !at.Before(d.Until)
}

// nodeDrain returns the node drain if it covers the instance.
func (s *Services) nodeDrain(id string) *Drain {
	if s.drain == nil || slices.Contains(s.drain.Except, id) {
		return nil
	}
	return s.drain
}

func (s *Services) drained(svc *service) bool {
	return svc.drain != nil || s.nodeDrain(svc.id()) != nil
}

// fullDrain returns the node drain if it has no exemptions, so that it can be published as one change.
func (s *Services) fullDrain() *Drain {
	if s.drain == nil || len(s.drain.Except) > 0 {
		return nil
	}
	return s.drain
}

// publishDrain starts or ends the published node drain.
func (s *Services) publishDrain() (err error) {
	d := s.fullDrain()
	switch d {
	case s.toldDrain:
	case nil:
		err = s.node.UndrainServices()
	default:
		err = s.node.DrainServices(gossip.NodeDrain{Since: d.Since, Until: d.Until, Reason: d.Reason})
	}
	if err == nil {
		s.toldDrain = d
	}
	return err
}

// Drain implements httpapi.OwnServices.
func (s *Services) Drain(ctx context.Context, name string, d httpapi.Drain) (httpapi.DrainAnswer, error) {
	now := time.Now().UTC().Round(0)
	drain := &Drain{Since: now, Reason: health.Shorten(plaintext.Clean(d.Message)), Node: name == ""}
	answer := httpapi.DrainAnswer{NodeDrain: drain.Node}
	if d.For > 0 {
		drain.Until = now.Add(d.For)
		answer.Until = &drain.Until
	}
	var err error
	if answer.Services, err = s.startDrain(name, drain); err != nil {
		return answer, err
	}
	unsaved := s.saver.Flush(ctx) // the drain is in effect either way, so the wait still applies
	if d.Wait {
		if err := s.await(ctx, &answer); err != nil {
			return answer, err
		}
	}
	if unsaved != nil && len(answer.Silent) > 0 {
		unsaved = fmt.Errorf("%w; also, the drain is not confirmed by %s", unsaved, strings.Join(answer.Silent, ", "))
	}
	return answer, httpapi.NotSaved(unsaved)
}

func (s *Services) startDrain(name string, drain *Drain) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.match(name)
	if err != nil {
		return nil, err
	}
	if drain.Node {
		s.drain = drain
	} else {
		for _, id := range ids {
			s.own[id].drain = drain
		}
	}
	return ids, s.publishNow(ids)
}

// SetDrain starts or ends the drain of the instance with that ID. Unlike Drain and Undrain, it selects no other
// instance of the service, and never exempts the instance from a node drain.
func (s *Services) SetDrain(ctx context.Context, id string, on bool, message string) error {
	var drain *Drain
	if on {
		drain = &Drain{Since: time.Now().UTC().Round(0), Reason: health.Shorten(plaintext.Clean(message))}
	}
	s.mu.Lock()
	err := httpapi.NoSuchService(id)
	if svc := s.own[id]; svc != nil {
		svc.drain = drain
		err = s.publishNow([]string{id})
	}
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return s.flush(ctx)
}

// await waits for acknowledgments and then for DNS caches, and records both in the answer.
func (s *Services) await(ctx context.Context, answer *httpapi.DrainAnswer) error {
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	waiting, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	begin := time.Now()
	silent, err := s.node.AwaitBoard(waiting)
	if err != nil && len(silent) == 0 { // silent members are part of the answer
		return err
	}
	answer.Silent, answer.WaitedMS, answer.Unreachable = silent, ms(time.Since(begin)), s.node.FailedMembers()
	pause := min(s.opts.DNSTTL, waitTime)
	answer.DNSTTLMS, answer.DNSWaitedMS = ms(s.opts.DNSTTL), ms(pause)
	if pause > 0 { // nginx counts whole seconds, and uses a response until its last one is over
		pause = min(pause+time.Second, waitTime)
	}
	if !wait.For(ctx, pause) {
		return ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.refreshAll(answer.Services) // only to expire drains; it logs its errors
	for _, id := range answer.Services {
		if svc := s.own[id]; svc != nil && !s.drained(svc) {
			return httpapi.DrainConflict("the drain of "+id+" expired or was ended during the wait",
				"drain it again, for a longer time")
		}
	}
	return nil
}

// Undrain implements httpapi.OwnServices.
func (s *Services) Undrain(ctx context.Context, name string) ([]string, error) {
	ended, held, err := s.endDrain(name)
	if err == nil {
		err = s.flush(ctx)
	}
	if err == nil && len(held) > 0 {
		err = httpapi.DrainConflict("ended the drain of "+strings.Join(held, ", ")+", but the node is still drained",
			"run `heartbeat undrain` without an argument when the node should get traffic again")
	}
	return ended, err
}

// endDrain returns the instances that are no longer drained, and those that the node drain still holds.
func (s *Services) endDrain(name string) (ended, held []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.match(name)
	if err != nil {
		return nil, nil, err
	}
	// A request that ends a deploy's drain must not also end the host's maintenance.
	deploy := name != "" && slices.ContainsFunc(ids, func(id string) bool { return s.own[id].drain != nil })
	var exempt []string
	for _, id := range ids {
		switch covered := s.nodeDrain(id) != nil; {
		case covered && deploy:
			held = append(held, id)
		case covered:
			ended, exempt = append(ended, id), append(exempt, id)
		case s.own[id].drain != nil:
			ended = append(ended, id)
		}
		s.own[id].drain = nil
	}
	if name == "" {
		s.drain = nil
	} else if len(exempt) > 0 {
		s.exempt(exempt)
		ids = s.ids() // the others are now published as draining one by one
	}
	return ended, held, s.publishNow(ids)
}

// exempt takes instances out of the node drain, which ends with the last one.
func (s *Services) exempt(ids []string) {
	next := *s.drain
	next.Except = slices.DeleteFunc(slices.Concat(next.Except, ids), func(id string) bool { return s.own[id] == nil })
	if s.drain = &next; len(next.Except) == len(s.own) {
		s.drain = nil
	}
}

// publishNow saves and publishes a change that a caller waits for, even during the silence after startup.
func (s *Services) publishNow(ids []string) error {
	s.silent = time.Time{}
	s.touch()
	err := s.refreshAll(ids)
	if err != nil && !errors.Is(err, gossip.ErrLeft) {
		return fmt.Errorf("the change is not published yet, and the agent keeps trying: %w", err)
	}
	return err
}

func (s *Services) ids() []string { return slices.Sorted(maps.Keys(s.own)) }

// match returns the IDs of the instances with that ID or service name. The empty name matches all.
func (s *Services) match(name string) ([]string, error) {
	ids := slices.DeleteFunc(s.ids(), func(id string) bool { return name != "" && id != name && s.own[id].Name != name })
	if len(ids) == 0 && name != "" {
		return nil, httpapi.NoSuchService(name)
	}
	return ids, nil
}
