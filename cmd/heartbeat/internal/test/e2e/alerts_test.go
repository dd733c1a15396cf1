//go:build unix && system

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
	"heartbeat/simulator/testtier/browsertest"
)

// monitoredCluster is three voters on fixed ports, so that they can restart. Each has an instance of the service web.
type monitoredCluster struct {
	t       *testing.T
	agents  []*agent
	metrics []string
	webDown atomic.Bool
}

func startMonitoredCluster(t *testing.T) *monitoredCluster {
	c := &monitoredCluster{t: t}
	var seeds []string
	for i := range 3 {
		host := fmt.Sprint("127.64.38.", i+1)
		port := testport.Reserve(t, host)
		seeds = append(seeds, fmt.Sprint(host, ":", port))
		c.metrics = append(c.metrics, fmt.Sprint("127.64.38.9:", testport.Reserve(t, "127.64.38.9")))
		a := newAgent(t, fmt.Sprint("n", i+1), "CLUSTER_NAME=shop", "NETWORK_BIND="+host, fmt.Sprint("NETWORK_PORT=", port),
			"API_READ_ADDRESS="+c.metrics[i], "LEAVE_REJOIN=true", "CLUSTER_SEEDS="+strings.Join(seeds[:i], ","))
		a.start()
		c.agents = append(c.agents, a)
		c.register(a, "web", host, &c.webDown)
	}
	for _, a := range c.agents {
		eventually(t, a.sees(3, 0, 0))
	}
	c.agents[0].succeed("lead", "voters", "n1", "n2", "n3", "--new")
	return c
}

// register starts a web server that fails while down is set, and registers it with a health check.
func (c *monitoredCluster) register(a *agent, service, host string, down *atomic.Bool) {
	ln, err := net.Listen("tcp", host+":0")
	if err != nil {
		c.t.Fatal(err)
	}
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}}
	server.Start()
	c.t.Cleanup(server.Close)
	if err := a.client.RegisterService(c.t.Context(), httpapi.ServiceRegistration{
		None: "all", Name: service, Port: ln.Addr().(*net.TCPAddr).Port, Checks: []httpapi.ServiceCheck{{HTTP: server.URL, Every: "1s"}},
	}); err != nil {
		c.t.Fatal(err)
	}
}

// lists checks the texts that a selector matches on the page, sorted and each once.
func (b *browser) lists(selector, property string, want ...string) func() error {
	return func() error {
		got, err := browsertest.Read[[]string](b.Page, fmt.Sprintf("[...document.querySelectorAll(%q)].map(e => e.%s)", selector, property))
		if slices.Sort(got); err == nil && !slices.Equal(slices.Compact(got), want) {
			err = fmt.Errorf("%s on the page: %q, want %q", selector, got, want)
		}
		return err
	}
}

// Each fault shows in `status` on every node, on the page and as an alert, and clears in all three.
func TestAlertsOnRealFaults(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	c := startMonitoredCluster(t)
	n1, n2, n3 := c.agents[0], c.agents[1], c.agents[2]
	var dbDown atomic.Bool
	c.register(n2, "db", "127.64.38.2", &dbDown)
	// A release is a backlog only after a minute, so this fault starts first.
	database := filepath.Join(n2.home, "database")
	n2.keepRunning("sessions", "watch", "--release", "--", "test", "-e", database)
	n2.succeed("sessions", "open", "expires", "--ttl", "1s")
	n1.succeed("sessions", "open", "stays", "--ttl", "1h")
	stopVIP := n1.keepRunning("lead", "run", "vip", "--", "sleep", "600")
	for _, text := range []string{"vip on n1", "web 3/3 healthy", "db 1/1 healthy"} {
		eventually(t, n1.shows(text, "status"))
	}
	prometheus := startPrometheus(t, c.metrics)
	_, address := showPage(t, c.agents[:1])
	b := openPage(t, address, address)
	everywhere := func(codes, alerts []string) {
		t.Helper()
		for _, a := range c.agents {
			eventually(t, a.reports(codes...))
		}
		eventually(t, b.lists(`#problems li:not([data-severity=advice])`, "dataset.code", codes...))
		eventually(t, prometheus.fires(alerts...))
	}

	n3.restart(func() { _ = os.Remove(filepath.Join(n3.home, "voter")) })
	dbDown.Store(true)
	c.webDown.Store(true)
	stopVIP(os.Kill)
	repairDisk := n2.breakFile("board")
	heartbeat(t, nil, "announce", "deploy", "v2", "--address", n2.api) // fails to save
	n1.succeed("beat", "heartbeat-tasks", "--every", "1h", "--fail", "--message", "cleanup: exit code 1")
	job := func(name, run, overdue, command string) {
		_, log, code := heartbeat(t, nil, "lead", "run", name, "--run", run, "--overdue", overdue, "--lease", "1m",
			"--address", n1.api, "--", command)
		t.Logf("job %s: exit code %d: %s", name, code, log)
	}
	job("nightly", "1", "1h", "false")
	job("hourly", "1", "2s", "true")
	everywhere([]string{
		"job_failed", "job_overdue",
		"lead_no_leader",
		"release_backlog",
		"service_down", "service_fail_open", "state_unsaved", "task_failed", "voter_state_lost",
	}, []string{
		"HeartbeatCheckFailing",
		"HeartbeatJobFailed", "HeartbeatJobOverdue",
		"HeartbeatNoLeader",
		"HeartbeatReleaseBacklog",
		"HeartbeatServiceDown", "HeartbeatServiceFailOpen", "HeartbeatStateUnsaved", "HeartbeatVoterRedundancyLost",
	})
	if headline := browsertest.Eval[string](b.Page, "$('headline').innerText"); !strings.Contains(headline, " critical problems and ") {
		t.Errorf("the headline is %q", headline)
	}
	text, _, _ := heartbeat(t, nil, "status", "--address", n1.api)
	t.Log("\n" + text)
	wantIn(t, text, "next: heartbeat lead voters n1 n2 n3")
	looksRight(b, "problems")

	dbDown.Store(false)
	c.webDown.Store(false)
	repairDisk()
	touch(t, database)
	n1.succeed("lead", "voters", "n1", "n2", "n3")
	n1.succeed("beat", "heartbeat-tasks", "--every", "1h")
	job("nightly", "2", "1h", "true")
	job("hourly", "2", "1h", "true")
	for _, a := range c.agents {
		a.keepRunning("lead", "run", "vip", "--", "sleep", "600")
	}
	everywhere(nil, nil)
	b.says("headline", "All 3 members are up")

	deployed := time.Now()
	for _, a := range c.agents {
		a.succeed("drain")
		a.restart(func() {})
		a.succeed("undrain")
		eventually(t, a.shows("web 3/3 healthy", "status"))
		eventually(t, a.reports())
	}
	eventually(t, prometheus.settled(time.Now()))
	if fired, err := prometheus.over(deployed, `ALERTS{alertstate="firing"}`); err != nil || len(fired) > 0 {
		t.Errorf("a drained rolling deploy fired %v; %v", fired, err)
	}
	prometheus.checkDashboard()
}

