//go:build linux && (amd64 || arm64)

package agentsim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

const (
	// settleTime is what the operator lets pass before each look at the status.
	settleTime = 45
	// truthLimit is the time after the last action by which a green status must be true, and routine work green.
	truthLimit = 120
	// stopGrace is how long a member may be stopped before it is a problem, and a margin.
	stopGrace = 5*60 + 10
	// maxRounds is how often the operator follows the advice.
	maxRounds = 6
)

// review judges the clusters and repairs them. It reports whether all are whole and green in the end.
func (o *operator) review() bool {
	for o.inProgress > 0 {
		sleep(1)
	}
	o.logf("== review; routine: %t", o.routine)
	for rounds, mends, acted := 0, 0, o.now(); ; {
		sleep(settleTime)
		patient := o.now()-acted < truthLimit
		complaints, lies := o.survey()
		switch {
		case complaints == nil && lies == nil && !o.awaitsStoppedMember():
			o.expect(greenIsTrue, true, "")
			o.expect(map[bool]check{true: routineWorks, false: adviceRepairs}[o.routine], true, "")
			o.checkKeysDiffer()
			return true
		case complaints == nil && (patient || (o.awaitsStoppedMember() && !o.isSplitByKey())), o.routine && patient:
			continue
		case complaints == nil && slices.ContainsFunc(lies, func(l lie) bool { return l.excuse == "" }):
			o.expect(greenIsTrue, false, "status is green, but %v", lies)
			return false
		case complaints != nil && rounds >= maxRounds && o.now()-acted < stopGrace: // other_key_peers lasts that long
			continue
		case (complaints != nil && rounds >= maxRounds) || mends == maxRounds:
			o.expect(adviceRepairs, false, "after %d rounds of advice: %v %v", rounds, complaints, lies)
			return false
		case complaints == nil:
			for _, l := range lies {
				o.excuse(greenIsTrue, l.excuse, false)
				l.mend()
			}
			mends++
			rounds = -1 // the advice has yet to see what that has uncovered
		default:
			if o.routine {
				o.expect(routineWorks, false, "after routine actions: %v", complaints)
			}
			o.followAdviceSafely()
		}
		o.routine, acted = false, o.now()
		if !o.awaitsStoppedMember() { // or else another problem is yet to show
			rounds++
		}
	}
}

// lie is something that a green status denies. A limit may excuse it, and the operator then mends it unadvised.
type lie struct {
	text, excuse string
	mend         func()
}

func (l lie) String() string { return l.text + ";" }

// survey returns what the operator is told, and what is wrong in the clusters of which nothing is.
func (o *operator) survey() (complaints []string, lies []lie) {
	for cluster := 1; cluster <= o.clusters; cluster++ {
		told := o.complaints(cluster)
		if told == nil {
			lies = append(lies, o.lies(cluster)...)
		}
		complaints = append(complaints, told...)
	}
	o.logf("== complaints: %v; untrue: %v", complaints, lies)
	return complaints, lies
}

// complaints has the status of each host that is not green, and the errors of agents that have not started.
func (o *operator) complaints(cluster int) (all []string) {
	if len(o.serving(cluster)) == 0 {
		all = append(all, "no agent responds")
	}
	for _, h := range o.members(cluster) {
		if h.running() == nil {
			if text := h.lastWords(); text != "" {
				all = append(all, fmt.Sprintf("%s: %s;", h, text))
			}
		} else if s := query[httpapi.Status](h, "status"); s == nil {
			all = append(all, fmt.Sprint(h, " has no status;"))
		} else if !s.OK {
			all = append(all, fmt.Sprintf("%s: %s;", h, summary(s)))
		}
	}
	return all
}

// lastWords returns the error of an agent that has exited, or the warning of one that does not get to serve.
func (h *host) lastWords() string {
	switch {
	case h.agent != nil:
		return h.warning
	case h.exit != nil:
		return h.exit.Error()
	}
	return ""
}

func summary(s *httpapi.Status) string {
	parts := []string{s.Headline}
	for _, p := range s.Problems {
		parts = append(parts, fmt.Sprintf("%s %q next: %q", p.Code, p.Message, p.Command))
	}
	return strings.Join(parts, " ")
}

// awaitsStoppedMember reports whether a stop is too recent for status to have a verdict on it.
func (o *operator) awaitsStoppedMember() bool {
	for _, p := range o.running() {
		for m := range p.view().All() {
			if m.Stopped() && time.Since(m.Since) < seconds(stopGrace) {
				return true
			}
		}
	}
	return false
}

// isSplitByKey reports whether a stopped member is back at its address with another key, which status can see at once.
func (o *operator) isSplitByKey() bool {
	for _, p := range o.running() {
		for m := range p.view().All() {
			h := o.at(m.Addr.String())
			isBack := h != nil && h.cluster == p.host.cluster && h.running() != nil && h.linked(p.host)
			if m.Stopped() && isBack && h.agent.key() != p.key() {
				return true
			}
		}
	}
	return false
}

