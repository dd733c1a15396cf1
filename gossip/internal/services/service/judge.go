package service

import (
	"cmp"
	"time"

	"heartbeat/membership"
)

// judge sets the state of an instance, and adds the probe and the timers that it needs to the list.
func (l *List) judge(i, before *Instance, f *Facts) {
	canAsk := l.probe(i, before, f)
	i.State = i.decide(canAsk, CutOff(f.Condition), f.Now)
	i.Serving = (i.State.Serves() || i.State == Unwatched) && !i.ZeroWeight
	if i.State == Unwatched && !canAsk && gone(i.Member) {
		l.expire(i.Member.Since.Add(restart))
	}
	l.Undecided = l.Undecided || canAsk && i.unproven && i.answer == NotKnown
	l.timeLoss(i, before, f)
}

// decide is the decision table. The first row that applies gives the state.
func (i *Instance) decide(canAsk, cutOff bool, now time.Time) State {
	m, reported, down := i.Member, i.Body.State, i.answer.Down()
	var (
		replaced   = i.takenBy != "" || i.abandoned
		unhealthy  = !reported.Serves()
		prompt     = canAsk && !down && i.answer != Slow
		noPath     = down || i.UDP && i.Address() == m.Addr.Addr().Unmap()
		restarting = m.State == membership.Left && now.Sub(m.Since) < restart
	)
	for _, row := range [...]struct {
		applies bool
		state   State
	}{
		{replaced || i.hostDown, Lost},
		{unhealthy && (m.Local || !gone(m)), reported},
		{unhealthy, Lost},
		{m.Unreachable && !prompt, Lost}, // otherwise only its agent is affected
		{m.Via != "" && noPath, Lost},    // its member is alive, but this host's clients cannot reach it
		{i.noTCP && down, Lost},          // likewise
		{cutOff && down, Lost},           // this node may not have noticed yet that its member is gone
		{canAsk && i.unproven && i.answer != Accepts, Lost},
		{vouched(m, i.old, cutOff), reported},
		{m.ForcedOut || down, Lost},
		{canAsk || !gone(m), Unwatched},
		{restarting, Unwatched},
	} {
		if row.applies {
			return row.state
		}
	}
	return Lost
}

// probe requests a probe if the instance needs one, and takes the latest answer. It reports whether one is possible.
func (l *List) probe(i, before *Instance, f *Facts) bool {
	m, cutOff := i.Member, CutOff(f.Condition)
	direct := m.Via == "" && !i.noTCP
	target, canAsk := i.target(f.Networks)
	target.Optional = target.Trusted && !cutOff && direct && !l.alarm.mass.After(f.Now)
	target.Absent = m.Unreachable || m.State == membership.Failed || cutOff && m.State == membership.Suspect
	target.Ahead = vouched(m, i.old, cutOff) && !cutOff && !m.Unreachable && direct
	target.Relayed = m.Via != ""
	wasDown := before != nil && before.hostDown
	if canAsk && (!target.Optional || wasDown || f.Before.alarm.sweep.After(f.Now)) {
		i.answer = f.Answer(target)
		l.Ask = append(l.Ask, target)
		i.hostDown = i.answer == Dead || i.answer == Unreachable && (wasDown || f.Before.alarm.confirmed(f.Now))
		l.alarm.note(i, wasDown, f.Now)
	}
	return canAsk
}

// timeLoss records since when the instance is lost.
func (l *List) timeLoss(i, before *Instance, f *Facts) {
	if i.State == Lost && before != nil {
		i.seenLost = before.seenLost
		if before.State != Lost {
			i.seenLost = f.Now
		}
	}
	if i.State != Lost || !gone(i.Member) {
		i.lost = time.Time{}
	} else if !i.abandoned {
		i.lost = cmp.Or(i.lost, f.Now)
		l.expire(i.lost.Add(abandonAfter))
	}
}
