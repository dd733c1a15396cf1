package services

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/plaintext"
	"heartbeat/cmd/heartbeat/internal/services/health"
	"heartbeat/gossip/httpapi"
)

// waitTime bounds how long a drain waits for the other members, and then for balancers.
const waitTime = 10 * time.Second

// Drain implements httpapi.OwnServices.
func (s *Services) Drain(ctx context.Context, name string, d httpapi.Drain) (httpapi.DrainAnswer, error) {
	now := time.Now().UTC().Round(0)
	drain := &Drain{Since: now, Reason: health.Shorten(plaintext.Clean(d.Message))}
	var answer httpapi.DrainAnswer
	if d.For > 0 {
		drain.Until = now.Add(d.For)
		answer.Until = &drain.Until
	}
	var err error
	answer.Services, err = s.each(name, func(svc *service) bool {
		svc.drain = drain
		return true
	})
	if err != nil {
		return answer, err
	}
	unsaved := s.saver.Flush(ctx) // the drain is in effect either way, so the wait still applies
	if !d.Wait || len(answer.Services) == 0 {
		return answer, httpapi.NotSaved(unsaved)
	}
	waiting, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	begin := time.Now()
	answer.Silent, err = s.node.AwaitBoard(waiting)
	answer.WaitedMS = float64(time.Since(begin).Microseconds()) / 1000
	if err != nil && len(answer.Silent) == 0 {
		return answer, err
	}
	if unsaved != nil && len(answer.Silent) > 0 {
		unsaved = fmt.Errorf("%w; also, the drain is not confirmed by %s", unsaved, strings.Join(answer.Silent, ", "))
	}
	select { // who is silent is no error, but the answer
	case <-time.After(min(s.held, waitTime)):
		return answer, httpapi.NotSaved(unsaved)
	case <-ctx.Done():
		return answer, ctx.Err()
	}
}

// Undrain implements httpapi.OwnServices.
func (s *Services) Undrain(ctx context.Context, name string) ([]string, error) {
	names, err := s.each(name, func(svc *service) bool {
		was := svc.drain != nil
		svc.drain = nil
		return was
	})
	if err == nil {
		err = s.flush(ctx)
	}
	return names, err
}

// each changes one service, or all when the name is empty, and returns the names of
// those for which change reports that it was one.
func (s *Services) each(name string, change func(*service) bool) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = time.Time{} // somebody waits for the others to know
	names := slices.Sorted(maps.Keys(s.own))
	if name != "" {
		if _, err := s.find(name); err != nil {
			return nil, err
		}
		names = []string{name}
	}
	var changed []string
	for _, name := range names {
		if svc := s.own[name]; change(svc) {
			changed = append(changed, name)
			s.touch()
			s.refresh(svc)
		}
	}
	return changed, nil
}
