package virtual

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/testtier"
)

var (
	incidentNodes = flag.Int("incident-nodes", 12, "the cluster size in the tests of this file")
	incidentSeeds = flag.Uint64("incident-seeds", 1, "how many seeds they run")
)

func sortedNames(names []string) string {
	return "[" + strings.Join(slices.SortedFunc(slices.Values(names), words.Compare), ", ") + "]"
}

func incidentKey(i httpapi.Incident) string {
	sides := []string{sortedNames(i.From), sortedNames(i.To)}
	if !i.Directed {
		slices.Sort(sides)
	}
	return fmt.Sprint(i.Kind, sides)
}

var causes = map[string]string{
	"broken": "cut: true", "one-way": "cut: true", "udp-blocked": "cut: true, only: udp", "tcp-blocked": "cut: true, only: tcp",
	"lossy": "loss: 30%", "slow": "delay: 200ms",
}

// incidentScenario causes the incidents at time 0. Failed members are split off.
func incidentScenario(nodes int, cluster string, incidents ...httpapi.Incident) string {
	text := fmt.Sprintf("version: 1\nname: incidents\ncluster: {nodes: %d, join: {converged: true}, warmup: 35s, %s}\n"+
		"network: {latency: 2ms, jitter: 1ms, loss: 0.5%%}\nduration: 5m\ntimeline:\n", nodes, cluster)
	for _, i := range incidents {
		fault := fmt.Sprintf("link: {from: %s, to: %s, %s, both: %t}", sortedNames(i.From), sortedNames(i.To), causes[i.Kind], !i.Directed)
		if i.Kind == "failed" {
			fault = fmt.Sprintf("partition: {groups: [%s]}", sortedNames(i.From))
		}
		text += "  - {at: 0s, for: 1m, " + fault + "}\n"
	}
	return text
}

func incidentKeys(incidents []httpapi.Incident) (keys []string) {
	for _, i := range incidents {
		keys = append(keys, incidentKey(i))
	}
	slices.Sort(keys)
	return keys
}

type incidentCase struct {
	name   string
	asked  int
	faults []httpapi.Incident
}

func incidentCases(nodes int, seed uint64) []incidentCase {
	rng := rand.New(rand.NewPCG(seed, uint64(nodes)))
	order := rng.Perm(nodes)
	var names []string
	for _, i := range order {
		names = append(names, fmt.Sprint("n", i+1))
	}
	x := 2 + rng.IntN(nodes/3-1)
	y := x + 2 + rng.IntN(nodes/3-1)
	a, b, rest, notA := names[:x], names[x:y], names[y:], names[x:]
	inA, outside := order[0], order[nodes-1]
	apart := httpapi.Incident{Kind: "broken", From: a, To: b}
	type faults = []httpapi.Incident
	return []incidentCase{
		{"split", outside, faults{{Kind: "failed", From: b}}},
		{"small side", inA, faults{{Kind: "failed", From: notA}}},
		{"partial", outside, faults{apart}},
		{"one-way", inA, faults{{Kind: "one-way", From: a, To: b, Directed: true}}},
		{"deaf", outside, faults{{Kind: "one-way", From: notA, To: a, Directed: true}}},
		{"mute", inA, faults{{Kind: "one-way", From: a, To: notA, Directed: true}}},
		{"no UDP", outside, faults{{Kind: "udp-blocked", From: notA, To: a, Directed: true}}},
		{"no TCP", inA, faults{{Kind: "tcp-blocked", From: notA, To: a}}},
		{"lossy", outside, faults{{Kind: "lossy", From: notA, To: a}}},
		{"slow", outside, faults{{Kind: "slow", From: notA, To: a}}},
		{"bad host", inA, faults{{Kind: "broken", From: rest[:1], To: names[:y]}}},
		{"cut and failure", inA, faults{apart, {Kind: "failed", From: rest[:1]}}},
		{"cut and loss", inA, faults{apart, {Kind: "lossy", From: b, To: rest[:len(rest)/2]}}},
		{"two cuts", inA, faults{apart, {Kind: "one-way", From: rest[:1], To: rest[1 : len(rest)*3/4], Directed: true}}},
	}
}

