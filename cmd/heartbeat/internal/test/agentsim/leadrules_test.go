//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// The workload "leads" also checks eligible sets, slow disks and declared leads.

// eligibleSet is the write of one leader.
type eligibleSet struct {
	token     uint64
	nodes     []string
	confirmed bool
}

// actAsPrimary checks that the host may lead, and makes it and one other host eligible.
func (l *leads) actAsPrimary(h *host, lead *gossip.Lead) {
	if len(l.eligible) > 0 && l.eligible[len(l.eligible)-1].token >= lead.Term() {
		return // the host has kept its lease across a restart
	}
	allowed := false
	for _, set := range slices.Backward(l.eligible) {
		allowed = allowed || slices.Contains(set.nodes, h.name)
		if set.confirmed {
			l.expect(leaderEligible, allowed, "%s leads, although the eligible set was %v", h, set.nodes)
			break
		}
	}
	standby := l.hosts[(h.index+1+rand.N(len(l.hosts)-1))%len(l.hosts)]
	set := &eligibleSet{token: lead.Term(), nodes: []string{h.name, standby.name}}
	l.eligible = append(l.eligible, set)
	set.confirmed = lead.SetEligible(lead.Context(), set.nodes...) == nil
}

// onlyOneSlowDisk reports whether nothing else has happened for longer than a lease.
func (l *leads) onlyOneSlowDisk() bool {
	const period = 12
	slow := 0
	for _, h := range l.present() {
		if !h.steady(3 * period) {
			return false
		}
		if l.now()-h.lastBadDisk < period {
			slow++
		}
	}
	filled := slices.ContainsFunc(l.plan.Faults, func(f fault) bool { return f.Kind == "full" && f.At < l.now() })
	return slow == 1 && !filled && !l.regrouped
}

// declareOrphan reports, after the faults, a task whose lead never has a candidate.
func (l *leads) declareOrphan(ctx context.Context, p *process) {
	time.Sleep(10 * time.Second)
	if l.quiet && l.now() > firstFault && p.host == l.present()[0] {
		report := httpapi.TaskReport{Source: "runner", Tasks: []httpapi.ReportedTask{{Name: "orphan", Kind: "leader"}}}
		_ = p.api.ReportTasks(ctx, report) // repeated
	}
}

func (l *leads) checkOrphan(p *process, expect expectation) {
	status, err := p.api.Status(context.Background())
	reported := err == nil && slices.ContainsFunc(status.Problems, func(problem httpapi.StatusProblem) bool {
		return problem.Code == "lead_no_leader" && problem.Subject == "orphan"
	})
	expect(vacancyReported, reported, "%s does not report the lead without a candidate (%v)", p.host, err)
}
