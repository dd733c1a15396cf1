package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// TestFaultsAreTold runs nodes in virtual time, and compares `status`, `why` and the log during each fault and after
// its repair with testdata/faults. Those files are meant to be read. They omit what depends on the timing of probes:
// times, accusers, witnesses, the order of log lines, and the lines that only some runs have.
func TestFaultsAreTold(t *testing.T) {
	testtier.System(t)
	for name, fault := range map[string]struct {
		nodes int
		run   func(c *toldCluster)
	}{
		"kill": {5, func(c *toldCluster) {
			c.stop(3, (*gossiptest.Host).Kill)
			c.tellWhen(1, 3, 1)
			c.start(3)
			c.tellWhen(1, 3, 0)
		}},
		"pause": {5, func(c *toldCluster) {
			c.host(3).Pause()
			c.tellWhen(1, 3, 1)
			c.host(3).Resume()
			c.tellWhen(1, 3, 0)
		}},
		"power-loss": {5, func(c *toldCluster) {
			c.stop(3, (*gossiptest.Host).PowerOff)
			c.tellWhen(1, 3, 1)
			c.start(3)
			c.tellWhen(1, 3, 0)
		}},
		"leave": {5, func(c *toldCluster) {
			c.must(c.nodes[3].Leave(c.t.Context()))
			c.stop(3, (*gossiptest.Host).Kill)
			c.tellWhen(1, 3, 0)
			c.start(3)
			c.tellWhen(1, 3, 0)
		}},
		"force-leave": {5, func(c *toldCluster) {
			c.stop(3, (*gossiptest.Host).Kill)
			c.tellWhen(1, 3, 1)
			c.must(c.nodes[1].ForceLeave(c.t.Context(), "n3", false))
			c.tellWhen(1, 3, 0)
		}},
		"partial-partition": {5, func(c *toldCluster) {
			for _, pair := range [][2]int{{1, 4}, {1, 5}, {2, 4}, {2, 5}} {
				c.net.Cut(c.host(pair[0]), c.host(pair[1]))
			}
			time.Sleep(time.Minute)
			c.tell(1, 4)
			c.net.Heal()
			time.Sleep(time.Minute)
			c.tell(1, 4)
		}},
		"split-smaller-side": {5, func(c *toldCluster) {
			// The few witnesses may abstain instead, and the incident may start before the last of the slow verdicts.
			c.omit(`(?m)^TIME  .* (get|gets|got) no answer .*\n|^info (first seen|changed) .* failed or (is|are) unreachable.*\n`)
			c.net.Partition(c.host(1), c.host(2))
			c.tellWhen(1, 4, 3)
			c.net.Heal()
			c.tellWhen(1, 4, 0)
		}},
		"split-larger-side": {5, func(c *toldCluster) {
			c.net.Partition(c.host(4), c.host(5))
			c.tellWhen(1, 4, 2)
			c.net.Heal()
			c.tellWhen(1, 4, 0)
		}},
		"mass-failure": {24, func(c *toldCluster) {
			for i := 14; i <= 24; i++ {
				c.stop(i, (*gossiptest.Host).PowerOff)
			}
			c.await(1, 11)
			// The first suspects may still get witnesses, so it asks about a member that the roll has decided.
			byRoll := func(e membership.Entry) bool { return e.Evidence == "mass_failure" }
			subject := 14
			for subject < 24 && !slices.ContainsFunc(c.nodes[1].Journal(fmt.Sprint("n", subject)), byRoll) {
				subject++
			}
			c.omit(`(?m)^TIME  .* (g(ets?|ot) no answer|are silent too,) .*\n|^warn n\d+ failed: it answered no probe.*\n`)
			c.anonymous = regexp.MustCompile(`\bn(1[4-9]|2\d)\b`)
			c.tell(1, subject)
			for i := 14; i <= 24; i++ {
				c.start(i)
			}
			c.tellWhen(1, subject, 0)
		}},
		"probation": {5, func(c *toldCluster) {
			for _, failed := range []int{0, 1} { // after the second outage, it stays failed
				c.net.Partition(c.host(3))
				c.await(1, 1)
				c.net.Heal()
				c.await(1, failed)
			}
			c.tell(1, 3)
			c.tellWhen(1, 3, 0)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var told string
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				c := &toldCluster{t: t, net: net, nodes: map[int]*gossip.Node{}, logs: map[int]*toldLog{}}
				for i := 1; i <= fault.nodes; i++ {
					c.start(i)
				}
				time.Sleep(40 * time.Second)
				c.logs[1].take()
				fault.run(c)
				told = c.told.String()
			})
			golden(t, "faults/"+name+".txt", told)
		})
	}
}

type toldCluster struct {
	t     *testing.T
	net   *gossiptest.Network
	nodes map[int]*gossip.Node
	logs  map[int]*toldLog
	api   *httpapi.Server // of the observer
	told  strings.Builder

	// optional matches the lines that only some runs have, and anonymous the members that are interchangeable.
	optional, anonymous *regexp.Regexp
}

func (c *toldCluster) omit(pattern string) { c.optional = regexp.MustCompile(pattern) }

func (c *toldCluster) steady(text string) string {
	for _, t := range timings {
		text = t.pattern.ReplaceAllString(text, t.with)
	}
	if c.optional != nil {
		text = c.optional.ReplaceAllString(text, "")
	}
	if c.anonymous != nil {
		text = c.anonymous.ReplaceAllString(text, "MEMBER")
	}
	return text
}

func (c *toldCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *toldCluster) host(i int) *gossiptest.Host {
	return c.net.Host(fmt.Sprintf("10.0.0.%d:7946", i))
}

