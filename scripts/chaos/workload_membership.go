//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/httpapi"
)

// kindView records the members that Host lists, as NAME=STATE words in Text, or why it did not respond.
const kindView = "view"

// probationLimit covers memberlist's longest suspicion, followed by the default verdict.probation.
const probationLimit = 90 * time.Second

// membershipWorkload checks that all views converge after healing. docs/reference/detector.md has two exceptions: a
// flapping member stays on probation, and a member stays suspect where its refutation was missed. Both must end with
// the run.
func membershipWorkload() *workload {
	return &workload{
		name: "membership",
		start: func(c *cluster) {
			for _, h := range c.hosts {
				go pollView(h, c.hosts)
			}
		},
		recovered:     viewsConverged,
		recoveryLimit: 15*time.Second + stableFor,
		progress:      func(o outage) (bool, error) { return o.majority(), crashesSeen(o) },
		progressLimit: 30 * time.Second,
		limitsAlone:   map[string]time.Duration{"kill-agent": 3 * time.Second, "power-loss": 12 * time.Second, "lose-host": 12 * time.Second},
		finish: func(c *cluster) {
			poll(probationLimit, func() bool { return finalViews(c.history.read()) == nil })
		},
		check: func(h history, f *findings) {
			if err := finalViews(h); err != nil {
				f.violation("at the end of the run, %v", err)
			}
			f.note("%d views requested", len(h.of(kindView)))
		},
	}
}

func pollView(h *host, hosts []*host) {
	for range time.Tick(500 * time.Millisecond) {
		view, err := h.api.Members(context.Background(), httpapi.Filter{})
		if err != nil {
			record(event{Kind: kindView, Host: h.name, Text: err.Error()})
			continue
		}
		var states []string
		for _, m := range view.Members {
			gone := slices.ContainsFunc(hosts, func(other *host) bool { return other.name == m.Name && other.gone.Load() })
			if strings.HasPrefix(m.Name, guestPrefix) || gone && (m.State == "failed" || m.State == "left") {
				continue
			}
			if m.Probation {
				m.State = "probation"
			}
			states = append(states, m.Name+"="+m.State)
		}
		record(event{Kind: kindView, Host: h.name, Text: strings.Join(states, " ")})
	}
}

// crashesSeen requires a view of each healthy host that has itself, and has no dead agent as a live member.
func crashesSeen(o outage) error {
	views, dead := o.events.of(kindView), slices.Concat(o.down, o.agentless)
	for _, host := range o.healthy {
		var last string
		if !slices.ContainsFunc(views, func(e event) bool {
			if e.Host != host {
				return false
			}
			last = e.Text
			return strings.Contains(e.Text, host+"=") && !slices.ContainsFunc(strings.Fields(e.Text), func(word string) bool {
				member, state, _ := strings.Cut(word, "=")
				return slices.Contains(dead, member) && state != "failed" && state != "left"
			})
		}) {
			return fmt.Errorf("%v are down, but %s reports %q", dead, host, last)
		}
	}
	return nil
}

func viewsConverged(hosts []string, calm history) (time.Duration, error) {
	return firstAgreement(hosts, calm, strings.NewReplacer("=probation", "=alive", "=suspect", "=alive"))
}

func finalViews(h history) error {
	periods := h.calmPeriods()
	if len(periods) == 0 {
		return errors.New("the cluster was never healed")
	}
	_, err := firstAgreement(h.hosts(), periods[len(periods)-1], strings.NewReplacer())
	return err
}

// stableFor is how long views must agree. Right after a short fault, they agree only because nobody has noticed it yet.
const stableFor = 2 * time.Second

// firstAgreement returns when all hosts began to list exactly the hosts, all alive, for stableFor.
func firstAgreement(hosts []string, calm history, exempt *strings.Replacer) (since time.Duration, err error) {
	views, agreed := map[string]string{}, false
	wrong := func(host string) bool {
		states := strings.Fields(exempt.Replace(views[host]))
		return len(states) != len(hosts) ||
			slices.ContainsFunc(hosts, func(member string) bool { return !slices.Contains(states, member+"=alive") })
	}
	err = errors.New("no views were recorded")
	for _, e := range calm.of(kindView) {
		views[e.Host] = e.Text
		switch i := slices.IndexFunc(hosts, wrong); {
		case i >= 0:
			agreed, err = false, fmt.Errorf("%s reports %q", hosts[i], views[hosts[i]])
		case !agreed:
			agreed, since = true, e.At
		case e.At-since >= stableFor:
			return since, nil
		}
	}
	return 0, err
}
