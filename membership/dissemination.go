package membership

import (
	"slices"
	"time"
)

// SWIM's dissemination is memberlist's gossip. A node that first hears of an accusation, a refutation or a failure
// queues that message, and adds it to its pings, its acks and the packets that it sends to a few random members at each
// gossip interval. It drops the message after about 4 log10(n) transmissions. So news reaches n nodes in O(log n)
// intervals, and each node sends it O(log n) times. The core sees that gossip as [Accused] and [Refuted].
//
// This file disseminates the evidence that we add to a suspicion, which travels in three ways (rules 3 and 4):
//
//   - The accuser tells the witnesses ([Summon]), and each witness tells the others ([Testify]), directly. No other
//     node needs a single testimony.
//   - A node that first sees a quorum passes it to its two neighbors in hash order and to one member at random. The
//     neighbors make sure that it reaches everybody, and the random links that this takes few hops. That is three
//     messages per node, where gossip would send nine and take several rounds.
//   - Signs of life are gossiped, without the testimonies. They only matter when the timeout is near.
//
// If several members crash at once or packets are lost, a node may still miss the quorum. It then asks for it.

// askedAtATime is how many members a node asks for missing testimonies. One of them may have crashed too, or a packet
// may be lost.
const askedAtATime = 2

// sharing is what this node has passed on about a suspicion.
type sharing struct {
	untold    untold
	relayed   quorumKind // the best quorum
	confirmed bool       // its own testimony, as an accusation during a mass failure
	gossiped  signs      // the signs of life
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
	disputedRefusals // the suspect shows a sign of life; gossip would bring that news after the verdict
)

// signs are the signs of life that can delay a verdict.
type signs struct {
	heard    bool
	heardOf  time.Duration // 0 if unknown
	accepted acceptance
}

// learned records that there is evidence about r to share.
func (c *Core) learned(r *row, what untold) {
	r.suspicion.shared.untold = max(r.suspicion.shared.untold, what)
	c.touch(r)
}

// learnedSign records a sign of life. Until there is a testimony, the first one will carry it.
func (c *Core) learnedSign(r *row) {
	if len(r.suspicion.testimonies) > 0 {
		c.learned(r, news)
	}
	c.touch(r)
}

// spread sends the evidence about r that has not been shared yet.
func (c *Core) spread(r *row, q quorumCheck) {
	s, what := r.suspicion, r.suspicion.shared.untold
	s.shared.untold = nothing
	var to []Target
	if what >= ownTestimony {
		to = c.targets(q.witnesses, maxWitnesses)
	}
	if what == ownAccusation && len(to) > 0 {
		c.effects = append(c.effects, Summon{Subject: r.fact.name, Incarnation: s.inc, To: to})
		to = nil
	}
	now := signs{heard: c.isHeard(s), accepted: s.accepted}
	if s.heardOf != neverHeard {
		now.heardOf = s.heardOf
	}
	if kind := c.quorumKind(s, q); s.shared.relayed < kind {
		s.shared.relayed, s.shared.gossiped = kind, now
		for _, t := range append(c.neighbors(), c.helpers(r, s.inc, c.now, 1)...) {
			if !slices.Contains(to, t) {
				to = append(to, t)
			}
		}
	}
	if len(to) > 0 {
		c.effects = append(c.effects, c.findings(r, to))
	}
	if what != nothing && now != s.shared.gossiped && !s.refused {
		s.shared.gossiped = now
		c.gossipSigns(r)
	}
}

// quorumKind ranks the quorum that this node can pass on.
func (c *Core) quorumKind(s *suspicion, q quorumCheck) quorumKind {
	switch {
	case len(q.quorum) < 2 && !c.fullQuorum(s):
		return noQuorum
	case !s.refused && s.shared.relayed == quorumOfRefusals:
		return disputedRefusals
	case !s.refused:
		return quorumOfSilence
	case c.isHeard(s):
		return disputedRefusals
	}
	return quorumOfRefusals
}

// gossipSigns gossips r's signs of life. The wire format needs a witness or the time of a last packet.
func (c *Core) gossipSigns(r *row) {
	gossip := c.findings(r, nil)
	keep := 0
	if gossip.Before < 0 {
		keep = 1
	}
	if len(gossip.Witnesses) >= keep {
		gossip.Quietly, gossip.Witnesses, gossip.Refused = false, gossip.Witnesses[:keep], gossip.Refused[:keep]
		c.effects = append(c.effects, gossip)
	}
}

// sendAccusation tells a suspect that has shown a sign of life (rule 5). Gossip may not reach it, and it may
// have refuted without this node's knowledge.
func (c *Core) sendAccusation(r *row) {
	c.effects = append(c.effects, Summon{r.fact.name, r.suspicion.inc, []Target{r.target()}})
}