func (r linkRun) status(t *testing.T, node int) (status httpapi.Status) {
	if err := r.nodes[node].ask(r.ctx, http.MethodGet, "/v1/status", nil, &status); err != nil {
		t.Error(err)
	}
	return status
}

// incidentsDuring returns the fields of a node's incident events.
func (r linkRun) incidentsDuring(t *testing.T, node int, d time.Duration) (events []map[string]string) {
	w, began := r.nodes[node].current().Watch(0).Include(gossip.EventIncident), time.Now()
	ctx, cancel := context.WithTimeout(r.ctx, d)
	defer cancel()
	for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
		if ev.Detail != nil {
			t.Logf("at %.0f s: %s", time.Since(began).Seconds(), ev.Detail.Message)
			events = append(events, ev.Detail.Fields)
		}
	}
	return events
}

func pairOf(a, b float64) [2]float64 { return [2]float64{a, b} }

func packetsSent(n *node) uint64 { return n.load().PacketsOut }
func testPackets(n *node) uint64 { return n.current().Stats().Budget.Granted["diagnosis"] }

// rates returns a function that gives the nodes' increase of a counter per second since the call.
func (r linkRun) rates(counter func(*node) uint64) func() (mean, most float64) {
	before, began := make([]uint64, len(r.nodes)), time.Now()
	for i, n := range r.nodes {
		before[i] = counter(n)
	}
	return func() (mean, most float64) {
		for i, n := range r.nodes {
			rate := float64(counter(n)-before[i]) / time.Since(began).Seconds()
			mean, most = mean+rate/float64(len(before)), max(most, rate)
		}
		return mean, most
	}
}

// A fault of a minute that nobody asks about is one incident in the events, with about its true times.
func TestIncidentHistory(t *testing.T) {
	testtier.System(t)
	nodes := *incidentNodes
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		for _, c := range incidentCases(nodes, seed) {
			if !slices.Contains([]string{"split", "partial", "deaf", "no UDP"}, c.name) {
				continue
			}
			t.Run(fmt.Sprint(c.name, "/", seed), func(t *testing.T) {
				runLinkScenario(t, incidentScenario(nodes, "", c.faults...), nodes, seed, func(r linkRun) {
					began, want := time.Now(), c.faults[0]
					all, tests := r.rates(packetsSent), r.rates(testPackets)
					events := r.incidentsDuring(t, c.asked, 100*time.Second)
					t.Logf("packets per second, mean and most: %.1f in all, %.1f for tests", pairOf(all()), pairOf(tests()))
					tests = r.rates(testPackets)
					events = append(events, r.incidentsDuring(t, c.asked, 20*time.Second)...)
					if mean, _ := tests(); mean > 0.5 { // a probe that is lost by chance costs two
						t.Errorf("%.1f test packets per second and node after the incident", mean)
					}
					ends := slices.DeleteFunc(slices.Clone(events), func(e map[string]string) bool { return e["state"] != "ended" })
					if len(ends) != 1 || events[0]["incident"] != events[len(events)-1]["incident"] {
						t.Error("that is not one incident")
						return
					}
					end := ends[0]
					from, _ := strconv.Atoi(end["from_count"])
					to, _ := strconv.Atoi(end["to_count"])
					if end["fault"] != want.Kind || from+to != len(want.From)+len(want.To) {
						t.Errorf("got %v, want %s", end, incidentKey(want))
					}
					for field, truth := range map[string]time.Time{"began": began, "ended": began.Add(time.Minute)} {
						if at, _ := time.Parse(time.RFC3339, end[field]); at.Sub(truth).Abs() > 15*time.Second {
							t.Errorf("%s is off by %v", field, at.Sub(truth))
						}
					}
				})
			})
		}
	}
}

// Loss takes longer than a cut to confirm, so this fault lasts for three minutes.
func TestLossIsRecorded(t *testing.T) {
	testtier.System(t)
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		runLinks(t, 12, seed, "", "for: 3m, link: {from: n1..n9, to: n10..n12, loss: 30%, both: true}", func(r linkRun) {
			var ended []string
			for _, e := range r.incidentsDuring(t, 4, 210*time.Second) {
				if e["state"] == "ended" {
					ended = append(ended, e["fault"]+" "+e["to_members"])
				}
			}
			if want := []string{"lossy n10 n11 n12"}; !slices.Equal(ended, want) {
				t.Errorf("seed %d: got %q, want %q", seed, ended, want)
			}
		})
	}
}

