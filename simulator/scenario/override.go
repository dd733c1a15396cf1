package scenario

import (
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
	"latency":    "network.latency",
	"jitter":     "network.jitter",
}

// Set overrides one value: a key of cluster, network or a zone with its place in the file (network.loss,
// cluster.join.within, zones.east.uplink), seeds, duration, one of the short names nodes, profile, detector, encryption,
// converged, cpu, uplink, loss, latency and jitter, any setting of the nodes (probe.interval), or a value of a step
// (timeline[1].for, or for and link.loss if only one step has them). The value is written as in a file.
//
// Set checks the value by itself. Whether it goes with the rest, such as fewer nodes with a timeline that
// names n9, is for [Scenario.Validate] to say after the last override. After an error the scenario is unchanged.
func (s *Scenario) Set(key, value string) error {
	changed := *s
	if err := changed.set(key, value); err != nil {
		return err
	}
	if s.sized.root != nil {
		changed.sized.overrides = append(slices.Clip(s.sized.overrides), [2]string{key, value})
		if changed.Cluster.Nodes != s.Cluster.Nodes {
			if err := changed.resize(); err != nil {
				return err
			}
		}
	}
	*s = changed
	return nil
}

func (s *Scenario) set(key, value string) error {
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
	step, stepKey, err := s.stepOf(key)
	if err != nil {
		return fmt.Errorf("%s: %w", origin, err)
	}
	if step >= 0 {
		changed.Timeline = slices.Clone(s.Timeline)
		path = join(element("timeline", step), stepKey)
		target, ok = lookup(reflect.ValueOf(&changed.Timeline[step]).Elem(), stepKey)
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
			return fmt.Errorf("%s: only a zone's latency, jitter, loss, burst and uplink can be changed", origin)
		}
	}
	if !ok {
		return s.setSetting(origin, key, value)
	}
	// The value has positions of its own, which must not be taken for places in the file.
	p := &problems{source: origin, pos: positions{}}
	if root := parseYAML([]byte(value), p); root != nil {
		d := &decoder{problems: p, zones: &changed.Zones}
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

// stepOf returns the index of the step that a key names, and the key within it. The index is -1 for other keys.
func (s *Scenario) stepOf(key string) (step int, within string, err error) {
	head, rest, _ := strings.Cut(key, ".")
	indexed := strings.HasPrefix(head, "timeline[")
	switch {
	case indexed:
		within = rest
	case slices.ContainsFunc(fieldsOf(reflect.TypeFor[Step]()), func(f field) bool { return f.name == head }):
		within = key
	default:
		return -1, "", nil
	}
	var keys []string
	for i, st := range s.Timeline {
		_, has := lookup(reflect.ValueOf(&st).Elem(), within)
		if !has || within == "for" && !st.lasting() {
			continue
		}
		step, keys = i, append(keys, join(element("timeline", i), within))
		if key == keys[len(keys)-1] {
			return i, within, nil
		}
	}
	switch {
	case len(keys) == 0:
		return -1, "", fmt.Errorf("no step has a value %q: use a key of a step, such as for, link.loss or kill.nodes", within)
	case !indexed && len(keys) == 1:
		return step, within, nil
	}
	return -1, "", fmt.Errorf("name the step that changes: %s", strings.Join(keys, " or "))
}

// makeRoom lets a longer step fit where the same edit in the file would be refused. It extends the run, and if that is
// not enough, delays the later steps.
func (s *Scenario) makeRoom(step int, old *Step) {
	longer := s.Timeline[step].For.Max - old.For.Max
	if longer <= 0 || s.Validate() == nil {
		return
	}
	if s.Duration > 0 {
		s.Duration += longer
	}
	if s.Validate() == nil {
		return
	}
	for i := range s.Timeline {
		if later := &s.Timeline[i]; i != step && later.At >= old.end(s.Cluster.Nodes) {
			later.At += longer
		}
	}
}

// lookup returns the field that a place such as network.loss names. It copies what v points to on the way,
// so that setting the field changes no other scenario.
func lookup(v reflect.Value, path string) (reflect.Value, bool) {
	name, rest, more := strings.Cut(path, ".")
	fields := fieldsOf(v.Type())
	i := slices.IndexFunc(fields, func(f field) bool { return f.name == name || name != "" && f.alias == name })
	if i < 0 {
		return v, false
	}
	found := v.Field(fields[i].index)
	switch found.Kind() {
	case reflect.Pointer:
		if found.IsNil() || !more {
			return v, false
		}
		own := reflect.New(found.Type().Elem())
		own.Elem().Set(found.Elem())
		found.Set(own)
		return lookup(own.Elem(), rest)
	case reflect.Struct:
		if more {
			return lookup(found, rest)
		}
		_, ok := found.Addr().Interface().(texter)
		return found, ok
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
		return fmt.Errorf("%s: unknown key: use one of %s, or a path such as cluster.warmup",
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
