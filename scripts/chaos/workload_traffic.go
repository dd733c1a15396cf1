//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"heartbeat/scripts/internal/rig"
)

var recipes = flag.String("recipes", "docs/features/traffic.md", "traffic: the `page` with the load balancers' configurations")

const (
	kindRequest = "request" // the balancer Key responded with Text, "SERVICE HOST" or an error, to a request begun at Value
	kindList    = "list"    // the list Key, a host's DNS or the rendered file, has the hosts in Text
	kindDeploy  = "deploy"  // the server on Host was drained, killed and started again, or its agent was killed
	kindReused  = "reused"  // the agent beside the balancer Key knows the new member at the address of Host

	deployFault = "rolling-deploy"
	reuseFault  = "reuse-address"
	agentsFault = "kill-balancer-agents"
	guestPrefix = "billing-" // members that borrow a host's address
	renderedKey = "web.conf"

	// reuseGrace is how long a balancer may take to follow its agent: the DNS interval, or --settle and a reload.
	reuseGrace = 3 * time.Second
	// hungAfter is the age at which a request that is pending at the end of a deploy has failed.
	hungAfter = 2 * time.Second
)

// balancers run on the first hosts, in this order.
var balancers = []string{"haproxy", "nginx", "nginx-dns"}

// trafficWorkload runs a web server on every host, behind HAProxy and nginx by DNS, and nginx by `heartbeat render`.
func trafficWorkload() *workload {
	return &workload{
		name:  "traffic",
		optIn: true, // needs both programs
		configure: func(c *cluster) {
			for _, h := range c.hosts {
				path := h.writeConfig("services/web.yaml", "{name: web, port: 8080, checks: [{http: 'http://127.0.0.1:8080/'}]}")
				h.useServices(path)
				h.settings = append(h.settings, "dns.address=:8600", "dns.allowed=127.0.0.0/8,"+netip.PrefixFrom(h.addr, 24).Masked().String())
			}
		},
		start: startTraffic,
		client: func(args []string) {
			map[string]func(string){"serve": serveAs, "request": sendRequests, "dns": pollDNS, "file": pollFile}[args[0]](args[1])
		},
		faults:        []fault{{deployFault, rollingDeploy}, {reuseFault, reuseAddress}, {agentsFault, killBalancerAgents}},
		without:       []string{"rotate-key"}, // a rotation waits for the members that borrowed an address
		recovered:     trafficRecovered,
		recoveryLimit: 10*time.Second + stableFor,
		check:         checkTraffic,
	}
}

func (h *host) writeRecipe(name string) (path string) {
	text, err := rig.FromManual(*recipes, name)
	must(err)
	second := netip.AddrPortFrom(h.lan.Address(len(balancers)), 8600)
	return h.writeConfig(name, strings.ReplaceAll(text, "10.0.0.2:8600", second.String()))
}

func startTraffic(c *cluster) {
	for _, h := range c.hosts {
		h.install("web", time.Second, clientCommand("traffic", "serve", "web "+h.name)...)
		h.install("dns-client", time.Second, clientCommand("traffic", "dns", h.name)...)
	}
	for i, name := range balancers {
		_, err := exec.LookPath(strings.TrimSuffix(name, "-dns"))
		must(err)
		c.hosts[i].install("http-client", time.Second, clientCommand("traffic", "request", name)...)
	}
	c.hosts[0].install("haproxy", time.Second, "haproxy", "-db", "-n", "500", "-f", c.hosts[0].writeRecipe("haproxy.cfg"))

	byDNS := c.hosts[2].writeRecipe("nginx.conf")
	text, err := os.ReadFile(byDNS)
	must(err)
	changes := []string{"http {", "daemon off; pid nginx.pid; http { access_log off;"}
	if *useIPv6 {
		changes = append(changes, "ipv6=off", "")
	}
	c.hosts[2].writeConfig("nginx.conf", strings.NewReplacer(changes...).Replace(string(text)))
	c.hosts[2].install("nginx", time.Second, "nginx", "-e", "stderr", "-p", c.hosts[2].dir, "-c", byDNS)

	h := c.hosts[1]
	rendered := filepath.Join(h.disk.dir, renderedKey)
	nginx := "nginx -e stderr -p " + h.dir + " -c " + h.writeConfig("nginx.conf", `daemon off; pid nginx.pid; events {}
http {
  access_log off;
  include `+rendered+`;
  server { listen 127.0.0.1:8081; proxy_connect_timeout 1s; location / { proxy_pass http://web; } }
}`)
	h.install("nginx", time.Second, strings.Fields(nginx)...)
	render := []string{h.program, "render", h.writeRecipe("web.tmpl"), rendered, "--check", nginx + " -t", "--"}
	h.install("render", time.Second, append(render, strings.Fields(nginx+" -s reload")...)...)
	h.install("file-client", time.Second, clientCommand("traffic", "file", rendered)...)
}

