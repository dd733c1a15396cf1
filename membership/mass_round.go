package membership

import (
	"cmp"
	"slices"
	"time"

	"heartbeat/membership/internal/roll"
)

// A mass failure is decided in rounds, in which all nodes gossip one roll with a mark for each member (rule 14). This
// file begins, gossips and ends the rounds. mass_probe.go produces the marks, and mass_absence.go acts on them.
//
// Rounds need no common clock: a node that joins one tells a few others at once, so all begin it within some round
// trips.
//
// When healing reaches one of six or more members that failed together, it begins a round. If a side has fewer than six
// members, or the split has lasted an hour, members return one by one. State exchanges and the healer's accusations
// wait for the round, unless the two sides disagree on one of its segments (package roll).
//
// A peer that has not applied the round yet would accuse the members that have just returned. So for 3 s after a round,
// a node rejects a peer's list in which more than five live members are dead. Its own join is exempt, and so is a
// periodic exchange with sync.digest: false.

const (
	// rosterKeepsFailed is for how long a round can bring a failed member back. The healer does it afterward.
	rosterKeepsFailed = time.Hour
	// healingRounds is the least time between two rounds that this node begins for failed members, in rounds.
	healingRounds = 3
)

// RollReceived delivers a page of another node's [SendRoll].
type RollReceived struct{ Page []byte }

// Reached reports that a member that is listed as failed has answered. If many have failed, the core begins a round.
type Reached struct{ Subject string }

// SendRoll asks the owner to send each page to each member in To, in a packet of its own. The core bounds the rate.
type SendRoll struct {
	Pages [][]byte // of at most Config.RollPageBytes; the owner may retain them
	To    []Target // the owner may retain it
}

func (in RollReceived) input(c *Core) { c.rollReceived(in) }
func (in Reached) input(c *Core)      { c.reached(in) }
func (SendRoll) effect()              {}

// rounds is the state that outlasts a round.
type rounds struct {
	open         *round
	latest       roll.Round
	began        time.Duration // the first of the rounds that lead to the open one
	due          time.Duration // of advanceRound, or never
	judgedFor    time.Duration // the value of due when the condition was last judged
	healsAt      time.Duration // the earliest time of the next round for failed members
	returnsUntil time.Duration // a member that was marked silent has lately been present
	missing      map[*row]*absence
	check        confirmation
	deaf         int  // rounds in a row in which a probe's control was silent
	disputed     bool // the other side of a split has another roster, so some of its members need refutations
	lasting      bool // many suspects have outlasted a round, or many members have failed
	surveyed     bool // see noteUnmarked
}

// round is the round in progress.
type round struct {
	sheet    *roll.Sheet
	roster   []*row // sorted by hash
	self     int    // index in the roster
	began    time.Duration
	previous *round // nil if this one continues none
	uniform  bool   // all members take part, so the roll can replace memberlist's gossip about them
	trailing bool   // it continues an event that is over for this node
	split    bool   // it is uniform, and the other side of a partition may have reached its verdicts

	done     map[*row]bool // this node has newer information than their marks
	outside  int           // listed members that are known not to be present, as of the latest marks that have spread
	restored bool          // it has brought failed members back

	roundGossip
	roundProbes
}

// roundGossip is this node's part in spreading a round's marks.
type roundGossip struct {
	sendAt    time.Duration
	turn      int
	announced int  // see announceChange
	behind    *row // it gets the next pages; random recipients alone would miss a few nodes in each round

	connected bool // this node has had a page or an answer; until then it is mute, because it may only be able to send
	gotPage   bool
	joined    bool // it has had a page in this round or the previous one
	returns   bool // a silent member has come back
}

// roundLength fits two rounds into the timeout of a silent host, and leaves a probe's result time to spread.
func (c *Core) roundLength() time.Duration {
	v := c.cfg.Verdicts
	return max(min(3*v.ProbeInterval, v.Silence/2), 4*v.ProbeTimeout, time.Millisecond)
}

