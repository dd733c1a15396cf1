package httpapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"heartbeat/simulator/testtier"
)

// occupy opens n connections that send a text and then stay silent.
func occupy(t *testing.T, h *harness, n int, text string) {
	t.Helper()
	for range n {
		conn, err := net.Dial("tcp", h.addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
	}
}

func checkHealthAndAdmin(t *testing.T, h *harness) {
	t.Helper()
	if status, _, body := h.do(t, "GET", "/healthz", ""); status != 200 {
		t.Errorf("health check: %d %s", status, body)
	}
	if status, _, body := h.do(t, "POST", "/v1/force-leave", `{"name":"n4"}`, bearer(RoleAdmin)); status != 200 {
		t.Errorf("administration: %d %s", status, body)
	}
}

func TestStalledConnectionsAreEvicted(t *testing.T) {
	const post = "POST /v1/join HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 99\r\n"
	for name, text := range map[string]string{
		"silent":               "",
		"idle after a request": "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n",
		"half a header":        "GET /healthz HTTP/1.1\r\n",
		"half a body":          post + bearer(RoleAdmin) + "\r\n\r\n{",
		"half a body, refused": post + "\r\n{",
	} {
		t.Run(name, func(t *testing.T) {
			if name != "silent" {
				testtier.System(t)
			}
			var evicted atomic.Int64
			working, finish := make(chan struct{}), make(chan struct{})
			h := start127(t, func(cfg *ServerConfig, s *Server) {
				cfg.Grants = tokenGrants()
				cfg.Reload = func(context.Context) (ReloadAnswer, error) { close(working); <-finish; return ReloadAnswer{}, nil }
				if s != nil {
					s.Service.cfg.evicted = func() { evicted.Add(1) }
				}
			})
			// The oldest connections are in use, and must survive.
			raw(t, h, "/v1/events", bearer(RoleRead))
			admin, err := NewClient(ClientConfig{Address: h.addr, Token: tokenOf(RoleAdmin)})
			if err != nil {
				t.Fatal(err)
			}
			defer admin.Close()
			reloaded := make(chan error)
			go func() { _, err := admin.Reload(t.Context()); reloaded <- err }()
			<-working

			occupy(t, h, maxConns+20, text)
			checkHealthAndAdmin(t, h)
			if evicted.Load() == 0 {
				t.Error("the requests had to wait for a timeout")
			}
			close(finish)
			if err := <-reloaded; err != nil {
				t.Errorf("a request in progress: %v", err)
			}
			if h.server.streams.Load() != 1 {
				t.Error("a stream was evicted")
			}
		})
	}
}

// stuckServices blocks in Remove, as on a disk that hangs.
type stuckServices struct {
	OwnServices
	stuck   *atomic.Int64
	release <-chan struct{}
}

func (s stuckServices) Remove(context.Context, string) error {
	s.stuck.Add(1)
	<-s.release
	return nil
}

func TestSlowRequestsLeaveRoomForHealthAndAdmin(t *testing.T) {
	var stuck atomic.Int64
	release := make(chan struct{})
	h := start127(t, func(cfg *ServerConfig, _ *Server) {
		cfg.Grants, cfg.OwnServices = tokenGrants(), stuckServices{stuck: &stuck, release: release}
	})
	defer close(release)
	occupy(t, h, maxConns+20, "POST /v1/services/web/remove HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"+bearer(RoleApp)+"\r\n\r\n")
	eventually(t, "all slots are taken", func() bool { return stuck.Load() >= maxAppRequests })
	checkHealthAndAdmin(t, h)
	if status, _, _ := h.do(t, "GET", "/v1/members", "", bearer(RoleRead)); status != 200 || stuck.Load() != maxAppRequests {
		t.Errorf("reading: %d, with %d requests in progress", status, stuck.Load())
	}
}

func TestStreamsHaveSeparateLimits(t *testing.T) {
	testtier.System(t)
	h := start127(t, withTokens)
	open := func(path string, role Role, want int) {
		t.Helper()
		if resp, _ := raw(t, h, path, bearer(role)); resp.StatusCode != want {
			t.Fatalf("%s as %s: %d, want %d", path, role, resp.StatusCode, want)
		}
	}
	for range maxStreams {
		open("/v1/events", RoleRead, http.StatusOK)
		open("/v1/logs", RoleAdmin, http.StatusOK)
	}
	open("/v1/events", RoleRead, http.StatusServiceUnavailable)
	open("/v1/logs", RoleAdmin, http.StatusServiceUnavailable)
	open("/v1/events", RoleAdmin, http.StatusOK)
	checkHealthAndAdmin(t, h)
}