func TestPageShowsFailoversAndDrains(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	c := startMonitoredCluster(t)
	n1, n2, n3 := c.agents[0], c.agents[1], c.agents[2]
	n2.succeed("sessions", "open", "a", "--ttl", "1h")
	n3.succeed("sessions", "open", "b", "--ttl", "1h")
	n3.keepRunning("lead", "run", "vip", "--", "sleep", "600")
	eventually(t, n1.shows("n3 is the leader", "events", "--since", "1h"))
	n2.keepRunning("lead", "run", "vip", "--", "sleep", "600")
	_, address := showPage(t, c.agents[:1])
	b := openPage(t, address, address)
	b.says("headline", "All 3 members are up")
	b.says("work-facts", "3 of 3 voters are voting · sessions: 2 open, 0 pending release")

	c.webDown.Store(true)
	b.says("headline", "1 critical problem")
	eventually(t, b.lists(`#headline`, "className", "t-failed"))
	eventually(t, func() error {
		row, _ := browsertest.Read[string](b.Page, "document.querySelector('tr[data-service=web]').innerText")
		return errors.Join(contains(row, "n1, n2 and n3: failing"), contains(row, "503"))
	})
	c.webDown.Store(false)
	b.says("headline", "All 3 members are up")
	eventually(t, n1.shows("web 3/3 healthy", "status"))

	const markup = "<img src=x onerror=alert(1)>"
	n2.succeed("drain", "web", "--message", markup)
	eventually(t, b.lists(`tr[data-service=web] td:last-child`, "textContent", "1 draining"))
	n3.signal(syscall.SIGKILL)
	eventually(t, b.lists(`tr[data-lead=vip] td:nth-child(2)`, "innerText.trim()", "on n2"))
	n2.succeed("undrain", "web")
	remembers := func() {
		t.Helper()
		eventually(t, b.lists(`tr[data-lead=vip] .failover`, "className", "failover"))
		eventually(t, b.lists(`tr[data-service=web] .band .left`, "title", "n2 draining"))
		eventually(t, func() error {
			events, _ := browsertest.Read[string](b.Page, "$('aside').innerText")
			return errors.Join(contains(events, "vip failed over from n3 to n2"), contains(events, "web drained on n2"),
				contains(events, markup))
		})
	}
	remembers()
	looksRight(b, "failover")
	b.Quiet()
	n1.restart(func() {})
	b.Do(chromedp.Reload())
	remembers()
}

// A restarted agent reports each instance without its earlier state. That report must end an outage on the timeline.
func TestPageEndsAnOutageAfterARestartOfItsAgent(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	c := startMonitoredCluster(t)
	n1, n2 := c.agents[0], c.agents[1]
	_, address := showPage(t, c.agents[:1])
	b := openPage(t, address, address)
	const drains = `tr[data-service=web] .band .left`
	n2.succeed("drain", "web")
	eventually(t, b.lists(drains, "title", "n2 draining"))

	n1.restart(func() { n2.succeed("undrain", "web") })
	eventually(t, b.lists(`tr[data-service=web] td:nth-child(2)`, "innerText.trim()", "3/3 healthy"))
	eventually(t, b.lists(drains, "title", "n2 draining"))
	b.shoot("outage-over-a-restart")
}
