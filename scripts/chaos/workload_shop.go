//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"go.yaml.in/yaml/v4"
)

var tutorial = flag.String("tutorial", "docs/start/three-hosts.md", "shop: the `page` with the services and tasks")

const (
	kindPage  = "page"  // a request to the shop, begun at Value, has ended. Text is its error, if any
	kindMoved = "moved" // without a fault, Host has got the shop's address

	shopLead     = "shop" // the vip workload has the tutorial's name
	shopLease    = 3 * time.Second
	balancerUnit = "haproxy"
	// shopLimit allows for a health check to fail, or the watchdog to expire, and then a failover.
	shopLimit = 20 * time.Second
	// moveLimit is far below the time in which a client's neighbor cache corrects itself.
	moveLimit = 3 * time.Second
)

// shopWorkload runs docs/start/three-hosts.md on every host. Its client is an ordinary one, with a neighbor cache.
func shopWorkload() *workload {
	return &workload{
		name: "shop",
		configure: func(c *cluster) {
			for _, h := range c.hosts {
				h.useServices(h.declareShopServices("web", "balancer"))
				h.declareShopTasks()
			}
		},
		start:         startShop,
		recovered:     func(_ []string, calm history) (time.Duration, error) { return shopServes(calm) },
		recoveryLimit: 30 * time.Second,
		progress: func(o outage) (bool, error) {
			_, err := shopServes(o.events)
			return o.quorum, err
		},
		progressLimit: shopLimit + shopLease,
		invariants: func(h history, f *findings) {
			checkShop(h, f)
			checkFiles(h, balancerUnit, f)
		},
		lease:  shopLease,
		gather: moveShop,
		faults: []fault{
			{"stop-balancer", func(c *cluster, r *rand.Rand) (string, func()) {
				h := named(r, c.hosts, c.shopHolder())
				return h.name, h.stop(balancerUnit, syscall.SIGTERM)
			}},
			{"remove-service", func(c *cluster, r *rand.Rand) (string, func()) {
				h := named(r, c.hosts, c.shopHolder())
				h.declareShopServices("web")
				h.reloadAgent()
				restart := h.stop(balancerUnit, syscall.SIGTERM)
				return h.name, func() {
					restart()
					h.declareShopServices("web", "balancer")
					h.reloadAgent()
				}
			}},
			{"stale-file", plantStaleFiles},
			{"hang-backend", hangBackend},
		},
	}
}

// reloadAgent does so in the background once the agent responds. SIGHUP would kill one that is just starting.
func (h *host) reloadAgent() {
	go poll(5*time.Minute, func() bool { _, code := h.run(h.program, "reload"); return code == 0 })
}

func (h *host) shopAddress() netip.Addr { return h.lan.Address(198) }
func (h *host) balancerFile() string    { return filepath.Join(h.dir, "haproxy.cfg") }

// fromTutorial decodes what the tutorial writes to a file, after replacing what differs on these hosts.
func fromTutorial(file string, into any, replacements ...string) {
	page, err := os.ReadFile(*tutorial)
	must(err)
	found := regexp.MustCompile(`(?s)/` + file + ` <<'?END'?\n(.*?\n)END\n`).FindSubmatch(page)
	if found == nil {
		must(fmt.Errorf("%s does not write %s", *tutorial, file))
	}
	for pair := range slices.Chunk(replacements, 2) {
		if !bytes.Contains(found[1], []byte(pair[0])) {
			must(fmt.Errorf("%s of %s no longer has %q", file, *tutorial, pair[0]))
		}
	}
	must(yaml.Unmarshal([]byte(strings.NewReplacer(replacements...).Replace(string(found[1]))), into))
}

func (h *host) writeJSON(name string, value any) (path string) {
	text, err := json.Marshal(value)
	must(err)
	return h.writeConfig(name, string(text))
}

