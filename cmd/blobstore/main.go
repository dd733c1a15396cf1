// Blobstore is an example: a replicated store of immutable blobs, built on heartbeat's public API. It keeps three
// replicas across racks, and uses failure detection to decide when to copy them again. See README.md.
//
// Start with placement.go, which decides who owns a blob, and repair.go, which acts on that.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"heartbeat/gossip"
)

const service = "blobstore"

type store struct {
	disk      disk
	rack      string
	delay     time.Duration // from a node's failure until it loses its blobs
	interval  time.Duration // between repair passes
	listener  net.Listener
	transport http.RoundTripper
	log       *log.Logger

	node      *gossip.Node
	name      string
	placement atomic.Pointer[placement]
}

func main() {
	s, cfg := &store{transport: &http.Transport{}, log: log.Default()}, gossip.LAN()
	flag.StringVar(&cfg.Name, "name", cfg.Name, "unique node name")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1", "IP address for gossip and HTTP, which are not authenticated")
	flag.IntVar(&cfg.Port, "gossip-port", 7701, "gossip port")
	port := flag.Int("port", 8701, "HTTP port")
	seeds := flag.String("join", "", "gossip addresses of other nodes, separated by commas")
	flag.StringVar(&s.disk.dir, "dir", "", "data directory (required)")
	flag.StringVar(&s.rack, "rack", "", "failure domain (required)")
	flag.DurationVar(&s.delay, "delay", 90*time.Second, "time from a node's failure until its blobs are copied again")
	if flag.Parse(); s.disk.dir == "" || s.rack == "" || s.delay < time.Second {
		log.Fatal("-dir and -rack are required, and -delay must be at least 1s; see -help")
	}
	s.interval = min(s.delay/10, 10*time.Second)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if s.listener, err = net.Listen("tcp", net.JoinHostPort(cfg.Bind, strconv.Itoa(*port))); err == nil {
		err = s.run(ctx, cfg, strings.Fields(strings.ReplaceAll(*seeds, ",", " ")))
	}
	if ctx.Err() == nil {
		log.Fatal(err)
	}
}

// run serves until ctx ends or the listener fails.
func (s *store) run(ctx context.Context, cfg gossip.Config, seeds []string) error {
	peers, err := s.disk.open()
	if err != nil {
		return err
	}
	s.placement.Store(&placement{peers: peers})
	cfg.Cluster = service
	cfg.Insecure = true // this example authenticates nothing, so it binds to loopback unless -bind says otherwise
	if s.node, err = gossip.Start(ctx, cfg); err != nil {
		return err
	}
	defer s.node.Close()
	defer s.node.Leave(context.Background())
	s.name = s.node.Self().Name
	if err := s.publish(); err != nil {
		return err
	}

	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	server := &http.Server{Handler: s.routes(), ReadTimeout: time.Minute, WriteTimeout: time.Minute}
	defer server.Close()
	go func() { fail(server.Serve(s.listener)) }()
	if len(seeds) > 0 {
		go s.node.JoinUntil(ctx, seeds, func(_ int, _ time.Duration, err error) { s.log.Print(err) })
	}
	for {
		if err := errors.Join(s.endExpiredDrain(), s.repair(ctx)); err != nil && ctx.Err() == nil {
			s.log.Print(err)
		}
		select {
		case <-time.After(s.interval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (s *store) publish() error {
	return s.node.PostService(gossip.Service{
		Name: service, Port: uint16(s.listener.Addr().(*net.TCPAddr).Port), State: gossip.ServicePassing,
		Tags: map[string]string{"rack": s.rack, "decommissioned": strconv.FormatBool(s.disk.decommissioned())},
	})
}
