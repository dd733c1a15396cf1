//go:build unix

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// How the services of these tests are checked.
const (
	checkEvery   = 500 * time.Millisecond
	checkTimeout = 400 * time.Millisecond
	checkFail    = 3
)

// server is a real program that serves something.
type server struct {
	t    *testing.T
	args []string
	as   *syscall.Credential
	cmd  *exec.Cmd
	log  bytes.Buffer
}

func (s *server) start() {
	s.t.Helper()
	s.cmd = exec.Command(s.args[0], s.args[1:]...)
	s.cmd.Stdout, s.cmd.Stderr = &s.log, &s.log
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: s.as}
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *server) signal(sig syscall.Signal) {
	s.t.Helper()
	if err := syscall.Kill(-s.cmd.Process.Pid, sig); err != nil {
		s.t.Errorf("signal %v: %v", sig, err)
	}
}

func (s *server) kill() {
	s.t.Helper()
	if s.cmd.ProcessState != nil { // its PID may be another process's by now
		return
	}
	s.signal(syscall.SIGKILL)
	_ = s.cmd.Wait() // it was killed
}

const nginxConfig = `daemon off;
worker_processes 1;
user root root;
pid %[1]s/nginx.pid;
error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path %[1]s; proxy_temp_path %[1]s; fastcgi_temp_path %[1]s; uwsgi_temp_path %[1]s; scgi_temp_path %[1]s;
  server {
    listen 127.64.2.1:%[2]d;
    location / { if (-f %[1]s/unwell) { return 503; } return 200 "fine"; }
  }
}
`

// nginx prepares a server that answers 503 while there is a file unwell in its folder.
func nginx(t *testing.T) (s *server, port int, unwell string) {
	t.Helper()
	path, err := exec.LookPath("nginx")
	if err != nil {
		path = "/usr/sbin/nginx" // not in everybody's PATH
		_, err = os.Stat(path)
	}
	need(t, err == nil, "nginx (Debian: nginx-light)")
	dir, port := t.TempDir(), testport.Reserve(t, "127.64.2.1")
	config := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, nginxConfig, dir, port), 0o644); err != nil {
		t.Fatal(err)
	}
	return &server{t: t, args: []string{path, "-e", "stderr", "-c", config}}, port, filepath.Join(dir, "unwell")
}

