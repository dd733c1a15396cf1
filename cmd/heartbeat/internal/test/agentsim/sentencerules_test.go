//go:build linux && (amd64 || arm64)

package agentsim

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip/httpapi"
)

// sentenceRule judges the sentences that match its pattern. A sentence begins with its source: why, step and now (of
// why), status, incident (a line of the log about one) or log.
//
// Rewording a sentence can leave a pattern without a match. TestSentencesAreTrue then fails, because each rule must
// apply in one of its plans.
type sentenceRule struct {
	name    check
	pattern *regexp.Regexp
	holds   func(claim) bool
}

// says registers a rule as a check of its own, so that a search counts each kind of false sentence.
func says(name check, pattern string, holds func(claim) bool) sentenceRule {
	guarantees["says-"+name] = "`why`, `status` and the log report what was observed"
	return sentenceRule{"says-" + name, regexp.MustCompile(pattern), holds}
}

var sentenceRules = slices.Concat(causeRules, presentRules, stepRules, timeRules, linkRules, omissionRules)

// A cause is what was seen at the verdict. The patterns accept either tense, and the present must be true now.
var causeRules = []sentenceRule{
	says("gone", `process(?:es)?(?: of the other \d+ members)? (is|are|was|were) gone`, seen(wasGone)),
	says("refused", `hosts? (refuse[sd]?) packets`, seen(refused)),
	says("stalled", `process(?:es)? (is|are|was|were|seemed) stalled`, func(c claim) bool {
		if c.match[1] == "seemed" {
			return seen(gotNoReply)(c)
		}
		return seen(stalled)(c)
	}),
	says("accepted", `hosts? (accept(?:s|ed)?) connections`, seen(gotNoReply)),
	says("silent", `^(?:why|status|step|log|incident): .*?(answer(?:s|ed)?) no probe`, seen(gaveNoAnswer)),
	says("running", `it (runs|was running), but`, seen(ran)),
	says("still-sent", `packets still (arrived) after`, seen(ran)),
	says("can-send", `^status: .*which (can) still send`, seen(ran)),
	says("some-send", `^status: .*some of them can still send`, func(c claim) bool {
		return slices.ContainsFunc(c.about, func(h *host) bool { return ran(c, nil, h, c.last(15)) })
	}),
	says("crashes", `^status: .*became a new process \d+ times in the last (\S+),`, func(c claim) bool {
		_, period := bounds(c.match[1])
		return c.about[0].lastStart > c.at-c.took-period-5*c.slowness()
	}),
	says("pauses", `^status: .*has reported \d+ pauses in the last (\S+);`, func(c claim) bool {
		_, period := bounds(c.match[1])
		return c.was(stopped|starved, c.about[0], span{c.at - c.took - period - 1, c.at})
	}),
	says("many-others", `^(?:log|step): .*(?:together with many others|many other members are silent)`, func(c claim) bool {
		fine := func(h *host) bool { return h == c.teller || !c.troubled(c.teller, h, c.last(30)) }
		return len(slices.DeleteFunc(slices.Clone(c.hosts), fine)) >= 2
	}),
	says("not-seen", `^why: .*has not been seen since n\d+ restarted`, func(c claim) bool {
		h, when := c.about[0], span{c.teller.lastStart, c.at}
		couldNotJoin := c.linkWas(noTCP, c.teller, h, when) || c.at < c.teller.lastStart+5*c.slowness()
		couldNotJoin = couldNotJoin || c.option(noRejoin) && c.missedByAny(c.hosts[0], when) // it tries only its seeds
		return c.teller.lastStart > firstFault && (couldNotJoin || c.missedByAny(h, when))
	}),
	says("forced-out", `an operator.* force[sd]`, func(c claim) bool { return c.about[0].absent }),
	says("left", `(?:left gracefully|learns that n\d+ has left)`, func(c claim) bool {
		return c.was(leaving, c.about[0], c.ever())
	}),
	says("brief-outages", `^status: .*was suspected \d+ times in the last (\S+),`, func(c claim) bool {
		_, period := bounds(c.match[1])
		h, when := c.about[0], span{c.at - c.took - period, c.at}
		return c.was(down|starved, h, when) || slices.ContainsFunc(c.hosts, func(peer *host) bool {
			return c.linkWas(unreliable, h, peer, when)
		})
	}),
}

// observation reports whether one host could have seen something of another in a period.
type observation func(c claim, by, h *host, when span) bool

func wasGone(c claim, by, h *host, when span) bool {
	return c.was(noProcess, h, when) || c.linkWas(rejected, by, h, when)
}

