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
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"heartbeat/gossip"
	"heartbeat/scripts/internal/rig"
)

type servers struct {
	*rig.Group
	node *gossip.Node
}

func (s *servers) stop() {
	if s.node != nil {
		_ = s.node.Close()
	}
	s.Close()
}

// await waits until a server lists every instance.
func (s *servers) await(network, address string, c client) error {
	return s.Explain(rig.Await(context.Background(), time.Minute, func() error {
		return load{0, network, address, c}.repeat(time.Now(), new(atomic.Int64))
	}))
}

// startAll starts the agent, an embedded node with the instances, and the peers with copies of the agent's responses.
func (s *servers) startAll(ctx context.Context, instances int) (err error) {
	if s.Group, err = rig.NewGroup(ctx, "bench-lookups"); err != nil {
		return err
	}
	err = s.Start("agent", *program, "agent", "--name", "agent", "--bind", host, "--api", agentHTTP,
		"--keyring", "none", // lookups send no gossip, and both ends are on loopback
		"--set", "dns.address="+agentDNS, "--set", "log.level=error", "--set", "services.Dir="+s.Dir)
	if err == nil {
		err = s.await("udp", agentDNS, dnsClient(dns.TypeA, 0))
	}
	if err == nil {
		err = s.startNode(ctx, instances)
	}
	if err == nil {
		err = s.await("udp", agentDNS, dnsClient(dns.TypeA, instances))
	}
	if err == nil {
		err = errors.Join(s.startUnbound(), s.startBare())
	}
	if err != nil {
		return err
	}
	return errors.Join(s.await("udp", peerDNS, dnsClient(dns.TypeA, instances)), s.await("tcp", peerHTTP, httpClient(instances)))
}

func (s *servers) startNode(ctx context.Context, instances int) error {
	cfg := gossip.LAN()
	cfg.Name, cfg.Bind = "n1", "127.35.3.2"
	node, err := gossip.Start(ctx, cfg)
	if err != nil {
		return err
	}
	s.node = node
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
`, strings.Replace(peerDNS, ":", "@", 1), s.Dir)
	for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
		m, err := dns.Exchange(newQuery(kind), agentDNS)
		if err != nil {
			return err
		}
		for _, rr := range m.Answer {
			config += fmt.Sprintf("  local-data: '%v'\n", rr)
		}
	}
	path := filepath.Join(s.Dir, "unbound.conf")
	if err = os.WriteFile(path, []byte(config), 0o600); err == nil {
		err = s.Start("unbound", "unbound", "-d", "-c", path)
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
	path := filepath.Join(s.Dir, "body")
	if err = errors.Join(err, os.WriteFile(path, body, 0o600)); err == nil {
		err = s.Start("bare", "/proc/self/exe", "-serve", path)
	}
	return err
}
