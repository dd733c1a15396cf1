package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"heartbeat/membership/internal/roll"
)

// zone is the core of n0, whose members n1 to nK have just gone silent. It plays the owner and the other nodes.
type zone struct {
	core    *Core
	now     time.Time
	size    int
	members int

	mark   roll.Mark      // of the zone in the peers' pages
	sender int            // of those pages; 0 for the last member
	mute   bool           // the peers send none
	lives  map[int]uint32 // where the peers know another process than the first
	result func(*Probed)  // edits the result of a probe of the zone, which is silence with answering controls
	probes []Probe        // in progress

	zoneCounts
}

type zoneCounts struct {
	begun, sends, messages, evicted, restored, largestStep int
}

func member(i int) string { return "n" + strconv.Itoa(i) }

func loseThird(t *testing.T, size int) *zone { return loseZone(t, size, 3*size, true) }

// loseZone accuses just enough members for a round.
func loseZone(t *testing.T, size, members int, rolls bool) *zone {
	cfg := Config{Self: "n0", SuspicionLapse: 10 * time.Minute, Verdicts: &Verdicts{Silence: 6200 * time.Millisecond}}
	z := &zone{core: newCore(t, cfg), size: size, members: members, mark: roll.Silent, result: func(*Probed) {}}
	for i := range members {
		z.core.Step(epoch, Joined{Name: member(i), Incarnation: 1, Life: 1, Rolls: rolls})
	}
	z.now = epoch.Add(time.Minute)
	z.accuse(massSize, members-1)
	z.messages = 0
	return z
}

func (z *zone) accuse(count, by int) {
	for i := range count {
		z.step(Accused{Subject: member(i + 1), Incarnation: 1, Accuser: member(by), Source: SourceInbound})
	}
}

func (z *zone) has(i int) bool { return 1 <= i && i <= z.size }

func (z *zone) step(in Input) {
	changes := 0
	for _, effect := range z.core.Step(z.now, in) {
		switch e := effect.(type) {
		case Changed:
			changes++
		case Probe:
			z.probes = append(z.probes, e)
			z.begun++
		case SendRoll:
			z.sends += len(e.To)
		case Testify, Summon, Check, Confirm:
			z.messages++
		case Evict:
			z.evicted++
			z.step(EngineFailed{e.Subject, e.Incarnation})
		case Restore:
			if m, _ := z.core.View(z.now).Member(e.Subject); m.State == Failed {
				z.restored++
				z.step(Joined{Name: e.Subject, Incarnation: 1, Life: e.Life, Rolls: true})
			}
		}
	}
	z.largestStep = max(z.largestStep, changes)
}

// deliver sends a peer's complete sheet.
func (z *zone) deliver(number roll.Round) {
	var roster []roll.Process
	lost := map[uint64]bool{}
	for i := range z.members {
		roster = append(roster, roll.Process{Hash: hashName(member(i)), Life: cmp.Or(z.lives[i], 1)})
		lost[roster[i].Hash] = z.has(i)
	}
	slices.SortFunc(roster, func(a, b roll.Process) int { return cmp.Compare(a.Hash, b.Hash) })
	sheet := roll.NewSheet(number, roster)
	for i, p := range roster {
		if lost[p.Hash] {
			sheet.Raise(i, z.mark)
		} else {
			sheet.Raise(i, roll.Present)
		}
	}
	for _, page := range sheet.Pages(member(cmp.Or(z.sender, z.members-1)), 1200) {
		z.step(RollReceived{page})
	}
}

// pass ends the probes and delivers pages every half second.
func (z *zone) pass(span time.Duration) {
	for end := z.now.Add(span); z.now.Before(end); {
		next, ended := z.now.Add(time.Second/2), z.probes
		z.probes = nil
		for wake, ok := z.core.NextWake(); ok && wake.Before(next); wake, ok = z.core.NextWake() {
			z.now = slices.MaxFunc([]time.Time{z.now, wake}, time.Time.Compare)
			z.step(Tick{})
		}
		z.now = next
		if z.core.rounds.open != nil && !z.mute {
			z.deliver(z.core.rounds.latest)
		}
		for _, p := range ended {
			i, _ := strconv.Atoi(p.Subject.Name[1:])
			in := Probed{Subject: p.Subject.Name, Incarnation: p.Incarnation, Last: p.Last, Answered: !z.has(i),
				ControlsAsked: 1, ControlsAnswered: 1}
			z.result(&in)
			z.step(in)
		}
	}
}

