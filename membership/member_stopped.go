package membership

import "maps"

// TagStopped is the tag, with the value "true", of a member that has left only because its process was stopped, and
// that is expected back. It stays in the table for as long as a failed member would. No member advertises the tag: the
// core adds it after the leave, and records carry it to other nodes.
const TagStopped = "heartbeat.stopped"

// Stopped reports whether the member has left with TagStopped, and no operator has forced it out.
func (m Member) Stopped() bool { return m.State == Left && !m.ForcedOut && stopped(m.Tags) }

func stopped(tags map[string]string) bool { return tags[TagStopped] == "true" }

func (r *row) expectedBack() bool { return !r.fact.forcedOut && stopped(r.fact.tags) }

// Expected says whether a member that has left is expected back. It is ignored for any other member.
type Expected struct {
	Name string
	Back bool
}

func (in Expected) input(c *Core) {
	r := c.table.get(in.Name)
	if r == nil || r.fact.state != Left || stopped(r.fact.tags) == in.Back {
		return
	}
	f := *r.fact
	f.tags = map[string]string{TagStopped: "true"}
	maps.Copy(f.tags, r.fact.tags)
	if !in.Back {
		delete(f.tags, TagStopped)
	}
	c.become(r, r.phase, f)
}
