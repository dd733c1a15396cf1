//go:build system

package netns

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var passiveLinks = flag.Bool("passive-links", false, "TestLinksOnRealKernels waits for the conclusions instead of probing")

// conclusion lists the problems, or with pairs each broken link.
func conclusion(links *httpapi.Links, pairs bool) string {
	var rows []string
	for _, p := range links.Problems {
		if !pairs || p.State != "broken" {
			rows = append(rows, fmt.Sprintf("%s %s %s", p.State, p.From, p.To))
		}
	}
	for _, p := range links.Pairs {
		if pairs && p.State == "broken" {
			rows = append(rows, p.From+">"+p.To)
		}
	}
	return strings.Join(rows, ", ")
}

func cuts(plan *scenario.Plan) string {
	truth := scenario.NewTruth(plan)
	truth.Apply(plan.Actions[0])
	var rows []string
	for i, from := range plan.Nodes {
		for j, to := range plan.Nodes {
			if truth.Link(i, j, scenario.UDP).Cut {
				rows = append(rows, from+">"+to)
			}
		}
	}
	slices.Sort(rows)
	return strings.Join(rows, ", ")
}

func TestLinksOnRealKernels(t *testing.T) {
	testtier.System(t)
	all := newClusters(t)
	defer all.running.Wait()
	for _, c := range []struct {
		name, fault string
		ask         int
		want        string // empty: the links that the fault cuts
	}{
		{"one-way-deaf", "link: {from: all, to: n1, cut: true}", 1, "one-way * n1"},
		{"one-way-mute", "link: {from: n1, to: all, cut: true}", 0, "one-way n1 *"},
		{"bridge", "partition: {shape: bridge}", 0, ""},
		{"udp-blocked", "link: {from: all, to: all, cut: true, only: udp}", 0, "udp-blocked * *"},
		{"udp-blocked-host", "link: {from: all, to: n6, cut: true, only: udp}", 0, "udp-blocked * n6"},
		{"majorities-ring", "partition: {shape: majorities-ring}", 0, ""},
		{"lossy", "link: {from: n2, to: n3, loss: 30%}", 0, "lossy n2 n3"},
		{"healthy", "link: {from: all, to: all, loss: 2%}", 0, ""},
	} {
		all.start(c.name, func(t *testing.T) {
			sc := parse(t, "cluster: {nodes: 7, encryption: true, warmup: 0s, join: {within: 100ms}}\nduration: 5m\n"+
				"timeline: [{at: 0s, for: 4m, "+c.fault+"}]")
			plan, err := sc.Resolve(1)
			if err != nil {
				t.Fatal(err)
			}
			want, pairs := c.want, c.want == ""
			if pairs {
				want = cuts(plan)
			}
			api := playInBackground(t, all.engine, sc, plan).API(c.ask)
			ask, began := api.ProbeLinks, time.Now()
			if *passiveLinks && c.name != "lossy" {
				ask = api.Links
			}
			// A loaded machine can make a healthy link slow, so the test asks again. The log shows how often.
			for attempt := 1; ; attempt++ {
				links, err := ask(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got := conclusion(links, pairs)
				if got == want && links.OK == (want == "") {
					t.Logf("attempt %d, after %v: %s", attempt, time.Since(began).Round(100*time.Millisecond), links.Summary)
					return
				}
				if links.Probed && attempt == 3 || time.Since(began) > 3*time.Minute {
					t.Fatalf("got %q (%s), want %q", got, links.Summary, want)
				}
				_ = wait.Sleep(t.Context(), time.Second)
			}
		})
	}
}

// playInBackground returns one second into the run, which ends with the test.
func playInBackground(t *testing.T, e *Engine, sc *scenario.Scenario, plan *scenario.Plan) live.Cluster {
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	c, err := newCluster(ctx, e, sc)
	if err != nil {
		t.Fatal(err)
	}
	underWay, ended := make(chan struct{}), make(chan struct{})
	signal := sync.OnceFunc(func() { close(underWay) })
	go func() {
		defer close(ended)
		_, err = live.Play(ctx, plan, sc, c, func(time.Duration) { signal() })
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
		if err := c.close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-underWay:
	case <-ended:
		t.Fatal(err)
	}
	return c
}