func (c *toldCluster) start(i int) {
	cfg := gossip.LAN()
	c.logs[i] = &toldLog{}
	cfg.Name, cfg.Transport = fmt.Sprint("n", i), c.host(i).Transport()
	cfg.Logger = zerolog.New(c.logs[i]).Level(zerolog.InfoLevel)
	node, err := gossip.Start(c.t.Context(), cfg)
	c.must(err)
	c.t.Cleanup(func() { _ = node.Close() })
	c.nodes[i] = node
	if i > 1 {
		_, err = node.Join(c.t.Context(), []string{c.host(1).Addr()})
		c.must(err)
	}
}

func (c *toldCluster) stop(i int, how func(*gossiptest.Host)) {
	how(c.host(i))
	_ = c.nodes[i].Close() // its sockets are gone
}

// await returns once the observer lists that many members as failed, and has had time to record the incident.
func (c *toldCluster) await(observer, failed int) {
	_, ok := c.net.Await(2*time.Minute, func() bool { return c.nodes[observer].View().Count(membership.Failed) == failed })
	if !ok {
		c.t.Fatalf("n%d never lists %d members as failed", observer, failed)
	}
	time.Sleep(20 * time.Second)
}

func (c *toldCluster) tellWhen(observer, subject, failed int) {
	c.await(observer, failed)
	c.tell(observer, subject)
}

func (c *toldCluster) tell(observer, subject int) {
	var status httpapi.Status
	var why httpapi.Why
	c.get(observer, "/v1/status", &status)
	c.get(observer, fmt.Sprint("/v1/why/n", subject), &why)
	status.Problems = slices.DeleteFunc(status.Problems, func(p httpapi.StatusProblem) bool { return p.Severity == "advice" })
	term := newTerminal(io.Discard)
	if text := whyText(term, &why); strings.Count(text, "\n") > 10 {
		c.t.Errorf("why has more than ten lines:\n%s", text)
	}
	why.Story = slices.DeleteFunc(why.Story, func(line string) bool { return strings.Contains(line, "of its recent probes") })
	text := fmt.Sprintf("$ heartbeat status\n%s\n$ heartbeat why n%d\n%s\n", statusText(term, &status), subject, whyText(term, &why))
	log := slices.Compact(slices.Sorted(strings.Lines(c.steady(c.logs[observer].take()))))
	fmt.Fprintf(&c.told, "%s# the log\n%s\n", c.steady(text), strings.Join(log, ""))
}

func (c *toldCluster) get(observer int, path string, answer any) {
	if c.api == nil {
		var err error
		c.api, err = httpapi.New(httpapi.ServerConfig{Node: c.nodes[observer], Ready: func() (bool, string) { return true, "" }})
		c.must(err)
	}
	response := patientRecorder{httptest.NewRecorder()}
	c.api.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil))
	if response.Code != http.StatusOK {
		c.t.Fatalf("%s: %s", path, response.Body)
	}
	c.must(json.Unmarshal(response.Body.Bytes(), answer))
}

// patientRecorder lets a handler extend its deadlines, as that of the status does.
type patientRecorder struct{ *httptest.ResponseRecorder }

func (patientRecorder) SetReadDeadline(time.Time) error  { return nil }
func (patientRecorder) SetWriteDeadline(time.Time) error { return nil }

var timings = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`\d\d:\d\d:\d\d\.\d+ +\+[\d.]+s +`), "TIME  "},
	{regexp.MustCompile(`\b[\d.]+(m[\d.]+)?(ms|s|m)\b`), "Ns"},
	{regexp.MustCompile(`changed after Ns: this side`), "first seen Ns ago: this side"},
	{regexp.MustCompile(`Ns to Ns ago`), "Ns ago"},
	{regexp.MustCompile(`n\d+ suspects`), "NODE suspects"},
	{regexp.MustCompile(`(the witnesses|accused by) n\d+((, | and )(n\d+|\d+ others))*`), "$1 NODES"},
	{regexp.MustCompile(`\d+ of the (\d+) members`), "N of the $1 members"},
	// That depends on which members the other side has removed meanwhile.
	{regexp.MustCompile(`connected again: N of the \d+`), "connected again: N of the N"},
}

// toldLog collects a node's log.
type toldLog struct {
	mu    sync.Mutex
	lines bytes.Buffer
}

func (l *toldLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.Write(line)
}

// take returns the lines since its last call. It keeps every warning and error.
func (l *toldLog) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []string
	for decoder := json.NewDecoder(&l.lines); ; {
		var line struct{ Level, Event, Message string }
		if decoder.Decode(&line) != nil {
			break
		}
		everyRun := slices.Contains([]string{"joined", "left", "incident", "condition", "probation"}, line.Event)
		if everyRun || line.Level != "info" {
			lines = append(lines, line.Level+" "+line.Message+"\n")
		}
	}
	return strings.Join(lines, "")
}

func TestStatusSuggestsEachCommandOnce(t *testing.T) {
	text := statusText(newTerminal(io.Discard), &httpapi.Status{Node: "n1", Problems: []httpapi.StatusProblem{
		{Code: "partitioned", Command: "heartbeat partitions"},
		{Code: "views_differ", Command: "heartbeat partitions"},
		{Code: "degraded", Command: "heartbeat info", RunOn: "n2"},
		{Code: "congested", Command: "heartbeat info", RunOn: "n3"},
	}})
	if strings.Count(text, "heartbeat partitions") != 1 || strings.Count(text, "heartbeat info") != 2 {
		t.Errorf("want each command once for each host:\n%s", text)
	}
}
