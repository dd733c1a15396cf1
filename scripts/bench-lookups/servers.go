//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"heartbeat/gossip"
)

type servers struct {
	agent, unbound, bare int // process IDs
	dir                  string
	cleanups             []func()
}

func (s *servers) stop() {
	for _, cleanup := range s.cleanups {
		cleanup()
	}
	_ = os.RemoveAll(s.dir)
}

func (s *servers) start(args ...string) (pid int, err error) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + s.dir}, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	s.cleanups = append(s.cleanups, func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return cmd.Process.Pid, nil
}

// await waits until a server lists every instance.
func await(network, address string, c client) (err error) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if err = (load{0, network, address, c}).repeat(time.Now(), new(atomic.Int64)); err == nil {
			break
		}
	}
	return err
}

// startAll starts the agent, an embedded node with the instances, and the peers with copies of the agent's responses.
func (s *servers) startAll(ctx context.Context, instances int) (err error) {
	if s.dir, err = os.MkdirTemp("", "bench-lookups"); err != nil {
		return err
	}
	s.agent, err = s.start(*program, "agent", "--name", "agent", "--bind", host, "--api", agentHTTP,
		"--set", "dns.address="+agentDNS, "--set", "log.level=error", "--set", "services.dir="+s.dir)
	if err == nil {
		err = await("udp", agentDNS, dnsClient(dns.TypeA, 0))
	}
	if err == nil {
		err = s.startNode(ctx, instances)
	}
	if err == nil {
		err = await("udp", agentDNS, dnsClient(dns.TypeA, instances))
	}
	if err == nil {
		err = errors.Join(s.startUnbound(), s.startBare())
	}
	if err != nil {
		return err
	}
	return errors.Join(await("udp", peerDNS, dnsClient(dns.TypeA, instances)), await("tcp", peerHTTP, httpClient(instances)))
}

func (s *servers) startNode(ctx context.Context, instances int) error {
	cfg := gossip.LAN()
	cfg.Name, cfg.Bind = "n1", "127.35.3.2"
	node, err := gossip.Start(ctx, cfg)
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, func() { _ = node.Close() })
	_, err = node.Join(ctx, []string{host})
	for i := 1; err == nil && i <= instances; i++ {
		err = node.PostService(gossip.Service{
			Name: "web", ID: fmt.Sprint("web-", i), Addr: netip.AddrFrom4([4]byte{127, 35, 4, byte(i)}), Port: 8080,
			Weight: 100, State: gossip.ServicePassing, Tags: map[string]string{"version": "2.4"},
		})
	}
	return err
}

func (s *servers) startUnbound() (err error) {
	config := fmt.Sprintf(`server:
  interface: %s
  directory: %q
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  verbosity: 0
  module-config: iterator
  max-udp-size: 8192
  rrset-roundrobin: yes
  local-zone: "." static
`, strings.Replace(peerDNS, ":", "@", 1), s.dir)
	for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
		m, err := dns.Exchange(newQuery(kind), agentDNS)
		if err != nil {
			return err
		}
		for _, rr := range m.Answer {
			config += fmt.Sprintf("  local-data: '%v'\n", rr)
		}
	}
	path := filepath.Join(s.dir, "unbound.conf")
	if err = os.WriteFile(path, []byte(config), 0o600); err == nil {
		s.unbound, err = s.start("unbound", "-d", "-c", path)
	}
	return err
}

func (s *servers) startBare() error {
	resp, err := http.Get("http://" + agentHTTP + "/v1/services/web")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	path := filepath.Join(s.dir, "body")
	if err = errors.Join(err, os.WriteFile(path, body, 0o600)); err == nil {
		s.bare, err = s.start("/proc/self/exe", "-serve", path)
	}
	return err
}
