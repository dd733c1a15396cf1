package services

import (
	"fmt"
	"maps"
	"slices"

	"heartbeat/gossip"
)

// Load applies the definitions that the agent found at startup. If they are not complete, the saved state of the
// missing instances is retained for a later Reload. Publish errors are logged and retried.
func (s *Services) Load(files Files, complete bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inline = files.inline
	_, _ = s.load(files.Services, complete)
}

// Reload replaces the instances that files define, and reports whether any changed. It changes nothing if the
// directory has disappeared, or if the files and the registered instances together exceed a limit.
func (s *Services) Reload(files Files) (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]gossip.Service{}
	for id, svc := range s.own {
		if svc.registered {
			all[id] = svc.service()
		} else if files.Missing != "" && files.from[id] == "" && !slices.Contains(s.inline, id) {
			return false, fmt.Errorf("services.dir %s does not exist: restore it, or create it empty to remove its services",
				files.Missing)
		}
	}
	grows := false
	for _, d := range files.Services {
		all[d.id()] = d.service()
		grows = grows || !s.own[d.id()].is(d)
	}
	if grows {
		if err := fits(all); err != nil {
			return false, fmt.Errorf("the service files do not fit beside the registered instances: %w", err)
		}
	}
	own, kept := maps.Clone(s.own), maps.Clone(s.kept)
	if changed, err = s.load(files.Services, files.Missing == ""); err != nil {
		s.rollBack(own)
		s.kept = kept
		return false, fmt.Errorf("cannot publish the service files: %w", err)
	}
	s.inline = files.inline
	return changed, nil
}

// rollBack returns to earlier instances. The node can refuse a valid set, because its other gossiped state takes room.
func (s *Services) rollBack(own map[string]*service) {
	for id, svc := range s.own {
		if own[id] == nil {
			_ = s.drop(svc) // fails only on a node that has stopped
		}
	}
	for id, old := range own {
		if s.own[id] != old {
			next := s.prepare(old.Definition, old.registered)
			next.restore(KeptService{Was: old.well, Beat: old.beat, Drain: old.drain})
			if old.well.Starting {
				next.before = standing{}
			}
			s.commit(next)
		}
	}
	_ = s.refreshAll(s.ids()) // logged, and retried by Run
}

func fits(byID map[string]gossip.Service) error {
	var all []gossip.Service
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		all = append(all, byID[id])
	}
	return gossip.ValidateServices(all)
}

func (s *Services) load(list []Definition, complete bool) (changed bool, err error) {
	var ids []string
	for _, d := range list {
		ids = append(ids, d.id())
	}
	for id, old := range s.own { // first, to make room
		if !old.registered && !slices.Contains(ids, id) {
			if err := s.drop(old); err != nil {
				return changed, err
			}
			changed = true
		}
	}
	for _, d := range list {
		old := s.own[d.id()]
		if old.is(d) && !old.registered {
			continue
		}
		if old != nil && old.registered && (old.Port > 0 || len(old.checks) > 0) {
			s.log.Warn().Str("service", d.id()).Msg("a service file replaces the registered instance with the same ID")
		}
		s.commit(s.prepare(d, false))
		changed = true
	}
	if complete && len(s.kept) > 0 {
		s.kept = nil
		s.touch()
	}
	if err = s.refreshAll(ids); err != nil {
		err = s.refreshAll(ids) // an instance that shrank may have made room for an earlier one
	}
	return changed, err
}
