package virtual

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

func (r linkRun) why(t *testing.T, node int, name string) (why httpapi.Why) {
	if err := r.nodes[node].ask(r.ctx, http.MethodGet, "/v1/why/"+name, nil, &why); err != nil {
		t.Error(err)
	}
	return why
}

// runTimeline runs five nodes.
func runTimeline(t *testing.T, timeline string, f func(linkRun)) {
	t.Helper()
	const format = "version: 1\nname: present\ncluster: {nodes: 5, join: {converged: true}, warmup: 10s}\nduration: 20m\n" +
		"network: {latency: 1ms}\ntimeline: [%s]\n"
	runLinkScenario(t, fmt.Sprintf(format, timeline), 5, 1, f)
}

const deafN5 = "link: {from: n1..n4, to: n5, cut: true}"

func TestWhyEndsWithThePresent(t *testing.T) {
	for i, c := range []struct {
		timeline, want string
		within         time.Duration
	}{
		{"{at: 0s, kill: n5}", "stopped", 100 * time.Millisecond},
		{"{at: 0s, leave: n5}", "stopped", 100 * time.Millisecond},
		{"{at: 0s, for: 20s, partition: {shape: isolate, node: n5}}, {at: 15s, kill: n5}", "stopped", 100 * time.Millisecond},
		{"{at: 0s, kill: {nodes: n5, machine: true}}", "silent", 2 * time.Second},
		{"{at: 0s, kill: n5}, {at: 10s, for: 1m, partition: {shape: isolate, node: n5}}", "silent", 2 * time.Second},
		{"{at: 0s, for: 1m, pause: n5}", "stalled", 2 * time.Second},
		{"{at: 0s, for: 1m, " + deafN5 + "}", "only_sends", 2 * time.Second},
		{"{at: 0s, for: 1m, link: {from: n1..n4, to: n5, reject: true}}", "only_sends", 2 * time.Second},
		{"{at: 0s, for: 1m, link: {from: n1..n4, to: n5, reject: true, reset: true}}", "only_sends", 2 * time.Second},
		{"{at: 25s, for: 1m, link: {from: n1..n4, to: n5, cut: true, only: udp}}, {at: 25s, kill: n5}", "stopped", 2 * time.Second},
		{"{at: 0s, for: 2s, pause: n5}", "", 0},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			if i > 3 {
				testtier.System(t)
			}
			runTimeline(t, c.timeline, func(r linkRun) {
				time.Sleep(30 * time.Second)
				began, got := time.Now(), ""
				if now := r.why(t, 0, "n5").Present; now != nil {
					got = now.Result
				}
				if took := time.Since(began); got != c.want || took > c.within {
					t.Errorf("%s: the probe found %q after %v, want %q", c.timeline, got, took, c.want)
				}
			})
		})
	}
}

func TestReadersCauseNoFloodOfProbes(t *testing.T) {
	testtier.System(t)
	for _, timeline := range []string{"{at: 0s, kill: n5}", "{at: 0s, kill: {nodes: n5, machine: true}}"} {
		runTimeline(t, timeline, func(r linkRun) {
			const seconds = 20
			time.Sleep(30 * time.Second)
			before := packetsSent(r.nodes[0])
			var readers sync.WaitGroup
			for range 10 {
				readers.Go(func() {
					for end := time.Now().Add(seconds * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
						if r.why(t, 0, "n5").Present == nil {
							t.Error("a reader got no result")
						}
					}
				})
			}
			readers.Wait()
			if rate := float64(packetsSent(r.nodes[0])-before) / seconds; rate > 8 {
				t.Errorf("%s: n1 sent %.1f packets per second", timeline, rate)
			}
		})
	}
}

func TestOneWayCutIsNotToldAfterItsEnd(t *testing.T) {
	for _, next := range []string{"for: 5m, link: {from: n5, to: n1..n4, cut: true}", "kill: {nodes: n5, machine: true}"} {
		runTimeline(t, "{at: 0s, for: 5m, "+deafN5+"}, {at: 40s, "+next+"}", func(r linkRun) {
			time.Sleep(35 * time.Second)
			if headline := r.status(t, 0).Headline; !strings.Contains(headline, "can still send") {
				t.Errorf("during the cut: %s", headline)
			}
			time.Sleep(20 * time.Second)
			status := r.status(t, 0)
			if !strings.HasPrefix(status.Headline, "n5 has failed or is unreachable (last heard") {
				t.Errorf("after %s: %s", next, status.Headline)
			}
			if rows := problemsWithCode(status, "link_broken"); len(rows) > 0 {
				t.Errorf("after %s: %+v", next, rows)
			}
		})
	}
}