// Routine probes do not meet blocked TCP, so the history depends on what the status has found.
func TestFaultThatStatusFindsIsRecorded(t *testing.T) {
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		runLinks(t, 9, seed, "", "for: 1m, link: {from: n1..n6, to: n7..n9, cut: true, only: tcp, both: true}", func(r linkRun) {
			time.Sleep(time.Second)
			var asking sync.WaitGroup
			defer asking.Wait()
			asking.Go(func() { r.status(t, 3) })
			if events := r.incidentsDuring(t, 4, 35*time.Second); len(events) == 0 || events[0]["fault"] != "tcp-blocked" {
				t.Errorf("seed %d: the events are %v", seed, events)
			}
		})
	}
}

// The observer does not inquire into the loss of a single host by itself.
func TestLossyHostThatStatusNamesIsRecorded(t *testing.T) {
	testtier.System(t)
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		runLinks(t, 9, seed, "", "for: 2m, link: {from: n1..n8, to: n9, loss: 25%, both: true}", func(r linkRun) {
			var asking sync.WaitGroup
			defer asking.Wait()
			asking.Go(func() {
				time.Sleep(time.Minute)
				t.Log(r.status(t, 1).Headline)
			})
			ended := func(e map[string]string) bool {
				return e["state"] == "ended" && e["fault"] == "lossy" && strings.Contains(e["summary"], "n9")
			}
			if events := r.incidentsDuring(t, 4, 150*time.Second); !slices.ContainsFunc(events, ended) {
				t.Errorf("seed %d: the events are %v", seed, events)
			}
		})
	}
}

func TestLightLossIsAdvice(t *testing.T) {
	const uplink = "link: {from: n1..n6, to: n7..n9, both: true, "
	for i, tc := range []struct {
		fault string
		after time.Duration
		want  bool
	}{
		{"for: 3m, " + uplink + "loss: 5%}", 2 * time.Minute, true},
		{"for: 1m, " + uplink + "loss: 5%}", 200 * time.Second, false},
		{"for: 40s, " + uplink + "cut: true}", time.Minute, false},
		{"for: 40s, link: {from: n1..n3, to: n7..n9, both: true, cut: true}", time.Minute, false},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			for seed := uint64(1); seed <= *incidentSeeds; seed++ {
				runLinks(t, 9, seed, "", tc.fault, func(r linkRun) {
					time.Sleep(tc.after)
					status := r.status(t, 1)
					if got := strings.Contains(fmt.Sprint(status.Problems), "packet_loss"); got != tc.want {
						t.Errorf("%s, seed %d: %s %+v", tc.fault, seed, status.Headline, status.Problems)
					}
				})
			}
		})
	}
}

// A few lost echoes in a row must not make some of a bad host's links a cut, with groups drawn by chance.
func TestHeavyLossIsNoCut(t *testing.T) {
	testtier.System(t)
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		runLinks(t, 20, seed, "", "for: 1m, link: {from: n3..n14, to: n2, loss: 70%}", func(r linkRun) {
			time.Sleep(25 * time.Second)
			status := r.status(t, 19)
			t.Log(status.Headline)
			wrong := func(i httpapi.Incident) bool { return i.Kind != "lossy" && i.Kind != "unknown" }
			if len(status.Incidents) == 0 || slices.ContainsFunc(status.Incidents, wrong) {
				t.Errorf("seed %d: that is not packet loss", seed)
			}
		})
	}
}

