package agent

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/simulator/testtier"
)

// serviceDir returns a directory with copies of files from testdata/services.
func serviceDir(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join("testdata", "services", name))
		noError(t, err)
		noError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	return dir
}

// waitInstances polls until a service has these instances. A + marks those that get traffic.
func waitInstances(t *testing.T, api *httpapi.Client, service, want string) (found []httpapi.ServiceInstance) {
	t.Helper()
	eventually(t, func() string {
		answer, err := api.Service(t.Context(), service, httpapi.ServiceOptions{})
		if err != nil {
			return err.Error()
		}
		var all []string
		for _, i := range answer.Instances {
			all = append(all, i.Node+"/"+i.ID+":"+i.State+map[bool]string{true: "+"}[i.Serving])
		}
		if found = answer.Instances; strings.Join(all, " ") != want {
			return fmt.Sprintf("%s has %v, want %s", service, all, want)
		}
		return ""
	})
	return found
}

// waitSRV polls until the SRV records of a service name have these ports.
func (r *running) waitSRV(t *testing.T, name string, want ...uint16) {
	t.Helper()
	server := fmt.Sprint(r.log.find("the agent is up")["dns"])
	eventually(t, func() string {
		reply, err := dns.Exchange(new(dns.Msg).SetQuestion(name+".service.heartbeat.", dns.TypeSRV), server)
		if err != nil {
			return err.Error()
		}
		var ports []uint16
		for _, rr := range reply.Answer {
			if srv := rr.(*dns.SRV); srv.Weight > 0 { // a draining instance stays listed with weight 0
				ports = append(ports, srv.Port)
			}
		}
		if slices.Sort(ports); !slices.Equal(ports, want) {
			return fmt.Sprintf("%s has the ports %v, want %v", name, ports, want)
		}
		return ""
	})
}

func TestServiceFilesAsOthersSeeThem(t *testing.T) {
	t.Parallel()
	a := begin(t, "a", "dns.address=127.0.0.1:0", "services.dir=")
	dir := serviceDir(t, "two-instances.yaml", "weight-zero.yaml", "slow-check.yaml", "escaped-emoji.json")
	b := begin(t, "b", "cluster.seeds="+a.gossip, "services.dir="+dir)
	waitInstances(t, a.api, "report", "b/report:passing+")
	if got := waitInstances(t, a.api, "shop", "b/shop:passing+")[0].Tags["icon"]; got != "🛒" {
		t.Errorf("the tag is %q", got)
	}
	waitInstances(t, a.api, "web", "b/web:passing b/web-blue:passing+ b/web-green:passing+")
	a.waitSRV(t, "web", 8080, 8081)
	a.waitSRV(t, "blue.web", 8080)
	noError(t, failure(b.api.Drain(t.Context(), "web-blue", httpapi.Drain{})))
	a.waitSRV(t, "web", 8081) // the instance with weight 0 has port 8080 too
}

func TestServiceReplicasNeverStandInForThePrimary(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	t.Parallel()
	a := begin(t, "a", "services.dir=")
	start := func(name, role string) *child {
		bin := t.TempDir()
		noError(t, os.WriteFile(filepath.Join(bin, "redis-cli"), []byte("#!/bin/sh\necho "+role+"\n"), 0o700))
		settings := fmt.Sprintf("network: {bind: 127.64.3.%s, port: 0}\ncluster: {seeds: [%q]}\nservices: {dir: %q}",
			name[1:], a.gossip, serviceDir(t, "primary-only.yaml"))
		return spawn(t, childFile(name, settings), func(cmd *exec.Cmd) {
			cmd.Env = append(cmd.Env, "PATH="+bin+":"+os.Getenv("PATH"))
		})
	}
	primary := start("r1", "master")
	start("r2", "slave")
	start("r3", "slave")
	const replicas = " r2/redis-primary:failing r3/redis-primary:failing"
	waitInstances(t, a.api, "redis-primary", "r1/redis-primary:passing+"+replicas)
	primary.crash(t)
	eventually(t, func() string {
		answer, err := a.api.Service(t.Context(), "redis-primary", httpapi.ServiceOptions{})
		noError(t, err)
		if i := answer.Instances; i[1].Serving || i[2].Serving {
			t.Fatalf("a replica gets traffic: %+v", i)
		} else if i[0].State != "lost" {
			return "the primary is " + i[0].State
		}
		return ""
	})
}

