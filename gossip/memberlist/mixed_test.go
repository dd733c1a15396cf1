package memberlist_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/testtier"
)

// tcpOnly sends each packet on a connection of its own, as transports with TLS do. WriteTo blocks while it dials, and a
// packet's source is an ephemeral port.
type tcpOnly struct {
	memberlist.Transport
	packets chan *memberlist.Packet
	streams chan net.Conn
	done    chan struct{}
	largest *atomic.Int64
}

func overTCP(inner memberlist.Transport, largest *atomic.Int64) *tcpOnly {
	t := &tcpOnly{inner, make(chan *memberlist.Packet, 1024), make(chan net.Conn, 1024), make(chan struct{}), largest}
	go func() {
		for {
			select {
			case conn := <-inner.StreamCh():
				go t.accept(conn)
			case <-t.done:
				return
			}
		}
	}()
	return t
}

func (t *tcpOnly) accept(conn net.Conn) {
	kind := make([]byte, 1)
	if _, err := conn.Read(kind); err == nil && kind[0] == 's' {
		t.streams <- conn
		return
	}
	defer conn.Close()
	if b, err := io.ReadAll(conn); err == nil && len(b) > 0 {
		t.packets <- &memberlist.Packet{Buf: b, From: conn.RemoteAddr(), Timestamp: time.Now()}
	}
}

func (t *tcpOnly) dial(kind, addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := t.Transport.DialTimeout(addr, timeout)
	if err == nil {
		_, err = io.WriteString(conn, kind)
	}
	return conn, err
}

func (t *tcpOnly) WriteTo(b []byte, addr string) (time.Time, error) {
	if int64(len(b)) > t.largest.Load() {
		t.largest.Store(int64(len(b)))
	}
	if conn, err := t.dial("p", addr, 2*time.Second); err == nil {
		_, _ = conn.Write(b)
		conn.Close()
	}
	return time.Now(), nil
}

func (t *tcpOnly) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.dial("s", addr, timeout)
}

func (t *tcpOnly) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *tcpOnly) StreamCh() <-chan net.Conn           { return t.streams }

func (t *tcpOnly) Shutdown() error {
	close(t.done)
	return t.Transport.Shutdown()
}

func key(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

// rotate changes the cluster's key in the three steps that upstream's keyring asks for.
func rotate(c *cluster) {
	for _, step := range []func(*memberlist.Keyring) error{
		func(k *memberlist.Keyring) error { return k.AddKey(key(2)) },
		func(k *memberlist.Keyring) error { return k.UseKey(key(2)) },
		func(k *memberlist.Keyring) error { return k.RemoveKey(key(1)) },
	} {
		for _, p := range c.nodes {
			synctest.Wait() // upstream's RemoveKey races with its own decryption
			if err := step(p.conf.Keyring); err != nil {
				c.t.Fatal(err)
			}
		}
		time.Sleep(3 * time.Second)
	}
}

// expectedErrors are what upstream logs about a peer that is really gone or cut off.
var expectedErrors = []string{"i/o timeout", "connection refused", "connection reset", "closed network connection"}

// Half of the nodes run upstream. They go through a kill, a power loss and a partition, so that every kind of message
// of ours is sent.
func TestPlainPeersNoticeNothing(t *testing.T) {
	for i, tc := range []struct {
		name      string
		tcp       bool
		configure func(*memberlist.Config)
		first     func(*cluster)
	}{
		{name: "compression", configure: func(c *memberlist.Config) { c.EnableCompression = true }},
		{name: "label", configure: func(c *memberlist.Config) { c.Label = "prod" }},
		{name: "key rotation", configure: func(c *memberlist.Config) { c.Label, c.SecretKey = "prod", key(1) }, first: rotate},
		{name: "empty keyring", configure: func(c *memberlist.Config) { c.Keyring, _ = memberlist.NewKeyring(nil, nil) }},
		{name: "delegate version 5", configure: func(c *memberlist.Config) {
			c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = 2, 5, 5
		}},
		{name: "required names", configure: func(c *memberlist.Config) { c.RequireNodeNames = true }},
		{name: "blocking TCP", tcp: true, configure: func(*memberlist.Config) {}},
		{name: "10 MiB packets", tcp: true, configure: func(c *memberlist.Config) { c.UDPBufferSize = 10 << 20 }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			t.Parallel()
			simulate(t, 1, half, func(t *testing.T, c *cluster) {
				var largest atomic.Int64
				c.configure = func(conf *memberlist.Config) {
					if conf.EnableCompression = false; tc.tcp {
						conf.Transport = overTCP(conf.Transport, &largest)
					}
					tc.configure(conf)
				}
				c.form(8)
				if tc.first != nil {
					tc.first(c)
				}
				c.nodes[7].kill()
				c.nodes[6].powerOff()
				c.nodes = c.nodes[:6]
				c.must(time.Minute, "both failures are noticed", count(c.nodes, 6))
				c.split()
				c.must(5*time.Minute, "the partition is noticed", count(c.nodes, 3))
				time.Sleep(time.Minute)
				c.Heal()
				c.must(2*time.Minute, "the partition heals", count(c.nodes, 6))
				for _, m := range c.nodes[0].Members() {
					if err := errors.Join(c.nodes[0].SendBestEffort(m, []byte(payload)), c.nodes[0].SendReliable(m, []byte(payload))); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Minute)
				for _, p := range c.nodes {
					p.checkChannels(t)
				}
				if largest.Load() > 10_000 {
					t.Errorf("a packet had %d bytes, although the program sends only a few", largest.Load())
				}
			})
		})
	}
}

