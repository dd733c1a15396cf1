//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"heartbeat/gossip/httpapi"
)

const (
	// kindStatus is the status of Host, requested at the time Value. Key is its verdict, and Text lists its problems as
	// CODE=NAME,NAME words. A request that fails is not recorded.
	kindStatus = "status"
	kindServed = "served" // the client of the lead, service or template Key had service, under the token Value
	kindQuiet  = "quiet"  // no fault is in effect, and the operator has dealt with what earlier ones left behind

	verdictOK      = "ok"
	verdictBroken  = "broken"
	verdictPartial = "partial" // not OK, and some hosts' reports are missing
)

// What the workload declares on every host.
const (
	appService  = "app"
	appTypo     = "apq"
	appPort     = 8090
	appLead     = "app-worker"
	appTemplate = "app-list"
)

const (
	statusEvery = 3 * time.Second
	quietRound  = "quiet"
)

// statusWorkload judges `heartbeat status` by what the clients of all workloads saw. For faults of configuration, it
// declares a service, a leader that requires it, and a template that lists it.
func statusWorkload() *workload {
	return &workload{
		name: "status",
		configure: func(c *cluster) {
			for _, h := range c.hosts {
				h.useServices(h.declareApp(appPort))
				h.declareAppTasks(appService, clientCommand("status"))
			}
		},
		start: func(c *cluster) {
			c.needVoters()
			for _, h := range c.hosts {
				must(h.Do(listenAsApp))
				h.needRunner()
				go pollStatus(h)
			}
			go useApp(c.hosts)
		},
		client: func([]string) {
			token, err := strconv.ParseUint(os.Getenv("HEARTBEAT_LEAD_TERM"), 10, 64)
			must(err)
			for ; ; time.Sleep(time.Second) {
				record(event{Kind: kindServed, Key: appLead, Value: token})
			}
		},
		faults: []fault{
			{"wrong-name", func(c *cluster, _ *rand.Rand) (string, func()) {
				return appTypo, c.misdeclare(appTypo, clientCommand("status"))
			}},
			{"exits-at-once", func(c *cluster, r *rand.Rand) (string, func()) {
				command := oneOf(r, "false", "true")
				return command, c.misdeclare(appService, []string{command})
			}},
			{"check-never-passes", func(c *cluster, _ *rand.Rand) (string, func()) {
				check := func(port int) {
					for _, h := range c.hosts {
						h.declareApp(port)
						h.signal(agentUnit, syscall.SIGHUP)
					}
				}
				check(appPort + 1)
				c.awaitJudgment(appService)
				return appService, func() { check(appPort) }
			}},
			{quietRound, keepQuiet},
		},
		recovered:     appRecovered,
		recoveryLimit: 3**lease + 45*time.Second,
		invariants:    checkStatus,
	}
}

// useServices makes the agent read the directory of a service file. Workloads share it.
func (h *host) useServices(file string) {
	if setting := "services.dir=" + filepath.Dir(file); !slices.Contains(h.settings, setting) {
		h.settings = append(h.settings, setting)
	}
}

func (h *host) declareApp(checkedPort int) (path string) {
	return h.writeConfig("services/app.yaml", fmt.Sprintf(
		"{name: %s, port: %d, none: empty, fail: 2, checks: [{tcp: '127.0.0.1:%d', every: 2s}]}", appService, appPort, checkedPort))
}

func (h *host) appList() string { return filepath.Join(h.dir, "app.list") }

func (h *host) declareAppTasks(service string, command []string) {
	env := map[string]string{"HEARTBEAT_ADDRESS": h.api.Address()}
	declaration, err := json.Marshal(map[string]any{
		"leaders": map[string]any{appLead: map[string]any{"command": command, "service": service, "env": env}},
		"templates": map[string]any{appTemplate: map[string]any{
			"file": h.appList(), "env": env, "text": fmt.Sprintf(`{{range serving %q "or-empty"}}{{.Node}} {{end}}.`, service),
		}},
	})
	must(err)
	h.writeConfig("tasks/app.json", string(declaration))
}

// misdeclare gives all hosts other tasks, and returns when the checker has had time to judge that.
func (c *cluster) misdeclare(service string, command []string) (heal func()) {
	declare := func(service string, command []string) {
		for _, h := range c.hosts {
			h.declareAppTasks(service, command)
			h.signal(runnerUnit, syscall.SIGHUP)
		}
	}
	declare(service, command)
	c.awaitJudgment(appLead)
	return func() { declare(appService, clientCommand("status")) }
}

