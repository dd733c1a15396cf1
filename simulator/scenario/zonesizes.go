package scenario

import (
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
)

// pickRest is the size of a zone that takes an equal part of the nodes that the other zones leave.
const pickRest Pick = "rest"

// zoneSize reads the two sizes that only a zone can have: a plain number, and rest.
func zoneSize(n *yaml.Node) (Targets, bool) {
	text, _ := scalar(n)
	if count, err := usertext.Int(text); err == nil {
		return Targets{Pick: PickCount, Count: count}, true
	}
	return Targets{Pick: pickRest}, plain(strings.TrimSpace(text)) == string(pickRest)
}

// clusterSize reads cluster.nodes ahead of the decoder, because the cluster's other keys may refer to zones.
func clusterSize(n *yaml.Node) int {
	for _, key := range []string{"cluster", "nodes"} {
		values, _ := entries(n)
		i := slices.IndexFunc(values, func(e entry) bool { return plain(e.key.Value) == key })
		if i < 0 {
			return 0
		}
		n = values[i].value
	}
	text, _ := scalar(n)
	size, _ := usertext.Int(text) // the decoder reports the error
	return size
}

// fillZones gives the lowest free nodes to the zones that have a size instead of names, in the order of the file.
func (d *decoder) fillZones(order []entry) {
	if d.size < MinNodes || d.size > MaxNodes {
		return
	}
	zones := *d.zones
	taken := make([]bool, d.size)
	spare, sharing := d.size, 0
	for _, zone := range zones {
		spare -= zone.Nodes.Size(d.size)
		switch zone.Nodes.Pick {
		case pickRest:
			sharing++
		case "":
			for _, node := range zone.Nodes.fixed(d.size) {
				taken[node] = true
			}
		}
	}
	for _, e := range order {
		name, _ := d.key(e)
		zone := zones[name]
		if zone.Nodes.Pick == "" {
			continue
		}
		d.sized = true
		size := zone.Nodes.Size(d.size)
		if zone.Nodes.Pick == pickRest {
			size = spare / sharing
			spare, sharing = spare-size, sharing-1
		}
		zone.Nodes = takeFree(taken, size)
		zones[name] = zone
		switch path, got := join(join("zones", name), "nodes"), zone.Nodes.Size(d.size); {
		case size < 1:
			d.add(path, "would be empty in a cluster of %d nodes: every zone needs at least one", d.size)
		case got < size:
			d.add(path, "needs %d nodes, but only %d of %d are left: raise cluster.nodes, or write rest", size, got, d.size)
		}
	}
}

// takeFree marks up to size nodes as taken, and returns them.
func takeFree(taken []bool, size int) (t Targets) {
	for i := 0; i < len(taken) && size > 0; i++ {
		if taken[i] {
			continue
		}
		taken[i] = true
		size--
		if last := len(t.Spans) - 1; last >= 0 && t.Spans[last].Last == i {
			t.Spans[last].Last++
		} else {
			t.Spans = append(t.Spans, Span{First: i + 1, Last: i + 1})
		}
	}
	return t
}

// sizedFile is kept by a scenario whose zones depend on the size of the cluster. The decoder replaces a zone's name by
// its nodes, so another size means decoding the file again.
type sizedFile struct {
	name      string
	root      *yaml.Node
	overrides [][2]string // key and value
}

// resize decodes the file for the current number of nodes, and repeats the overrides.
func (s *Scenario) resize() error {
	fresh := defaults()
	fresh.check, fresh.pos = s.check, positions{}
	d := &decoder{problems: &problems{source: s.sized.name, pos: fresh.pos}, zones: &fresh.Zones, size: s.Cluster.Nodes}
	d.value("", s.sized.root, reflect.ValueOf(&fresh).Elem())
	if err := d.err(); err != nil {
		return err
	}
	fresh.setAsideRemovedSettings()
	fresh.Cluster.Nodes, fresh.sized = s.Cluster.Nodes, s.sized
	for _, o := range s.sized.overrides {
		if err := fresh.set(o[0], o[1]); err != nil {
			return err
		}
	}
	*s = fresh
	return nil
}