func TestStatusNamesAHostThatKeepsCrashing(t *testing.T) {
	testtier.System(t)
	for timeline, want := range map[string]string{
		"{at: 0s, every: 10s, times: 5, restart: {nodes: n5, down: 2s}}":                 "n5",
		"{at: 0s, every: 10s, times: 5, restart: {nodes: n5, down: 100ms}}":              "n5", // too brief for a verdict
		"{at: 0s, every: 10s, times: 5, restart: {nodes: n5, down: 2s, graceful: true}}": "",
		"{at: 0s, restart: {nodes: n5, down: 2s}}":                                       "",
		"{at: 0s, restart: {nodes: n2..n5, down: 2s, stagger: 10s}}":                     "",
	} {
		runTimeline(t, timeline, func(r linkRun) {
			time.Sleep(50 * time.Second)
			var named []string
			for _, p := range r.status(t, 0).Problems {
				if strings.HasPrefix(p.Code, "repeated_") {
					named = append(named, strings.TrimPrefix(p.Code+p.Subject, "repeated_crashes_seen"))
				}
			}
			if got := strings.Join(named, " "); got != want {
				t.Errorf("%s: status names %q, want %q", timeline, got, want)
			}
		})
	}
}

func TestLossThatBeginsOnSlowLinksIsNamed(t *testing.T) {
	testtier.System(t)
	const links = "from: n1..n2, to: n3..n5, both: true"
	runTimeline(t, "{at: 0s, for: 10m, link: {"+links+", delay: 110ms}}, {at: 3m, for: 5m, link: {"+links+", loss: 20%}}", func(r linkRun) {
		namesLoss := func() bool {
			status := r.status(t, 0)
			return hasKind(status.Incidents, "lossy") || len(problemsWithCode(status, "packet_loss")) > 0
		}
		time.Sleep(2 * time.Minute)
		if namesLoss() {
			t.Error("a delay alone is reported as loss")
		}
		time.Sleep(2 * time.Minute)
		if !namesLoss() {
			t.Error("the loss is not named")
		}
	})
}

func TestOneLinkFaultDoesNotHideBlockedTCP(t *testing.T) {
	const noTCP = "{at: 20s, for: 10m, link: {from: n5, to: n1..n4, both: true, cut: true, only: tcp}}"
	for i, first := range []string{"delay: 200ms", "cut: true, only: udp"} {
		t.Run(first, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			runTimeline(t, "{at: 0s, for: 10m, link: {from: n2, to: [n1, n3, n4, n5], both: true, "+first+"}}, "+noTCP, func(r linkRun) {
				time.Sleep(110 * time.Second)
				status := r.status(t, 0)
				if !hasKind(status.Incidents, "tcp-blocked") || len(problemsWithCode(status, "repeated_suspicions_seen")) > 0 {
					t.Errorf("beside %s: %s: %+v", first, status.Headline, status.Problems)
				}
			})
		})
	}
}

func TestFirewallOfOneHostIsOneProblem(t *testing.T) {
	runTimeline(t, "{at: 0s, for: 5m, link: {from: n1..n4, to: n5, both: true, cut: true, only: tcp}}", func(r linkRun) {
		time.Sleep(3 * time.Minute)
		var rows []string
		for _, p := range r.status(t, 0).Problems {
			if p.Severity != "advice" {
				rows = append(rows, p.Message)
			}
		}
		if len(rows) != 1 || !strings.Contains(rows[0], "TCP") {
			t.Errorf("the problems are %q", rows)
		}
	})
}

func TestCommandsDoNotWaitForAFailedMember(t *testing.T) {
	for _, c := range []struct {
		kill, state string
		probe       time.Duration
	}{
		{"n5", "stopped", 2 * time.Second}, // the tests of the running members take most of that,
		{"{nodes: n5, machine: true}", "unreachable", 3 * time.Second},
	} {
		runTimeline(t, "{at: 0s, kill: "+c.kill+"}", func(r linkRun) {
			time.Sleep(40 * time.Second)
			for _, request := range []struct {
				method, path string
				within       time.Duration
			}{
				{http.MethodGet, "/v1/links", time.Second},
				{http.MethodGet, "/v1/measurements", time.Second},
				{http.MethodPost, "/v1/links/probe", c.probe},
			} {
				var body json.RawMessage
				began := time.Now()
				err := r.nodes[0].ask(r.ctx, request.method, request.path, nil, &body)
				if took := time.Since(began); err != nil || took > request.within || !strings.Contains(string(body), `"n5"`) {
					t.Errorf("kill: %s: %s took %v: %v: %s", c.kill, request.path, took, err, body)
				}
			}
			if links, _ := r.links(0, true); !strings.Contains(rows(links), c.state) {
				t.Errorf("kill: %s: the rows are:\n%s", c.kill, rows(links))
			}
		})
	}
}