func (z *zone) count(s State) int { return z.core.View(z.now).Count(s) }
func (z *zone) failed() int       { return z.count(Failed) }

func (z *zone) unreachable() (n int) {
	for m := range z.core.View(z.now).All() {
		if m.Unreachable {
			n++
		}
	}
	return n
}

func answer(p *Probed) { p.Answered = true }

// Rule 14.
func TestWorkDoesNotGrowWithAMassFailure(t *testing.T) {
	for _, size := range []int{10, 100, 1000} {
		z := loseThird(t, size)
		z.pass(2500 * time.Millisecond)
		if z.unreachable() != size || z.failed() != 0 {
			t.Errorf("%d of %d are unreachable after half a round, and %d failed", z.unreachable(), size, z.failed())
		}
		z.pass(time.Minute)
		if z.failed() != size || z.evicted != size {
			t.Errorf("%d of %d have failed, and %d in memberlist", z.failed(), size, z.evicted)
		}
		if z.begun > 16 || z.sends > 100 || z.messages > 0 || z.largestStep > 2*batchSize {
			t.Errorf("%d suspects: %d probes, %d sends, %d other messages, %d changes at once",
				size, z.begun, z.sends, z.messages, z.largestStep)
		}
	}
}

// Rules 6, 10, 14 and 15.
func TestTimeoutsOfAMassFailure(t *testing.T) {
	for _, tc := range []struct {
		name            string
		members         int
		mark            roll.Mark
		congested       bool
		notBefore, upTo time.Duration // in seconds
	}{
		{"silent", 100, roll.Silent, false, 5, 7},
		{"in the minority", 40, roll.Silent, false, 5, 7},
		{"stalled", 100, roll.Stalled, false, 10, 13},
		{"stalled during congestion", 100, roll.Stalled, true, 30, 34},
	} {
		z := loseZone(t, 30, tc.members, true)
		z.mark = tc.mark
		z.step(Congested{tc.congested})
		z.pass(tc.notBefore * time.Second)
		early, condition, unreachable := z.failed(), z.core.View(z.now).Condition(), z.unreachable()
		z.pass((tc.upTo - tc.notBefore) * time.Second)
		if early != 0 || z.failed() != 30 {
			t.Errorf("%s: %d have failed after %d s, and %d after %d s", tc.name, early, tc.notBefore, z.failed(), tc.upTo)
		}
		if smaller := tc.members < 60; (condition == Minority) != smaller || (unreachable == 30) == tc.congested {
			t.Errorf("%s: before the verdicts, the node is %v and %d are unreachable", tc.name, condition, unreachable)
		}
	}
}

// Rules 3, 14 and 15.
func TestMarksNeedTheNodesOwnProbes(t *testing.T) {
	for name, result := range map[string]func(*Probed){
		"postponed":      func(p *Probed) { p.Postponed = true },
		"silent control": func(p *Probed) { p.ControlsAnswered = 0 },
		"answered":       answer,
	} {
		z := loseThird(t, 50)
		z.result = result
		z.pass(30 * time.Second)
		if z.failed() > 0 {
			t.Errorf("%s: %d have failed", name, z.failed())
		}
	}
}

// Rule 14: the members may be starved, or their marks unread.
func TestAMissingMarkFailsNobody(t *testing.T) {
	z := loseThird(t, 50)
	z.mark = roll.Unknown
	z.result = func(p *Probed) { p.Answered = p.Subject != "n1" }
	z.pass(30 * time.Second)
	if z.failed() != 1 || z.count(Suspect) != 0 || z.core.rounds.open != nil {
		t.Errorf("%d have failed and %d are suspect, want only n1 failed and no more rounds", z.failed(), z.count(Suspect))
	}
}

