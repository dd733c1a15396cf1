package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/wait"
)

// Config sets a Transport's address and limits. Zero fields take their defaults.
type Config struct {
	// Bind is the address to listen on: an IP, "0.0.0.0" (every IPv4 address, the default), "::" (every IPv6 and IPv4
	// address), or the name of an interface, of which the first suitable address is taken.
	Bind string
	// DualStack makes "0.0.0.0" include IPv6 if the host has it. Unlike with "::", an IPv6 address is then advertised
	// only if there is no suitable IPv4 address.
	DualStack bool
	// Candidates, if there are any, are the only addresses that the transport selects from those of a wildcard or an
	// interface.
	Candidates []netip.Addr
	// Port is for UDP and TCP alike; 0 picks one that is free for both.
	Port int
	// MaxStreams bounds the open inbound streams, including those that wait; default 1024. Each costs about 10 KiB. Too
	// low a limit rejects peers when many join at once.
	MaxStreams int
	// MaxStreamBytes bounds what is read from one stream, before expansion; default 64 MiB. The limits below are
	// usually reached first.
	MaxStreamBytes int64
	// StreamTimeout is the maximum lifetime of an inbound stream, including waiting, and the write timeout of a stream
	// without a deadline; default 30 s. It should be at least memberlist's TCPTimeout.
	StreamTimeout time.Duration
	// MaxMembers bounds the members that a peer may announce in one push/pull; default 16384.
	MaxMembers int
	// MaxUserState bounds, in bytes, the user state of a push/pull and a user message on a stream. The default is 4 MiB
	// for unknown peers. For members and for nodes that this one dials, it is memberlist's own limit of 20 MiB, because
	// other memberlist programs send that much. The memory budget for decoding is 8 MiB for small streams and
	// 192*MaxMembers+MaxUserState bytes, by default 7 MiB, for large ones. A stream that needs more is the only large
	// one decoded at that time.
	MaxUserState int
	// Label is the cluster label; it must be the same as memberlist.Config.Label. Streams and packets with another
	// label, or with one when this is empty, are turned away here.
	Label string
	// Alias, if not nil, is a second label to accept.
	Alias *Alias
	// Logger gets at most one line a second for each reason that the network can cause.
	Logger zerolog.Logger
	// Plain is for programs that send their own data through memberlist, and could not tell that it was shed. Streams
	// then have only memberlist's limits, packets wait in the kernel while the queue is full, and WriteTo returns the
	// socket's errors.
	Plain bool
}

func (c *Config) setDefaults() {
	c.Bind = cmp.Or(c.Bind, "0.0.0.0")
	c.MaxStreams = cmp.Or(c.MaxStreams, 1024)
	c.MaxStreamBytes = cmp.Or(c.MaxStreamBytes, 64<<20)
	c.StreamTimeout = cmp.Or(c.StreamTimeout, 30*time.Second)
	c.MaxMembers = cmp.Or(c.MaxMembers, 16384)
	c.MaxUserState = cmp.Or(c.MaxUserState, 4<<20)
}

// The upper bounds keep sums of them far from overflow and under what memberlist itself refuses.
const (
	mostMembers   = 1 << 20
	mostUserState = 20 << 20
)

func (c *Config) validate() error {
	var errs []error
	refuse := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	refuse(c.Port < 0 || c.Port > 65535, "port %d is not between 0 and 65535", c.Port)
	refuse(c.MaxStreams < 0, "MaxStreams is %d, less than 0", c.MaxStreams)
	refuse(c.MaxStreamBytes < 0, "MaxStreamBytes is %d, less than 0", c.MaxStreamBytes)
	refuse(c.StreamTimeout < 0, "StreamTimeout is %v, less than 0", c.StreamTimeout)
	refuse(c.MaxMembers < 0 || c.MaxMembers > mostMembers, "MaxMembers is %d, not between 0 and %d", c.MaxMembers, mostMembers)
	refuse(c.MaxUserState < 0 || c.MaxUserState > mostUserState, "MaxUserState is %d, not between 0 and %d", c.MaxUserState, mostUserState)
	refuse(len(c.Label) > memberlist.LabelMaxSize, "the label has %d bytes, more than %d", len(c.Label), memberlist.LabelMaxSize)
	return errors.Join(errs...)
}