func (c *Core) takesPart() bool {
	return c.cfg.Verdicts != nil && c.self != nil && c.self.fact.state == Alive
}

func (c *Core) onRoster(r *row) bool {
	return r.phase.counts() || r.fact.state == Failed && c.now-r.fact.since < rosterKeepsFailed
}

// roster costs O(n), and is not sorted yet.
func (c *Core) roster() []*row {
	return slices.DeleteFunc(slices.Clone(c.table.rows), func(r *row) bool { return !c.onRoster(r) })
}

func allTakePart(roster []*row) bool {
	return !slices.ContainsFunc(roster, func(r *row) bool { return r.phase.counts() && !r.rolls })
}

// index returns r's place in the roster, or -1.
func (o *round) index(r *row) int {
	i, _ := slices.BinarySearchFunc(o.roster, r, byHash)
	if i == len(o.roster) || o.roster[i] != r {
		return -1
	}
	return i
}

func (o *round) markOf(r *row) roll.Mark {
	if o == nil {
		return roll.Unknown
	}
	if i := o.index(r); i >= 0 {
		return o.sheet.Mark(i)
	}
	return roll.Unknown
}

// mostPresent counts the members that are present in this round, or in the previous one if they were more.
func (o *round) mostPresent() int {
	if o == nil {
		return 0
	}
	return max(o.sheet.Count(roll.Present), o.previous.mostPresent())
}

func byHash(a, b *row) int {
	if a.hash != b.hash {
		return cmp.Compare(a.hash, b.hash)
	}
	return cmp.Compare(a.fact.name, b.fact.name)
}

// requestRound waits briefly, because the first refusals of killed processes can make a round unnecessary.
func (c *Core) requestRound() {
	if c.rounds.due == never {
		c.rounds.due = c.now + max(c.cfg.Verdicts.ProbeInterval/10, 1)
	}
}

func (c *Core) beginFreshRound() {
	roster := c.roster()
	c.beginRound(c.rounds.latest.Fresh(len(roster)), roster)
}

// newSheet sorts the roster.
func newSheet(number roll.Round, roster []*row) *roll.Sheet {
	slices.SortFunc(roster, byHash)
	processes := make([]roll.Process, len(roster))
	for i, r := range roster {
		processes[i] = roll.Process{Hash: r.hash, Life: r.life}
	}
	return roll.NewSheet(number, processes)
}

// beginRound replaces the open round, if there is one.
func (c *Core) beginRound(number roll.Round, roster []*row) {
	before := c.rounds.open
	o := &round{
		sheet: newSheet(number, roster), roster: roster, began: c.now, uniform: allTakePart(roster),
		previous: before, probed: map[*row]bool{}, done: map[*row]bool{},
	}
	eventOver := c.table.counts[Suspect] < massSize && c.table.counts[Failed] < massSize
	o.trailing = eventOver && number == c.rounds.latest.Next()
	mayHaveVerdicts := c.rounds.lasting || c.table.counts[Failed] >= massSize
	o.split = o.uniform && mayHaveVerdicts
	c.rounds.lasting = o.split || (before != nil && c.manySuspects())
	o.self = o.index(c.self)
	o.sheet.Raise(o.self, roll.Present)
	if before == nil {
		c.rounds.began = c.now
		c.rounds.missing = map[*row]*absence{}
	} else {
		o.outside, before.previous = before.outside, nil
		o.joined, o.connected = before.gotPage, before.gotPage
	}
	if before != nil && before.wasDeaf {
		c.rounds.deaf++
	} else {
		c.rounds.deaf = 0
	}
	c.rounds.open, c.rounds.latest, c.rounds.due = o, number, c.now
	c.mass.until = max(c.mass.until, c.now+c.roundLength())
}

