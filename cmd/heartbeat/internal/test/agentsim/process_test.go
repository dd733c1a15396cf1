//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"net"
	"net/netip"
	"runtime"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/virtual/fabric"
)

// scheduler is the runtime's support for simulated processes, or nil on the stock runtime.
var scheduler, _ = any(new(runtime.Func)).(interface {
	NewProcess(resume *int64, disk func(fd int, offset int64, size int) error) any
	EnterProcess(process any) (previous any)
})

// process is one run of an agent.
type process struct {
	host     *host
	handle   any   // for the scheduler
	resume   int64 // none of its goroutines runs before this Unix time in nanoseconds
	endpoint *fabric.Endpoint
	api      *httpapi.Client
	stop     context.CancelCauseFunc

	node           *gossip.Node // nil until it serves
	synchronized   func() bool
	stopping, dead bool
	closing        bool    // its ports are closed, and it may wait seconds for a stream before it exits
	lastReady      float64 // when it was last synchronized
	lastAlone      float64 // when it last knew no other member
	pausedAt       float64 // when its latest pause began
	seeds          []string
	hadCompany     bool       // another agent has run on its side of the network
	met            []*process // the last process of each host that it has listed as alive
}

// do calls into the process, so that goroutines and timers that start there belong to it. f must not block.
func (p *process) do(f func()) {
	defer scheduler.EnterProcess(scheduler.EnterProcess(p.handle))
	f()
}

// currentProcess returns the handle of the caller's process.
func currentProcess() any {
	handle := scheduler.EnterProcess(nil)
	scheduler.EnterProcess(handle)
	return handle
}

func afterFuncOutsideProcesses(d time.Duration, f func()) *time.Timer {
	defer scheduler.EnterProcess(scheduler.EnterProcess(nil))
	return time.AfterFunc(d, f)
}

// socket runs the network's callbacks in the process.
type socket struct {
	*fabric.Endpoint
	p *process
}

func (s socket) SetInbound(f func(*memberlist.Packet) *memberlist.Packet) {
	s.Endpoint.SetInbound(func(in *memberlist.Packet) (out *memberlist.Packet) {
		s.p.do(func() { out = f(in) })
		return out
	})
}

func (s socket) SetRefused(f func(netip.AddrPort)) {
	s.Endpoint.SetRefused(func(a netip.AddrPort) { s.p.do(func() { f(a) }) })
}

func (s socket) SetWatchEnded(f func()) { s.Endpoint.SetWatchEnded(func() { s.p.do(f) }) }

// loopback is both ends of an agent's API, in memory.
type loopback struct {
	conns  chan net.Conn
	closed <-chan struct{}
	close  func()
}

func newLoopback() *loopback {
	ctx, cancel := context.WithCancel(context.Background())
	return &loopback{make(chan net.Conn), ctx.Done(), cancel}
}

func (l *loopback) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7980} }

func (l *loopback) Close() error {
	l.close()
	return nil
}

func (l *loopback) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *loopback) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	server, client := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.closed:
	case <-ctx.Done():
	}
	return nil, syscall.ECONNREFUSED
}