// serveAs is slow enough that killing a server which still gets traffic breaks a request.
func serveAs(identity string) {
	must(http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			time.Sleep(250 * time.Millisecond)
		}
		fmt.Fprint(w, identity)
	})))
}

// sendRequests uses POST, which neither the client nor a balancer repeats once it has reached a server.
func sendRequests(balancer string) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	post := func() string {
		resp, err := client.Post("http://127.0.0.1:8081/", "text/plain", nil)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			return fmt.Sprint(resp.Status, ", ", err)
		}
		return string(body)
	}
	for range time.Tick(50 * time.Millisecond) {
		go recordRequest(kindRequest, balancer, post)
	}
}

func pollDNS(host string) {
	pollList(host, `SRV\t1 [1-9]\d* 8080 (\S+)\.node\.`, func() (string, error) {
		query := new(dns.Msg).SetQuestion("_web._tcp.service.heartbeat.", dns.TypeSRV).SetEdns0(8192, false)
		m, err := dns.Exchange(query, "127.0.0.1:8600")
		return m.String(), err
	})
}

func pollFile(path string) {
	pollList(renderedKey, `weight=.*; +# (\S+)`, func() (string, error) {
		text, err := os.ReadFile(path)
		return string(text), err
	})
}

func pollList(key, hostPattern string, read func() (string, error)) {
	pattern := regexp.MustCompile(hostPattern)
	for range time.Tick(250 * time.Millisecond) {
		text, err := read()
		var hosts []string
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			hosts = append(hosts, match[1])
		}
		if slices.Sort(hosts); err != nil {
			hosts = []string{err.Error()}
		}
		record(event{Kind: kindList, Key: key, Text: strings.Join(hosts, " ")})
	}
}

// rollingDeploy restarts three servers as docs/features/services.md says. Like a deploy script, it stops at the first
// error.
func rollingDeploy(c *cluster, r *rand.Rand) (string, func()) {
	hosts := shuffled(r, c.hosts)[:3]
	for _, h := range hosts {
		drained := c.operate(h, "drain", "web", "--wait")
		if drained {
			h.signal("web", syscall.SIGKILL)
			time.Sleep(time.Second)
			poll(10*time.Second, func() bool { return responds(h) })
			record(event{Kind: kindDeploy, Host: h.name})
		}
		if !drained || !c.operate(h, "undrain", "web") {
			// Another fault is in the way. The script retries in the background, on the recovery clock.
			return "stopped at " + h.name, func() {
				go poll(time.Minute, func() bool { _, code := h.run(h.program, "undrain", "web"); return code == 0 })
			}
		}
	}
	return fmt.Sprint(hosts), nil
}

// killBalancerAgents leaves each balancer in turn without its local agent, for longer than it caches an answer.
func killBalancerAgents(c *cluster, _ *rand.Rand) (string, func()) {
	for _, h := range c.hosts[:len(balancers)] {
		restart := h.stop(agentUnit, syscall.SIGKILL)
		time.Sleep(4 * time.Second)
		restart()
		poll(time.Minute, func() bool { return c.joined(h) == nil })
		record(event{Kind: kindDeploy, Host: h.name})
	}
	return fmt.Sprint(balancers), nil
}

func responds(h *host) bool {
	resp, err := (&http.Client{Timeout: time.Second}).Get("http://" + netip.AddrPortFrom(h.addr, 8080).String() + "/")
	return err == nil && resp.Body.Close() == nil
}

// reuseAddress replaces a web host with a new member that has the same address, and another service on the same port.
func reuseAddress(c *cluster, r *rand.Rand) (string, func()) {
	h := oneOf(r, slices.DeleteFunc(c.killable(), func(h *host) bool { return h.index < len(balancers) })...)
	restore := all([]func(){h.stop(agentUnit, syscall.SIGKILL), h.stop("web", syscall.SIGKILL)})
	vacant := oneOf(r, time.Second, 15*time.Second) // before or after the old member is declared failed
	time.Sleep(vacant)
	guest := fmt.Sprint(guestPrefix, len(c.history.read().of(kindFault)))
	h.install(guest+"-server", time.Second, clientCommand("traffic", "serve", "billing "+h.name)...)
	h.install(guest, time.Second, h.program, "agent", "--name", guest, "--bind", h.addr.String(),
		"--api", "unix:"+filepath.Join(h.dir, guest), "--keyring", h.keyring(),
		"--join", c.hosts[0].addr.String(), "--join", c.hosts[1].addr.String())
	for i, name := range balancers {
		if poll(10*time.Second, func() bool { _, err := c.hosts[i].api.Member(context.Background(), guest); return err == nil }) {
			record(event{Kind: kindReused, Host: h.name, Key: name})
		}
	}
	time.Sleep(reuseGrace + 7*time.Second) // long enough for HAProxy's own checks to pass
	return fmt.Sprint(h, " by ", guest, " after ", vacant), func() {
		h.stop(guest, syscall.SIGKILL)
		h.stop(guest+"-server", syscall.SIGKILL)
		restore()
	}
}