// Rule 14.
func TestBriefOutageNeedsNoRefutations(t *testing.T) {
	z := loseThird(t, 50)
	for range 4 {
		z.mark, z.result = roll.Silent, func(*Probed) {}
		z.accuse(massSize, z.members-1)
		z.pass(4 * time.Second)
		z.mark, z.result = roll.Present, answer
		z.pass(time.Second)
		if z.count(Alive) != z.members || z.evicted > 0 || z.core.Pressure().RefutationsUntil.After(z.now) {
			t.Fatalf("%d of %d are alive, and %d were failed; %+v", z.count(Alive), z.members, z.evicted, z.core.Pressure())
		}
	}
}

// Rule 14: the members may have been present while this node slept.
func TestPauseRestartsTheRounds(t *testing.T) {
	z := loseThird(t, 50)
	z.pass(5 * time.Second)
	z.now = z.now.Add(10 * time.Second)
	z.pass(4 * time.Second)
	early := z.failed()
	z.pass(4 * time.Second)
	if early != 0 || z.failed() != 50 {
		t.Errorf("%d have failed 4 s after the pause and %d after 8 s, want 0 and 50", early, z.failed())
	}
}

// Rule 14.
func TestRoundEndsAPartition(t *testing.T) {
	for _, tc := range []struct {
		name    string
		answers bool
		lives   map[int]uint32
		want    int
	}{
		{"healed", true, nil, 20},
		{"in one direction", false, nil, 0},
		{"with another process", true, map[int]uint32{3: 2}, 0},
	} {
		z := loseThird(t, 20)
		z.pass(time.Minute)
		z.mark, z.lives, z.result = roll.Present, tc.lives, func(p *Probed) { p.Answered = p.Answered || tc.answers }
		z.step(Reached{"n1"})
		z.pass(2 * time.Second)
		if z.restored != tc.want || z.failed() != 20-tc.want {
			t.Errorf("%s: %d are restored and %d failed, want %d restored", tc.name, z.restored, z.failed(), tc.want)
		}
	}
}

// Rule 14.
func TestAnotherRosterOnlyDelaysVerdicts(t *testing.T) {
	z := loseThird(t, 20)
	z.members++ // the peers know of a newcomer
	z.step(Record{Name: member(z.members - 1), State: Failed, Life: 7})
	z.pass(30 * time.Second)
	for i := range z.members - 1 {
		if m, _ := z.core.View(z.now).Member(member(i)); (m.State == Failed) != z.has(i) {
			t.Errorf("%s is %v", m.Name, m.State)
		}
	}
}

// Rule 14.
func TestNodeAmongOlderAgentsProbesForItself(t *testing.T) {
	z := loseZone(t, 20, 60, false)
	z.mute = true
	z.accuse(20, 58)
	z.accuse(20, 59)
	z.pass(12 * time.Second)
	if z.failed() != 20 || z.evicted > 0 {
		t.Errorf("%d of 20 have failed, and %d were hidden from memberlist's gossip", z.failed(), z.evicted)
	}
}

// Rules 13 and 14.
func TestRoundsSucceedOnASmallBudget(t *testing.T) {
	z := loseThird(t, 50)
	var next time.Time
	z.result = func(p *Probed) {
		p.Postponed = z.now.Before(next)
		if !p.Postponed {
			next = z.now.Add(2 * time.Second)
		}
	}
	z.step(Congested{true})
	z.pass(20 * time.Second)
	if z.failed() != 50 {
		t.Errorf("%d of 50 have failed", z.failed())
	}
}

// Rule 14.
func TestRoundsHaveABoundedRate(t *testing.T) {
	z := loseThird(t, 10)
	z.mark = roll.Present
	rounds := map[roll.Round]bool{}
	for i := range uint64(3000) {
		z.now = z.now.Add(10 * time.Millisecond)
		z.deliver(roll.Round(mix(i)).Fresh(z.members))
		rounds[z.core.rounds.latest] = true
	}
	if len(rounds) < 10 || len(rounds) > 32 || z.sends > 15*30 {
		t.Errorf("%d rounds and %d sends in 30 s", len(rounds), z.sends)
	}
}

