package virtual

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/membership"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/scenario"
)

var baselineRuns = flag.Int("baseline", 0, "TestBaselineAgainstRealSockets runs this many clusters on each side")

// Each cluster settles, idles for a multiple of memberlist's 30 s push/pull interval, and then loses one node.
const (
	baselineNodes  = 30
	baselineSettle = 35 * time.Second
	baselineIdle   = time.Minute
	baselineDetect = 40 * time.Second
)

// baseline collects the results of one side.
type baseline struct {
	mu         sync.Mutex
	idleBytes  uint64
	detections []float64 // seconds, one for each survivor
}

func (b *baseline) add(idleBytes uint64, detections ...float64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.idleBytes += idleBytes
	b.detections = append(b.detections, detections...)
}

func (b *baseline) figures(t *testing.T) map[string]float64 {
	n := len(b.detections)
	if want := *baselineRuns * (baselineNodes - 1); n != want {
		t.Fatalf("%d detections, want %d", n, want)
	}
	slices.Sort(b.detections)
	return map[string]float64{
		"idle bytes per node and second":      float64(b.idleBytes) / float64(*baselineRuns*baselineNodes) / baselineIdle.Seconds(),
		"seconds to detect a kill, median":    b.detections[n/2],
		"seconds to detect a kill, 90th pct.": b.detections[n*9/10],
	}
}

// TestBaselineAgainstRealSockets compares the simulator's memberlist arm with plain memberlist on loopback.
func TestBaselineAgainstRealSockets(t *testing.T) {
	if *baselineRuns == 0 {
		t.Skip("a measurement that takes minutes; set -baseline")
	}
	var sockets, simulated baseline
	var clusters sync.WaitGroup
	for range *baselineRuns {
		clusters.Go(func() { runOnSockets(t, &sockets) })
		time.Sleep(2 * time.Second) // so that the joins do not compete for the CPU
	}
	clusters.Wait()
	for seed := range *baselineRuns {
		runSimulated(t, uint64(seed+1), &simulated)
	}
	got := simulated.figures(t)
	for name, want := range sockets.figures(t) {
		t.Logf("%s: %.2f on sockets, %.2f simulated", name, want, got[name])
		if math.Abs(got[name]/want-1) > 0.1 {
			t.Errorf("%s: the difference exceeds 10%%", name)
		}
	}
}

type baselineRecorder struct {
	*notes
	results *baseline
}

func (r baselineRecorder) Sent(_ int, _, to time.Duration, load engine.Load) {
	if to <= baselineIdle {
		r.results.add(load.UDPBytesOut + load.TCPBytesOut)
	}
}

func (r baselineRecorder) Observed(at time.Duration, _ int, c membership.Change) {
	if c.Kind == membership.ChangeFailed {
		r.results.add(0, (at - baselineIdle).Seconds())
	}
}

func runSimulated(t *testing.T, seed uint64, results *baseline) {
	sc, err := scenario.Parse("baseline.yaml", fmt.Appendf(nil, "version: 1\nname: baseline\n"+
		"cluster: {nodes: %d, warmup: %v, detector: %s}\nnetwork: {latency: 100us, jitter: 0s, loss: 0}\n"+
		"timeline: [{at: %v, kill: {node: n4}}]\nduration: %v\n",
		baselineNodes, baselineSettle, scenario.Upstream, baselineIdle, baselineIdle+baselineDetect),
		scenario.Options{Detectors: []string{scenario.Upstream}})
	if err != nil {
		t.Fatal(err)
	}
	rec := baselineRecorder{&notes{t: t, accused: map[string]int{}}, results}
	if err := bubble.Run(t, func(ctx context.Context) error { return playThrough(ctx, nil, sc, seed, rec) }); err != nil {
		t.Fatal(err)
	}
}

// meteredTransport is memberlist's own transport. It counts the payload in both directions of the streams it dials.
type meteredTransport struct {
	*memberlist.NetTransport
	bytes *atomic.Uint64
}

func (m meteredTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	m.bytes.Add(uint64(len(b)))
	return m.NetTransport.WriteToAddress(b, to)
}

func (m meteredTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := m.NetTransport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return meteredConn{conn, m.bytes}, nil
}

type meteredConn struct {
	net.Conn
	bytes *atomic.Uint64
}

func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(uint64(n))
	return n, err
}

func (c meteredConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(uint64(n))
	return n, err
}

// onLeave is an event delegate.
type onLeave func(*memberlist.Node)

func (onLeave) NotifyJoin(*memberlist.Node)      {}
func (onLeave) NotifyUpdate(*memberlist.Node)    {}
func (f onLeave) NotifyLeave(n *memberlist.Node) { f(n) }

func runOnSockets(t *testing.T, results *baseline) {
	var bytes atomic.Uint64
	var killed atomic.Pointer[time.Time]
	var nodes []*memberlist.Memberlist
	detected := make(chan time.Duration, baselineNodes)
	for i := range baselineNodes {
		c := memberlist.DefaultLANConfig()
		c.Name, c.Logger = fmt.Sprint("n", i+1), log.New(io.Discard, "", 0)
		c.Events = onLeave(func(n *memberlist.Node) {
			if at := killed.Load(); at != nil && n.Name == "n4" && c.Name != "n4" {
				select {
				case detected <- time.Since(*at):
				default: // a callback must not block
				}
			}
		})
		sockets, err := listenOnLoopback(c.Logger)
		if err != nil {
			t.Error(err)
			return
		}
		c.Transport, c.BindPort = meteredTransport{sockets, &bytes}, sockets.GetAutoBindPort()
		node, err := memberlist.Create(c)
		if err == nil {
			defer node.Shutdown()
			nodes = append(nodes, node)
			_, err = node.Join([]string{nodes[0].LocalNode().Address()})
		}
		if err != nil {
			t.Error(err)
			return
		}
	}
	time.Sleep(baselineSettle)
	before := bytes.Load()
	time.Sleep(baselineIdle)
	results.add(bytes.Load() - before)
	killed.Store(new(time.Now()))
	_ = nodes[3].Shutdown() // without Leave, so it only closes its sockets
	deadline := time.After(baselineDetect)
	for range baselineNodes - 1 {
		select {
		case took := <-detected:
			results.add(0, took.Seconds())
		case <-deadline:
			t.Errorf("a survivor has not noticed the kill within %v", baselineDetect)
			return
		}
	}
}

// listenOnLoopback retries because the UDP port with the number of a free TCP port may be in use.
func listenOnLoopback(logger *log.Logger) (sockets *memberlist.NetTransport, err error) {
	for range 10 {
		sockets, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, Logger: logger})
		if err == nil {
			break
		}
	}
	return sockets, err
}