func TestServiceRegistrationOverHTTP(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := spawnIn(t, dir)
	for body, want := range map[string]string{
		`{"name":"log","id":"log-1","address":"log.example","port":514,"protocol":"udp","tags":["blue","a=b=c"]}`: `"log-1"`,
		`{"name":"log","id":"log-2","weight":0}`: `"log-2"`,
		`{"name":"log","id":"log-3","checks":[{"http":"http://` + c.apiAddress + `/none","method":"head","status":[404]}]}`: `"log-3"`,
		`{"name":"x","tags":["a=1","a=2"]}`:  "two different values",
		`{"name":"x","tags":[],"port":"80"}`: "field port has the wrong type",
		`{"name":"x","tags":"a"}`:            "field tags has the wrong type",
	} {
		resp, err := http.Post("http://"+c.apiAddress+"/v1/services", "application/json", strings.NewReader(body))
		noError(t, err)
		got, _ := io.ReadAll(resp.Body)
		if _ = resp.Body.Close(); !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
	waitInstances(t, c.api, "log", "n/log-1:passing+ n/log-2:passing n/log-3:passing+")
	noError(t, c.api.RemoveService(t.Context(), "log-3"))
	noError(t, failure(c.api.Drain(t.Context(), "", httpapi.Drain{})))
	noError(t, c.api.FailTTL(t.Context(), "log-2", patience*10, nil, "token=hunter2"))
	c.crash(t)

	c = spawnIn(t, dir)
	noError(t, c.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "log"}))
	waitInstances(t, c.api, "log", "n/log:draining n/log-1:draining n/log-2:draining")
	noError(t, failure(c.api.Undrain(t.Context(), "")))
	i := waitInstances(t, c.api, "log", "n/log:passing+ n/log-1:passing+ n/log-2:failing")
	const want = "log.example:514 udp map[a:b=c blue:] ttl: token=[redacted]\n"
	if got := fmt.Sprintln(i[1].Addr, i[1].Protocol, i[1].Tags, i[2].Reason); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestServiceLimitIsSharedByFilesAndAPI(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(n int) {
		var text []byte
		for i := range n {
			text = fmt.Appendf(text, "- {name: web, id: web-%d}\n", i)
		}
		noError(t, os.WriteFile(filepath.Join(dir, "web.yaml"), text, 0o600))
	}
	write(gossip.MaxServices - 1)
	c := spawnIn(t, t.TempDir(), "services: {dir: "+dir+"}")
	noError(t, c.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "last"}))
	if c.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "extra"}) == nil {
		t.Error("a registration over the limit is acknowledged")
	}
	write(gossip.MaxServices)
	if _, err := c.api.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "do not fit") {
		t.Errorf("a reload over the limit: %v", err)
	}
	c.waitShows(t, fmt.Sprint("last=1 web=", gossip.MaxServices-1))
}

func TestServicesOfAClonedDataDir(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		copied      bool // otherwise the directory keeps its inode, as on a cloned disk
		sameAddress bool
		noOwner     bool // the file names no node, as earlier versions wrote it
		want        string
	}{
		"cloned disk":                       {want: "own=1"},
		"cloned disk of an earlier version": {noOwner: true, want: "own=1"},
		"copy at the original's address":    {copied: true, sameAddress: true, want: "own=1"},
		"renamed host":                      {sameAddress: true, want: "db=1 own=1"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, port := t.TempDir(), reservedPort(t)
			original := spawn(t, childFile("original", port+"data_dir: "+dir))
			noError(t, original.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "db"}))
			original.signal(t, syscall.SIGTERM)
			if status := original.exit(t); status != 0 {
				t.Fatalf("exit status %d", status)
			}
			if path := filepath.Join(dir, servicesName); tt.noOwner {
				var kept services.Kept
				data, err := os.ReadFile(path)
				noError(t, err)
				noError(t, unseal(servicesKind, servicesVersion, data, &kept))
				data, err = seal(servicesKind, servicesVersion, kept)
				noError(t, err)
				noError(t, os.WriteFile(path, data, 0o600))
			} else {
				noError(t, os.Remove(filepath.Join(dir, snapshotName)))
			}
			if tt.copied {
				dir = copyOfDir(t, dir)
			}
			if !tt.sameAddress {
				port = reservedPort(t)
			}
			next := spawn(t, childFile("n", port+"data_dir: "+dir))
			noError(t, next.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "own"}))
			next.waitShows(t, tt.want)
		})
	}
}

func TestProcessOneReapsOrphans(t *testing.T) {
	testtier.System(t)
	testtier.Need(t, os.Getuid() == 0, "root")
	dir := t.TempDir()
	runs := filepath.Join(t.TempDir(), "runs")
	text := `{name: web, checks: [{run: [sh, -c, "sleep 9 >&- 2>&- & echo >>` + runs + `"], every: 100ms}]}`
	noError(t, os.WriteFile(filepath.Join(dir, "web.yaml"), []byte(text), 0o600))
	c := spawn(t, childFile("n", reservedPort(t)+"services: {dir: "+dir+"}"), func(cmd *exec.Cmd) {
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	})
	waitInstances(t, c.api, "web", "n/web:passing+")
	eventually(t, func() string {
		if lines, _ := os.ReadFile(runs); len(lines) < 20 {
			return "the check has not run 20 times"
		}
		all, _ := filepath.Glob("/proc/[0-9]*/stat")
		for _, path := range all {
			if stat, _ := os.ReadFile(path); strings.Contains(string(stat), fmt.Sprintf(") Z %d ", c.cmd.Process.Pid)) {
				return fmt.Sprintf("a zombie stays: %.40s", stat)
			}
		}
		return ""
	})
}
