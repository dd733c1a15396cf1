package virtual

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var (
	linkSeeds = flag.Int("link-seeds", 0, "run TestLinkConclusions with this many seeds at 7 and at 30 nodes")
	linkFirst = flag.Uint64("link-first-seed", 1, "the first seed of TestLinkConclusions")
)

// linkRun is a scenario at its time 0.
type linkRun struct {
	*play
	ctx context.Context
}

// began is a recorder that only signals time 0.
type began struct {
	*notes
	zero chan struct{}
}

func (b began) Begin(*scenario.Plan, engine.Start) error {
	close(b.zero)
	return nil
}

func runLinks(t *testing.T, nodes int, seed uint64, network, fault string, f func(linkRun)) {
	t.Helper()
	text := fmt.Sprintf("version: 1\nname: links\ncluster: {nodes: %d, join: {converged: true}, warmup: 10s}\n"+
		"network: {latency: 1ms, jitter: 500us, %s}\nduration: 20m\n", nodes, network)
	if fault != "" {
		if !strings.HasPrefix(fault, "at:") {
			fault = "at: 0s, " + fault
		}
		text += "timeline:\n  - {" + fault + "}\n"
	}
	runLinkScenario(t, text, nodes, seed, f)
}

func runLinkScenario(t *testing.T, text string, nodes int, seed uint64, f func(linkRun)) {
	t.Helper()
	sc, err := scenario.Parse("links.yaml", []byte(text), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	n := &notes{t: t, changes: map[string]int{}, accused: map[string]int{}, load: make([]engine.Load, nodes)}
	err = bubble.Run(t, func(ctx context.Context) error {
		rec := began{n, make(chan struct{})}
		p, err := newPlay(sc, seed, rec)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		ended := make(chan error)
		go func() { ended <- p.run(ctx, sc.Cluster) }()
		select {
		case err := <-ended:
			return err
		case <-rec.zero:
		}
		f(linkRun{p, ctx})
		cancel()
		<-ended
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (r linkRun) links(node int, probe bool) (links httpapi.Links, err error) {
	method, path, start := http.MethodGet, "/v1/links", time.Now()
	limit := 20 * time.Second
	if probe {
		method, path, limit = http.MethodPost, "/v1/links/probe", time.Minute
	}
	if err = r.nodes[node].ask(r.ctx, method, path, struct{}{}, &links); time.Since(start) > limit {
		err = fmt.Errorf("it took %v", time.Since(start))
	}
	return links, err
}

// rows is what an operator reads.
func rows(links httpapi.Links) string {
	var lines []string
	for _, p := range links.Problems {
		lines = append(lines, fmt.Sprintf("%s %s %s", p.State, p.From, p.To))
	}
	for _, u := range links.Unknown {
		lines = append(lines, fmt.Sprintf("%s %s", u.Reason, strings.Join(u.Members, ",")))
	}
	return strings.Join(lines, "; ")
}

// says requires the problems and unknown members at a node to be these, or to begin so if want ends in "...".
func says(node int, want string) func(linkRun, bool) error {
	return func(r linkRun, probe bool) error {
		links, err := r.links(node, probe)
		start, open := strings.CutSuffix(want, "...")
		got := rows(links)
		if err == nil && (got != want && !(open && strings.HasPrefix(got, start)) || links.OK != (want == "")) {
			err = fmt.Errorf("n%d says %q (%s), want %q", node+1, got, links.Summary, want)
		}
		return err
	}
}

// matchesCuts requires exactly the links that are cut to be reported, all as broken, and nothing to be unknown.
func matchesCuts(r linkRun, probe bool) error {
	links, err := r.links(0, probe)
	if err != nil {
		return err
	}
	var got, want []string
	for _, p := range links.Pairs {
		if p.State != "ok" {
			got = append(got, fmt.Sprintf("%s %s %s", p.State, p.From, p.To))
		}
	}
	reported := 0
	for _, p := range links.Problems {
		reported += 2 * p.Pairs
	}
	r.truthMu.RLock()
	defer r.truthMu.RUnlock()
	for i, from := range r.plan.Nodes {
		for j, to := range r.plan.Nodes {
			if r.truth.Link(i, j, scenario.UDP).Cut {
				want = append(want, fmt.Sprintf("broken %s %s", from, to))
			}
		}
	}
	wrong := slices.DeleteFunc(slices.Clone(got), func(s string) bool { return slices.Contains(want, s) })
	if len(wrong) > 0 || len(got) != len(want) || reported != len(want) || len(links.Unknown) > 0 {
		return fmt.Errorf("%d of %d cuts, wrong: %v, unknown: %v", len(got)-len(wrong), len(want), wrong, links.Unknown)
	}
	return nil
}

func TestLinkConclusions(t *testing.T) {
	testtier.System(t)
	mute := func(r linkRun, probe bool) error {
		// Seen from outside, a mute member is the same as a dead host.
		if err := says(1, "unreachable n1")(r, probe); err != nil {
			return err
		}
		return says(0, "one-way n1 *; ...")(r, probe)
	}
	sizes, seeds := []int{7}, 1
	if *linkSeeds > 0 {
		sizes, seeds = []int{7, 30}, *linkSeeds
	}
	for _, c := range []struct {
		name, network, fault string
		right                func(r linkRun, probe bool) error
	}{
		{"one-way-deaf", "", "for: 19m, link: {from: all, to: n1, cut: true}", says(1, "one-way * n1; no_report n1")},
		{"one-way-mute", "", "for: 19m, link: {from: n1, to: all, cut: true}", mute},
		{"bridge", "", "for: 19m, partition: {shape: bridge}", matchesCuts},
		{"udp-blocked", "", "for: 19m, link: {from: all, to: all, cut: true, only: udp}", says(0, "udp-blocked * *")},
		{"majorities-ring", "", "for: 19m, partition: {shape: majorities-ring}", matchesCuts},
		{"lossy", "", "for: 19m, link: {from: n2, to: n3, loss: 30%}", says(0, "lossy n2 n3")},
		{"healthy", "loss: 2%", "", says(0, "")},
	} {
		for _, nodes := range sizes {
			t.Run(fmt.Sprint(c.name, "/", nodes), func(t *testing.T) {
				seeds := seeds
				if c.name == "lossy" {
					// A probe samples the link: the ten echoes of both ends all pass 30% loss once in 1,250 runs.
					// One run cannot test the rate of 95% that is required below.
					seeds = max(seeds, 20)
				}
				right := map[string]int{}
				for seed := *linkFirst; seed < *linkFirst+uint64(seeds); seed++ {
					note := func(when string, err error) {
						if err != nil {
							t.Logf("seed %d, %s: %v", seed, when, err)
						} else {
							right[when]++
						}
					}
					runLinks(t, nodes, seed, c.network, c.fault, func(r linkRun) {
						time.Sleep(time.Millisecond)
						note("probe at once", c.right(r, true))
					})
					runLinks(t, nodes, seed, c.network, c.fault, func(r linkRun) {
						events := r.linkEvents()
						time.Sleep(170 * time.Second)
						err := c.right(r, false)
						if got := events(); c.fault == "" && len(got) > 0 {
							err = fmt.Errorf("events: %q", got)
						}
						note("passive", err)
						note("probe later", c.right(r, true))
					})
				}
				t.Logf("right in %d runs: %v", seeds, right)
				least := (seeds*95 + 99) / 100
				if c.fault == "" {
					least = seeds
				}
				for _, when := range []string{"probe at once", "passive", "probe later"} {
					if right[when] < least && (c.name != "lossy" || when != "passive") {
						t.Errorf("%s: right in %d of %d runs", when, right[when], seeds)
					}
				}
			})
		}
	}
}

// Faults beyond the six above, and failures that must not be blamed on the network.
func TestLinksTellFaultsApart(t *testing.T) {
	testtier.System(t)
	for _, c := range []struct {
		fault, want string
		passive     bool
	}{
		{"for: 19m, link: {from: n4, to: n1, cut: true}", "one-way n4 n1", true},
		{"for: 19m, link: {from: all, to: n6, cut: true, only: udp}", "udp-blocked * n6", true},
		{"for: 19m, partition: {shape: isolate, nodes: n6, only: tcp}", "tcp-blocked * n6", false},
		{"for: 19m, link: {from: n2, to: n3, delay: 300ms}", "slow n2 n3", true},
		{"kill: {node: n5}", "stopped n5", false},
		{"kill: {node: n5, machine: true}", "unreachable n5", true},
		{"for: 19m, pause: {nodes: n5}", "unreachable n5", true},
		{"for: 19m, partition: {groups: [[n1, n2, n3, n4], [n5, n6, n7]]}", "unreachable n5,n6,n7", true},
	} {
		runLinks(t, 7, 1, "", c.fault, func(r linkRun) {
			events := r.linkEvents()
			time.Sleep(time.Minute)
			if err := says(0, c.want)(r, false); err != nil && c.passive {
				t.Errorf("%s: %v", c.fault, err)
			}
			if err := says(0, c.want)(r, true); err != nil {
				t.Errorf("%s, with a probe: %v", c.fault, err)
			}
			blamed := !strings.HasPrefix(c.want, "stopped") && !strings.HasPrefix(c.want, "unreachable")
			if got := events(); blamed != (len(got) > 0) {
				t.Errorf("%s: events %q", c.fault, got)
			}
		})
	}
}

// A crash or pause at any moment of a probe is not a link problem, and a healed link is reported as healthy again.
func TestLinksWhileThingsChange(t *testing.T) {
	testtier.System(t)
	for fault, moments := range map[string][]time.Duration{
		"kill: {node: n5, machine: true}": {30, 90, 400, 1500},
		"for: 2s, pause: {nodes: n5}":     {30, 90, 400, 1500},
		"for: 4s, pause: {nodes: n5}":     {30, 90}, // ends with the first TCP test
		// A simulated pause holds the traffic but not the timers. A node whose whole test falls into one has therefore
		// measured an outage, whereas a process notices its pause and discards the test
		// (TestPausedTesterReportsNothing). n5 starts its tests in the first 60 ms.
		"for: 5s, pause: {nodes: n5}": {0, 90, 400, 1500},
	} {
		for _, after := range moments {
			runLinks(t, 7, 1, "loss: 2%", fmt.Sprintf("at: %v, %s", after*time.Millisecond, fault), func(r linkRun) {
				if links, err := r.links(0, true); err != nil || len(links.Problems) > 0 {
					t.Errorf("%s after %d ms: %q, %v", fault, after, rows(links), err)
				}
			})
		}
	}
	runLinks(t, 7, 1, "", "for: 1m, partition: {shape: majorities-ring}", func(r linkRun) {
		time.Sleep(2 * time.Minute)
		if err := says(0, "")(r, false); err != nil {
			t.Error(err)
		}
		for _, n := range r.nodes {
			if problems := n.current().Problems(); len(problems) > 0 {
				t.Errorf("%s still has %v", n.name(), problems)
			}
		}
	})
}

// Each survey waits 3 s for the dead member, so these would take a minute one after the other.
func TestLinkSurveysAreShared(t *testing.T) {
	runLinks(t, 4, 1, "", "kill: {node: n4, machine: true}", func(r linkRun) {
		time.Sleep(20 * time.Second)
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				if err := says(0, "unreachable n4")(r, false); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		callers.Wait()
	})
}

// linkEvents returns a function that lists the link events of all nodes since the call.
func (r linkRun) linkEvents() func() []string {
	var watchers []*gossip.Watcher
	for _, n := range r.nodes {
		if g := n.current(); g != nil {
			watchers = append(watchers, g.Watch(0).Include(gossip.EventLink))
		}
	}
	return func() (events []string) {
		ended, cancel := context.WithCancel(r.ctx)
		cancel()
		for _, w := range watchers {
			for ev, err := w.Next(ended); err == nil; ev, err = w.Next(ended) {
				if ev.Detail != nil {
					events = append(events, ev.Detail.Node+" "+ev.Detail.Fields["state"])
				}
			}
		}
		return events
	}
}
