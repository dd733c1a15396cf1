package scenario

import (
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/usertext/words"
)

// What nodes themselves allow, and how many leads a scenario may have.
const (
	minLease = 3 * time.Second
	maxLease = 10 * time.Minute
	maxLeads = 8
)

func (v *validator) leads() {
	const path = "cluster.leads"
	l := &v.s.Cluster.Leads
	if l.Lease < minLease || l.Lease > maxLease {
		v.report(path+".lease", "is %s: must be from %s to %s", words.Duration(l.Lease), words.Duration(minLease), words.Duration(maxLease))
	}
	if !l.given() {
		_, given := v.pos[path]
		if _, set := v.pos[path+".lease"]; set && !given { // by an override
			v.report(path+".lease", "has no effect without cluster.leads.voters")
		}
		return
	}
	v.named(path+".voters", l.Voters)
	if n := l.Voters.Size(v.n); !l.Voters.BySeed() && n != 1 && n != 3 && n != 5 {
		v.report(path+".voters", "has %d voters: use 1, 3 or 5, because an even number tolerates no additional failure", n)
	}
	if n := len(l.Candidates); n < 1 || n > maxLeads {
		v.report(path+".candidates", "has %d leads: must have 1 to %d", n, maxLeads)
	}
	for _, name := range slices.Sorted(maps.Keys(l.Candidates)) {
		at := join(path+".candidates", name)
		if !validName().MatchString(name) {
			v.report(at, "%q is not a valid name: use at most 64 lowercase letters, digits and dashes", name)
		}
		v.named(at, l.Candidates[name])
	}
}

// lead reports a lead that the cluster does not have.
func (v *validator) lead(path, name string) {
	if _, known := v.s.Cluster.Leads.Candidates[name]; !known {
		v.report(path, "unknown lead %q: define it in cluster.leads.candidates", name)
	}
}

func (v *validator) holding(path string, h *Holding) {
	v.lead(join(path, "lead"), h.Lead)
	if h.Max < 1 {
		v.report(join(path, "max"), "is %d: must be at least 1, because each lead has a leader at time 0", h.Max)
	}
}

func (v *validator) vacancy(path string, u *Vacancy) {
	v.lead(join(path, "lead"), u.Lead)
	if u.P99 == 0 && u.Max == 0 {
		v.report(path, "sets no limit: specify p99 or max")
	}
}
