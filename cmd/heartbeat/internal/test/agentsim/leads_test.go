//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// leads makes every agent a candidate for four leads and a scheduled job.
type leads struct {
	*world
	holders    map[string]*holder
	filled     map[string]float64 // when each lead last had a leader
	noMajority float64            // when the voters last had no healthy majority
	runs       map[string]*host
	lastRun    float64
	repaired   bool
	eligible   []*eligibleSet // by token
	displaced  bool           // see displaceRuns

	lasting, incumbent *lease // the latest of holdLasting; and as of the last observation
}

type holder struct {
	lead     *gossip.Lead
	host     *host
	released bool
}

const jobPeriod = 15 * time.Second

// holds reports whether the lease is valid. lead run keeps its command alive that long, even if the agent is dead.
func (h *holder) holds() bool {
	until := reflect.ValueOf(h.lead).Elem().FieldByName("until").FieldByName("v").Int() // Lead does not export it
	return !h.released && time.Duration(until) > h.host.clock()
}

func newLeads(w *world) *leads {
	time.AfterFunc(5*time.Second, func() { must(0, w.nameVoters(w.hosts[:voterCount], true)) })
	return &leads{world: w, holders: map[string]*holder{}, filled: map[string]float64{}, runs: map[string]*host{}}
}

func (w *world) nameVoters(hosts []*host, bootstrap bool) error {
	request := httpapi.VotersRequest{New: bootstrap}
	for _, h := range hosts {
		request.Names = append(request.Names, h.name)
	}
	voters := map[*host]int{}
	for _, h := range hosts {
		voters[h] = h.wipes
	}
	w.voters = append(w.voters, voters)
	w.naming++
	requests, alone := len(w.voters), w.naming == 1
	_, err := w.running()[0].api.NameVoters(context.Background(), request)
	w.naming--
	if err == nil && alone && len(w.voters) == requests {
		w.voters = w.voters[requests-1:]
	}
	w.logf("== voters %v: %v", hosts, err)
	return err
}

func (w *world) reconfigure(indexes []int) (applied bool) {
	if !w.has("leads") || len(w.running()) == 0 {
		return false
	}
	var hosts []*host
	for _, i := range indexes {
		hosts = append(hosts, w.hosts[i])
	}
	w.regrouped = true
	_ = w.nameVoters(hosts, false) // other faults may prevent it
	return true
}

func (l *leads) attach(ctx context.Context, p *process) {
	hold := func(lead *gossip.Lead) {
		select {
		case <-lead.Context().Done():
		case <-time.After(seconds(rand.ExpFloat64() * 60)):
		}
		if l.onlyOneSlowDisk() && ctx.Err() == nil {
			l.expect(leaderKept, lead.Context().Err() == nil, "%s lost a lead: %v", p.host, context.Cause(lead.Context()))
		}
	}
	repeat := func(f func()) {
		for ; ctx.Err() == nil; sleep(.5) {
			f()
		}
	}
	go repeat(func() { l.campaign(ctx, p, "default", 0, hold) })
	go repeat(func() { l.campaign(ctx, p, "short", 3*time.Second, hold) })
	go repeat(func() { l.holdLasting(p) })
	go repeat(func() { l.declareOrphan(ctx, p) })
	go repeat(func() {
		sleep(rand.Float64() * 40)
		briefly, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		l.campaign(briefly, p, "primary", 0, func(lead *gossip.Lead) { l.actAsPrimary(p.host, lead) })
	})
	go repeat(func() {
		due := time.Now().Truncate(jobPeriod).Add(jobPeriod)
		time.Sleep(time.Until(due))
		if rand.N(5) == 0 { // a late host asks for an old run
			due = due.Add(-jobPeriod * time.Duration(rand.N(1+rand.N(40))))
		}
		l.campaign(ctx, p, "job", 0, func(lead *gossip.Lead) { l.runJob(ctx, p.host, lead, due.UTC().Format(time.RFC3339)) })
	})
}