// Transport sends and receives over one UDP socket and one TCP listener on the same port. All methods are safe for
// concurrent use.
type Transport struct {
	cfg     Config
	port    int
	socks   atomic.Pointer[sockets]
	widened bool   // it is bound to "::" because of Config.DualStack
	limits  limits // of what strangers may claim
	known   limits // the same for members, and for nodes that this one dials
	gate    *gate
	count   counters
	reply   atomic.Int64 // bytes in the answers to push/pulls, see learnReply
	quiet   quiet
	// refusals synchronize themselves.
	refusals refusals
	watches  watches

	selection selection
	source    atomic.Pointer[[]byte] // a control message that sets the source of IPv6 packets; usually nil

	packets    chan *memberlist.Packet
	streams    chan net.Conn
	inbound    atomic.Pointer[func(*memberlist.Packet) *memberlist.Packet] // the tap; nil without
	overflowed atomic.Pointer[func()]                                      // see SetOverflowed
	accepted   atomic.Pointer[func(net.Conn) net.Conn]                     // nil without
	keys       atomic.Pointer[func() [][]byte]                             // nil without
	classify   atomic.Pointer[func(netip.AddrPort) Peer]                   // nil without
	foreign    atomic.Pointer[func(net.Addr)]                              // see SetForeign
	tls        atomic.Pointer[func(netip.Addr) func(net.Conn) error]       // see SetTLS

	resolveMu sync.Mutex
	resolved  *cache[string, netip.AddrPort] // guarded by resolveMu

	ctx  context.Context // ends at Shutdown
	stop context.CancelFunc
	wg   sync.WaitGroup // the transport's own goroutines

	mu   sync.Mutex
	down bool                 // guarded by mu
	live map[*stream]struct{} // guarded by mu: every stream not yet closed
}

var _ memberlist.NodeAwareTransport = (*Transport)(nil)

// errDown is what everything returns after Shutdown.
var errDown = errors.New("the transport has been shut down")

// New opens the sockets and starts receiving. After an error, nothing stays open. The error names the address and port,
// and wraps syscall.EADDRINUSE if they are in use.
func New(cfg Config) (*Transport, error) {
	anyState := cfg.MaxUserState == 0
	cfg.setDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("transport settings: %w", err)
	}
	ip, err := bindAddr(cfg.Bind, cfg.Candidates)
	if err != nil {
		return nil, err
	}
	var socks *sockets
	if cfg.DualStack && ip == netip.IPv4Unspecified() {
		socks, _ = openSockets(netip.IPv6Unspecified(), cfg.Port, cfg.Logger) // IPv4 alone reports any other cause
	}
	widened := socks != nil
	if !widened {
		if socks, err = openSockets(ip, cfg.Port, cfg.Logger); err != nil {
			return nil, err
		}
	}

	lim := newLimits(&cfg)
	known := lim
	if anyState {
		known.userState = mostUserState
	}
	t := &Transport{
		cfg:      cfg,
		widened:  widened,
		port:     socks.tcp.Addr().(*net.TCPAddr).Port,
		limits:   lim,
		known:    known,
		gate:     newGate(cfg.MaxStreams, lim.budgets()),
		packets:  make(chan *memberlist.Packet, queuePackets),
		streams:  make(chan net.Conn),
		resolved: newCache[string, netip.AddrPort](addrCacheSize),
		live:     make(map[*stream]struct{}),
	}
	t.quiet.log, t.quiet.drops = cfg.Logger, &t.count.drops
	t.ctx, t.stop = context.WithCancel(context.Background())
	if iface := t.boundInterface(); iface != "" {
		t.selection.last = choice{addr: ip, iface: iface, home: iface}
	}
	t.use(socks)
	return t, nil
}

// Port returns the port in use, for UDP and TCP alike.
func (t *Transport) Port() int { return t.port }