func reachedWeb(e event) bool { return strings.HasPrefix(e.Text, "web ") }

// trafficRecovered returns when the lists were correct, and all requests through each balancer succeeded, for stableFor.
func trafficRecovered(hosts []string, calm history) (last time.Duration, err error) {
	since, err := listsCorrect(hosts, calm)
	if err != nil {
		return 0, err
	}
	for _, balancer := range balancers {
		served, err := servedFor(stableFor, calm.requestsSince(balancer, since), reachedWeb)
		if err != nil {
			return 0, fmt.Errorf("%s responds %q", balancer, err)
		}
		last = max(last, served)
	}
	return last, nil
}

// listsCorrect returns when every list began to have exactly all hosts for stableFor.
func listsCorrect(hosts []string, calm history) (since time.Duration, err error) {
	want := strings.Join(slices.Sorted(slices.Values(hosts)), " ")
	lists, newest, correct := append([]string{renderedKey}, hosts...), map[string]string{}, false
	err = fmt.Errorf("no lists were recorded")
	for _, e := range calm {
		if e.Kind == kindList {
			newest[e.Key] = e.Text
		}
		switch wrong := slices.IndexFunc(lists, func(key string) bool { return newest[key] != want }); {
		case wrong >= 0:
			correct, err = false, fmt.Errorf("%s lists %q", lists[wrong], newest[lists[wrong]])
		case !correct:
			correct, since = true, e.At
		case e.At-since >= stableFor:
			return since, nil
		}
	}
	return 0, err
}

var trafficChecks = map[string]func(history, string) (string, bool){
	deployFault: checkDeploy, agentsFault: checkDeploy, reuseFault: checkReuse,
}

// checkTraffic judges deploys and reused addresses while they are the only fault: another one can break requests by
// itself, or keep the news from a balancer.
func checkTraffic(h history, f *findings) {
	judged := 0
	for i, alone := 0, false; i < len(h); i++ {
		e := h[i]
		if check := trafficChecks[e.Key]; e.Kind == kindFault && alone && check != nil {
			during := h[i+1:].until(func(e event) bool { return e.Kind == kindFault || e.Kind == kindHealed })
			for _, balancer := range balancers {
				report := f.violation
				result, ok := check(h[i:][:1+len(during)], balancer)
				if ok {
					report = f.note
				}
				report("%s at %.1fs, %s: %s", e.Key, (e.At - h[0].At).Seconds(), balancer, result)
			}
			judged++
		}
		alone = e.Kind == kindHealed || alone && e.Kind != kindFault
	}
	f.note("%d requests; %d deploys or reused addresses judged", len(h.of(kindRequest)), judged)
}

func (h history) requestsSince(balancer string, since time.Duration) history {
	return slices.DeleteFunc(h.requests(kindRequest, balancer), func(e event) bool { return e.began() < since })
}

func checkDeploy(during history, balancer string) (result string, ok bool) {
	requests, restarts, failed := during.requestsSince(balancer, during[0].At), len(during.of(kindDeploy)), 0
	for _, e := range requests {
		inFlight := e.Text == noResponse && !during.from(e.At).outlasts(hungAfter)
		if !reachedWeb(e) && !inFlight {
			failed, result = failed+1, ", the last with "+e.Text
		}
	}
	result = fmt.Sprintf("%d restarts, %d of %d requests failed%s", restarts, failed, len(requests), result)
	return result, restarts > 0 && len(requests) > 0 && failed == 0
}

func checkReuse(during history, balancer string) (result string, ok bool) {
	joined := during.last(kindReused, balancer)
	if joined.Kind == "" {
		return "the new member did not join", false
	}
	requests, wrong, last := during.requestsSince(balancer, joined.At), 0, time.Duration(0)
	for _, e := range requests {
		if strings.HasPrefix(e.Text, "billing ") {
			wrong, last = wrong+1, max(last, time.Duration(e.Value)-joined.At)
			result = fmt.Sprintf(", the last after %.1fs (limit %v)", last.Seconds(), reuseGrace)
		}
	}
	result = fmt.Sprintf("%d of %d requests since the join reached the wrong service%s", wrong, len(requests), result)
	return result, last <= reuseGrace && len(during.requestsSince(balancer, joined.At+reuseGrace)) > 0
}
