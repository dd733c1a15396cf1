package election

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election/lead"
	"heartbeat/membership"
)

// EventKind is the kind of the events that report leader changes.
const EventKind = "lead"

// Why a tenure ended. The former leader gossips the first four; observers infer the others.
const (
	causeReleased  = "released"
	causeMoved     = "moved"
	causeExpired   = "expired"
	causeAbandoned = "abandoned" // provisional: the program may still resume or release the lease
	causeFailed    = "failed"
	causeLeft      = "left"
	causeUnknown   = "unknown"
	causeFirst     = "first"
)

var causeTexts = map[string]string{
	causeReleased:  "released it",
	causeMoved:     "handed it over on request",
	causeExpired:   "could not renew its lease",
	causeAbandoned: "stopped renewing its lease",
	causeFailed:    "failed or is unreachable",
	causeLeft:      "left the cluster",
	causeUnknown:   "reported no cause",
}

const (
	// causeWait is how long a new leader's event waits for the cause, which travels from another node.
	causeWait = 2 * time.Second
	// maxObserved bounds the memory of leads that no member mentions any longer.
	maxObserved = 4096
)

// tenure is one node's time as the leader.
type tenure struct {
	lead, node string
	term       uint64
	cause      string    // empty while it lasts
	superseded time.Time // when a later term was first seen
}

func (t tenure) over() bool { return t.cause != "" && t.cause != causeAbandoned }

// observer turns gossiped state into events. Each lead's terms are reported in rising order, and none twice.
type observer struct {
	node hostNode
	last map[string]tenure
}

func (o *observer) step(context.Context) (pause time.Duration, idle bool) {
	gossiped := o.read()
	idle = true
	for _, t := range gossiped {
		idle = o.observe(t) && idle
	}
	if len(o.last) > len(gossiped)+maxObserved {
		kept := make(map[string]tenure)
		for _, t := range gossiped {
			kept[t.lead] = o.last[t.lead]
		}
		o.last = kept
	}
	return causeWait / 10, idle
}

// read returns the tenures in the gossiped state, oldest first.
func (o *observer) read() (all []tenure) {
	o.node.read = nil // a tenure that waits for a cause must be seen again
	o.node.Notices(func(owner string, body []byte) {
		switch n, err := lead.DecodeNotice(body); {
		case err != nil:
		case n.Holding != nil:
			all = append(all, tenure{lead: n.Holding.Lead, node: owner, term: n.Holding.Term})
		case n.Ended != nil && lead.CheckName(n.Ended.Lead) == nil && causeTexts[n.Cause] != "":
			all = append(all, tenure{lead: n.Ended.Lead, node: owner, term: n.Ended.Term, cause: n.Cause})
		}
	})
	slices.SortStableFunc(all, func(a, b tenure) int { return cmp.Compare(a.term, b.term) })
	return all
}

// observe reports what is new about t. It returns false if t has to wait.
func (o *observer) observe(t tenure) bool {
	last := o.last[t.lead]
	if t.term < last.term || t.term == last.term && last.over() {
		return true
	}
	// A term is at least the Unix time of its election, so this one began before the node started and is not a change.
	// The minute bounds the effect of clock skew.
	if t.term > last.term && t.term < uint64(o.node.Started().Unix()) && time.Since(o.node.Started()) < time.Minute {
		o.last[t.lead] = t
		return true
	}
	if t.term > last.term {
		last.superseded = cmp.Or(last.superseded, time.Now())
		cause, certain := o.cause(last)
		if !certain && time.Since(last.superseded) < causeWait {
			o.last[t.lead] = last
			return false
		}
		text := fmt.Sprintf("%s is the leader of %s (fencing token %d)", t.node, t.lead, t.term)
		if cause != causeFirst {
			text += fmt.Sprintf(": the previous leader %s %s", last.node, causeTexts[cause])
		}
		o.emit(t, "acquired", cause, last.node, text)
	} else {
		t.superseded = last.superseded
	}
	if t.over() {
		o.emit(t, "ended", t.cause, "", fmt.Sprintf("%s no longer leads %s: it %s", t.node, t.lead, causeTexts[t.cause]))
	}
	o.last[t.lead] = t
	return true
}

func (o *observer) cause(last tenure) (cause string, certain bool) {
	switch m, _ := o.node.View().Member(last.node); {
	case last.node == "":
		return causeFirst, true
	case last.over():
		return last.cause, true
	case m.State == membership.Left:
		return causeLeft, true
	case m.State != membership.Alive:
		return causeFailed, m.State != membership.Suspect
	}
	return cmp.Or(last.cause, causeUnknown), false
}

func (o *observer) emit(t tenure, state, cause, previous, text string) {
	o.node.Emit(component.Event{Kind: EventKind, Node: t.node, Message: text, Fields: map[string]string{
		"lead": t.lead, "term": strconv.FormatUint(t.term, 10), "state": state, "cause": cause, "previous": previous,
	}})
}