func refused(c claim, by, h *host, when span) bool {
	return c.was(refusing, h, when) || c.linkWas(rejected, by, h, when)
}

// gotNoReply also holds if the reply was only read late, by this host or by one whose finding it has received.
func gotNoReply(c claim, _, h *host, when span) bool {
	slow := func(other *host) bool { return c.was(starved, other, when) || c.linkWas(lossy|delayed, other, h, when) }
	return c.was(stopped, h, when) || slices.ContainsFunc(c.hosts, slow)
}

func stalled(c claim, _, h *host, when span) bool { return c.was(stopped|starved, h, when) }

func ran(c claim, _, h *host, when span) bool {
	justStarted := h.lastStart > when.from && h.lastStart < when.to // the timeline may not have it yet
	return justStarted || c.was(starting, h, when) || !c.stayed(noProcess, h, when)
}

func gaveNoAnswer(c claim, by, h *host, when span) bool {
	return wasSilent(c, by, h, when) || c.was(noProcess, h, when)
}

func wasSilent(c claim, by, h *host, when span) bool {
	stallUnseen := c.was(stopped, h, when) && c.linkWas(noTCP, by, h, when) // only a connection shows that the host is up
	hostWasSilent := c.was(off|starved, h, when) || c.moved(h) || stallUnseen
	return hostWasSilent || c.was(starved, by, when) || c.linkWas(unreliable, by, h, when)
}

// seen judges an observation at the time that its sentence claims. The pattern's first group is the verb.
func seen(observed observation) func(claim) bool {
	return func(c claim) bool {
		verb, when := c.match[1], c.ever()
		past := strings.HasPrefix(verb, "w") || strings.HasSuffix(verb, "ed")
		atVerdict := strings.HasPrefix(c.text, "log") || strings.Contains(c.text, "failed ") && ago.MatchString(c.text)
		switch {
		case !past:
			when = c.last(15)
		case strings.HasPrefix(c.text, "incident"): // it dates the first suspicion
		case atVerdict, strings.HasPrefix(c.text, "step"):
			when = c.dated(30)
		}
		return c.forEachSubject(func(by, h *host) bool { return observed(c, by, h, when) })
	}
}

// The last lines of `why` are true of some moment during its probe.
var presentRules = []sentenceRule{
	says("now-answers", `^now: n\d+ answers (?:probes|by TCP|other members)`, probed(ran)),
	says("now-stopped", `^now: .* is up and refuses packets`, func(c claim) bool {
		justDied := c.about[0].agent == nil && c.about[0].on         // the timeline may not have it yet
		return justDied || probed(refused)(c) || c.moved(c.about[0]) // it refuses packets for its former address
	}),
	says("now-stalled", `^now: .* accepts connections, but nothing replies`, probed(gotNoReply)),
	says("now-silent", `^now: .* is silent`, probed(wasSilent)),
	says("now-unanswered", `^now: .* answers no probe`, func(c claim) bool {
		return c.troubled(c.teller, c.about[0], c.last(2)) || c.moved(c.about[0])
	}),
	says("now-sends", `^now: .*packet (?:from it )?arrived \S+ ago`, func(c claim) bool {
		backlog := c.was(starved, c.about[0], c.last(60)) // a simulated CPU sends its queue even after a kill
		return backlog || ran(c, nil, c.about[0], c.orWhileQueued(c.dated(1)))
	}),
}

func probed(observed observation) func(claim) bool {
	return func(c claim) bool { return observed(c, c.teller, c.about[0], span{c.at - 2, c.at + 2*tick}) }
}

// The steps of `why` blame no probe that nobody sent, and do not guess whether a process was restarted.
var stepRules = []sentenceRule{
	says("probe", `^step: (n\d+) suspects n\d+, which did not answer a probe`, func(c claim) bool {
		return c.missedByAny(c.about[0], c.last(45)) || c.was(down, c.named(c.match[1])[0], c.last(45))
	}),
	says("own-probe", `^step: (n\d+) suspects n\d+, and gets no answer from most`, gotNoAnswer),
	says("witness", `^step: the witnesses (n\d.*?) get no answer either`, gotNoAnswer),
	says("testimony", `^step: (n\d.*?) got no answer to further`, func(c claim) bool {
		return slices.ContainsFunc(c.hosts, func(carrier *host) bool { // in whose socket the testimony may have waited
			c.teller = carrier
			return gotNoAnswer(c)
		})
	}),
	says("refutes", `^step: n\d+ refutes the suspicion$`, func(c claim) bool {
		return c.about[0] == c.teller || !c.was(starting, c.about[0], c.episode())
	}),
	says("same-process", `^step: .*as the process that was declared failed`, func(c claim) bool {
		verdict := slices.IndexFunc(c.why.Steps, func(s httpapi.Step) bool { return s.Kind == "verdict" || s.Kind == "failed" })
		sent := c.orWhileQueued(c.last(0)).from // the news may have waited during a pause
		return verdict < 0 || !c.was(starting, c.about[0], span{c.time(c.why.Steps[verdict].At), sent})
	}),
	says("new-process", `^step: .*as a new process`, func(c claim) bool { return c.about[0].lastStart > firstFault }),
	says("earlier-silence", `^step: .*recovered from a silence before`, func(c claim) bool {
		return c.missedByAny(c.about[0], span{firstFault, c.episode().from})
	}),
}