// rollReceived merges a page. Whatever arrives, a node joins at most three rounds in the length of one.
func (c *Core) rollReceived(in RollReceived) {
	page, ok := roll.Parse(in.Page)
	if !ok {
		c.totals.ignored++
		return
	}
	sender := c.table.get(page.Sender)
	if !c.takesPart() || sender == nil || !c.onRoster(sender) {
		return
	}
	switch o := c.rounds.open; {
	case o == nil && !sender.phase.counts() && !page.Round.After(c.rounds.latest): // its side has had fewer rounds
		c.beginFreshRound()
		c.invite(sender)
	case page.Round.Echoes(c.rounds.latest):
		if o != nil && o.previous != nil { // slow nodes lag by a round
			o.previous.sheet.Merge(page, func(i int) { c.wasPresent(o.previous.roster[i]) })
		}
	case !page.Round.After(c.rounds.latest):
		if o == nil { // the sender is new, or was cut off
			c.beginFreshRound()
		}
	case o == nil, !o.joined, c.now >= o.began+c.roundLength()/3:
		c.joinRound(page, sender)
	}
	if o := c.rounds.open; o != nil && page.Round == c.rounds.latest {
		var present []*row
		behind := o.sheet.Merge(page, func(i int) { present = append(present, o.roster[i]) })
		heals := !o.gotPage && !sender.phase.counts() // without a reply, its healer falls back to refutations
		if behind || heals {
			o.behind = sender
		}
		c.rounds.disputed = c.rounds.disputed || !sender.phase.counts() && o.sheet.Disputed()
		o.gotPage, o.joined = true, true
		c.noteContact(slices.ContainsFunc(present, c.wasSilent))
		c.announceChange(present)
		c.askForChange(sender, page)
	}
}

func (c *Core) joinRound(page roll.Page, sender *row) {
	roster := c.roster()
	if !page.Round.Fits(len(roster)) {
		c.totals.ignored++
		return
	}
	if c.rounds.open != nil && c.marksHaveSpread() {
		c.applyMarks()
		c.noteUnmarked()
	}
	// The smaller side of a partition that has just ended has marked this side silent. A new round discards those
	// marks.
	if page.Round != c.rounds.latest.Next() && c.contradictsView(page, roster) {
		c.beginRound(page.Round.Fresh(len(roster)), roster)
		c.invite(sender)
		return
	}
	c.beginRound(page.Round, roster)
}

// invite sends a new round at once to a member from the other side of a partition, and to a few others.
func (c *Core) invite(r *row) {
	c.rounds.open.behind, c.rounds.open.joined = r, true
	c.noteContact(true)
}

// contradictsView reports whether the page's silent members that are alive here outnumber its present ones. Suspect and
// failed members do not count: on the smaller side of a lasting split every page is mostly silent, so counting them
// would make its nodes discard each other's rounds.
func (c *Core) contradictsView(page roll.Page, roster []*row) bool {
	sheet := newSheet(page.Round, roster)
	sheet.Merge(page, func(int) {})
	contradicted := 0
	for i, r := range roster {
		if sheet.Mark(i) == roll.Silent && r.fact.state == Alive {
			contradicted++
		}
	}
	return contradicted > sheet.Count(roll.Present)
}

// noteContact follows a page or an answer. The start of an event and the first return in a round are passed on at once.
func (c *Core) noteContact(returned bool) {
	o := c.rounds.open
	if returned && !o.returns || o.previous == nil && !o.connected {
		c.sendRoll(c.recipients(roll.Burst))
	}
	if returned && !o.returns {
		for i := range c.probing {
			c.probing[i].outdated = c.probing[i].purpose == forMark
		}
	}
	o.connected, o.returns = true, o.returns || returned
}

// reached begins a round that can end a partition, or repeats its first page.
func (c *Core) reached(in Reached) {
	r := c.table.get(in.Subject)
	unanswered := c.rounds.open != nil && !c.rounds.open.joined
	rests := c.now < c.rounds.healsAt && !unanswered
	if !c.takesPart() || r == nil || rests {
		return
	}
	roster, together := c.roster(), 0
	for _, m := range roster {
		if !m.phase.counts() && (m.fact.since-r.fact.since).Abs() < togetherWithin {
			together++
		}
	}
	// If either side is small, its refutations cost less than a round of the whole cluster.
	if min(together, c.heldCount()) < massSize || !r.rolls || !allTakePart(roster) {
		return
	}
	c.rounds.healsAt = c.now + healingRounds*c.roundLength()
	if c.rounds.open == nil {
		c.beginFreshRound()
	}
	c.sendRoll([]Target{r.target()})
}