// Rule 15.
func TestNobodyFailsWhileRefutationsArrive(t *testing.T) {
	z := loseZone(t, 100, 300, false)
	z.mute, z.result = true, func(p *Probed) { p.Postponed = true }
	for i := range 100 {
		z.step(EngineFailed{Name: member(i + 1), Incarnation: 1})
	}
	for i := range 80 {
		z.step(Joined{Name: fmt.Sprint("n", i+1), Incarnation: 2})
		z.pass(time.Duration(i%2) * time.Second / 2)
	}
	if z.failed() > 0 || !z.core.Pressure().RefutationsUntil.After(z.now) {
		t.Errorf("%d have failed; %+v", z.failed(), z.core.Pressure())
	}
	z.result = func(*Probed) {}
	z.pass(15 * time.Second)
	if z.failed() != 20 {
		t.Errorf("%d have failed after the last refutation, want the other 20", z.failed())
	}
}

// Rules 10 and 15.
func TestCongestionStopsTheClockOfAnIsolationCheck(t *testing.T) {
	z := &zone{core: newCore(t, Config{Self: "n0", Verdicts: &Verdicts{}}), size: 2, result: func(*Probed) {}}
	z.now = joinAll(z.core, 3, epoch).Add(time.Minute)
	z.step(RollCall{Silent: []string{"n1", "n2"}})
	z.step(Congested{true})
	z.pass(time.Minute)
	z.step(Congested{false})
	during := z.failed()
	z.pass(20 * time.Second)
	if during != 0 || z.failed() != 2 {
		t.Errorf("%d failed during congestion and %d after it, want 0 and 2", during, z.failed())
	}
}

// Rule 14: two nodes return from a partition, in which they have marked all others silent.
func TestMarksOfASmallSideAreDiscarded(t *testing.T) {
	z := loseZone(t, 97, 100, true)
	z.mark, z.result = roll.Present, answer
	z.pass(time.Minute)
	z.mark, z.mute = roll.Silent, true
	z.deliver(z.core.rounds.latest.Fresh(z.members))
	z.pass(2500 * time.Millisecond)
	if z.count(Suspect) > 0 || z.core.rounds.open == nil {
		t.Errorf("%d members are suspect; want none, and a round that the small side can join", z.count(Suspect))
	}
}

// Rule 14: the other side's new round can have the number of this side's last one.
func TestPageOfAFailedMemberIsNoEcho(t *testing.T) {
	z := loseThird(t, 20)
	z.pass(time.Minute)
	z.sends = 0
	z.step(RollReceived{roll.NewSheet(z.core.rounds.latest, nil).Pages("n1", 1200)[0]})
	if z.sends == 0 {
		t.Error("the page has begun no round")
	}
}

// confirming passes time until the node has begun its probes before the verdicts, and takes those probes.
func (z *zone) confirming() (results []Probed) {
	for range 20 {
		if z.core.inProgress(beforeVerdicts) == 0 {
			z.pass(time.Second / 2)
		}
	}
	for _, p := range z.probes {
		results = append(results,
			Probed{Subject: p.Subject.Name, Incarnation: 1, Last: true, ControlsAsked: 1, ControlsAnswered: 1})
	}
	z.probes = nil
	return results
}

// Rules 14 and 15: a slow node gets the result of its probes a round later, when the marks are gone.
func TestLateConfirmation(t *testing.T) {
	for _, tc := range []struct {
		name           string
		mark           roll.Mark
		returned, want int
	}{
		{"of dead members", roll.Unknown, 0, 20},
		{"after a repair", roll.Silent, 5, 0},
	} {
		z := loseThird(t, 20)
		results := z.confirming()
		z.mark, z.size, z.result = tc.mark, z.size-tc.returned, func(p *Probed) { p.Postponed = true }
		z.pass(3 * time.Second)
		for _, in := range results {
			z.step(in)
		}
		if len(results) == 0 || z.failed() != tc.want {
			t.Errorf("%s: %d have failed after %d probes, want %d", tc.name, z.failed(), len(results), tc.want)
		}
	}
}