// gotNoAnswer requires a fault between the subject and each host that the pattern's first group names.
func gotNoAnswer(c claim) bool {
	c.by = c.named(c.match[1])
	return c.forEachPair(func(by, h *host) bool { return c.troubled(by, h, c.orWhileQueued(c.last(45))) || c.moved(h) })
}

// A time is that of the event, or that of learning it.
var timeRules = []sentenceRule{
	says("verdict-date", `^why: .*was declared failed .*ago`, datesVerdict),
	says("verdict-date-status", `^status: member .*was declared failed \S+ ago`, datesVerdict),
	says("verdict-date-group", `^status: .*were declared failed .*ago`, datesVerdict),
	says("leave-learned", `left gracefully; n\d+ learned of it`, func(c claim) bool {
		when := c.dated(0)
		started := c.teller.lastStart <= when.to                             // its node gossips before its API serves
		awake := !c.stayed(stopped, c.teller, when) || c.faultsChanged(when) // the timeline can miss a resumption
		return c.was(leaving, c.about[0], span{0, when.to}) && started && awake
	}),
	says("leave-date", `left gracefully, at least`, func(c claim) bool {
		return c.was(leaving, c.about[0], span{0, c.dated(0).to + 1})
	}),
	says("return", `^why: n\d+ is alive again: n\d+ learned of its return`, hasReturned),
	says("return-log", `^log: n\d+ came back`, hasReturned),
	says("pause", `^why: .*was paused for ([\d.]+) s`, func(c claim) bool {
		h, resumed := c.about[0], c.dated(3)
		length, _ := bounds(c.match[1] + "s")
		matches := func(s span) bool {
			excess := s.to - s.from - length
			return resumed.overlaps(span{s.to - 3, s.to}) && excess > -1 && excess < 2*c.slowness()
		}
		// The timeline joins two pauses if no sample falls between them.
		matchesFault := func(f fault) bool {
			return (f.Kind == "pause" || f.Kind == "sleep") && slices.Contains(f.Hosts, h.index) && matches(span{f.At, f.At + f.For})
		}
		return c.was(starved, h, c.dated(5)) || slices.ContainsFunc(c.periods(stopped, h, nil), matches) ||
			slices.ContainsFunc(c.Faults, matchesFault)
	}),
	says("incident-date", `^incident: first seen \S+ ago: .*ha(?:s|ve) failed`, func(c claim) bool {
		return slices.ContainsFunc(c.about, func(h *host) bool { return c.missedByAny(h, c.dated(45)) })
	}),
}

func hasReturned(c claim) bool { return ran(c, nil, c.about[0], c.orWhileQueued(c.dated(10))) }

// datesVerdict requires each subject to have been lost to some node shortly before the stated time.
func datesVerdict(c claim) bool {
	return !slices.ContainsFunc(c.about, func(h *host) bool { return !c.missedByAny(h, c.dated(30)) })
}