// advanceRound does what is due, and sets the next time.
func (c *Core) advanceRound() {
	o, late := c.rounds.open, c.now-c.rounds.due
	switch {
	case !c.takesPart(), o == nil && !c.manySuspects():
		c.endRounds()
		return
	case o == nil:
		c.beginFreshRound()
		return
	case late > c.roundLength(): // this node was paused, so it has missed members that were present meanwhile
		c.restartAbsences()
		c.continueRounds()
		return
	}
	backlog := c.applyMarks()
	end := o.began + c.roundLength()
	if c.now >= end && !backlog {
		c.noteUnmarked()
		c.continueRounds()
		return
	}
	if c.now >= o.sendAt {
		o.sendAt = c.now + c.roundLength()/time.Duration(roll.Sends(len(o.roster)))
		c.probeForMarks()
		if o.connected && c.now > o.began {
			c.sendRoll(c.recipients(c.fanout()))
		}
		o.turn++
	}
	c.rounds.due = min(o.sendAt, end)
	if backlog {
		c.rounds.due = c.now + batchPause
	}
}

func (c *Core) continueRounds() {
	if len(c.rounds.missing) > 0 || c.manySuspects() || c.stillHealing() {
		c.beginRound(c.rounds.latest.Next(), c.roster())
	} else {
		c.endRounds()
	}
}

// stillHealing reports whether the open round has brought some failed members back, and left others undecided.
func (c *Core) stillHealing() bool {
	o := c.rounds.open
	for i, r := range o.roster {
		if o.restored && r.phase == phaseFailed && o.sheet.Mark(i) == roll.Unknown && o.sheet.Agreed(i) {
			return true
		}
	}
	return false
}

func (c *Core) endRounds() {
	c.rounds = rounds{latest: c.rounds.latest, healsAt: c.rounds.healsAt, due: never}
}

// marksHaveSpread reports whether the marks of the members that take part should have arrived.
func (c *Core) marksHaveSpread() bool { return c.now >= c.rounds.open.began+c.roundLength()/2 }

func (c *Core) fanout() int {
	o := c.rounds.open
	n := o.sheet.Fanout(o.turn)
	if o.returns { // even a complete sheet still changes
		n = max(n, 1)
	}
	if !o.uniform || c.now < c.mass.congestedUntil { // packet loss is not why marks are missing
		n = min(n, 1)
	}
	return n
}

func (c *Core) recipients(count int) (to []Target) {
	o := c.rounds.open
	listed := func(i int) bool { return o.roster[i].phase == phaseAlive && !c.relayed(o.roster[i]) }
	if o.behind != nil {
		to, o.behind = append(to, o.behind.target()), nil
	}
	for k := range count - len(to) {
		i := o.sheet.Pick(mix(c.self.hash+uint64(c.now)+uint64(k)), o.self, listed)
		if i >= 0 && !slices.Contains(to, o.roster[i].target()) {
			to = append(to, o.roster[i].target())
		}
	}
	return to
}

func (c *Core) sendRoll(to []Target) {
	send := func(sheet *roll.Sheet, to ...Target) {
		c.effects = append(c.effects, SendRoll{sheet.Pages(c.cfg.Self, c.cfg.RollPageBytes), to})
	}
	var current []Target
	for _, t := range to {
		if withheld := c.withheldFrom(t.Name); len(withheld) > 0 {
			send(c.rounds.open.sheet.Without(withheld), t)
		} else {
			current = append(current, t)
		}
	}
	if len(current) > 0 {
		send(c.rounds.open.sheet, current...)
	}
}