// remindThroughHearer sends the accusation to a member that hears a held-back suspect, and so has its refutation. A
// slow node behind a cut may know no relay, and have no budget for askForQuorum (slow-behind-a-cut.yaml).
func (c *Core) remindThroughHearer(r *row) {
	if r.phase != phaseHeldBack {
		return
	}
	for _, name := range r.suspicion.hearers {
		if hearer := c.witness(r, name); hearer != nil {
			via := Target{Name: r.fact.name, Addr: hearer.fact.addr}
			c.effects = append(c.effects, Summon{r.fact.name, r.suspicion.inc, []Target{via}})
			return
		}
	}
}

// reminders is about how many nodes repeat an accusation at a time. A slow suspect must not get it from every member.
const reminders = 20

// remindSuspect repeats the accusation to a suspect that this node hears, or whose accusation a round may have kept
// from being gossiped.
func (c *Core) remindSuspect(r *row) {
	s := r.suspicion
	unaware := s.heardBy(c.cfg.Self) || s.grouped && len(s.testimonies) == 0
	chosen := mix(c.self.hash+uint64(c.now))%uint64(c.heldCount()) < reminders
	if unaware && chosen {
		c.sendAccusation(r)
		c.remindThroughHearer(r)
	}
}

// offerRelay tells r's first accuser that this node hears r, so that its next probes go through this node (rule 2).
func (c *Core) offerRelay(r *row) {
	s := r.suspicion
	if len(s.accusers) == 0 {
		return
	}
	if accuser := c.witness(r, s.accusers[0]); accuser != nil {
		offer := Findings{Subject: r.fact.name, Incarnation: s.inc, Age: c.now - s.since, Hearers: []string{c.cfg.Self}}
		c.effects = append(c.effects, Testify{Findings: offer, To: []Target{accuser.target()}, Quietly: true})
	}
}

// neighbors are the unaccused, directly reachable members next to this node in hash order. It costs O(n).
func (c *Core) neighbors() []Target {
	var next, previous *row
	for _, m := range c.table.rows {
		if m.phase != phaseAlive || m == c.self || c.relayed(m) {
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

// findings returns a direct message with all of this node's evidence about r.
func (c *Core) findings(r *row, to []Target) Testify {
	s := r.suspicion
	f := Findings{Subject: r.fact.name, Incarnation: s.inc, Witnesses: make([]string, len(s.testimonies)),
		Refused: make([]bool, len(s.testimonies)), Age: c.now - s.since, Hearers: slices.Clone(s.hearers), Before: s.before(),
		AcceptedFrom: s.accepted.from, AcceptedAfter: s.accepted.after}
	for i, t := range s.testimonies {
		f.Witnesses[i], f.Refused[i] = t.witness, t.refused
	}
	return Testify{Findings: f, To: to, Quietly: true}
}

// relays reports whether testimonies about r at inc are still forwarded after this node's verdict. Other nodes may need
// them until memberlist detects the failure itself.
func (r *row) relays(inc uint32) bool {
	return r.phase == phaseConvicted && r.suspicion.inc == inc
}

// askForQuorum asks other members for their evidence about r if a quorum is overdue, and again shortly before a
// verdict. A member that has r's refutation responds with that instead (rule 5).
func (c *Core) askForQuorum(r *row, q quorumCheck) {
	s, wait := r.suspicion, c.timeout(r).length
	if !s.stalled() && !c.isHeard(s) { // without a sign of life, the quorum is overdue much sooner
		wait = min(wait, c.cfg.Verdicts.Patience)
	}
	condemned := q.reached() || r.fact.unreachable()
	var to []Target
	switch {
	case c.now >= s.since+wait && !q.reached() && q.standing == majority:
		to = c.helpers(r, s.inc, c.now, askedAtATime)
	case condemned && c.now >= c.verdictAt(r)-c.cfg.Verdicts.Patience:
		to = c.mayHaveRefutation(r)
	}
	if len(to) > 0 {
		ask := c.findings(r, to)
		ask.Asker = c.cfg.Self
		c.effects = append(c.effects, ask)
	}
}

// mayHaveRefutation returns the members to ask before a verdict. A node that gossip has missed, and whose probes do not
// reach the suspect, sees no sign of life and knows of no hearer. Any member will then do.
func (c *Core) mayHaveRefutation(r *row) (to []Target) {
	s := r.suspicion
	for _, name := range s.hearers {
		if hearer := c.witness(r, name); hearer != nil {
			to = append(to, hearer.target())
		}
	}
	if len(to) == 0 {
		return c.helpers(r, s.inc, c.now, 1)
	}
	return to
}

// answerAsker sends this node's evidence against r to a member that asked for it, if that evidence is a quorum.
func (c *Core) answerAsker(r *row, in Findings) {
	asker, s := c.witness(r, in.Asker), r.suspicion
	if asker == nil || r == c.self || s == nil || s.inc != in.Incarnation {
		return
	}
	if r.phase == phaseConvicted || c.checkQuorum(r).reached() {
		c.effects = append(c.effects, c.findings(r, []Target{asker.target()}))
	}
}