// A fault of links is named by its kind, and so is its end.
var linkRules = []sentenceRule{
	says("link-cut", `^status: .*(?:cannot reach each other|do not reach|the link between .* is broken)`,
		onEachLink(noUDP|lossy, 30)),
	says("link-udp", `^status: UDP .* is blocked`, onEachLink(noUDP, 30)),
	says("link-tcp", `^status: TCP .* is blocked`, onEachLink(noTCP, 30)),
	says("link-mtu", `^status: large packets`, onEachLink(narrowed, 30)),
	says("link-slow", `^status: (?:round trips|the link to \S+ is slow)`, onEachLink(delayed, 60)),
	says("link-lossy", `^status: (?:about .* are lost|.* loses about|the link to \S+ is lossy)`, func(c claim) bool {
		return onEachLink(lossy, 60)(c) || onEachLink(noUDP, 15)(c) // several brief cuts during one test are loss
	}),
	says("tcp-works", `^status: .*TCP works`, func(c claim) bool { return !c.lasts(noTCP, 15) }),
	says("udp-works", `^status: .*(?:UDP works|small ones pass)`, func(c claim) bool { return !c.lasts(noUDP, 15) }),
	says("relay", `^status: .*reach(?:es)? both`, func(c claim) bool {
		c.by, c.about = c.relays, slices.Concat(c.by, c.about)
		return !c.lasts(noUDP, 15)
	}),
	says("through", `reaches it only through (n\d+)`, func(c claim) bool {
		relay := c.named(c.match[1])[0]
		return c.troubled(c.teller, c.about[0], c.last(30)) && ran(c, nil, relay, c.last(15))
	}),
	says("link-ended", `^incident: the (.*?) between .* (ended|is no longer seen|work again)`, func(c claim) bool {
		if c.match[2] == "is no longer seen" && c.faultsChanged(c.last(60)) {
			return true // the change may have interrupted the reports of a fault that lasts
		}
		faults, known := endedFaults[c.match[1]]
		return known && !c.forEachPair(func(a, b *host) bool { return c.linkStayed(faults, a, b, c.last(15)) })
	}),
	says("packet-loss", `^status: packet loss`, func(c claim) bool {
		c.about, c.by = c.by, c.hosts
		when := c.last(120) // the recent probes; see reference/diagnosis.md
		return c.forEachSubject(func(a, b *host) bool { return c.linkWas(unreliable, a, b, when) || c.was(starved, a, when) })
	}),
}

var endedFaults = map[string]condition{
	"cut": noUDP, "one-way cut": noUDP, "blocking of UDP": noUDP, "blocking of TCP": noTCP,
	"loss of large packets": narrowed, "packet loss": lossy, "delay": delayed,
}

// onEachLink requires one of the faults on every link that the sentence names, within that time. A host without CPU
// looks like any of them.
func onEachLink(faults condition, within float64) func(claim) bool {
	return func(c claim) bool {
		when, faulty := c.last(within), 0
		isFaulty := func(a, b *host) bool {
			return c.linkWas(faults, a, b, when) || c.was(starved, a, when) || c.was(starved, b, when)
		}
		sample := onTestedLinks.FindStringSubmatch(c.text)
		if sample == nil {
			return c.forEachPair(isFaulty)
		}
		c.forEachPair(func(a, b *host) bool {
			if isFaulty(a, b) {
				faulty++
			}
			return true
		})
		return faulty >= must(strconv.Atoi(sample[1]))
	}
}

// onTestedLinks claims no more than the links that it counts.
var onTestedLinks = regexp.MustCompile(`on all tested links .*?\((\d+) of \d+ links measured\)`)

// Good news hides nothing that matters.
var omissionRules = []sentenceRule{
	says("own-outage", `^why: .*has seen no suspicion of it in the last (\S+)`, func(c claim) bool {
		period, _ := bounds(c.match[1])
		longAndOver := func(s span) bool {
			return s.from > c.at-period && s.to-s.from > 20*c.slowness() && s.to < c.at-10*c.slowness()
		}
		wasAlone := c.about[0] == c.teller && slices.ContainsFunc(c.periods(alone, c.teller, nil), longAndOver)
		// A node whose peers have left, or that has never met them, is no minority.
		othersLeft := slices.ContainsFunc(c.hosts, func(h *host) bool { return c.was(leaving, h, c.ever()) })
		if !wasAlone || othersLeft || c.teller.lastStart > firstFault {
			return true
		}
		return c.storyHas("isolated or in a minority") || c.storyHas("not part of a majority")
	}),
	says("earlier-failure", `^why: n\d+ is alive: `, func(c claim) bool {
		ownVerdict := func(e httpapi.JournalEntry) bool { return e.Kind == "verdict" }
		return c.storyHas("declared failed") || !slices.ContainsFunc(c.why.Evidence, ownVerdict)
	}),
	says("no-problems", `^status: no problems`, func(c claim) bool {
		c.by, c.about = c.side, c.side
		stuck := func(h *host) bool {
			// If it stalled before the others had heard of its return from a stop, it is a problem only after five
			// minutes.
			listedAsLeft := h.hasLeft && h.agent != nil && h.agent.pausedAt-h.lastStart < healTime
			return !h.ephemeral() && !listedAsLeft && c.stayed(stopped, h, c.last(30))
		}
		return !slices.ContainsFunc(c.by, stuck) && !c.lasts(noUDP, 30) && !c.lasts(noTCP|narrowed|lossy, 60)
	}),
}

func (c claim) storyHas(text string) bool {
	return strings.Contains(strings.Join(c.why.Story, " "), text)
}
