package membership

import "slices"

// An accusation and what witnesses find spread by gossip, and each takes a few rounds. That costs nothing while a verdict waits for
// the silence to be long enough. A member that had been silent for that long already when somebody came to probe it,
// as one crashed member in a hundred is for five seconds, would wait for the gossip alone. So such news goes the direct way, too: the
// accuser tells the witnesses, a witness tells the others, and whoever has a quorum tells a few members more, which do the same.
// Who gets it twice is none the wiser, and whoever is left out hears it by gossip.
//
// Where several members crash at once, or packets are lost, a node may still miss testimonies that all others have: it would wait for
// the engine, for ten seconds and more. So who lacks a quorum asks, again and again, and who has one says it again.

const (
	// tellDirectly is how many members a node tells that there is a quorum. With three, 19 of 20 have it after a few latencies.
	tellDirectly = 3
	// askedAtATime is how many members a node asks for the testimonies that it lacks. One of them may have crashed as well, and a packet be lost.
	askedAtATime = 2
	// inquiriesAtOnce is about how many suspects a node asks others about in each recheckEvery at most: each inquiry costs O(n), and no more would be sent.
	inquiriesAtOnce = 32
)

// untold is what this Step has learnt of a suspicion that others may not know.
type untold uint8

const (
	nothing       untold = iota
	news                 // it goes to gossip, with all that is known
	ownTestimony         // likewise, and the other witnesses hear of it at once
	ownAccusation        // which the engine gossips: the witnesses hear of it at once
)

// learnt notes what is to be told about r.
func (c *Core) learnt(r *row, what untold) {
	r.suspicion.untold = max(r.suspicion.untold, what)
	c.touch(r)
}

// tell passes on what is untold. Each message has all that is known, so that a node that misses
// some of them lacks nothing: of single ones, one observer in 800 got four of five.
func (c *Core) tell(r *row) {
	s, what := r.suspicion, r.suspicion.untold
	if what == nothing {
		return
	}
	s.untold = nothing
	var to []Target
	hurry := r.fact.state == Suspect && c.patience(r) <= c.cfg.Verdicts.Patience // a verdict may come as soon as it can
	if what == ownAccusation && hurry || what == ownTestimony && (hurry || s.by(c.cfg.Self).refused && r.fact.state == Suspect) {
		to = c.targets(c.panel(r, s.inc).witnesses, maxWitnesses)
	}
	if what == ownAccusation {
		if len(to) > 0 {
			c.effects = append(c.effects, Summon{Subject: r.fact.name, Incarnation: s.inc, To: to})
		}
		return
	}
	if hurry && !s.hastened && c.confirmed(r) != nil {
		s.hastened = true
		to = append(to, c.helpers(r, s.inc, c.now, tellDirectly)...)
	}
	c.effects = append(c.effects, c.testimony(r, to))
}

// testimony is all that is known here about r, as others are told.
func (c *Core) testimony(r *row, to []Target) Testify {
	s := r.suspicion
	f := Findings{Subject: r.fact.name, Incarnation: s.inc, Witnesses: make([]string, len(s.testimonies)),
		Refused: make([]bool, len(s.testimonies)), Age: c.now - s.since, Hearers: slices.Clone(s.hearers), Before: s.before(),
		AcceptedFrom: s.accepted.from, AcceptedAfter: s.accepted.after}
	for i, t := range s.testimonies {
		f.Witnesses[i], f.Refused[i] = t.witness, t.refused
	}
	return Testify{Findings: f, To: to}
}

// relays says whether testimonies about r at inc are still passed on though the verdict is
// known here: until the engine has noticed itself, others may lack one.
func (r *row) relays(inc uint32) bool {
	return r.phase == phaseConvicted && r.suspicion.inc == inc
}

// askForQuorum asks other members what they know about r if a verdict on it is due and testimonies are all that is missing. When there are
// many suspects chance decides whose turn it is, so that those of whom nobody knows more hold up no others.
func (c *Core) askForQuorum(r *row) {
	s, suspects := r.suspicion, uint64(c.table.counts[Suspect])
	if suspects > inquiriesAtOnce && mix(r.hash+uint64(c.now))%suspects >= inquiriesAtOnce {
		return
	}
	if c.now < s.since+c.patience(r) || c.confirmed(r) != nil || !c.panel(r, s.inc).majority {
		return
	}
	ask := c.testimony(r, c.helpers(r, s.inc, c.now, askedAtATime))
	ask.Asker, ask.Quietly = c.self.fact.name, true
	c.effects = append(c.effects, ask)
}

// answerAsker tells a member that lacks a quorum against r what is known here, if that is one.
func (c *Core) answerAsker(r *row, in Findings) {
	asker, s := c.witness(r, in.Asker), r.suspicion
	if asker == nil || r == c.self || s == nil || s.inc != in.Incarnation || r.phase != phaseConvicted && c.confirmed(r) == nil {
		return
	}
	answer := c.testimony(r, []Target{{asker.fact.name, asker.fact.addr}})
	answer.Quietly = true
	c.effects = append(c.effects, answer)
}