func (l *leads) campaign(ctx context.Context, p *process, name string, lease time.Duration, work func(*gossip.Lead)) {
	lead, err := p.node.Campaign(ctx, name, gossip.CampaignOptions{Lease: lease})
	if err != nil {
		return
	}
	me := &holder{lead: lead, host: p.host}
	if me.holds() { // or the process was paused since the grant
		if old := l.holders[name]; old != nil && old.host != p.host {
			l.expect(oneLeader, !old.holds(), "%s and %s hold %s", old.host, p.host, name)
			l.expect(tokensGrow, lead.Term() > old.lead.Term(), "%s got token %d of %s after %d", p.host, lead.Term(), name, old.lead.Term())
		}
		l.holders[name] = me
		work(lead)
		if next := l.holders[name]; next.host != p.host {
			l.expect(oneLeader, !me.holds(), "%s renewed %s after %s got it", p.host, name, next.host)
		}
	}
	me.released = true
	_ = lead.Release(context.Background()) // or it expires
}

func (l *leads) runJob(ctx context.Context, h *host, lead *gossip.Lead, id string) {
	run, err := lead.StartRun(lead.Context(), gossip.RunOptions{ID: id})
	if err != nil || !run.Started {
		return
	}
	l.expect(runsOnce, l.runs[id] == nil, "%s and %s executed the run %s", l.runs[id], h, id)
	l.runs[id], l.lastRun = h, l.now()
	sleep(4)
	_ = lead.FinishRun(ctx, run, 0) // or it counts as interrupted
	if len(l.runs) > 4 && !l.displaced {
		l.displaced = true
		displaceRuns(lead)
	}
}

// displaceRuns starts more manual runs than the voters remember by ID.
func displaceRuns(lead *gossip.Lead) {
	for i := range 34 {
		run, err := lead.StartRun(lead.Context(), gossip.RunOptions{ID: fmt.Sprint("manual-", i)})
		if err != nil || lead.FinishRun(lead.Context(), run, 0) != nil {
			return
		}
	}
}

// healthyMajority reports whether two of the three voters work and reach each other. After a change with an unknown
// outcome, any mix of the old and new voters is possible, so all must.
func (l *leads) healthyMajority() bool {
	var healthy []*host
	for _, voters := range l.voters {
		for h, disk := range voters {
			if l.now()-max(h.lastDown, h.lastBadDisk) >= 1 && h.wipes == disk {
				healthy = append(healthy, h)
			}
		}
	}
	if len(l.voters) > 1 {
		return len(healthy) == voterCount*len(l.voters) && !slices.ContainsFunc(healthy, func(h *host) bool { return !h.steady(1) })
	}
	for i, h := range healthy {
		reaches := func(other *host) bool { // a voter that has ended its membership needs a seed
			return h.contacts[other.index].streams && (!l.option(noRejoin) || h.canFind(other))
		}
		if slices.ContainsFunc(healthy[:i], reaches) {
			return true
		}
	}
	return false
}

// electionLimit is how long a lead may be vacant after its lease has ended.
func (l *leads) electionLimit() float64 {
	if l.lone != nil && slices.Contains(silencing, l.lone.Kind) && !l.regrouped {
		return 15 // a new Raft leader waits for a whole lease
	}
	return 40
}

func (l *leads) observe() {
	l.checkRestarts()
	if !l.healthyMajority() {
		l.noMajority = l.now()
	}
	for _, name := range []string{"default", "short"} {
		held := l.holders[name] != nil && l.holders[name].holds()
		if held {
			l.filled[name] = l.now()
		}
		if !held && l.noMajority < l.now() {
			waited := l.now() - max(l.filled[name], l.noMajority)
			l.expect(leaderElected, waited < l.electionLimit(), "%s has no leader since %.1f", name, l.filled[name])
		}
	}
}

func (l *leads) recovered(expect expectation) {
	if l.regrouped && !l.repaired && !l.option(unattended) && len(l.running()) >= voterCount { // as status tells the operator
		l.repaired = l.nameVoters(l.present()[:voterCount], false) == nil
	}
	if l.option(unattended) && !l.healthyMajority() {
		return
	}
	if agents := l.running(); len(agents) > 0 {
		l.checkOrphan(agents[len(agents)-1], expect)
	}
	expect(jobRuns, l.now()-l.lastRun < 3*jobPeriod.Seconds(), "the job has not run since %.1f", l.lastRun)
}
