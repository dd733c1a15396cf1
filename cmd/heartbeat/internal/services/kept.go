package services

import (
	"context"
	"maps"

	"heartbeat/gossip/httpapi"
)

// Kept is what the next run of the agent is to know of its services.
type Kept struct {
	// Boot tells one start of the machine from another, which no process outlives.
	Boot     string                 `json:"boot,omitempty"`
	Services map[string]KeptService `json:"services"`
}

// KeptService is what is kept of one service.
type KeptService struct {
	Was        standing    `json:"was"`
	Beat       *Beat       `json:"beat,omitempty"`
	Drain      *Drain      `json:"drain,omitempty"`
	Registered *Definition `json:"registered,omitempty"` // nil: it stands in a file
}

// Restore goes on with what an earlier run has kept. It comes before the first Load.
func (s *Services) Restore(k Kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = maps.Clone(k.Services)
	for name, old := range s.kept {
		if k.Boot != s.boot || old.Was.Starting {
			old.Was = standing{}
			s.kept[name] = old
		}
		if old.Registered != nil {
			s.put(*old.Registered, true)
		}
	}
}

// restore gives a service what an earlier run has kept of it.
func (s *Services) restore(svc *service) {
	if old, ok := s.kept[svc.Name]; ok {
		svc.before, svc.well, svc.beat, svc.drain = old.Was, old.Was, old.Beat, old.Drain
		delete(s.kept, svc.Name)
	}
}

// Snapshot returns the state to persist, and whether this run has changed any.
func (s *Services) Snapshot() (k Kept, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k = Kept{Boot: s.boot, Services: map[string]KeptService{}}
	maps.Copy(k.Services, s.kept) // of services whose files cannot be read at present
	for name, svc := range s.own {
		one := KeptService{Was: svc.well, Beat: svc.beat, Drain: svc.drain}
		if svc.registered {
			one.Registered = &svc.Definition
		}
		k.Services[name] = one
	}
	return k, s.version > 0
}

// Saver persists the Snapshot.
type Saver interface {
	// Schedule has it saved soon. It does not block.
	Schedule()
	// Flush returns nil once every change made before the call is on disk.
	Flush(context.Context) error
}

// flush precedes every acknowledgement, also of a request that changed nothing: it may repeat one that was not saved.
func (s *Services) flush(ctx context.Context) error { return httpapi.NotSaved(s.saver.Flush(ctx)) }

// signal wakes all that wait for its next. It is guarded by Services.mu.
type signal struct{ c chan struct{} }

func (s *signal) next() <-chan struct{} {
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) send() {
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}
