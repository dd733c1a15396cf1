//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"heartbeat/scripts/internal/rig"
)

// stage is what runs.
type stage struct {
	*rig.Group
	ctx  context.Context
	self string // this program
}

func newStage(ctx context.Context) (*stage, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	group, err := rig.NewGroup(ctx, "heartbeat-traffic")
	return &stage{Group: group, ctx: ctx, self: self}, err
}

func (s *stage) addr(n int) string { return fmt.Sprint(*network, n) }

// servers are what the web servers of these machines answer.
func (s *stage) servers(machines ...int) (all []string) {
	for _, n := range machines {
		all = append(all, s.addr(n)+":8080")
	}
	return all
}

func (s *stage) heartbeat(args ...string) error {
	cmd := exec.CommandContext(s.ctx, *program, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}

// run starts machines: each has a web server, and an agent that checks it.
func (s *stage) run(machines ...int) error {
	for _, n := range machines {
		dir := filepath.Join(s.Dir, fmt.Sprint("n", n))
		service := fmt.Sprintf("name: web\nport: 8080\nchecks:\n  - http: http://%s:8080/\n    every: 1s\n", s.addr(n))
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "web.yaml"), []byte(service), 0o600)); err != nil {
			return err
		}
		agent := []string{"agent", "--name", fmt.Sprint("n", n), "--bind", s.addr(n), "--api", s.addr(n) + ":7980", "--set", "services.Dir=" + dir, "--set", "dns.address=" + s.addr(n) + ":8600",
			"--join", s.addr(1 + n%2)} // whoever starts first finds nobody yet, and is found
		if err := s.start(fmt.Sprint("agent ", n), *program, agent...); err != nil {
			return err
		}
		if s.PID(fmt.Sprint("server ", n)) != 0 {
			continue
		}
		if err := s.start(fmt.Sprint("server ", n), s.self, "-serve", s.addr(n)+":8080"); err != nil {
			return err
		}
	}
	return nil
}

// balance starts the balancer with its configuration in the manual, at addresses of its own.
func (s *stage) balance() error {
	nginx := []string{"-p", s.Dir, "-e", "stderr", "-g", "daemon off; pid nginx.pid;", "-c"}
	switch *balancer {
	case "haproxy":
		path, err := s.fromManual("haproxy.cfg")
		return errors.Join(err, s.start("balancer", "haproxy", "-db", "-f", path))
	case "nginx":
		path, err := s.fromManual("nginx.conf")
		return errors.Join(err, s.start("balancer", "nginx", append(nginx, path)...))
	case "nginx-file":
		template, err := s.fromManual("web.tmpl")
		if err != nil {
			return err
		}
		path, servers := filepath.Join(s.Dir, "nginx.conf"), filepath.Join(s.Dir, "web.conf")
		config := "events {}\nhttp {\n  include " + servers + ";\n  server {\n    listen " + s.addr(9) + ":8081;\n    location / { proxy_pass http://web; proxy_connect_timeout 1s; }\n  }\n}\n"
		if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
			return err
		}
		render := []string{"render", template, servers, "--address", s.addr(1) + ":7980"}
		if err := s.await("a server to begin with", func() bool { return s.heartbeat(append(render, "--once")...) == nil }); err != nil {
			return err
		}
		reload := append([]string{"--", "nginx"}, append(nginx, path, "-s", "reload")...)
		return errors.Join(s.start("balancer", "nginx", append(nginx, path)...), s.start("render", *program, append(render, reload...)...))
	}
	return fmt.Errorf("there is no -balancer %s", *balancer)
}

// fromManual writes a file of the manual, with the addresses that are used here, and returns its path.
func (s *stage) fromManual(file string) (string, error) {
	text, err := rig.FromManual(*manual, file)
	if err != nil {
		return "", err
	}
	content := strings.NewReplacer("127.0.0.1:8600", s.addr(1)+":8600", "10.0.0.2:8600", s.addr(2)+":8600", "127.0.0.1:8081", s.addr(9)+":8081").Replace(text)
	path := filepath.Join(s.Dir, file)
	return path, os.WriteFile(path, []byte(content), 0o600)
}

func (s *stage) start(name, program string, args ...string) error {
	return s.Start(name, append([]string{program}, args...)...)
}

func (s *stage) killMachine(n int) {
	s.Kill(fmt.Sprint("server ", n))
	s.Kill(fmt.Sprint("agent ", n))
}

// allServe asks the balancer until each of the servers has answered.
func (s *stage) allServe() bool {
	seen := map[string]bool{}
	for range 50 {
		body, err := get("http://" + s.addr(9) + ":8081/")
		if err != nil {
			return false
		}
		seen[body] = true
	}
	return len(seen) == 5
}

func (s *stage) await(what string, done func() bool) error {
	return s.Explain(rig.Await(s.ctx, time.Minute, func() error {
		if !done() {
			return errors.New("not within a minute: " + what)
		}
		return nil
	}))
}