// declareShopServices writes the named services, removes the others, and returns the path of one.
func (h *host) declareShopServices(names ...string) (path string) {
	var config struct {
		Services struct{ Instances []map[string]any }
	}
	fromTutorial("agent.yaml", &config, "$(hostname -I | cut -d' ' -f1)", strings.TrimSuffix(netip.AddrPortFrom(h.addr, 0).String(), ":0"))
	for _, service := range config.Services.Instances {
		name := fmt.Sprint(service["name"])
		if file := "services/" + name + ".json"; slices.Contains(names, name) {
			path = h.writeJSON(file, service)
		} else {
			must(os.RemoveAll(filepath.Join(h.dir, file)))
		}
	}
	return path
}

// reloadBalancer stands for systemctl, which also waits until HAProxy is ready for the signal.
const reloadBalancer = `while [ -e "$0.hang" ]; do sleep 0.2; done
for pid in $(cat "$0"); do while kill -0 $pid; do
case $(sed -n 's/^SigCgt:.*\(.\)..$/\1/p' /proc/$pid/status) in [89a-f]) kill -USR2 $pid; exit; esac; sleep 0.1
done; done 2>/dev/null; true`

func (h *host) declareShopTasks() {
	var sections map[string]map[string]map[string]any
	bind := "bind :8080"
	if *useIPv6 {
		bind = "bind :::8080"
	}
	fromTutorial("shop.yaml", &sections, "vip:", shopLead+":", "bind :8080", bind, "user haproxy", "maxconn 500", "group haproxy", "nbthread 1",
		"10.0.0.9/24", strconv.Quote(h.shopAddress().String()+echoOf(h.addr).prefix), "/etc/haproxy/haproxy.cfg", h.balancerFile())
	sections["templates"]["haproxy"]["command"] = h.balancerReload()
	// The tasks and sessions workloads have a job and releasers whose results they can check.
	delete(sections, "jobs")
	delete(sections, "releasers")
	for _, tasks := range sections {
		for _, task := range tasks {
			task["env"] = map[string]string{"HEARTBEAT_ADDRESS": h.api.Address()}
		}
	}
	h.writeJSON("tasks/shop.json", sections)
}

func (h *host) balancerReload() []string {
	return []string{"sh", "-c", reloadBalancer, filepath.Join(h.dir, "haproxy.pid")}
}

func startShop(c *cluster) {
	for _, name := range []string{"haproxy", "nginx"} {
		_, err := exec.LookPath(name)
		must(err)
	}
	c.needVoters()
	listen := "80"
	if *useIPv6 {
		listen = "[::]:80"
	}
	for _, h := range c.hosts {
		// A namespace inherits this, and a former holder that routes would hide a missing announcement.
		must(h.Do(func() error { return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("0"), 0) }))
		h.install("nginx", time.Second, "nginx", "-e", "stderr", "-p", h.dir, "-c", h.writeConfig("nginx.conf",
			"daemon off; master_process off; pid nginx.pid; events {} http { access_log off; server { listen "+listen+"; return 200; } }"))
		h.install(balancerUnit, time.Second, "sh", "-c", "echo $$ >haproxy.pid; exec haproxy -W -db -f haproxy.cfg")
		h.needRunner()
		go func() {
			for range time.Tick(2 * time.Second) {
				h.recordFile(balancerUnit, h.balancerFile(), "web")
			}
		}()
	}
	go browse("http://" + netip.AddrPortFrom(c.hosts[0].shopAddress(), 8080).String() + "/")
}

func browse(url string) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, DialContext: (&net.Dialer{Timeout: time.Second}).DialContext,
	}}
	get := func() (problem string) {
		resp, err := client.Get(url)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return resp.Status
		}
		return ""
	}
	for range time.Tick(100 * time.Millisecond) {
		go recordRequest(kindPage, "", get)
	}
}

// shopHolder returns a host that has the shop's address, or "".
func (c *cluster) shopHolder() string {
	for _, h := range c.hosts {
		var addresses []net.Addr
		must(h.Do(func() (err error) { addresses, err = net.InterfaceAddrs(); return err }))
		if slices.ContainsFunc(addresses, func(a net.Addr) bool { return strings.HasPrefix(a.String(), h.shopAddress().String()+"/") }) {
			return h.name
		}
	}
	return ""
}