// Loopback returns an address at which this host reaches the transport. The advertised one may lead through a NAT.
func (t *Transport) Loopback() netip.AddrPort {
	ip := t.bound()
	if ip.IsUnspecified() {
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.AddrPortFrom(ip, uint16(t.port))
}

// sockets are the two on the transport's port.
type sockets struct {
	ip     netip.Addr // they are bound to
	udp    *net.UDPConn
	tcp    *net.TCPListener
	reader *batchReader
}

// openSockets opens both on one port, a free one for 0.
func openSockets(ip netip.Addr, port int, log zerolog.Logger) (*sockets, error) {
	udp, tcp, err := listen(ip, port)
	if err != nil {
		return nil, err
	}
	reader, err := newBatchReader(udp)
	if err != nil {
		return nil, errors.Join(err, udp.Close(), tcp.Close())
	}
	growBuffer(udp.SetReadBuffer)
	growBuffer(udp.SetWriteBuffer)
	if err := tellRefusals(udp); err != nil {
		log.Info().Err(err).Msg("this kernel does not report closed ports as Linux does: crashed agents are detected by timeout, seconds later")
	}
	return &sockets{ip: ip, udp: udp, tcp: tcp, reader: reader}, nil
}

func (s *sockets) close() error { return errors.Join(s.udp.Close(), s.tcp.Close()) }

// use sends and receives by these sockets from now on, and returns those before.
func (t *Transport) use(s *sockets) (before *sockets) {
	before = t.socks.Swap(s)
	t.wg.Go(func() { t.receive(s) })
	t.wg.Go(func() { t.accept(s.tcp) })
	return before
}

// bound is the address that the transport listens on.
func (t *Transport) bound() netip.Addr { return t.socks.Load().ip }

// listen opens both sockets on one port. A free TCP port need not be free for UDP, so with port 0 it tries a few.
func listen(ip netip.Addr, port int) (*net.UDPConn, *net.TCPListener, error) {
	const tries = 16
	family := "4"
	switch {
	case ip == netip.IPv6Unspecified():
		family = "" // Go opens a socket for both families then
	case ip.Is6():
		family = "6"
	}
	var lastErr error
	for range tries {
		tcp, err := net.ListenTCP("tcp"+family, net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(port))))
		if err != nil {
			return nil, nil, listenError("TCP", ip, port, err)
		}
		got := tcp.Addr().(*net.TCPAddr).Port
		udp, err := net.ListenUDP("udp"+family, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(got))))
		if err == nil {
			return udp, tcp, nil
		}
		lastErr = errors.Join(listenError("UDP", ip, got, err), tcp.Close())
		if port != 0 || !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	return nil, nil, lastErr
}

func listenError(what string, ip netip.Addr, port int, err error) error {
	where := netip.AddrPortFrom(ip, uint16(port))
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("cannot listen on %s %v: the port is in use by another process: %w", what, where, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL) && ip.Is4() && ip.IsLoopback():
		return fmt.Errorf("cannot listen on %s %v: no interface of this machine has that address "+
			"(macOS has only 127.0.0.1: use that with another port, or run `sudo ifconfig lo0 alias %v`): %w", what, where, ip, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("cannot listen on %s %v: no interface of this machine has that address: %w", what, where, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("cannot listen on %s %v: ports below 1024 need a privilege that this process lacks: %w", what, where, err)
	}
	return fmt.Errorf("cannot listen on %s %v: %w", what, where, err)
}

// answerTimeout is how long Shutdown waits for the answers that memberlist is giving: a newcomer whose join is cut off
// here would have to start all over with another seed.
const answerTimeout = 300 * time.Millisecond

// drain waits until the engine has closed the streams that it is answering.
func drain(open map[*stream]struct{}) {
	timeout := time.NewTimer(answerTimeout)
	defer timeout.Stop()
	for s := range open {
		if !s.handedOver() {
			continue
		}
		select {
		case <-s.closed:
		case <-timeout.C:
			return
		}
	}
}

// Shutdown stops listening, aborts dials, gives memberlist 300 ms to finish its responses, closes all streams and waits
// for the transport's goroutines. It may be called more than once, and each call waits for completion. PacketCh and
// StreamCh are not closed, because memberlist may still receive from them, but they get no new values.
func (t *Transport) Shutdown() error {
	t.mu.Lock()
	first := !t.down
	t.down = true
	open := t.live
	t.live = nil
	t.mu.Unlock()

	var err error
	if first {
		t.stop()
		err = t.socks.Load().close()
		drain(open)
		for s := range open {
			s.Close()
		}
	}
	t.wg.Wait()
	return err
}

// track remembers a stream until it is closed; false means that the transport is down and the stream must not be used.
func (t *Transport) track(s *stream) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.down {
		return false
	}
	t.live[s] = struct{}{}
	return true
}

func (t *Transport) forget(s *stream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.live, s)
}

// pause waits between two attempts after an error, longer each time, and returns the next wait. It is over at once when
// the transport is shut down.
func (t *Transport) pause(delay time.Duration) time.Duration {
	const shortest, longest = 5 * time.Millisecond, time.Second
	wait.For(t.ctx, max(delay, shortest))
	return min(2*max(delay, shortest), longest)
}
