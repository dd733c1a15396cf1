package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
)

// Leads says who decides about which leads, and who wants them.
type Leads struct {
	// Voters are the Raft voters: 1, 3 or 5 nodes.
	Voters Targets `yaml:"voters,required"`
	// Candidates lists the nodes that campaign for each lead, such as {db: [n4, n5]}. At most 8 leads.
	Candidates map[string]Targets `yaml:"candidates,required"`
	// Lease is how long a leader may continue without a renewal, 3s to 10m. Default: 10s.
	Lease time.Duration `yaml:"lease"`
}

// Holding bounds how many nodes have a lead at the same moment.
type Holding struct {
	// Lead is one of the cluster's leads.
	Lead string `yaml:"lead,required"`
	// Max is the largest allowed number of simultaneous leaders.
	Max int `yaml:"max,required"`
}

// Vacancy bounds the time without a leader. One that is paused, or cut off from most voters, does not count.
type Vacancy struct {
	// Lead is one of the cluster's leads.
	Lead string `yaml:"lead,required"`
	// P99 is the limit for the 99th percentile.
	P99 time.Duration `yaml:"p99"`
	// Max is the limit for the longest time.
	Max time.Duration `yaml:"max"`
}

// given says whether the cluster has leads.
func (l *Leads) given() bool { return !l.Voters.IsZero() }

// resolve returns who votes, who wants which lead, and the lease; nothing without leads.
func (l *Leads) resolve(n int) (voters []int, candidates map[string][]int, lease time.Duration) {
	if !l.given() {
		return nil, nil, 0
	}
	candidates = make(map[string][]int, len(l.Candidates))
	for name, nodes := range l.Candidates {
		candidates[name] = nodes.fixed(n)
	}
	return l.Voters.fixed(n), candidates, l.Lease
}

// explain says who wants what, and who votes.
func (l *Leads) explain(b *strings.Builder) {
	for _, name := range slices.Sorted(maps.Keys(l.Candidates)) {
		fmt.Fprintf(b, "Leader election for %s: candidates %s; voters %s; lease %s.\n", name, l.Candidates[name], l.Voters, words.Duration(l.Lease))
	}
}

// String says in words what must hold.
func (h *Holding) String() string {
	return fmt.Sprintf("at any moment %s can claim to be the leader of %s", atMost(h.Max, "node"), h.Lead)
}

// String says in words what must hold.
func (v *Vacancy) String() string {
	return fmt.Sprintf("time that %s has no leader: %s", v.Lead, boundWords(v.P99, v.Max))
}
