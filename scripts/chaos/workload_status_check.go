//go:build linux

package main

import (
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	unservedLimit = time.Minute     // without service, after which status must name the cause
	servedLimit   = 2 * time.Minute // of service without faults, after which status must be zero
	// wrongFor is how long an agent's status must be wrong. A single response can straddle a change, and after a
	// restart of all voters, a dead leader counts until its lease of up to 10 s has expired.
	wrongFor = 15 * time.Second
	// serviceGap is the longest interruption that still counts as being served. Jobs run every few seconds.
	serviceGap = 20 * time.Second
)

// servedBy returns the lead, service, job or template whose client an event shows to have had service, or "".
func servedBy(e event) string {
	switch {
	case e.Kind == kindServed, e.Kind == kindWrite:
		return e.Key
	case e.Kind == kindPong:
		return "vip"
	case e.Kind == kindPage && e.Text == "":
		return shopLead
	case e.Kind == kindInsert:
		return "db"
	case e.Kind == kindTaskStart, e.Kind == kindTaskDue && e.Value == 1:
		return declaredJob
	case e.Kind == kindJobStart && strings.HasPrefix(e.Key, namedJob):
		return namedJob
	case e.Kind == kindRequest && strings.HasPrefix(e.Text, "web "):
		return "web"
	}
	return ""
}

// interrupts reports whether a client's service was interrupted between two events. A failover counts, however short:
// a starved machine can cause one without a fault.
func interrupts(before, e event, gap time.Duration) bool {
	switch e.Kind {
	case kindWrite, kindServed:
		return e.Value != before.Value || gap > serviceGap
	case kindPong:
		return e.Host != before.Host || gap > vipLease()/2
	}
	return gap > serviceGap
}

// namesCause reports whether a status that is not zero names an unserved client's lead, service or job.
func namesCause(status event, client string, faulty bool) bool {
	problems := map[string][]string{}
	for word := range strings.FieldsSeq(status.Text) {
		code, names, _ := strings.Cut(word, "=")
		problems[code] = append(problems[code], strings.Split(names, ",")...)
	}
	_, leadsUnknown := problems["leads_unknown"]
	switch named := slices.Concat(slices.Collect(maps.Values(problems))...); {
	case slices.Contains(named, client):
		return true
	case client == appTemplate: // one cause is one problem
		return slices.Contains(named, appService)
	case client == namedJob && leadsUnknown: // nothing declares it, so only the voters know its name
		return true
	}
	// The agent that knows the cause may be one of those that this one cannot hear.
	return status.Key == verdictPartial && faulty && (!leadsUnknown || client == appService || client == "web")
}

// checkStatus requires that status is non-zero and names the cause once a client has had no service for a minute, and
// that it is zero once all clients have been served for two minutes of a quiet round.
func checkStatus(h history, f *findings) {
	served := map[string]time.Duration{} // when each client last had service
	previous, wrongSince := map[string]event{}, map[string]time.Duration{}
	lastResponse, reported := map[string]time.Duration{}, map[string]bool{}
	var clock, quietSince time.Duration
	var quiet, faulty bool
	var responses, duringOutage, waived, duringQuiet int
	for _, e := range h {
		clock = max(clock, e.At) // some events have no time
		if client := servedBy(e); client != "" {
			if last, known := served[client]; known && interrupts(previous[client], e, clock-last) {
				quietSince = clock
			}
			served[client], previous[client] = clock, e
		}
		switch e.Kind {
		case kindQuiet:
			quiet, quietSince = true, clock
		case kindFault:
			quiet, faulty = false, true
		case kindHealed:
			faulty = false
		case kindHealing:
			quiet = false
		}
		excused := e.Key == noResponse && !quiet // a fault may have stopped the agent
		if e.Kind != kindStatus || excused {
			continue
		}
		began, wrong := time.Duration(e.Value), map[string]string{}
		allServed, outage, unnamed := true, false, false
		for client, last := range served {
			allServed = allServed && began-last <= serviceGap
			if began-last < unservedLimit {
				continue
			}
			if outage = true; e.Key == verdictOK {
				wrong[client] = "is zero, although " + client + " has had no service for a minute"
			} else if !namesCause(e, client, faulty) {
				wrong[client] = "does not name " + client + ", which has had no service for a minute: " + e.Text
			} else if !namesCause(e, client, false) {
				unnamed = true
			}
		}
		if unnamed {
			waived++
		}
		if responses++; outage {
			duringOutage++
		} else if quiet && allServed && began-quietSince >= servedLimit {
			if duringQuiet++; e.Key != verdictOK {
				wrong[""] = "is not zero after two minutes of service without faults: " + e.Text
			}
		}
		interrupted := began-lastResponse[e.Host] > 2*statusEvery
		lastResponse[e.Host] = e.At
		for _, client := range append(slices.Sorted(maps.Keys(served)), "") {
			key := e.Host + " " + client
			switch since, was := wrongSince[key]; {
			case wrong[client] == "":
				delete(wrongSince, key)
			case !was || interrupted:
				wrongSince[key] = began
			case began-since >= wrongFor && !reported[client]:
				reported[client] = true
				f.violation("at %.1fs status on %s %s", h.seconds(e), e.Host, wrong[client])
			}
		}
	}
	f.note("%d responses; %d judged during an outage, and %d after two quiet minutes", responses, duringOutage, duringQuiet)
	f.note("naming the cause was waived %.0f%% of the time", percent(waived, responses))
}