// awaitJudgment waits until a client has been without service for long enough to have status judged.
func (c *cluster) awaitJudgment(client string) {
	if !poll(3*time.Minute, func() bool {
		return now()-c.history.read().last(kindServed, client).At > unservedLimit+wrongFor+2*statusEvery
	}) {
		must(fmt.Errorf("%s is still served in spite of its wrong configuration", client))
	}
}

// listenAsApp runs in a host's network namespace. The check needs only the handshake.
func listenAsApp() error {
	ln, err := net.Listen("tcp", fmt.Sprint(":", appPort))
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := ln.Accept()
			must(err)
			conn.Close()
		}
	}()
	return nil
}

// useApp is the client of the service and of the template. Each is served if any host offers an instance. A stale
// file does not count.
func useApp(hosts []*host) {
	for range time.Tick(2 * time.Second) {
		if slices.ContainsFunc(hosts, func(h *host) bool { return h.recordFile(appTemplate, h.appList(), appService) }) {
			record(event{Kind: kindServed, Key: appTemplate})
		}
		if slices.ContainsFunc(hosts, func(h *host) bool {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			answer, err := h.api.ServesHere(ctx, appService)
			return err == nil && answer.Serving
		}) {
			record(event{Kind: kindServed, Key: appService})
		}
	}
}

func appRecovered(_ []string, calm history) (last time.Duration, err error) {
	for _, key := range []string{appService, appTemplate, appLead} {
		i := slices.IndexFunc(calm, func(e event) bool { return e.Kind == kindServed && e.Key == key })
		if i < 0 {
			return 0, errors.New(key + " is not served")
		}
		last = max(last, calm[i].At)
	}
	return last, nil
}

func pollStatus(h *host) {
	for time.Sleep(rand.N(statusEvery)); !h.gone.Load(); time.Sleep(statusEvery) {
		began := now()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		s, err := h.api.Status(ctx)
		cancel()
		verdict, problems := noResponse, noResponse
		if err == nil {
			verdict, problems = summarizeStatus(s)
		}
		record(event{Kind: kindStatus, Host: h.name, Key: verdict, Value: uint64(began), Text: problems})
	}
}

func summarizeStatus(s *httpapi.Status) (verdict, problems string) {
	var words []string
	for _, p := range s.Problems {
		if p.Severity != "advice" {
			names := strings.Join([]string{p.Subject, p.Args["task"], p.Args["leads"], p.Args["similar_subjects"]}, " ")
			words = append(words, p.Code+"="+strings.Join(strings.Fields(strings.ReplaceAll(names, ",", " ")), ","))
		}
	}
	switch verdict = verdictBroken; {
	case s.OK:
		verdict = verdictOK
	case s.Reporting < *hostCount:
		verdict = verdictPartial
	}
	return verdict, strings.Join(words, " ")
}

// keepQuiet injects nothing. It lets every job succeed, takes the manual's steps for what earlier faults have left
// behind, and waits until status must be zero.
func keepQuiet(c *cluster, _ *rand.Rand) (string, func()) {
	jobsSucceed.Store(true)
	var steps sync.WaitGroup
	steps.Go(func() { c.forgetOneOffJobs() })
	for _, h := range c.hosts {
		setAside, _ := filepath.Glob(filepath.Join(h.disk.dir, "heartbeat", "*.corrupt-*"))
		for _, path := range setAside {
			c.say("  operator@%s$ rm %s", h, path)
			must(os.Remove(path))
		}
	}
	if view, err := c.hosts[0].api.Members(context.Background(), httpapi.Filter{States: []string{"failed"}}); err == nil {
		for _, m := range view.Members {
			if strings.HasPrefix(m.Name, guestPrefix) {
				c.operate(c.hosts[0], "force-leave", m.Name)
			}
		}
	}
	record(event{Kind: kindQuiet})
	time.Sleep(servedLimit + wrongFor + 2*statusEvery)
	steps.Wait()
	return "", func() { jobsSucceed.Store(false) }
}

// forgetOneOffJobs removes the records of jobs that are never invoked again, whose last run may have failed. Their last
// invocations can still be running, so it looks twice.
func (c *cluster) forgetOneOffJobs() {
	for range 2 {
		time.Sleep(servedLimit / 3)
		all, err := c.hosts[0].api.Leads(context.Background())
		if err != nil {
			continue // status then says why
		}
		for _, l := range all.Leads {
			oneOff := l.Name == longJob || strings.HasPrefix(l.Name, unnamedJob)
			if oneOff && l.Holder == "" && (l.Run == nil || l.Run.State != httpapi.RunSucceeded) {
				c.operate(c.hosts[0], "lead", "forget", l.Name)
			}
		}
	}
}
