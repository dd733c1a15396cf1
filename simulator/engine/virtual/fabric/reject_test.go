package fabric_test

import (
	"errors"
	"io"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/simulator/engine/virtual/fabric"
)

func TestRejectionIsRateLimited(t *testing.T) {
	link := fabric.Link{Cut: true, Reject: true, Delay: time.Millisecond}
	pair(t, link, func(t *testing.T, _ *fabric.Network, a, b *fabric.Endpoint) {
		refusals := make(chan netip.AddrPort, 1000)
		a.SetRefused(func(addr netip.AddrPort) { refusals <- addr })
		stop := record(b)
		for i := range 350 {
			emit(t, a, 1, i, 3)
			time.Sleep(10 * time.Millisecond)
		}
		if got := stop(); len(got) > 0 || len(refusals) != 6+3 {
			t.Errorf("%d packets arrived and %d were refused, want 0, and a burst of 6 plus 1 per second", len(got), len(refusals))
		}
	})
}

func TestRejectedStreams(t *testing.T) {
	for name, tt := range map[string]struct {
		reset, crashed bool
		refusedDials   int
		read           error
	}{
		"icmp":      {refusedDials: 6, read: os.ErrDeadlineExceeded},
		"reset":     {reset: true, refusedDials: 10, read: syscall.ECONNRESET},
		"dead host": {reset: true, crashed: true, read: os.ErrDeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			pair(t, fabric.Link{}, func(t *testing.T, n *fabric.Network, a, b *fabric.Endpoint) {
				near, _ := dialled(t, a, b)
				n.SetLinks(all(fabric.Link{Cut: true, Reject: true, Reset: tt.reset, Delay: time.Millisecond}))
				if tt.crashed {
					b.Crash()
				}
				refused := 0
				for range 10 {
					if _, err := a.DialTimeout(addr(1), 10*time.Millisecond); errors.Is(err, syscall.ECONNREFUSED) {
						refused++
					}
				}
				_, _ = near.Write([]byte("x"))
				_ = near.SetReadDeadline(time.Now().Add(5 * time.Second))
				if _, err := near.Read(make([]byte, 1)); refused != tt.refusedDials || !errors.Is(err, tt.read) {
					t.Errorf("%d dials refused and read error %v, want %d and %v", refused, err, tt.refusedDials, tt.read)
				}
			})
		})
	}
}

func TestProxyAcceptsBeforeItConnects(t *testing.T) {
	for name, tt := range map[string]struct {
		peer  func(*fabric.Endpoint)
		reply string
		after time.Duration
	}{
		"killed":    {(*fabric.Endpoint).Kill, "", 2 * time.Millisecond},
		"dead host": {(*fabric.Endpoint).Crash, "", 10 * time.Second},
		"alive": {func(e *fabric.Endpoint) {
			go func() {
				c := <-e.StreamCh()
				_, _ = io.CopyN(c, c, 4)
				_ = c.Close()
			}()
		}, "ping", 4 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := fabric.New(fabric.Config{Links: all(fabric.Link{Delay: time.Millisecond}), Proxy: 10 * time.Second})
				a := listen(t, n, 0)
				tt.peer(listen(t, n, 1))
				began := time.Now()
				c, err := a.DialTimeout(addr(1), time.Second)
				if err != nil || time.Since(began) > 0 {
					t.Fatalf("dial returned %v after %v, want success at once", err, time.Since(began))
				}
				_, _ = c.Write([]byte("ping"))
				if got, err := io.ReadAll(c); err != nil || string(got) != tt.reply || time.Since(began) != tt.after {
					t.Errorf("read %q, %v after %v, want %q after %v", got, err, time.Since(began), tt.reply, tt.after)
				}
			})
		})
	}
}
