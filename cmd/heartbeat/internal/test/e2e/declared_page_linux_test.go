//go:build system

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip"
	"heartbeat/simulator/testtier"
)

// Each thing that is declared and not happening shows in status, on the page and as an alert, and clears in all three.
func TestDeclaredAndNotHappening(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	c := &monitoredCluster{t: t}
	key, err1 := gossip.GenerateKey(256)
	unused, err2 := gossip.GenerateKey(256)
	keys, err3 := json.Marshal([]string{key, unused})
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	var up, down atomic.Bool
	seed := ""
	for i, state := range []*atomic.Bool{&up, &down, &down} {
		c.metrics = append(c.metrics, fmt.Sprint("127.64.39.9:", testport.Reserve(t, "127.64.39.9")))
		a := newAgent(t, fmt.Sprint("n", i+1), "CLUSTER_NAME=shop", fmt.Sprint("NETWORK_PORT=", testport.Reserve(t, "127.0.0.1")),
			"API_READ_ADDRESS="+c.metrics[i], "CLUSTER_SEEDS="+seed, "ENCRYPTION_KEYRING="+write(t, 0o600, string(keys)))
		if advertised := a.start().Advertise; i == 0 {
			seed = advertised
		}
		c.agents = append(c.agents, a)
		c.register(a, "web", "127.0.0.1", state)
	}
	n1, n2, n3 := c.agents[0], c.agents[1], c.agents[2]
	eventually(t, n1.shows("web 3/3 healthy", "status"))
	down.Store(true)
	n1.succeed("lead", "voters", "n1", "--new", "--lease", "3s")
	n1.succeed("lead", "eligible", "store", "n1")
	stopStore := n1.keepRunning("lead", "run", "store", "--lease", "20s", "--", "sleep", "600")
	const shop = `
leaders:
  vip: {command: [sleep, "600"], service: SERVICE, lease: 10s}
  mailer: {command: [sh, -c, "test -e DIR/fixed && exec sleep 600"], tries: 0, lease: 10s}
jobs:
  report: {schedule: "*/5 * * * * *", command: ["true"], service: SERVICE}
templates:
  upstreams: {file: "DIR/upstreams", text: '{{range serving "SERVICE" "or-empty"}}{{.Addr}}{{end}}'}
`
	const broken = `  motd: {file: "DIR/motd", text: hello, command: [test, -e, "DIR/fixed"]}`
	n1.declare(strings.ReplaceAll(shop, "SERVICE", "wbe"))
	n3.declare(strings.ReplaceAll(shop, "SERVICE", "wbe") + broken)
	n3.succeed("drain")
	n3.succeed("undrain", "web")
	prometheus := startPrometheus(t, c.metrics)
	_, address := showPage(t, c.agents[:1])
	b := openPage(t, address, address)
	everywhere := func(codes, advice, alerts []string) {
		t.Helper()
		eventually(t, b.lists(`#problems li`, "dataset.code", slices.Sorted(slices.Values(append(advice, codes...)))...))
		for _, a := range c.agents {
			eventually(t, a.reports(codes...))
		}
		eventually(t, prometheus.fires(alerts...))
	}

	eventually(t, n2.shows("vip has no leader: there is no candidate: on n1 and n3, service wbe is not defined; did you mean \"web\"?", "status"))
	eventually(t, n2.shows("job report is overdue", "status"))
	for _, a := range []*agent{n1, n2, n1, n2, n1} { // as a unit with Restart=always does
		heartbeat(t, nil, "lead", "run", "db", "--tries", "1", "--address", a.api, "--", "false")
	}
	everywhere([]string{
		"job_overdue", "lead_failing", "lead_flapping", "lead_no_leader", "lead_no_standby", "service_degraded",
		"service_unknown", "task_failed",
	}, []string{"rotation_unfinished", "single_voter"}, []string{
		"HeartbeatCheckFailing", "HeartbeatJobOverdue", "HeartbeatNoFailover", "HeartbeatNoLeader",
		"HeartbeatRotationUnfinished", "HeartbeatServiceDegraded", "HeartbeatServiceUnknown",
	})
	text, _, _ := heartbeat(t, nil, "status", "--address", n2.api)
	t.Log("\n" + text)
	wantIn(t, text, "8 problems", "template upstreams on n1 and n3", "template motd", "1 of 3 instances", "report overdue")
	looksRight(b, "declared")

	down.Store(false)
	followAdvice(c.agents, "single_voter")
	followAdvice(c.agents, "rotation_unfinished")
	stopStore(syscall.SIGTERM)
	n1.succeed("lead", "forget", "store")
	n1.succeed("lead", "forget", "db")
	n3.succeed("undrain")
	for _, a := range []*agent{n1, n3} {
		touch(t, filepath.Join(a.home, "fixed"))
		a.declare(strings.NewReplacer("SERVICE", "web", "tries: 0", "tries: 3").Replace(shop) + broken)
	}
	everywhere(nil, nil, nil)

	for _, a := range c.agents {
		a.signal(syscall.SIGKILL)
	}
	eventually(t, prometheus.fires("HeartbeatAllAgentsDown"))
	eventually(t, b.lists(`#headline`, "innerText", "The cluster’s status is unknown"))
}
