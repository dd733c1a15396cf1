// Package nameserver is the authoritative DNS server for a cluster's services, members and leaders. It is not a
// resolver.
//
// Every query takes the same path: parseQuery, the cache, and response.write. On a cache miss, zone.answer selects the
// records and encode packs them. The cache lives as long as one snapshot of the cluster, so it is never stale.
package nameserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"github.com/rs/zerolog"
	"golang.org/x/net/netutil"

	"heartbeat/gossip"
)

// Config configures a Server. Its functions are called from several goroutines.
type Config struct {
	Address   string         // host:port, for UDP and TCP
	Zone      string         // such as "heartbeat"
	TTL       time.Duration  // whole seconds
	Allowed   []netip.Prefix // networks that may query
	PreferTag string         // the tag for zone preference, or empty

	Datacenter string // a lower-case label that names may have directly below the zone, as in Consul

	Members func() Members
	// Services must return a different value after any change of the services or the members.
	Services func() Services
	// Leads returns the leaders, the newest term of each lead first.
	Leads func() []gossip.LeadHolder
	// Ready reports whether the node knows its whole cluster. Until it first does, a response would omit servers.
	Ready  func() bool
	Logger zerolog.Logger
}

// Server is a DNS server. It is made by Listen and serves once.
type Server struct {
	cfg     Config
	ready   atomic.Bool // Config.Ready was true once
	cache   cache
	metrics metrics
	udp     *net.UDPConn
	tcp     net.Listener
}

const (
	maxConns   = 256  // TCP connections
	maxQueries = 1024 // per TCP connection
	maxPacket  = 8192 // bytes of a UDP query or response
)

func newServer(cfg Config) *Server { return &Server{cfg: cfg, metrics: newMetrics()} }

// Listen opens the sockets.
func Listen(ctx context.Context, cfg Config) (*Server, error) {
	ln, err := new(net.ListenConfig).Listen(ctx, "tcp", cfg.Address)
	if err != nil {
		return nil, fmt.Errorf("cannot start the DNS server: %w", err)
	}
	s := newServer(cfg)
	s.tcp = netutil.LimitListener(ln, maxConns)
	if s.udp, err = listenUDP(ln.Addr().(*net.TCPAddr).AddrPort()); err != nil { // port 0 must become one port
		_ = ln.Close()
		return nil, fmt.Errorf("cannot start the DNS server: %w", err)
	}
	return s, nil
}

// Address is where the server listens.
func (s *Server) Address() string { return s.udp.LocalAddr().String() }

// Serve responds to queries until ctx ends or a socket fails, and closes the sockets. The end of ctx is not an error.
func (s *Server) Serve(ctx context.Context) error {
	tcp := &dns.Server{Listener: s.tcp, Handler: dns.HandlerFunc(s.serveTCP), MaxTCPQueries: maxQueries}
	stop := func() {
		_ = s.udp.Close()
		_ = s.tcp.Close()
		_ = tcp.Shutdown() // fails if it has not started yet; the closed listener then stops it
	}
	defer context.AfterFunc(ctx, stop)()
	ended := make(chan error)
	go func() { ended <- tcp.ActivateAndServe() }()
	go func() { ended <- s.serveUDP() }()
	err := <-ended
	stop()
	if err = errors.Join(err, <-ended); ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("the DNS server at %s has stopped: %w", s.cfg.Address, err)
}

func (s *Server) serveTCP(w dns.ResponseWriter, r *dns.Msg) {
	client := w.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()
	packet, err := r.Pack()
	if err == nil {
		_, err = w.Write(s.respond(nil, packet, client, true))
	}
	if err != nil {
		s.notSent(client, err)
	}
}

func (s *Server) notSent(client netip.Addr, err error) {
	s.metrics.notSent.Inc()
	s.cfg.Logger.Debug().Str("part", "dns").Stringer("to", client).Err(err).Msg("cannot send a DNS response")
}

// respond builds the response to a packet in buf. It is empty if the packet is not a request.
func (s *Server) respond(buf, packet []byte, client netip.Addr, tcp bool) []byte {
	if len(packet) < headerSize || wire.Uint16(packet[2:])&flagResponse != 0 {
		return buf[:0]
	}
	client = client.Unmap().WithZone("")
	q, rcode := parseQuery(packet)
	r := &response{rcode: rcode}
	switch {
	case !slices.ContainsFunc(s.cfg.Allowed, func(p netip.Prefix) bool { return p.Contains(client) }):
		r.rcode = dns.RcodeRefused
	case rcode != dns.RcodeSuccess:
	case !s.isReady():
		r.rcode = dns.RcodeServerFailure
	default:
		r = s.lookUp(q.question, client)
	}
	limit := q.udpSize
	if tcp {
		limit = dns.MaxMsgSize
	}
	out, truncated := r.write(buf, &q, limit)
	s.metrics.byRcode[r.rcode].Inc()
	if truncated {
		s.metrics.truncated.Inc()
	}
	return out
}

func (s *Server) isReady() bool {
	if !s.ready.Load() && s.cfg.Ready() {
		s.ready.Store(true)
	}
	return s.ready.Load()
}
