package oracle

import (
	"time"

	"heartbeat/simulator/scenario"
)

// WrongVerdict is a verdict on a running node that no outage longer than the scenario's brief_outage accounts for.
//
// This is the operator's measure, and it crosses the classes. A justified or late verdict is wrong if its outage was
// brief. A false positive is not if its subject was paused for longer.
type WrongVerdict struct {
	At       Number `json:"at_s"`
	Observer string `json:"observer"`
	Subject  string `json:"subject"`
	// Step is the index in the timeline of the fault behind the verdict, or -1 if there is none.
	Step int `json:"step"`
	// Cause and Evidence are the observer's reason, as in a failed event.
	Cause    string `json:"cause,omitempty"`
	Evidence string `json:"evidence,omitempty"`
}

// suspectVerdict returns the verdict of now, unless its subject is down or has been stopped or paused for long since
// the given moment. A long loss of the path can still excuse it.
func (j *Judge) suspectVerdict(o Observation, since time.Duration) *WrongVerdict {
	if !j.truth.Running(o.Subject) {
		return nil
	}
	for _, e := range j.ledger.episodes {
		stops := e.fault == nil || e.fault.Kind == scenario.PauseFault
		recent := e.at <= j.now && e.repair > since
		long := e.repair-e.at > j.outages.brief
		if stops && recent && long && e.hits(o.Subject) {
			return nil
		}
	}
	return &WrongVerdict{
		At: seconds(j.now), Observer: j.name(o.Observer), Subject: j.name(o.Subject), Cause: o.Cause, Evidence: o.Evidence,
		Step: j.ledger.blame(j.now, since, o.Observer, o.Subject).step,
	}
}

// countWrong does nothing for nil.
func (j *Judge) countWrong(v *WrongVerdict) {
	if v == nil {
		return
	}
	j.result.Verdicts.Wrong++
	if j.result.FirstWrong == nil {
		j.result.FirstWrong = v
	}
}

// FirstWrong returns the first verdict that is known to be wrong so far, or nil. One on a node that is cut off is known
// only when the outage ends.
func (j *Judge) FirstWrong() *WrongVerdict { return j.result.FirstWrong }
