package check

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip/transport/transporttest"
)

func TestHTTP(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/ok":
			w.WriteHeader(http.StatusNoContent)
		case "/endless":
			for r.Context().Err() == nil {
				if _, err := w.Write(make([]byte, 32<<10)); err != nil {
					return
				}
			}
		case "/moved":
			http.Redirect(w, r, "/ok", http.StatusFound)
		case "/broken":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/torn":
			w.Header().Set("Content-Length", "100")
			_, _ = w.Write([]byte("half"))
		case "/hangs":
			<-r.Context().Done()
		case "/stops":
			_, _ = w.Write([]byte("half"))
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	secure := httptest.NewTLSServer(server.Config.Handler)
	defer secure.Close()
	silent, closed := listen(t), testport.Listen(t)
	_ = closed.Close()
	for url, want := range map[string]health.Outcome{
		server.URL + "/ok":                          {Text: "204"},
		server.URL + "/endless":                     {Text: "200"},
		secure.URL + "/ok":                          {Text: "204"},
		server.URL + "/moved":                       {Grade: health.Failing, Text: "302"},
		server.URL + "/broken":                      {Grade: health.Failing, Text: "503"},
		server.URL + "/torn":                        {Grade: health.Failing, Text: "200, but the response is incomplete"},
		server.URL + "/stops":                       {Grade: health.Failing, Text: "200, but the response is incomplete"},
		server.URL + "/hangs":                       {Grade: health.Failing, Text: "no response within 300ms"},
		"http://" + silent.Addr().String():          {Grade: health.Failing, Text: "no response within 300ms"},
		"http://u:secret@" + closed.Addr().String(): {Grade: health.Failing, Certain: true, Text: "connection refused"},
	} {
		timeout := time.Minute // only the cases that wait for it depend on its length
		switch url {
		case server.URL + "/hangs", "http://" + silent.Addr().String():
			timeout = 300 * time.Millisecond
		case server.URL + "/stops":
			timeout = 3 * time.Second
		}
		if diff := cmp.Diff(want, Check{HTTP: url, Timeout: timeout}.Look(t.Context())); diff != "" {
			t.Errorf("%s (-want +got):\n%s", url, diff)
		}
	}
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", transporttest.Host()+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln
}

func TestTCP(t *testing.T) {
	ln := listen(t)
	c := Check{TCP: ln.Addr().String(), Timeout: time.Second}
	if found := c.Look(t.Context()); found.Grade != health.Passing {
		t.Errorf("a listener: %+v", found)
	}
	_ = ln.Close()
	if diff := cmp.Diff(health.Outcome{Grade: health.Failing, Certain: true, Text: "connection refused"}, c.Look(t.Context())); diff != "" {
		t.Errorf("nobody listens (-want +got):\n%s", diff)
	}
}

func TestNames(t *testing.T) {
	for name, c := range map[string]Check{"http": {HTTP: "http://x"}, "tcp": {TCP: "x:1"}, "check_disk": {Run: []string{"/usr/lib/check_disk", "-w"}}} {
		if got := c.Name(); got != name {
			t.Errorf("%q, want %q", got, name)
		}
	}
}