// lies compares the agents' answers with the operator's intent.
func (o *operator) lies(cluster int) (all []lie) {
	hosts, serving := o.members(cluster), o.serving(cluster)
	for _, observer := range serving {
		p := observer.agent
		for m := range p.view().All() {
			isOurs := func(h *host) bool { return h.name == m.Name && h.addr(gossipPort) == m.Addr }
			if m.State == membership.Alive && !slices.ContainsFunc(hosts, isOurs) {
				all = append(all, o.stranger(observer, m))
			}
		}
		for _, h := range hosts {
			if !p.lists(h) || h.running() == nil {
				all = append(all, o.missing(observer, h))
			} else if lost := p.lostChange(h); lost != "" {
				l := lie{text: fmt.Sprintf("%s lacks the %s of %s", observer, lost, h), mend: h.repeatChanges}
				if h.discarded {
					l.excuse = "state-discarded"
				}
				all = append(all, l)
			}
		}
	}
	if all == nil {
		for _, h := range hosts {
			h.discarded = false
		}
	}
	return all
}

// stranger is excused if one of the two has left the other's cluster, and no command has shown yet that it founds one.
func (o *operator) stranger(observer *host, m membership.Member) lie {
	l := lie{text: fmt.Sprintf("%s lists the stranger %s at %v", observer, m.Name, m.Addr)}
	for _, h := range []*host{observer, o.at(m.Addr.String())} {
		if h != nil && h.undeclared {
			l.excuse, l.mend = "invited-nobody", func() {
				if h.undeclared {
					h.foundAfresh()
				}
			}
		}
	}
	return l
}

// missing is excused if a clone has taken the stopped host's place, or if no agent lacks a host that it has met.
func (o *operator) missing(observer, h *host) lie {
	l := lie{text: fmt.Sprintf("%s does not list %s", observer, h), excuse: "nobody-remembers", mend: func() {
		if h.agent == nil {
			h.start()
		} else if h.running() != nil {
			o.inviteAgain(h)
		}
	}}
	hasItsName := func(other *host) bool { return other.name == h.name }
	if h.agent == nil && slices.ContainsFunc(o.serving(h.cluster), hasItsName) {
		l.excuse = "name-taken"
		return l
	}
	for _, witness := range o.serving(h.cluster) {
		for known := range witness.knows() {
			if known.cluster == h.cluster && !witness.agent.lists(known) {
				l.excuse = ""
			}
		}
	}
	return l
}

// lostChange names an acknowledged change of the host that is not in force at this agent.
func (p *process) lostChange(h *host) string {
	var instances []gossip.Instance
	p.do(func() { instances = p.node.Services().Of("web") })
	getsTraffic := func(i gossip.Instance) bool { return i.Node == h.name && i.Serving }
	switch m, _ := p.member(h); {
	case h.drained && slices.ContainsFunc(instances, getsTraffic):
		return "drain"
	case h.tag != "" && m.Tags["v"] != h.tag:
		return "tag"
	}
	return ""
}

// checkKeysDiffer covers the clusters of several hosts. A node that has left keeps its key until it invites a host.
func (o *operator) checkKeysDiffer() {
	agents := slices.DeleteFunc(o.running(), func(p *process) bool { return o.isLast(p.host) })
	for _, p := range agents {
		for _, other := range agents {
			if p.host.cluster < other.host.cluster {
				o.expect(keyPerCluster, p.key() != other.key(), "the clusters of %s and %s have one key",
					p.host, other.host)
			}
		}
	}
}

// followAdviceSafely is one round of repairs.
func (o *operator) followAdviceSafely() {
	wasSplit, keys := o.twoMajorities() != "", map[*host][]string{}
	for _, h := range o.present() {
		keys[h] = h.keysOnDisk()
	}
	o.repaired = map[*host]bool{}
	for cluster := 1; cluster <= o.clusters; cluster++ {
		o.followAdvice(cluster)
	}
	sleep(healTime)
	split := o.twoMajorities()
	o.expect(adviceIsSafe, wasSplit || split == "", "after following the advice, %s", split)
	for _, h := range o.present() {
		now := h.keysOnDisk()
		lost := slices.DeleteFunc(keys[h], func(id string) bool { return slices.Contains(now, id) })
		o.expect(adviceIsSafe, len(lost) == 0, "after following the advice, %s has lost the keys %v", h, lost)
	}
}

// twoMajorities names two agents that have met, and of which each now has a majority without the other.
func (o *operator) twoMajorities() string {
	actsWithout := func(p *process, h *host) bool {
		m, known := p.member(h)
		return p.host.knows()[h] && isGone(m, known) && !m.Probation && p.view().Majority().MayAct()
	}
	for _, p := range o.running() {
		for _, other := range o.running() {
			if p.host.cluster == other.host.cluster && actsWithout(p, other.host) && actsWithout(other, p.host) {
				return fmt.Sprintf("%s and %s both have a majority", p.host, other.host)
			}
		}
	}
	return ""
}

func (h *host) keysOnDisk() (ids []string) {
	for _, path := range h.files(func(path string) bool { return strings.Contains(path, "/own-keyring.json") }) {
		if ring, err := gossip.LoadKeyring(path); err == nil { // or else its keys are lost
			for _, key := range ring.List() {
				ids = append(ids, key.ID)
			}
		}
	}
	return ids
}