// moveShop also waits until the client has followed, or has had its time to.
func moveShop(c *cluster, to *host) {
	if c.moveLead(shopLead, to, func(history) string { return c.shopHolder() }); c.shopHolder() != to.name {
		return
	}
	seen := len(c.history.read())
	record(event{Kind: kindMoved, Host: to.name})
	poll(time.Minute, func() bool {
		since := c.history.read()[seen:]
		return slices.ContainsFunc(since, since.gotPage) || since.outlasts(moveLimit+time.Second)
	})
}

// plantStaleFiles gives every HAProxy a configuration without servers, and pauses the render processes of one host.
func plantStaleFiles(c *cluster, r *rand.Rand) (string, func()) {
	paused := c.target(r, c.hosts)
	resume := paused.pauseProcesses(commandHas(" render "))
	for _, h := range c.hosts {
		text, err := os.ReadFile(h.balancerFile())
		must(err)
		h.writeConfig("haproxy.cfg", regexp.MustCompile(`(?m)^ *server .*$`).ReplaceAllString(string(text), ""))
		h.run(h.balancerReload()...)
	}
	seen := len(c.history.read())
	return "on all hosts, with render paused on " + paused.name, func() {
		poll(3*staleLimit+10*time.Second, func() bool { // resuming it sooner would do the runner's work
			return slices.ContainsFunc(c.history.read()[seen:], func(e event) bool {
				return e == event{At: e.At, Kind: kindFile, Host: paused.name, Key: balancerUnit, Text: fileCurrent}
			})
		})
		resume()
	}
}

// hangBackend pauses one nginx while no balancer can reload, so that only HAProxy's own checks can drop it.
func hangBackend(c *cluster, r *rand.Rand) (string, func()) {
	var heals []func()
	for _, h := range c.hosts {
		marker := h.writeConfig("haproxy.pid.hang", "")
		heals = append(heals, func() { must(os.Remove(marker)) })
	}
	h := c.target(r, c.hosts)
	return h.name, all(append(heals, h.pause("nginx")))
}

// gotPage reports whether an event is a successful request that began in this period.
func (h history) gotPage(e event) bool {
	return e.Kind == kindPage && e.Text == "" && time.Duration(e.Value) >= h[0].At
}

// shopServes returns when the requests of more than a lease began to succeed without exception.
func shopServes(period history) (time.Duration, error) {
	requests := period.requests(kindPage, "")
	since, err := servedFor(shopLease, requests, period.gotPage)
	if err != nil {
		return 0, fmt.Errorf("the client was not served for a whole lease, and %.0f%% of its requests failed: %w",
			failedShare(requests, period.gotPage), err)
	}
	return since, nil
}

// checkShop bounds every full or partial interruption while elections must work, not only the first of a round.
func checkShop(h history, f *findings) {
	periods := h.calmPeriods()
	periods = periods[min(1, len(periods)):] // the first includes the installation
	for _, o := range h.outages() {
		if o.quorum {
			periods = append(periods, o.events)
		}
	}
	var longest time.Duration
	for _, period := range periods {
		for i, e := range period {
			limit, what := shopLimit, period[0].Text
			if e.Kind == kindMoved {
				limit, what = moveLimit, "the address had moved to "+e.Host
			} else if i > 0 && !period.gotPage(e) {
				continue
			}
			gap := period[i:][:1+len(period[i+1:].until(period[i:].gotPage))]
			if longest = max(longest, gap.span()); gap.outlasts(limit) {
				f.violation("from %.1fs the client was not served for over %v: %s", h.seconds(e), limit, what)
				break
			}
		}
		if bad := period.degraded(shopLimit, period.requests(kindPage, ""), period.gotPage); bad != nil {
			f.violation("from %.1fs, %.0f%% of the requests were not served for over %v: %s",
				(bad[0].began() - h[0].At).Seconds(), failedShare(bad, period.gotPage), shopLimit, period[0].Text)
		}
	}
	requests := h.requests(kindPage, "")
	total := len(requests)
	f.note("%d of %d requests failed; the longest interruption beside a healthy majority was %.1fs",
		len(slices.DeleteFunc(requests, h.gotPage)), total, longest.Seconds())
}
