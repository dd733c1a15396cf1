//go:build system

package kernelfault

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// Both ends reject, so the errors themselves must get through a rejecting rule.
func TestReject(t *testing.T) {
	testtier.System(t)
	for _, tt := range []struct {
		name   string
		six    bool
		effect Effect
		open   error // of a connection that was open before
	}{
		{"ICMP", false, Effect{Reject: true}, os.ErrDeadlineExceeded},
		{"ICMPv6", true, Effect{Reject: true}, os.ErrDeadlineExceeded},
		{"reset", false, Effect{Reset: true}, syscall.ECONNRESET},
		{"reset over IPv6", true, Effect{Reset: true}, syscall.ECONNRESET},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a, b := newPair(t)
			from, to := a.addr, b.addr
			if tt.six {
				from, to = a.six, b.six
			}
			dial := func(network string, addr net.Addr) (c net.Conn, err error) {
				a.inside(t, func() error {
					if c, err = net.DialTimeout(network, addr.String(), 5*time.Second); err == nil {
						t.Cleanup(func() { _ = c.Close() })
					}
					return nil
				})
				return c, err
			}
			exchange := func(c net.Conn, wait time.Duration) error {
				_ = c.SetDeadline(time.Now().Add(wait))
				_, _ = c.Write([]byte("x"))
				_, err := c.Read(make([]byte, 1))
				return err
			}
			listener := b.listen(t, to).Addr()
			packets, udpErr := dial("udp", b.udp(t, to).LocalAddr())
			var silent net.Listener // nobody accepts, so its connections stay open
			b.inside(t, func() (err error) {
				silent, err = net.Listen("tcp", netip.AddrPortFrom(to, 0).String())
				return err
			})
			defer silent.Close()
			open, err := dial("tcp", silent.Addr())
			if err = errors.Join(err, udpErr); err != nil {
				t.Fatal(err)
			}
			change(t, newTable(t, a), []Fault{{ID: "r", Peers: []netip.Addr{to}, Effect: tt.effect, TTL: time.Minute}})
			change(t, newTable(t, b), []Fault{{ID: "r", Peers: []netip.Addr{from}, Effect: tt.effect, TTL: time.Minute}})
			if err := exchange(packets, 5*time.Second); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a packet: %v, want a refusal", err)
			}
			if _, err := dial("tcp", listener); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a dial: %v, want a refusal", err)
			}
			if err := exchange(open, time.Second); !errors.Is(err, tt.open) {
				t.Errorf("an open connection: %v, want %v", err, tt.open)
			}
		})
	}
}