// Rule 14: otherwise nobody would accuse a host that dies while slow members keep the rounds going.
func TestTrailingRoundReplacesNoAccusations(t *testing.T) {
	z := loseThird(t, 20)
	z.mark, z.result = roll.Present, answer
	z.pass(2 * time.Second)
	first := z.core.Pressure().RollReplacesGossip
	z.deliver(z.core.rounds.latest.Next())
	if second := z.core.Pressure().RollReplacesGossip; !first || second {
		t.Errorf("the first round replaces gossip: %v; the second: %v", first, second)
	}
}

// Rule 14.
func TestHealingDoesNotWaitForAnotherRoster(t *testing.T) {
	for life, want := range map[uint32]bool{1: true, 2: false} {
		z := loseThird(t, 70) // four segments
		z.pass(time.Minute)
		z.step(Reached{"n1"})
		z.mark, z.lives, z.sender = roll.Present, map[int]uint32{3: life}, 1
		z.deliver(z.core.rounds.latest)
		if got := z.core.Pressure().RollReplacesGossip; got != want {
			t.Errorf("with process %d, the roll replaces gossip: %v", life, got)
		}
	}
}

func TestEachSplitOverturnsOnce(t *testing.T) {
	z := loseThird(t, 20)
	for want := uint64(1); want <= 2; want++ {
		z.pass(time.Minute)
		z.mark, z.result = roll.Present, answer
		z.step(Reached{"n1"})
		z.pass(time.Minute)
		if got := z.core.totals.tally.Overturned; got != want {
			t.Errorf("%d overturned after %d splits", got, want)
		}
		z.mark, z.result = roll.Silent, func(*Probed) {}
		z.accuse(massSize, z.members-1)
	}
}

// lastSuspect returns a zone in the rounds after an event. n1 is suspect there, and the peers have stopped marking it.
func lastSuspect(t *testing.T) *zone {
	z := loseThird(t, 20)
	z.mark, z.result = roll.Present, answer
	z.pass(20 * time.Second)
	z.size, z.mark = 1, roll.Silent
	z.result = func(p *Probed) { p.Postponed = true }
	z.deliver(z.core.rounds.latest.Next())
	z.pass(2 * time.Second)
	z.mark = roll.Unknown
	if z.count(Suspect) != 1 || !z.core.rounds.open.trailing {
		t.Fatalf("%d suspects, want one in a trailing round", z.count(Suspect))
	}
	return z
}

// Rule 14: a slow node can miss all testimonies, and witnesses that have failed the member do not repeat them.
func TestRoundsDecideASuspectThatGetsNoQuorum(t *testing.T) {
	z := lastSuspect(t)
	z.result = func(*Probed) {}
	z.pass(15 * time.Second)
	if z.failed() != 1 {
		t.Error("the silent member has not failed")
	}
}

// Rules 13 and 14: only the probes for marks get through the budget here.
func TestOneProbeDecidesTheLastSuspect(t *testing.T) {
	z := lastSuspect(t)
	z.step(EngineFailed{"n1", 1})
	z.result = func(p *Probed) {
		i := z.core.roundProbe(p.Subject, p.Incarnation)
		p.Postponed = i < 0 || z.core.probing[i].purpose != forMark
	}
	z.core.table.get("n1").suspicion.grouped = true
	z.pass(12 * time.Second)
	if z.failed() != 1 {
		t.Error("the silent member has not failed")
	}
}

// The peers' pages keep marking the zone silent, and this node's next probes are lost.
func TestMemberThatHasJustAnsweredDoesNotFail(t *testing.T) {
	z := loseThird(t, 10)
	z.pass(4 * time.Second)
	z.step(Checked{Subject: "n1", Incarnation: 1, Answered: true})
	z.pass(4 * time.Second)
	if m, _ := z.core.View(z.now).Member("n1"); m.State == Failed || z.failed() != 9 {
		t.Fatalf("4 s after its answer, n1 is %v, and %d members have failed", m.State, z.failed())
	}
	if z.pass(6 * time.Second); z.failed() != 10 {
		t.Errorf("%d of 10 members have failed in the end", z.failed())
	}
}

// In this run, a suspect misses its final probe, answers a probe of the roll, and is then reported by memberlist.
func TestAnswerInARoundOutdatesTheFinalProbe(t *testing.T) {
	newWorld(t, 14158, map[string]int{}).run()
}
