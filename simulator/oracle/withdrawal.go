package oracle

import (
	"time"

	"heartbeat/membership"
)

// Withdrawals counts how often an observer stopped sending traffic to a member: it marked the member unreachable, or
// declared it failed without having done so.
type Withdrawals struct {
	Total int `json:"total"`
	// Needless counts those about a member that was running, had a path to the observer, and whose host was not frozen.
	Needless int `json:"needless"`
}

// Reachability is a change of an observer's early signal about a suspect.
type Reachability struct {
	At                time.Duration
	Observer, Subject int
	Unreachable       bool
}

// Reach takes one change of the early signal. It returns an error, and takes nothing, under the conditions of
// [Judge.Observe].
func (j *Judge) Reach(r Reachability) error {
	if ok, err := j.admit("a change of reachability", r.At, r.Observer, r.Subject); !ok {
		return err
	}
	switch {
	case !r.Unreachable:
		j.reached(r.Observer, r.Subject)
	case r.At >= 0 && j.views.get(r.Observer, r.Subject) != believe(membership.Failed): // the two have separate event logs
		side := j.book(sawUnreachable, r.Observer, r.Subject)
		j.withdraw(side, r.Observer, r.Subject)
	}
	return nil
}

// reached ends the early signal.
func (j *Judge) reached(observer, subject int) {
	delete(j.unreachable, j.pairOf(observer, subject))
	j.ledger.unreachable.end(j.now, view{observer, subject})
}

// pair is one process's relation to a member.
type pair struct{ observer, life, subject int }

func (j *Judge) pairOf(observer, subject int) pair {
	return pair{observer, j.nodes[observer].life, subject}
}

// withdraw notes that the observer stops sending traffic to the subject, unless it has already.
func (j *Judge) withdraw(side *Side, observer, subject int) {
	key := j.pairOf(observer, subject)
	if _, already := j.unreachable[key]; already {
		return
	}
	j.unreachable[key] = j.now
	suspected := j.views.suspectedSince(j.now, observer, subject)
	j.result.Withdrawals.Total++
	if j.judge(observer, subject, suspected).class >= FalseFrozen && !j.nodes[subject].hostFrozen.since(j.cause(suspected)) {
		j.result.Withdrawals.Needless++
		side.Needless++
	}
}
