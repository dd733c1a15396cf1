package check

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

func TestRedirectsStayWithinReach(t *testing.T) {
	var reached atomic.Bool
	other := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	defer other.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("/ok", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("/own", http.RedirectHandler("/ok", http.StatusFound))
	mux.Handle("/loop", http.RedirectHandler("/loop", http.StatusFound))
	mux.Handle("/away", http.RedirectHandler(other.URL+"/?token=s3cr3t", http.StatusFound))
	app := httptest.NewServer(mux)
	defer app.Close()
	for _, c := range []struct {
		path    string
		allowed bool
		check   Check
		want    string
	}{
		{"/own", false, Check{}, "200"},
		{"/loop", false, Check{}, "too many redirects"},
		{"/away", false, Check{}, "not this host"},
		{"/away", false, Check{Status: []int{302}}, "302"},
		{"/away", true, Check{TLSVerify: true}, "certificate"},
		{"/away", true, Check{}, "200"},
	} {
		c.check.HTTP, c.check.FollowRedirects = strings.Replace(app.URL, "127.0.0.1", "localhost", 1)+c.path, true
		c.check.MayReach = func(netip.Addr) bool { return c.allowed }
		if err := c.check.Complete(); err != nil {
			t.Fatal(err)
		}
		got := c.check.Look(t.Context())
		if !strings.Contains(got.Text, c.want) || (got.Grade == health.Passing) != (len(c.want) == 3) ||
			strings.Contains(got.Text, "s3cr3t") || reached.Load() && !c.allowed {
			t.Errorf("%s: got %+v, want %s; the other server was reached: %v", c.path, got, c.want, reached.Load())
		}
	}
}