func TestFlappingLinkIsOneIncident(t *testing.T) {
	runLinks(t, 5, 1, "", "for: 4m, flap: {down: 25s, up: 25s}, link: {from: n2, to: n3, cut: true, both: true}", func(r linkRun) {
		events := r.incidentsDuring(t, 4, 7*time.Minute)
		var got []string
		for _, e := range events {
			got = append(got, fmt.Sprint(e["state"], " ", e["incident"] == events[0]["incident"]))
		}
		if want := []string{"started true", "ended true", "resumed true", "ended true"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// Thirty seconds after a fault, the status has its true groups or says that something is unknown. Twenty seconds after
// the repair, it has no problem.
func TestIncidents(t *testing.T) {
	testtier.System(t)
	nodes, exact, runs := *incidentNodes, 0, 0
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		for _, c := range incidentCases(nodes, seed) {
			t.Run(fmt.Sprint(c.name, "/", seed), func(t *testing.T) {
				runLinkScenario(t, incidentScenario(nodes, "", c.faults...), nodes, seed, func(r linkRun) {
					began := time.Now()
					time.Sleep(18 * time.Second)
					status := r.status(t, c.asked)
					if c.name == "deaf" && !strings.Contains(status.Headline, "can still send") {
						// The direction shows only once packets arrive from members that have stopped refuting.
						time.Sleep(time.Until(began.Add(30 * time.Second)))
						status = r.status(t, c.asked)
					}
					t.Logf("after %.1f s: %s", time.Since(began).Seconds(), status.Headline)
					runs++
					got, want := incidentKeys(status.Incidents), incidentKeys(c.faults)
					switch {
					case strings.Contains(status.Headline, "still unknown"):
					case len(got) == 0, slices.ContainsFunc(got, func(key string) bool { return !slices.Contains(want, key) }):
						t.Errorf("got %v, want %v", got, want)
					case len(got) < len(want): // no probe has met the few links of the second fault yet
					case time.Since(began) <= 30*time.Second:
						exact++
					}
					time.Sleep(time.Until(began.Add(time.Minute + 20*time.Second)))
					if status := r.status(t, c.asked); !status.OK {
						t.Errorf("20 s after the repair: %s %+v", status.Headline, status.Problems[0])
					}
				})
			})
		}
	}
	t.Logf("the true groups within 30 s in %d of %d runs", exact, runs)
	if 3*exact < 2*runs {
		t.Error("that is less than two thirds")
	}
}

func TestUnreachableInstances(t *testing.T) {
	testtier.System(t)
	nodes := max(*incidentNodes, 30)
	third := nodes / 3
	cut := httpapi.Incident{Kind: "broken"}
	for i := range third {
		cut.From, cut.To = append(cut.From, fmt.Sprint("n", 1+i)), append(cut.To, fmt.Sprint("n", 1+i+third))
	}
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		runLinkScenario(t, incidentScenario(nodes, "services: {web: all}", cut), nodes, seed, func(r linkRun) {
			await := func(what string, apart bool) {
				began := time.Now()
				for i := 0; i < nodes && time.Since(began) < 50*time.Second; {
					unreachable := [][]string{cut.To, cut.From, nil, nil}[i/third]
					right := 0
					for _, instances := range r.nodes[i].current().Services().All() {
						for _, instance := range instances {
							if instance.Serving != (apart && slices.Contains(unreachable, instance.Node)) {
								right++
							}
						}
					}
					if right == nodes {
						i++
					} else {
						time.Sleep(250 * time.Millisecond)
					}
				}
				t.Logf("seed %d: %s on all nodes after %v", seed, what, time.Since(began))
				if time.Since(began) > 20*time.Second {
					t.Error("that is over 20 s")
				}
			}
			healed := time.After(time.Minute)
			await("withdrawn", true)
			<-healed
			await("restored", false)
		})
	}
}

// When a split heals, memberlist accuses members of this node's own side in its name.
func TestMergedStateIsNoProbe(t *testing.T) {
	runLinks(t, 9, 1, "", "for: 12s, partition: {groups: [[n6, n7, n8, n9]]}", func(r linkRun) {
		time.Sleep(40 * time.Second)
		for _, n := range r.nodes {
			var journal httpapi.Journal
			if err := n.ask(r.ctx, http.MethodGet, "/v1/journal", nil, &journal); err != nil {
				t.Error(err)
			}
			for _, e := range journal.Entries {
				sameSide := e.By < "n6" == (e.Member < "n6")
				if e.Kind == "accused" && sameSide && strings.Contains(e.Note, "answer") {
					t.Errorf("%s says about %s: %s", n.name(), e.Member, e.Note)
				}
			}
		}
	})
}
