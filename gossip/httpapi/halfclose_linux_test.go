package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"time"
)

// A request outlasts a half-close, but not a close: a client that has given up does not expect its change.
func TestHalfClosedClientIsServed(t *testing.T) {
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "api")} {
		began, canceled := make(chan struct{}), make(chan bool)
		patience := make(chan time.Duration, 1)
		s, err := NewService(ServiceConfig{Name: "test", Routes: []Route{{http.MethodPost, "/change", func(w http.ResponseWriter, r *http.Request) error {
			began <- struct{}{}
			select {
			case <-r.Context().Done():
			case <-time.After(<-patience):
			}
			canceled <- r.Context().Err() != nil
			return nil
		}}}})
		if err != nil {
			t.Fatal(err)
		}
		ln, err := net.Listen(network, address)
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		served := make(chan error)
		go func() { served <- s.Serve(ctx, ln) }()
		send := func(wait time.Duration) net.Conn {
			conn, err := net.Dial(network, ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			patience <- wait
			fmt.Fprint(conn, "POST /change HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: 0\r\n\r\n")
			<-began
			return conn
		}

		conn := send(200 * time.Millisecond)
		_ = conn.(interface{ CloseWrite() error }).CloseWrite()
		if <-canceled {
			t.Errorf("%s: a half-close has canceled the request", network)
		}
		if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("%s: got %v and %v", network, resp, err)
		}
		_ = conn.Close()

		_ = send(10 * time.Second).Close()
		if !<-canceled {
			t.Errorf("%s: the request has outlasted its client", network)
		}
		stop()
		<-served
	}
}
