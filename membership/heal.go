package membership

import "heartbeat/membership/internal/reason"

// Healed says that this node has reached a failed member, or a seed, again and that members came back
// because of it. It changes nothing but the journal: the members themselves come back by [Joined].
type Healed struct {
	Name string // the member that was reached; this node itself when it was a seed
	Note string // what was done and what came of it, one plain sentence
}

// maxNote bounds a note of the owner's, in bytes.
const maxNote = 512

func (in Healed) input(c *Core) {
	if r := c.table.get(in.Name); r != nil && r.fact.state != 0 {
		c.write(EntryHealed, r.fact, r.fact.inc, "", SourceRule, reason.Plain(in.Note[:min(len(in.Note), maxNote)]))
	}
}

// Merged says that somebody found a node of another cluster where he looked for a failed member, which made the two clusters one. It changes
// nothing but that subscribers hear of it.
type Merged struct {
	Found  string // the node that was found
	By     string // who found it
	Reason string // one plain sentence
}

func (in Merged) input(c *Core) {
	about := c.selfFact() // while the node that was found is not known here
	if r := c.table.get(in.Found); r != nil && r.fact.state != 0 {
		about = r.fact
	}
	c.emit(ChangeMerged, about, about.state, []string{in.By}, reason.Plain(in.Reason))
}
