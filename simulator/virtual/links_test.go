package virtual

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/virtual/bubble"
)

var linkSeeds = flag.Int("link-seeds", 0, "run TestLinkConclusions with this many seeds at 7 and at 30 nodes")

// linkRun is a scenario whose fault began at time 0.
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
		text += fmt.Sprintf("timeline:\n  - {at: 0s, for: 19m, %s}\n", fault)
	}
	sc, err := scenario.Parse("links.yaml", []byte(text), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	n := &notes{t: t, changes: map[string]int{}, accused: map[string]int{}, load: make([]engine.Load, nodes)}
	err = bubble.Run(t, func(ctx context.Context) error {
		rec := began{n, make(chan struct{})}
		p, err := newPlay(sc, seed, rec, nil)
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
	if probe {
		method, path = http.MethodPost, "/v1/links/probe"
	}
	if err = r.nodes[node].ask(r.ctx, method, path, struct{}{}, &links); time.Since(start) > 10*time.Second {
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
		{"one-way-deaf", "", "link: {from: all, to: n1, cut: true}", says(1, "one-way * n1; no_report n1")},
		{"one-way-mute", "", "link: {from: n1, to: all, cut: true}", mute},
		{"bridge", "", "partition: {shape: bridge}", matchesCuts},
		{"udp-blocked", "", "link: {from: all, to: all, cut: true, only: udp}", says(0, "udp-blocked * *")},
		{"majorities-ring", "", "partition: {shape: majorities-ring}", matchesCuts},
		{"lossy", "", "link: {from: n2, to: n3, loss: 30%}", says(0, "lossy n2 n3")},
		{"healthy", "loss: 2%", "", says(0, "")},
	} {
		for _, nodes := range sizes {
			t.Run(fmt.Sprint(c.name, "/", nodes), func(t *testing.T) {
				right := map[string]int{}
				for seed := uint64(1); seed <= uint64(seeds); seed++ {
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
