//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

var lease = flag.Duration("lease", 3*time.Second, "the cluster's lease; most faults last up to 2.5 times as long")

const (
	kindVotersSet  = "voters-set"  // `lead voters` has acknowledged the voters in Text
	kindVotersSeen = "voters-seen" // after the round Key, Host listed the voters and problems in Text
)

const votersLimit = 30 * time.Second

// voters is the operator's view of the Raft voters, which all workloads that use leads share.
type voters struct {
	names        []string // sorted; nil if no workload needs voters
	raftLeader   string   // as of the last review
	needOperator bool     // a voter's disk was wiped or restored, its host was lost, or a change was not acknowledged
}

// needVoters bootstraps the voters unless another workload has.
func (c *cluster) needVoters() {
	if c.voters.names != nil {
		return
	}
	c.voters.names = []string{"n1", "n2", "n3"}
	if !c.setVoters(c.hosts[0], "--new", "--lease", lease.String()) {
		must(errors.New("cannot bootstrap the voters"))
	}
}

func (c *cluster) setVoters(h *host, flags ...string) bool {
	ok := c.operate(h, slices.Concat([]string{"lead", "voters"}, flags, c.voters.names)...)
	if ok {
		record(event{Kind: kindVotersSet, Text: strings.Join(c.voters.names, " ")})
	}
	return ok
}

func (v *voters) choose(hosts []*host) {
	v.names = nil
	for _, h := range hosts {
		v.names = append(v.names, h.name)
	}
	slices.Sort(v.names)
}

func changeVoters(c *cluster, r *rand.Rand) (string, func()) {
	c.voters.choose(shuffled(r, c.hosts)[:oneOf(r, 3, 3, 5)])
	if !c.setVoters(oneOf(r, c.hosts...), "--timeout", "8s") {
		c.voters.needOperator = true
	}
	return fmt.Sprint(c.voters.names), nil
}

// reviewVoters records whether every host lists the right voters, all healthy. It repeats `lead voters` in the
// cases in which the manual calls for that. All other faults, power loss included, must need no operator.
func (c *cluster) reviewVoters(round string) bool {
	if c.voters.names == nil {
		return true
	}
	if c.voters.needOperator && !poll(votersLimit, func() bool { return c.setVoters(c.hosts[0]) }) {
		record(event{Kind: kindVotersSeen, Host: c.hosts[0].name, Key: round, Text: "`lead voters` keeps failing"})
		return false
	}
	c.voters.needOperator = false
	for _, h := range c.hosts {
		var seen string
		ok := poll(votersLimit, func() bool {
			seen = c.listVoters(h)
			return seen == strings.Join(c.voters.names, " ")
		})
		record(event{Kind: kindVotersSeen, Host: h.name, Key: round, Text: seen})
		if !ok {
			return false
		}
	}
	return true
}

func (c *cluster) listVoters(h *host) string {
	list, err := h.api.Leads(context.Background())
	if err != nil {
		return err.Error()
	}
	var seen []string
	for _, v := range list.Voters {
		if v.Leads {
			c.voters.raftLeader = v.Name
		}
		if !v.Answers || v.Reason != "" {
			v.Name += " (cannot vote: " + v.Reason + ")"
		}
		seen = append(seen, v.Name)
	}
	slices.Sort(seen)
	return strings.Join(seen, " ")
}

func checkVoters(h history, f *findings) {
	var want string
	for _, e := range h {
		switch {
		case e.Kind == kindVotersSet:
			want = e.Text
		case e.Kind == kindVotersSeen && e.Text != want:
			f.violation("after %s the voters should be %s, but %s reports: %s", e.Key, want, e.Host, e.Text)
		}
	}
	if len(h.of(kindVotersSeen)) == 0 {
		f.violation("no host has listed the voters")
	}
	f.note("%d acknowledged configurations", len(h.of(kindVotersSet)))
}
