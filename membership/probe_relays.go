package membership

import (
	"iter"
	"maps"
)

// The owner finds the relays (rule 2). The core shows them in its views, and avoids sending over a cut link.

func (c *Core) routed(in Routed) {
	if r := c.table.get(in.Subject); r != nil && r.fact.state.held() && c.table.via[in.Subject] != in.Via {
		c.setRoute(r.fact.name, in.Via)
		c.effects = append(c.effects, RouteChanged(in))
	}
}

// setRoute replaces the map, because views share it.
func (c *Core) setRoute(member, via string) {
	if c.table.via[member] == via {
		return
	}
	next := make(map[string]string, len(c.table.via)+1)
	maps.Copy(next, c.table.via)
	if next[member] = via; via == "" {
		delete(next, member)
	}
	c.table.via = next
	c.version++
}

// relayed reports whether only a relay reaches the member.
func (c *Core) relayed(m *row) bool { return c.table.via[m.fact.name] != "" }

// Relayed yields the names of the members that have a [Member.Via], in no particular order.
func (v *View) Relayed() iter.Seq[string] { return maps.Keys(v.via) }
