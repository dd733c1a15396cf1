package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// shortNames are the overrides that need not be written with their place in the file.
var shortNames = map[string]string{
	"nodes":      "cluster.nodes",
	"profile":    "cluster.profile",
	"detector":   "cluster.detector",
	"encryption": "cluster.encryption",
	"converged":  "cluster.join.converged",
	"cpu":        "cluster.cpu",
	"uplink":     "network.uplink",
	"loss":       "network.loss",
}

// Set overrides one value: a key of cluster, network or a zone with its place in the file (network.loss,
// cluster.join.within, zones.east.uplink), seeds, duration, one of the short names nodes, profile, detector, encryption,
// converged, cpu, uplink and loss, any setting of the nodes (probe.interval), or the duration of a fault (for,
// timeline[1].for). The value is written as in a file.
//
// Set checks the value by itself. Whether it goes with the rest, such as fewer nodes with a timeline that
// names n9, is for [Scenario.Validate] to say after the last override. After an error the scenario is unchanged.
func (s *Scenario) Set(key, value string) error {
	origin := fmt.Sprintf("--set %s=%s", key, value)
	key = strings.ToLower(strings.TrimSpace(key))
	path := key
	if long, ok := shortNames[key]; ok {
		path = long
	}
	changed := *s
	changed.Cluster.Settings = maps.Clone(s.Cluster.Settings)
	changed.pos = maps.Clone(s.pos)
	if changed.pos == nil {
		changed.pos = positions{}
	}
	target, ok := lookup(reflect.ValueOf(&changed).Elem(), path)
	step, err := s.stepToResize(key)
	if err != nil {
		return fmt.Errorf("%s: %w", origin, err)
	}
	if step >= 0 {
		changed.Timeline = slices.Clone(s.Timeline)
		path = join(element("timeline", step), "for")
		target, ok = reflect.ValueOf(&changed.Timeline[step].For).Elem(), true
	}
	inZones, isZone := strings.CutPrefix(path, "zones.")
	zoneName, zoneKey, _ := strings.Cut(inZones, ".")
	zone, known := s.Zones[zoneName]
	if isZone {
		if !known {
			return fmt.Errorf("%s: the scenario has no zone %q: add it under zones", origin, zoneName)
		}
		target, ok = lookup(reflect.ValueOf(&zone).Elem(), zoneKey)
		if !ok || strings.HasPrefix(zoneKey, "nodes") {
			return fmt.Errorf("%s: only a zone's latency, jitter, loss and uplink can be changed", origin)
		}
	}
	if !ok {
		return s.setSetting(origin, key, value)
	}
	// The value has positions of its own, which must not be taken for places in the file.
	p := &problems{source: origin, pos: positions{}}
	if root := parseYAML([]byte(value), p); root != nil {
		d := &decoder{problems: p}
		d.value(path, root, target)
	}
	if len(p.list) > 0 {
		return fmt.Errorf("%s: %s", origin, strings.TrimPrefix(p.list[0].Message, path+": "))
	}
	maps.DeleteFunc(changed.pos, func(place string, _ position) bool { return inside(place, path) })
	changed.pos[path] = position{source: origin}
	if step >= 0 {
		changed.makeRoom(step, &s.Timeline[step])
	}
	if isZone {
		changed.Zones = maps.Clone(s.Zones)
		changed.Zones[zoneName] = zone
	}
	*s = changed
	return nil
}

// stepToResize returns the index of the step whose duration the key names, or -1 for other keys.
func (s *Scenario) stepToResize(key string) (int, error) {
	if key != "for" && !strings.HasPrefix(key, "timeline[") {
		return -1, nil
	}
	var keys []string
	last := -1
	for i := range s.Timeline {
		if s.Timeline[i].lasting() {
			if last, keys = i, append(keys, join(element("timeline", i), "for")); key == keys[len(keys)-1] {
				return i, nil
			}
		}
	}
	switch {
	case len(keys) == 0:
		return -1, errors.New("only a fault's duration can be changed in the timeline, and no fault here has one")
	case key == "for" && len(keys) == 1:
		return last, nil
	}
	return -1, fmt.Errorf("name the fault whose duration changes: %s", strings.Join(keys, " or "))
}

// makeRoom delays later steps and the end of the run by as much as a step has grown. An outage that counted as brief
// still does, or a longer one would meet brief_outages by definition.
func (s *Scenario) makeRoom(step int, old *Step) {
	st := &s.Timeline[step]
	longer := st.For - old.For
	if longer <= 0 {
		return
	}
	for i := range s.Timeline {
		if later := &s.Timeline[i]; i != step && later.At >= old.end(s.Cluster.Nodes) {
			later.At += longer
		}
	}
	if s.Duration > 0 {
		s.Duration += longer
	}
	brief := cmp.Or(s.BriefOutage, DefaultBriefOutage)
	if outage := st.Partition != nil || st.Link != nil; outage && old.For <= brief {
		s.BriefOutage = max(brief, st.For)
	}
}

// lookup returns the field that a place such as network.loss names. Timelines and expectations are no places
// for overrides: they belong together.
func lookup(v reflect.Value, path string) (reflect.Value, bool) {
	name, rest, more := strings.Cut(path, ".")
	fields := fieldsOf(v.Type())
	i := slices.IndexFunc(fields, func(f field) bool { return f.name == name })
	if i < 0 {
		return v, false
	}
	found := v.Field(fields[i].index)
	switch found.Kind() {
	case reflect.Struct:
		if more {
			return lookup(found, rest)
		}
		return v, false
	case reflect.Slice:
		_, ok := found.Addr().Interface().(*Seeds)
		return found, ok && !more
	case reflect.Map:
		return v, false
	}
	settable := name != "version" && name != "name" && name != "description"
	return found, settable && !more
}

// setSetting overrides a setting of the nodes.
func (s *Scenario) setSetting(origin, key, value string) error {
	key = strings.TrimPrefix(key, "cluster.settings.")
	if s.check.setting == nil {
		return fmt.Errorf("%s: unknown key: use one of %s, or a path such as network.latency",
			origin, strings.Join(slices.Sorted(maps.Keys(shortNames)), ", "))
	}
	if err := s.check.setting(key, value); err != nil {
		return fmt.Errorf("%s: %w", origin, err)
	}
	settings := maps.Clone(s.Cluster.Settings)
	if settings == nil {
		settings = map[string]string{}
	}
	settings[key] = value
	s.Cluster.Settings = settings
	return nil
}