// TestServicesThatBreak has a real web server and a real database on one of five nodes
// answer with errors, hang and die: all five take them off their lists in time, and put
// them back.
func TestServicesThatBreak(t *testing.T) {
	testtier.System(t)
	web, webPort, unwell := nginx(t)
	db, dbPort, isReady := postgres(t)
	dir := t.TempDir()
	text := fmt.Sprintf(`
- name: web
  address: 127.64.2.1
  port: %[1]d
  checks: [{http: "http://127.64.2.1:%[1]d/", every: %[3]v, timeout: %[4]v}]
  pass: 1
  fail: %[5]d
- name: db
  address: 127.64.2.2
  port: %[2]d
  checks: [{run: [%[6]s, -h, 127.64.2.2, -p, "%[2]d"], strict: true, every: %[3]v, timeout: %[4]v}]
  pass: 1
  fail: %[5]d
`, webPort, dbPort, checkEvery, checkTimeout, checkFail, isReady)
	if err := os.WriteFile(filepath.Join(dir, "all.yaml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	agents := startCluster(t, 4)
	seed, err := agents[0].client.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	owner := newAgent(t, "n5", "SERVICES_DIR="+dir, "CLUSTER_SEEDS="+seed.Advertise)
	owner.start()
	agents = append(agents, owner)

	signal := func(s *server, sig syscall.Signal) func() { return func() { s.signal(sig) } }
	type fault struct {
		what        string
		begin, mend func()
		reason      string
	}
	for name, c := range map[string]struct {
		server *server
		faults []fault
	}{
		"web": {web, []fault{
			{"answers 503", func() { touch(t, unwell) }, func() { _ = os.Remove(unwell) }, "http: 503, 3 times"},
			{"hangs", signal(web, syscall.SIGSTOP), signal(web, syscall.SIGCONT), "http: no response within 400ms, 3 times"},
			{"is killed", web.kill, web.start, "http: connection refused"},
		}},
		"db": {db, []fault{
			{"hangs", signal(db, syscall.SIGSTOP), signal(db, syscall.SIGCONT), "pg_isready: timed out after 400ms, 3 times"},
			{"is killed", db.kill, db.start, "pg_isready: exit 2, 3 times"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.server.start()
			t.Cleanup(c.server.kill)
			await(t, agents, name, true)
			for _, f := range c.faults {
				const most = checkFail*checkEvery + checkTimeout + time.Second
				for left := 3; left > 0; left-- { // a busy machine is late now and then, a fault always
					f.begin()
					took, reason := await(t, agents, name, false)
					t.Logf("%s %s: off all lists after %v: %s", name, f.what, took.Round(time.Millisecond), reason)
					if !strings.HasPrefix(reason, f.reason) {
						t.Errorf("%s %s, and the reason is %q, want %q", name, f.what, reason, f.reason)
					}
					f.mend()
					await(t, agents, name, true)
					if took <= most {
						break
					}
					if left == 1 {
						t.Errorf("%s %s, and some list has it for %v, want %v at most", name, f.what, took, most)
					}
				}
			}
		})
	}
}

// await waits until the one instance of a service serves, or does not, as all agents see
// it. It returns how long that took, and why the first of them says it is so.
func await(t *testing.T, agents []*agent, service string, serving bool) (took time.Duration, reason string) {
	t.Helper()
	begin := time.Now()
	for _, a := range agents {
		eventually(t, func() error {
			answer, err := a.client.Service(t.Context(), service, httpapi.ServiceOptions{})
			if err != nil {
				return err
			}
			if i := answer.Instances; len(i) != 1 || i[0].Serving != serving {
				return fmt.Errorf("%s sees %+v", a.name, i)
			}
			if a == agents[0] {
				reason = answer.Instances[0].Reason
			}
			return nil
		})
	}
	return time.Since(begin), reason
}

// An agent that is killed, or stopped, and started again moves no traffic, whether it
// keeps anything or not.
func TestRestartMovesNoTraffic(t *testing.T) {
	testtier.System(t)
	ln := accepting(t) // at the agents' own address, where others ask when nobody vouches for it
	dir := t.TempDir()
	text := fmt.Sprintf("name: web\nport: %d\nchecks: [{tcp: %q, every: 1s}]\n", ln.Addr().(*net.TCPAddr).Port, ln.Addr())
	if err := os.WriteFile(filepath.Join(dir, "web.yaml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	others := startCluster(t, 3)
	seed, err := others[0].client.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, kept := range []string{"something", "nothing"} {
		t.Run(kept+" is kept", func(t *testing.T) {
			t.Parallel()
			name := "keeps-" + kept
			owner := newAgent(t, name, "SERVICES_DIR="+dir, "CLUSTER_SEEDS="+seed.Advertise, fmt.Sprint("NETWORK_PORT=", testport.Reserve(t, "127.0.0.1")))
			if kept == "nothing" {
				owner.env = append(owner.env, "HEARTBEAT_DATA_DIR=none")
			}
			var told time.Time                                        // since when it is passing, by the second
			serves := func(since time.Time, agents ...*agent) error { // by the word of its own agent
				for _, a := range agents {
					answer, err := a.client.Service(t.Context(), "web", httpapi.ServiceOptions{})
					if err != nil {
						return err
					}
					i := slices.IndexFunc(answer.Instances, func(i httpapi.ServiceInstance) bool { return i.Node == name })
					if i < 0 || answer.Instances[i].State != "passing" || !answer.Instances[i].Serving || answer.Instances[i].Since.Before(since) {
						return fmt.Errorf("%s sees %+v", a.name, answer.Instances)
					}
					told = answer.Instances[i].Since
				}
				return nil
			}
			owner.start()
			eventually(t, func() error { return serves(time.Time{}, others...) })
			list, err := others[0].client.Services(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, sig := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
				since := told.Add(time.Second)
				eventually(t, func() error {
					if time.Now().Before(since) {
						return errors.New("what a new agent finds could not be told from this")
					}
					return nil
				})
				owner.signal(sig)
				<-owner.done
				owner.start()
				if kept == "nothing" { // the new agent has found out for itself
					eventually(t, func() error { return serves(since, others...) })
					continue
				}
				eventually(t, func() error { return serves(time.Time{}, owner) })
				// What comes after that on its board tells when the others have read it.
				if err := owner.client.Announce(t.Context(), name, sig.String()); err != nil {
					t.Fatal(err)
				}
				eventually(t, func() error {
					all, err := others[0].client.Announcements(t.Context())
					if err == nil && !slices.ContainsFunc(all, func(a httpapi.Announcement) bool { return a.Node == name && a.Text == sig.String() }) {
						err = fmt.Errorf("%s reads %+v", others[0].name, all)
					}
					return err
				})
				eventually(t, func() error { return serves(time.Time{}, others...) })
			}
			_, since, _ := strings.Cut(list.EventID, "-")
			from, err := strconv.ParseUint(since, 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			for _, ev := range others[0].eventsSince(seed.Epoch, from) {
				if s := ev.Service; s != nil && s.Node == name && s.Served && !s.Serving {
					t.Errorf("it got no traffic for a while: %s", ev.Reason)
				}
			}
		})
	}
}
