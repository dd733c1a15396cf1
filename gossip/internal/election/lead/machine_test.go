//go:build !race

package lead

import (
	"fmt"
	"slices"
	"time"
)

// machine runs a node with a voter, if it is one, and commands that want all leads.
type machine struct {
	world *world
	index int
	name  string

	up, stopped bool
	lives       int           // starts of the machine and of its node
	rate        float64       // of its clock
	offset      time.Duration // of its clock
	wall        time.Duration // how wrong its time of day is

	disk, older []byte // what its voter has saved, and had a while before
	voter       *Voter
	voters      Directory
	boards      []posting // by machine
	leases      []*Lease  // nil while the node is down
	kept        []Held    // what the commands go on with meanwhile
	gives       []give
	writing     *Claim
	fencing     uint64 // the attempt for which its command has to fence the nodes in due
	due         []string
	arrangement *Arrangement
	out         []Out
}

// posting is what a machine gossips about the voters.
type posting struct {
	at     time.Duration
	voters *Voters
}

// give is a lead that was given back, which is repeated until a voter answers.
type give struct {
	claim Claim
	until time.Duration
}

func (m *machine) clock() time.Duration {
	return m.offset + time.Duration(float64(m.world.now)*m.rate)
}

func (m *machine) runs() bool { return m.up && !m.stopped && m.leases != nil }

func (m *machine) holds(lead int) bool {
	switch {
	case !m.up || m.stopped:
		return false
	case m.leases == nil:
		return m.kept[lead].Number != 0 && m.clock() < m.kept[lead].Until
	}
	return m.leases[lead].Holds(m.clock())
}

// boot starts the machine. Its clock begins anew, and nobody there holds anything.
func (m *machine) boot() {
	m.up = true
	m.offset = -time.Duration(float64(m.world.now) * m.rate)
	m.kept = make([]Held, m.world.leads)
	m.start()
}

// start starts the node, which goes on with what the commands still have.
func (m *machine) start() {
	m.lives++
	m.boards = make([]posting, len(m.world.machines))
	for lead, held := range m.kept {
		l := &Lease{Lead: leadName(lead), Node: m.name, Random: m.world.r.Uint64, Terms: m.world.terms(m.name)}
		l.Fence = m.world.extended && lead == fencedLead
		l.Resume(m.clock(), held)
		m.leases = append(m.leases, l)
	}
	m.open()
}

func (m *machine) open() {
	if m.disk == nil {
		return
	}
	v, err := OpenVoter(m.clock(), m.disk)
	if err != nil {
		panic(err)
	}
	m.voter = v
}

// end ends the node.
func (m *machine) end() {
	m.lives++
	m.writing = nil
	for lead, l := range m.leases {
		m.kept[lead] = l.Held(m.clock())
	}
	m.leases, m.voter, m.boards, m.gives, m.arrangement, m.out = nil, nil, nil, nil, nil, nil
	m.voters = Directory{}
}

func (m *machine) restart(down time.Duration) {
	if m.runs() {
		m.end()
		m.later(down, m.start)
	}
}

func (m *machine) crash(down time.Duration) {
	if !m.up || m.stopped {
		return
	}
	m.end()
	m.up = false
	if withoutDiskFirst {
		m.disk = m.older
	}
	m.later(down, m.boot)
}

// stop is what suspending a machine does, or its host when it has no time for it.
func (m *machine) stop(d time.Duration) {
	if !m.runs() {
		return
	}
	m.stopped = true
	at := m.clock()
	m.later(d, func() {
		m.stopped = false
		if m.world.clocksStop {
			m.offset -= m.clock() - at
		}
	})
}

// later does something unless the machine or its node was started or ended before.
func (m *machine) later(d time.Duration, f func()) {
	lives := m.lives
	m.world.after(d, func() {
		if m.lives == lives {
			f()
		}
	})
}

// send sends what has gathered. Letters travel as they do in a cluster.
func (m *machine) send() {
	for _, o := range m.out {
		var to *machine
		for _, other := range m.world.machines {
			if other.name == o.To {
				to = other
			}
		}
		letter := o.Letter.Encode()
		m.world.carry(m, to, func() {
			l, err := DecodeLetter(letter)
			if err != nil {
				panic(err)
			}
			to.read(m.name, l)
		})
	}
	m.out = nil
}

func (m *machine) reply(to string, l Letter) { m.out = append(m.out, Out{to, l}) }

func (m *machine) toVoters(l Letter) {
	if m.voters.Current != nil {
		for _, v := range m.voters.Current.Members {
			m.reply(v.Name, l)
		}
	}
}

// guard runs what a voter does. One that finds its promises broken ends, and is opened again later.
func (m *machine) guard(f func()) {
	if m.voter == nil {
		return
	}
	defer func() {
		if broken := recover(); broken != nil {
			m.world.broken = append(m.world.broken, fmt.Sprintf("%v: %s: %v", m.world.now, m.name, broken))
			m.voter = nil
			m.later(10*time.Second, m.open)
		}
	}()
	f()
}

func (m *machine) work() {
	m.guard(func() {
		out, err := m.voter.Work(m.clock(), func(b []byte) error { m.disk = b; return nil })
		if err != nil {
			panic(err)
		}
		m.out = append(m.out, out...)
		m.voters.Guide(m.voter)
	})
	m.send()
}

