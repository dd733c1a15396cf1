//go:build system

package e2e

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"heartbeat/simulator/testtier"
)

const (
	datagrams    = 100
	trafficDelay = 400 * time.Millisecond
)

// trafficFaults has each kind of fault, with a check of what the two ends of an affected flow see.
var trafficFaults = []struct {
	flags string
	check func(flow) error
}{
	{"--cut", func(f flow) error {
		if _, err := f.tcp.from.Write([]byte("x")); err != nil {
			return err
		}
		if err := f.delivers(0, 0); err != nil {
			return err
		}
		return readFails(f.tcp.to, 50*time.Millisecond, os.ErrDeadlineExceeded)
	}},
	{"--loss 50%", func(f flow) error { return f.delivers(20, 80) }}, // six standard deviations
	{"--reject", func(f flow) error { return f.udp.isAnswered(syscall.ECONNREFUSED) }},
	{"--reset", func(f flow) error { return f.tcp.isAnswered(syscall.ECONNRESET) }},
	{"--duplicate 100%", func(f flow) error { return f.delivers(2*datagrams, 2*datagrams) }},
	{"--delay 400ms --jitter 100ms", func(f flow) error {
		return f.takes(300*time.Millisecond, trafficDelay, trafficDelay)
	}},
	{"--delay 400ms --reorder 50%", func(f flow) error { return f.takes(0, trafficDelay/2, trafficDelay) }},
	{"--rate 1mbit", func(f flow) error { return f.carries(0.8, 1.2) }},
}

// TestPartitionTraffic sends traffic through each kind of fault in each direction: between two containers, and between
// a container and the host, with and without Docker's proxy. A direction that the fault spares must be unharmed.
func TestPartitionTraffic(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	engine := startEngine(t, "--userland-proxy=true")
	image := boxImage(t, "traffic", program, engine.env)
	var all sync.WaitGroup // not t.Parallel, whose limit is for whole clusters
	defer all.Wait()
	for i, c := range []struct {
		name, groups     string
		upload, download bool // are affected
	}{
		{"both", "db app,@host", true, true},
		{"upload", "app,@host db --one-way", true, false},
		{"download", "db app,@host --one-way", false, true},
	} {
		all.Go(func() {
			t.Run(c.name, func(t *testing.T) {
				b := engine.boxes(t, image, c.name)
				routes := trafficRoutes(b, engine, 17000+10*i)
				for _, fault := range trafficFaults {
					if c.name == "both" || !strings.Contains(fault.flags, "duplicate") { // that has no --one-way
						testTraffic(b, routes, c.groups+" "+fault.flags, [2]bool{c.upload, c.download}, fault.check)
					}
				}
			})
		})
	}
}

// testTraffic applies one partition, and measures uploads and then downloads on all routes.
func testTraffic(b *boxes, routes []route, args string, affected [2]bool, check func(flow) error) {
	if strings.Contains(args, "--reject") || strings.Contains(args, "--reset") {
		routes = routes[:2] // Docker's proxy does not pass errors on
	}
	var flows [2][]flow
	for _, r := range routes {
		upload, download := r.connect(b.t, 0), r.connect(b.t, 1).reversed()
		defer upload.close()
		defer download.close()
		flows[0], flows[1] = append(flows[0], upload), append(flows[1], download)
	}
	fault := b.partition(args + " --for 5m")
	defer fault.heal()
	for direction, name := range []string{"upload", "download"} {
		measure := check
		switch {
		case affected[direction]:
		case strings.Contains(args, "--rate"):
			measure = func(f flow) error { return f.carries(2, 1e6) }
		default:
			measure = func(f flow) error { return f.takes(0, trafficDelay/2, 0) }
		}
		var all sync.WaitGroup
		for i, f := range flows[direction] {
			f.log = func(result string) { b.t.Logf("%s: %s %s: %s", args, name, routes[i].name, result) }
			all.Go(func() {
				if err := measure(f); err != nil {
					b.t.Errorf("%s: %s %s: %v", args, name, routes[i].name, err)
				}
			})
		}
		all.Wait()
	}
}

// route is a way from a client to two consecutive ports of db. Each route has another source address, and so its own
// rate limit.
type route struct {
	name           string
	client, server string // the paths of their network namespaces
	dial, listen   netip.AddrPort
}

func trafficRoutes(b *boxes, engine privateEngine, published int) []route {
	network, ports := b.network(""), fmt.Sprintf("%d-%d:7000-7003", published, published+3)
	db := b.docker("start", b.create("db", network, idle, "-p", ports+"/udp", "-p", ports+"/tcp"))
	app, host, server := b.namespacePath(b.start("app", network)), fmt.Sprintf("/proc/%d/ns/net", engine.pid), b.namespacePath(db)
	at := func(address string, port int) netip.AddrPort {
		return netip.AddrPortFrom(netip.MustParseAddr(address), uint16(port))
	}
	own := b.address(db, network).String()
	return []route{
		{"of a container", app, server, at(own, 7004), at(own, 7004)},
		{"of the host", host, server, at(hostAddress, published), at(own, 7000)},
		{"of the host through the proxy", host, server, at("127.0.0.1", published+2), at(own, 7002)},
	}
}

