package membership

import (
	"slices"
	"time"
)

// Evidence travels in three ways:
//
//   - The accuser tells the witnesses, and each witness tells the others, directly. No other node needs a single
//     testimony.
//   - A node that first sees a quorum passes it to its two neighbors in hash order and to one member at random. The
//     neighbors make sure that it reaches everybody, and the random links that this takes few hops. That is three
//     messages per node, where gossip would send nine and take several rounds.
//   - Signs of life are gossiped, without the testimonies. They only matter when the timeout is near.
//
// If several members crash at once or packets are lost, a node may still miss the quorum. It then asks for it.

const (
	// askedAtATime is how many members a node asks for missing testimonies. One of them may have crashed too, or a
	// packet may be lost.
	askedAtATime = 2
	// inquiriesAtOnce is roughly the maximum number of suspects that a node asks about per recheckEvery. Each request
	// costs O(n), and the owner would not send more.
	inquiriesAtOnce = 32
)

// sharing is what this node has passed on about a suspicion.
type sharing struct {
	untold   untold
	relayed  quorumKind // the best quorum
	gossiped signs      // the signs of life
}

// untold is what this Step has learned about a suspicion that others may not know.
type untold uint8

const (
	nothing untold = iota
	news
	ownTestimony
	ownAccusation // memberlist gossips it
)

// quorumKind ranks what a quorum has found.
type quorumKind uint8

const (
	noQuorum quorumKind = iota
	quorumOfSilence
	quorumOfRefusals
)

// signs are the signs of life that can delay a verdict.
type signs struct {
	heard    bool
	heardOf  time.Duration // 0 if unknown
	accepted acceptance
}

// learnt records that there is evidence about r to share.
func (c *Core) learnt(r *row, what untold) {
	r.suspicion.shared.untold = max(r.suspicion.shared.untold, what)
	c.touch(r)
}

// tell sends the evidence about r that has not been shared yet.
func (c *Core) tell(r *row) {
	s, what := r.suspicion, r.suspicion.shared.untold
	s.shared.untold = nothing
	var to []Target
	if what >= ownTestimony && r.fact.state == Suspect {
		to = c.targets(c.panel(r, s.inc).witnesses, maxWitnesses)
	}
	if what == ownAccusation && len(to) > 0 {
		c.effects = append(c.effects, Summon{Subject: r.fact.name, Incarnation: s.inc, To: to})
		to = nil
	}
	quorum, now := quorumOfSilence, signs{heard: c.isHeard(s), accepted: s.accepted}
	if s.refused {
		quorum = quorumOfRefusals
	}
	if s.heardOf != neverHeard {
		now.heardOf = s.heardOf
	}
	if s.shared.relayed < quorum && (c.fullQuorum(s) || len(s.testimonies) >= 2 && c.confirmed(r) != nil) {
		s.shared.relayed, s.shared.gossiped = quorum, now
		for _, t := range append(c.neighbors(r), c.helpers(r, s.inc, c.now, 1)...) {
			if !slices.Contains(to, t) {
				to = append(to, t)
			}
		}
	}
	if len(to) > 0 {
		direct := c.testimony(r, to)
		direct.Quietly = true
		c.effects = append(c.effects, direct)
	}
	// The wire format needs a witness or the time of a last packet.
	if what != nothing && now != s.shared.gossiped && !s.refused && (len(s.testimonies) > 0 || s.heardOf != neverHeard) {
		s.shared.gossiped = now
		gossip := c.testimony(r, nil)
		if gossip.Witnesses = nil; gossip.Before < 0 {
			gossip.Witnesses = []string{s.testimonies[0].witness}
		}
		gossip.Refused = gossip.Refused[:len(gossip.Witnesses)]
		c.effects = append(c.effects, gossip)
	}
}

// neighbors are the unaccused members next to this node in the order of their hashes. It costs O(n).
func (c *Core) neighbors(r *row) []Target {
	var next, previous *row
	for _, m := range c.table.rows {
		if m.phase != phaseAlive || m == r || m == c.self {
			continue
		}
		if next == nil || m.hash-c.self.hash < next.hash-c.self.hash {
			next = m
		}
		if previous == nil || c.self.hash-m.hash < c.self.hash-previous.hash {
			previous = m
		}
	}
	if next == nil {
		return nil
	}
	return c.targets([]*row{next, previous}, 2)
}

// testimony returns a message with all of this node's evidence about r.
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

// relays reports whether testimonies about r at inc are still forwarded after this node's verdict. Other nodes may need
// them until memberlist detects the failure itself.
func (r *row) relays(inc uint32) bool {
	return r.phase == phaseConvicted && r.suspicion.inc == inc
}

// askForQuorum asks other members for their evidence about r if a quorum is overdue. With many suspects, it asks about
// a random sample, so that suspects without further evidence do not starve the others.
func (c *Core) askForQuorum(r *row) {
	s, suspects := r.suspicion, uint64(c.table.counts[Suspect])
	if suspects > inquiriesAtOnce && mix(r.hash+uint64(c.now))%suspects >= inquiriesAtOnce {
		return
	}
	wait := c.patience(r)
	if s.accepted.from == "" && !c.isHeard(s) { // without a sign of life, the quorum is overdue much sooner
		wait = min(wait, c.cfg.Verdicts.Patience)
	}
	if c.now < s.since+wait || c.confirmed(r) != nil || !c.panel(r, s.inc).majority {
		return
	}
	ask := c.testimony(r, c.helpers(r, s.inc, c.now, askedAtATime))
	ask.Asker, ask.Quietly = c.self.fact.name, true
	c.effects = append(c.effects, ask)
}

// answerAsker sends this node's evidence against r to a member that asked for it, if that evidence is a quorum.
func (c *Core) answerAsker(r *row, in Findings) {
	asker, s := c.witness(r, in.Asker), r.suspicion
	if asker == nil || r == c.self || s == nil || s.inc != in.Incarnation || r.phase != phaseConvicted && c.confirmed(r) == nil {
		return
	}
	answer := c.testimony(r, []Target{{asker.fact.name, asker.fact.addr}})
	answer.Quietly = true
	c.effects = append(c.effects, answer)
}
