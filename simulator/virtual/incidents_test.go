package virtual

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

var (
	incidentNodes = flag.Int("incident-nodes", 12, "the cluster size in TestIncidents and TestUnreachableInstances")
	incidentSeeds = flag.Uint64("incident-seeds", 1, "how many seeds they run")
)

func sortedNames(names []string) string {
	return "[" + strings.Join(slices.SortedFunc(slices.Values(names), words.Compare), ", ") + "]"
}

func incidentKey(i httpapi.Incident) string {
	sides := []string{sortedNames(i.From), sortedNames(i.To)}
	if i.Kind != "one-way" {
		slices.Sort(sides)
	}
	return fmt.Sprint(i.Kind, sides)
}

// incidentScenario causes the incidents at time 0. Failed members are split off.
func incidentScenario(nodes int, cluster string, incidents ...httpapi.Incident) string {
	text := fmt.Sprintf("version: 1\nname: incidents\ncluster: {nodes: %d, join: {converged: true}, warmup: 35s, %s}\n"+
		"network: {latency: 2ms, jitter: 1ms, loss: 0.5%%}\nduration: 5m\ntimeline:\n", nodes, cluster)
	for _, i := range incidents {
		fault := fmt.Sprintf("link: {from: %s, to: %s, cut: true, both: %t}", sortedNames(i.From), sortedNames(i.To), i.Kind == "broken")
		if i.Kind == "failed" {
			fault = fmt.Sprintf("partition: {groups: [%s]}", sortedNames(i.From))
		}
		text += "  - {at: 0s, for: 1m, " + fault + "}\n"
	}
	return text
}

// Thirty seconds after a fault, the status has its true groups or says that something is unknown.
func TestIncidents(t *testing.T) {
	nodes, exact, runs := *incidentNodes, 0, 0
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		rng := rand.New(rand.NewPCG(seed, uint64(nodes)))
		order := rng.Perm(nodes)
		var names []string
		for _, i := range order {
			names = append(names, fmt.Sprint("n", i+1))
		}
		x := 2 + rng.IntN(nodes/3-1)
		y := x + 2 + rng.IntN(nodes/3-1)
		a, b, rest := names[:x], names[x:y], names[y:]
		apart := httpapi.Incident{Kind: "broken", From: a, To: b}
		for _, c := range []struct {
			name string
			want []httpapi.Incident
		}{
			{"split", []httpapi.Incident{{Kind: "failed", From: b}}},
			{"partial", []httpapi.Incident{apart}},
			{"one-way", []httpapi.Incident{{Kind: "one-way", From: a, To: b}}},
			{"bad host", []httpapi.Incident{{Kind: "broken", From: rest[:1], To: names[:y]}}},
			{"cut and failure", []httpapi.Incident{apart, {Kind: "failed", From: rest[:1]}}},
			{"two cuts", []httpapi.Incident{apart, {Kind: "one-way", From: rest[:1], To: rest[1 : len(rest)*3/4]}}},
		} {
			t.Run(fmt.Sprint(c.name, "/", seed), func(t *testing.T) {
				runLinkScenario(t, incidentScenario(nodes, "", c.want...), nodes, seed, func(r linkRun) {
					began := time.Now()
					time.Sleep(20 * time.Second)
					var status httpapi.Status
					if err := r.nodes[order[0]].ask(r.ctx, http.MethodGet, "/v1/status", nil, &status); err != nil {
						t.Error(err)
					}
					t.Logf("after %.1f s: %s", time.Since(began).Seconds(), status.Headline)
					runs++
					if strings.Contains(status.Headline, "still unknown") {
						return
					}
					for _, got := range status.Incidents {
						if !slices.ContainsFunc(c.want, func(i httpapi.Incident) bool { return incidentKey(i) == incidentKey(got) }) {
							t.Errorf("wrong groups: %s, want %v", incidentKey(got), c.want)
						}
					}
					if len(status.Incidents) == len(c.want) && time.Since(began) <= 30*time.Second {
						exact++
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