// connect returns a flow from the client to the first or the second port.
func (r route) connect(t *testing.T, offset uint16) (f flow) {
	t.Helper()
	in := func(path string, do func() error) {
		ns, err := netns.GetFromPath(path)
		if err != nil {
			t.Fatal(err)
		}
		inNetwork(t, ns, do)
	}
	dial := netip.AddrPortFrom(r.dial.Addr(), r.dial.Port()+offset).String()
	listen := netip.AddrPortFrom(r.listen.Addr(), r.listen.Port()+offset)
	var first net.PacketConn
	var listener *net.TCPListener
	in(r.server, func() (err error) {
		if first, err = (&net.ListenConfig{Control: reusePort}).ListenPacket(t.Context(), "udp", listen.String()); err == nil {
			listener, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(listen))
		}
		return err
	})
	defer listener.Close()
	in(r.client, func() (err error) {
		if f.udp.from, err = net.Dial("udp", dial); err != nil {
			return err
		}
		_, _ = f.udp.from.Write([]byte("x")) // shows the server where the client is
		f.tcp.from, err = net.DialTimeout("tcp", dial, 10*time.Second)
		return err
	})
	in(r.server, func() error {
		deadline := time.Now().Add(10 * time.Second)
		_, _ = first.SetDeadline(deadline), listener.SetDeadline(deadline)
		_, client, err := first.ReadFrom(make([]byte, 1))
		if err = errors.Join(err, first.Close()); err != nil {
			return err
		}
		dialer := net.Dialer{LocalAddr: net.UDPAddrFromAddrPort(listen), Control: reusePort}
		if f.udp.to, err = dialer.Dial("udp", client.String()); err != nil {
			return err
		}
		f.tcp.to, err = listener.Accept()
		return err
	})
	return f
}

// reusePort lets a socket take the port of a closed one, which a child of a parallel test holds until its exec.
func reusePort(_, _ string, raw syscall.RawConn) error {
	var failed error
	err := raw.Control(func(fd uintptr) { failed = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) })
	return errors.Join(err, failed)
}

// ends are the sender's and the receiver's socket.
type ends struct{ from, to net.Conn }

// flow carries traffic in one direction.
type flow struct {
	udp, tcp ends
	log      func(result string)
}

func (f flow) reversed() flow {
	return flow{udp: ends{f.udp.to, f.udp.from}, tcp: ends{f.tcp.to, f.tcp.from}}
}

func (f flow) close() {
	for _, c := range []net.Conn{f.udp.from, f.udp.to, f.tcp.from, f.tcp.to} {
		_ = c.Close()
	}
}

// latencies sends the datagrams, and returns how long each arrival took. It waits for the expected number, however busy
// the machine is. The sender must get no error.
func (f flow) latencies(expected int) (took []time.Duration, err error) {
	began := time.Now()
	for range datagrams {
		if _, err := f.udp.from.Write(binary.BigEndian.AppendUint64(nil, uint64(time.Since(began)))); err != nil {
			return nil, err
		}
	}
	for sent := make([]byte, 8); ; {
		timeout := 150 * time.Millisecond
		if len(took) < expected {
			timeout = 10 * time.Second
		}
		_ = f.udp.to.SetReadDeadline(time.Now().Add(timeout))
		if _, err := f.udp.to.Read(sent); err != nil {
			return took, nil
		}
		took = append(took, time.Since(began)-time.Duration(binary.BigEndian.Uint64(sent)))
	}
}

func (f flow) delivers(least, most int) error {
	took, err := f.latencies(least)
	if err == nil && (len(took) < least || len(took) > most) {
		err = fmt.Errorf("%d of %d datagrams arrive, want %d to %d", len(took), datagrams, least, most)
	}
	return err
}

// takes checks that every datagram arrives once: the fastest after from to below, and the slowest after at least slowest.
func (f flow) takes(from, below, slowest time.Duration) error {
	took, err := f.latencies(datagrams)
	if err != nil || len(took) != datagrams {
		return errors.Join(err, fmt.Errorf("%d of %d datagrams arrive", len(took), datagrams))
	}
	if fastest := slices.Min(took); fastest < from || fastest >= below || slices.Max(took) < slowest {
		return fmt.Errorf("the datagrams take %v to %v", fastest, slices.Max(took))
	}
	return nil
}

// carries checks the rate of a transfer, in Mbit/s.
func (f flow) carries(least, most float64) error {
	const size = 250_000
	began := time.Now()
	go func() { _, _ = f.tcp.from.Write(make([]byte, size)) }()
	_ = f.tcp.to.SetReadDeadline(began.Add(30 * time.Second))
	if _, err := io.CopyN(io.Discard, f.tcp.to, size); err != nil {
		return err
	}
	rate := size * 8 / time.Since(began).Seconds() / 1e6
	f.log(fmt.Sprintf("%.2f Mbit/s", rate))
	if rate < least || rate > most {
		return fmt.Errorf("%.2f Mbit/s, want %v to %v", rate, least, most)
	}
	return nil
}

// isAnswered checks that a write succeeds, and that the error then comes from the network.
func (e ends) isAnswered(want error) error {
	if _, err := e.from.Write([]byte("x")); err != nil {
		return err
	}
	return errors.Join(readFails(e.from, 10*time.Second, want), readFails(e.to, 50*time.Millisecond, os.ErrDeadlineExceeded))
}

func readFails(c net.Conn, timeout time.Duration, want error) error {
	_ = c.SetReadDeadline(time.Now().Add(timeout))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, want) {
		return fmt.Errorf("a read returns %v, want %v", err, want)
	}
	return nil
}