func (m *machine) tick() {
	if !m.runs() {
		return
	}
	now := m.clock()
	var claims []Claim
	for _, l := range m.leases {
		for _, c := range l.Tick(now) {
			if c.Free {
				m.gives = append(m.gives, give{c, now + DefaultLease})
				continue
			}
			claims = append(claims, c)
		}
	}
	left := m.gives[:0]
	for _, g := range m.gives {
		if now < g.until {
			claims, left = append(claims, g.claim), append(left, g)
		}
	}
	m.gives = left
	for part := range slices.Chunk(claims, MaxClaims) {
		m.toVoters(Letter{Claims: part, Retry: slices.ContainsFunc(m.leases, (*Lease).Retrying)})
	}
	if m.world.extended {
		m.write(now)
		m.fence(now)
	}
	m.choose(func() { m.out = append(m.out, m.voters.Tick(now, m.world.r.Uint64)...) })
	if a := m.arrangement; a != nil {
		m.out = append(m.out, a.Tick(now, m.timeOfDay())...)
		if founded := a.Founded(); founded != nil {
			m.world.bootstrapped = founded.Group
			m.choose(func() { m.voters.Follow(founded) })
		}
		if done, _ := a.Done(); done {
			m.arrangement = nil
		}
	}
	m.guard(func() {
		m.voter.Tick()
		if m.voter.disk.ticks%1000 == 0 { // a slow save, so that leadership transfers meet the other faults
			m.out = append(m.out, m.voter.Saving(MaxLease)...)
		}
	})
	m.work()
}

func (m *machine) timeOfDay() time.Time { return time.Unix(0, int64(m.world.now+m.wall)) }

// read takes a letter, as a node does.
func (m *machine) read(from string, l *Letter) {
	now := m.clock()
	if len(l.Raft) > 0 && m.voter == nil {
		m.open() // it was left out, and somebody needs it again
	}
	m.guard(func() {
		if len(l.Raft) > 0 {
			if err := m.voter.Hear(from, l); err != nil {
				panic(err)
			}
		}
		m.out = append(m.out, m.voter.Receive(now, m.timeOfDay(), from, l)...)
	})
	for _, a := range l.Answers {
		m.answered(now, a)
	}
	if l.Ask != 0 {
		m.question(now, from, l)
	}
	if m.voter != nil {
		m.voter.HearCandidate(now, from, l)
	}
	if l.Reply != 0 && m.arrangement != nil {
		m.arrangement.Hear(from, l)
	}
	m.choose(func() { m.voters.Hear(from, l) })
	m.work()
}

func (m *machine) answered(now time.Duration, a Answer) {
	if a.Result != nil {
		m.written(a.Result)
		return
	}
	lead := int(a.Lead[0] - 'a')
	m.leases[lead].Told(now, a)
	if held := m.leases[lead].Held(now); lead == fencedLead && held.Number == a.Row.Number && held.Number != m.fencing {
		m.fencing, m.due = held.Number, a.Row.due()
	}
	m.world.note(m.name, lead, m.leases[lead].Held(now))
	left := m.gives[:0]
	for _, g := range m.gives {
		if g.claim.Lead != a.Lead || g.claim.Number == a.Row.Number || a.Row.Term == 0 {
			left = append(left, g)
		}
	}
	m.gives = left
}

// question answers whoever arranges voters, and does what he asks for.
func (m *machine) question(now time.Duration, from string, l *Letter) {
	if l.Forget != 0 && m.voter != nil && m.voter.Standing().Group == l.Forget {
		m.forget()
	}
	if l.Summon && m.voter == nil {
		m.open()
	}
	if l.Summon && m.voter == nil {
		v, err := NewVoter(now, m.world.r.Uint64())
		if err != nil {
			panic(err)
		}
		m.voter = v
	}
	answer := Standing{}
	m.guard(func() {
		if l.Known != nil {
			m.voter.Beware(l.Known)
		}
		if l.Found != nil {
			if err := m.voter.Found(now, *l.Found); err != nil {
				panic(err)
			}
		}
		if len(l.Want) > 0 {
			m.voter.Change(l.Want)
		}
		answer = m.voter.Standing()
	})
	m.reply(from, Letter{Reply: l.Ask, Standing: &answer, Known: m.voters.Current})
}

func (m *machine) forget() { m.voter, m.disk, m.older = nil, nil, nil }

// tellVoters has the others know who the voters are, as boards do.
func (m *machine) tellVoters() {
	if !withoutDiskFirst || m.world.r.IntN(5) == 0 {
		m.older = m.disk
	}
	if !m.runs() {
		return
	}
	own := slices.Clone(m.boards)
	if m.voter != nil {
		if s, was := m.voter.Standing(), own[m.index].voters; len(s.Members) > 0 && !s.Joint {
			if was == nil || was.Group != s.Group || s.Voters().Newer(was) {
				own[m.index] = posting{m.world.now, s.Voters()}
			}
		}
	}
	m.notice(own)
	for _, other := range m.world.machines {
		if other != m {
			m.world.carry(m, other, func() { other.notice(own) })
		}
	}
}

// notice merges gossip. What a machine posted before it lost its disk keeps spreading until it posts again.
func (m *machine) notice(told []posting) {
	var all []*Voters
	changed := false
	for i, p := range told {
		if p.at > m.boards[i].at {
			m.boards[i], changed = p, true
		}
		if v := m.boards[i].voters; v != nil {
			all = append(all, v)
		}
	}
	if changed {
		m.voters.Gossiped(all)
		m.compare()
	}
}

func (m *machine) choose(step func()) {
	before := m.voters.Current
	if step(); m.voters.Current != before {
		m.compare()
	}
}

func (m *machine) compare() {
	if m.voter == nil {
		return
	}
	outdated, forGood := m.voter.Outdated(&m.voters)
	if outdated {
		m.voter = nil
	}
	if forGood {
		m.forget()
	}
}

// withoutDiskFirst makes the simulated machines send before they save.
var withoutDiskFirst bool