func (p *program) checkChannels(t *testing.T) {
	t.Helper()
	equal(t, p.recorded("foreign"))
	for _, channel := range []string{"metadata", "message", "state", "ack"} {
		if len(p.recorded("own "+channel)) == 0 {
			t.Errorf("%s got no %s", p.conf.Name, channel)
		}
	}
	for _, line := range p.recorded("[ERR") {
		if !slices.ContainsFunc(expectedErrors, func(e string) bool { return strings.Contains(line, e) }) {
			t.Errorf("%s: %s", p.conf.Name, line)
		}
	}
}

// The tap must read a compressed packet before it may go to a non-member.
func TestLargeBroadcasts(t *testing.T) {
	t.Parallel()
	simulate(t, 1, ours, func(t *testing.T, c *cluster) {
		var largest atomic.Int64
		c.configure = func(conf *memberlist.Config) {
			conf.Transport, conf.UDPBufferSize = overTCP(conf.Transport, &largest), 10<<20
		}
		c.form(2)
		outsider := c.start("outsider", 9, nil)
		large := append([]byte(payload), make([]byte, 1<<20)...)
		if err := c.nodes[0].SendBestEffort(outsider.ours().LocalNode(), large); err != nil {
			t.Fatal(err)
		}
		c.nodes[0].mu.Lock()
		c.nodes[0].queue = [][]byte{large[:60_000]}
		c.nodes[0].mu.Unlock()
		time.Sleep(5 * time.Second)
		equal(t, outsider.recorded("message"), fmt.Sprint("own message ", len(large)))
		equal(t, c.nodes[1].recorded("message"), "own message 60000")
	})
}

// A cluster switches node by node and back, with each node keeping its name and address.
func TestRollingSwitch(t *testing.T) {
	t.Parallel()
	simulate(t, 1, plain, func(t *testing.T, c *cluster) {
		c.form(4)
		for _, c.arm = range []arm{ours, plain} {
			for i, p := range c.nodes {
				if err := errors.Join(p.Leave(0), p.Shutdown()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Second)
				c.nodes[i] = c.start(p.conf.Name, i, c.nodes[(i+1)%4])
				c.must(time.Minute, "the node is back", count(c.nodes, 4))
				time.Sleep(5 * time.Second)
				for _, p := range c.nodes {
					equal(t, p.recorded("[ERR"))
				}
			}
		}
	})
}

// Upstream's mock blocks in WriteTo forever once the receiver has stopped.
func TestShutdownDoesNotWaitForTheTransport(t *testing.T) {
	t.Parallel()
	simulate(t, 1, ours, func(t *testing.T, c *cluster) {
		var network memberlist.MockNetwork
		var lists []*memberlist.Memberlist
		for _, name := range []string{"a", "b"} {
			p := newProgram(name)
			p.conf.Transport = network.NewTransport(name)
			m, err := memberlist.Create(p.conf)
			if err != nil {
				t.Fatal(err)
			}
			lists = append(lists, m)
		}
		if _, err := lists[0].Join([]string{"b/" + lists[1].LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		for _, m := range lists {
			time.Sleep(5 * time.Second)
			began := time.Now()
			if err := m.Shutdown(); err != nil || time.Since(began) > 0 {
				t.Errorf("Shutdown returned %v after %v", err, time.Since(began))
			}
		}
	})
}
