package httpapi

import (
	"context"
	"fmt"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/internal/links"
	"heartbeat/gossip/internal/status"
	"heartbeat/membership"
)

// present probes a member that is not alive. It returns nil if this node cannot.
func (s *Server) present(ctx context.Context, why *Why, m membership.Member) *Present {
	monitor, err := componentOf[*links.Monitor](s, FeatureLinks)
	if err != nil || m.State == membership.Alive || m.Local {
		return nil
	}
	found, ok := monitor.Examine(ctx, m)
	if !ok {
		return nil
	}
	p := &Present{At: found.At.UTC(), Result: string(found.Presence)}
	p.Finding, p.Advice = wordPresence(why, m, found)
	if mayBeGone(why, m, found.Presence) {
		p.Advice += "; only if it is gone for good, run: " + status.ForceLeaveCommand([]string{m.Name})
	}
	if reason := s.addressProblem(ctx, m, found.Presence); reason != "" {
		p.Finding = fmt.Sprintf("%s does not answer at %v, but has just reported: %s", m.Name, m.Addr, reason)
		p.Advice = fmt.Sprintf("correct that on %s; `heartbeat doctor` there tests its address", m.Name)
	}
	return p
}

// mayBeGone reports whether a failed member has shown no sign of life. A node that is cut off cannot tell.
func mayBeGone(why *Why, m membership.Member, found links.Presence) bool {
	absent := found == links.Silent || found == links.Stopped || found == links.Replaced
	return absent && m.State == membership.Failed && !isCutOff(why)
}

func isCutOff(why *Why) bool {
	return why.Condition == membership.Minority.String() || why.Condition == membership.Isolated.String()
}

// addressProblem returns a member's own report that its advertised address does not work, as status shows it. A probe
// of such an address says nothing about the member's host.
func (s *Server) addressProblem(ctx context.Context, m membership.Member, found links.Presence) string {
	reached := found == links.Answers || found == links.AnswersByTCP || found == links.Relayed
	reporter, err := componentOf[*status.Reporter](s, FeatureStatus)
	if err != nil || reached || m.State == membership.Left {
		return ""
	}
	problem, _ := reporter.Find(ctx, "member_unreachable", m.Name)
	return problem.Args["reason"]
}

// wordPresence says what was found, and what to do. The simulation of whole agents judges each finding.
func wordPresence(why *Why, m membership.Member, found links.Examination) (finding, advice string) {
	name, self, port := m.Name, why.Node, m.Addr.Port()
	switch found.Presence {
	case links.Answers:
		finding = name + " answers probes"
		advice = fmt.Sprintf("wait a few seconds; if it is not alive then, read its log, and check that no firewall drops "+
			"TCP port %d, which its return needs", port)
		if m.State == membership.Left { // no member looks for it, and it may have forgotten them
			advice = fmt.Sprintf("nothing, unless it should be a member; then check that no firewall drops TCP port %d, "+
				"and run: heartbeat join %v", port, m.Addr)
		}
		if m.Probation {
			advice = "wait for its probation to end, and check its host for pauses and packet loss"
		}
		return finding, advice
	case links.Replaced:
		return fmt.Sprintf("what answers at %v is not %s as this cluster knows it, but %s", m.Addr, name, found.Occupant),
			fmt.Sprintf("if that is %s, restart it with this cluster's settings and keyring; otherwise start %[1]s elsewhere", name)
	case links.AnswersByTCP:
		return name + " answers by TCP, but not by UDP", fmt.Sprintf("open UDP port %d between %s and %s", port, self, name)
	case links.Relayed:
		return fmt.Sprintf("%s answers other members, but not %s", name, self),
			fmt.Sprintf("check the network between %s and %s: heartbeat links --probe", self, name)
	case links.OnlySends:
		return fmt.Sprintf("%s answers no probe, but a packet from it arrived %s ago", name, cause.Span(found.At.Sub(found.LastHeard))),
			fmt.Sprintf("check the firewall and the routes for packets to %v", m.Addr)
	case links.Stalled:
		return fmt.Sprintf("the host of %s accepts connections, but nothing replies", name),
			fmt.Sprintf("check whether the agent there is paused or short of CPU, or another program has port %d", port)
	case links.Stopped:
		finding = fmt.Sprintf("the host of %s is up and refuses packets, so its agent is not running", name)
		advice = "start the agent there; if it runs, check the firewall"
	default:
		finding = fmt.Sprintf("the host of %s is silent", name)
		if !found.LastHeard.IsZero() {
			finding += fmt.Sprintf("; its last packet arrived %s ago", cause.Span(found.At.Sub(found.LastHeard)))
		}
		advice = fmt.Sprintf("check that %v has power and network, and that no firewall drops port %d", m.Addr.Addr(), port)
		if isCutOff(why) {
			advice = fmt.Sprintf("check the network of %s first, then that of %v and its power", self, m.Addr.Addr())
		}
	}
	if m.State == membership.Left {
		advice = "nothing, unless it should be a member; then " + advice
	}
	return finding, advice
}
