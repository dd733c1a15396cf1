package membership

import "heartbeat/membership/internal/reason"

// Healed reports that this node reached a failed member or a seed again, and that members returned as a result. It only
// writes to the journal; the members return through [Joined].
type Healed struct {
	Name string // the member that was reached; this node itself when it was a seed
	Note string // the action and its result, as one sentence
}

// maxNote bounds a note of the owner's, in bytes.
const maxNote = 512

func (in Healed) input(c *Core) {
	if r := c.table.get(in.Name); r != nil && r.fact.state != 0 {
		c.write(EntryHealed, r.fact, r.fact.inc, "", SourceRule, reason.Plain(in.Note[:min(len(in.Note), maxNote)]))
	}
}

// Merged reports that a node, while trying to reach a failed member, found a node of another cluster, which merged the
// two clusters. It only notifies subscribers.
type Merged struct {
	Found  string // the node that was found
	By     string // the node that found it
	Reason string // one plain sentence
}

func (in Merged) input(c *Core) {
	about := c.selfFact() // while the node that was found is not known here
	if r := c.table.get(in.Found); r != nil && r.fact.state != 0 {
		about = r.fact
	}
	c.emit(ChangeMerged, about, about.state, []string{in.By}, reason.Plain(in.Reason))
}
