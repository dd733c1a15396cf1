package ui

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"heartbeat/gossip/httpapi"
)

const (
	members = "/agents/0/v1/members"
	out     = "/agents/0/v1/force-leave"
	tags    = "/agents/0/v1/tags"
	leave   = `{"name":"n2","prune":false}`
)

// request is one that the page would not make, but for change.
type request struct {
	name, path string
	change     func(*http.Request)
	status     int
	asks       string // of the agent
}

// guarded is a server whose agent notes what it is asked.
type guarded struct {
	*Server
	host    string
	agent   *httptest.Server
	asked   atomic.Value
	entered atomic.Int32
}

func guard(t *testing.T, changes bool) *guarded {
	t.Helper()
	s := new(guarded)
	s.agent = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.asked.Store(strings.TrimSpace(strings.TrimPrefix(r.Method, "GET") + " " + r.URL.RequestURI() + " " + string(body)))
		for _, name := range []string{"Origin", "Sec-Fetch-Site", "Authorization", "Cookie"} {
			if r.Header.Get(name) != "" {
				t.Errorf("the agent is sent %s of the browser", name)
			}
		}
		w.Header().Set("ETag", `"7"`)
		_, _ = io.WriteString(w, "{}")
	}))
	t.Cleanup(s.agent.Close)
	client, err := httpapi.NewClient(httpapi.ClientConfig{Address: s.agent.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	s.Server = New([]*httpapi.Client{client}, changes)
	s.Entered = func() { s.entered.Add(1) }
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.host = ln.Addr().String()
	ended := make(chan error)
	go func() { ended <- s.Serve(t.Context(), ln) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return s
}

// try makes the page's request with each change, and checks what comes of it.
func (s *guarded) try(t *testing.T, requests []request) {
	t.Helper()
	for _, tt := range requests {
		t.Run(tt.name, func(t *testing.T) {
			s.asked.Store("")
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.host+tt.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Authorization", "Bearer "+s.token)
			r.Header.Set("Sec-Fetch-Site", "same-origin")
			r.Header.Set("Cookie", "other=server")
			if tt.change != nil {
				tt.change(r)
			}
			answer, err := http.DefaultTransport.RoundTrip(r) // follows no redirect
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(answer.Body)
			_ = answer.Body.Close()
			if answer.StatusCode != tt.status || s.asked.Load() != tt.asks {
				t.Errorf("status %d, and the agent is asked %q; want %d, %q", answer.StatusCode, s.asked.Load(), tt.status, tt.asks)
			}
			policy := answer.Header.Get("Content-Security-Policy")
			if !strings.HasPrefix(policy, "default-src 'none'; ") || !strings.Contains(policy, "frame-ancestors 'none'") || strings.Contains(policy, "unsafe") {
				t.Errorf("the policy is %q", policy)
			}
			if answer.Header.Get("Access-Control-Allow-Origin") != "" || strings.Contains(string(body), s.token) {
				t.Error("it opens itself to others")
			}
		})
	}
}

// post makes the change that the page makes, followed by others.
func post(body string, others ...func(*http.Request)) func(*http.Request) {
	return func(r *http.Request) {
		r.Method, r.Body = http.MethodPost, io.NopCloser(strings.NewReader(body))
		r.Header.Set("Origin", "http://"+r.URL.Host)
		for _, change := range others {
			change(r)
		}
	}
}

func TestPageThatReads(t *testing.T) {
	reading := guard(t, false)
	_, port, _ := net.SplitHostPort(reading.host)
	reading.try(t, []request{
		{"members", members, nil, 200, "/v1/members"},
		{"a query", "/agents/0/v1/events?since=a-1", nil, 200, "/v1/events?since=a-1"},
		{"an odd name", "/agents/0/v1/why/%3Cb%3E%2Fx", nil, 200, "/v1/why/%3Cb%3E%2Fx"},
		{"by localhost, through a tunnel", members, func(r *http.Request) { r.Host = "localhost:8000" }, 200, "/v1/members"},
		{"the page needs no token", "/", func(r *http.Request) { r.Header.Del("Authorization") }, 200, ""},
		{"no token", members, func(r *http.Request) { r.Header.Del("Authorization") }, 401, ""},
		{"another token", members, func(r *http.Request) { r.Header.Set("Authorization", "Bearer x") }, 401, ""},
		{"the token as a parameter", members + "?token=" + reading.token, func(r *http.Request) { r.Header.Del("Authorization") }, 401, ""},
		{"another Host", members, func(r *http.Request) { r.Host = "evil.example:" + port }, 403, ""},
		{"another Host for the page", "/", func(r *http.Request) { r.Host = "127.0.0.1.evil.example" }, 403, ""},
		{"another Origin", members, func(r *http.Request) { r.Header.Set("Origin", "http://evil.example") }, 403, ""},
		{"another port's page", members, func(r *http.Request) { r.Header.Set("Origin", "http://127.0.0.1:1") }, 403, ""},
		{"no Origin at all, as of a file", members, func(r *http.Request) { r.Header.Set("Origin", "null") }, 403, ""},
		{"from another site", members, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "same-site") }, 403, ""},
		{"a change", out, post(leave), 405, ""},
		{"a change where there is none", "/agents/0/v1/leave", post(""), 405, ""},
		{"keys", "/agents/0/v1/keys", nil, 404, ""},
		{"logs", "/agents/0/v1/logs", nil, 404, ""},
		{"metrics", "/agents/0/metrics", nil, 404, ""},
		{"below a path of the list", members + "/n1", nil, 404, ""},
		{"dots", "/agents/0/v1/why/../keys", nil, 404, ""},
		{"dots at the end", "/agents/0/v1/why/..", nil, 404, ""},
		{"two slashes", "/agents/0//v1/members", nil, 404, ""},
		{"escaped dots are a name", "/agents/0/v1/why/%2e%2e", nil, 200, "/v1/why/%2e%2e"},
		{"an escaped way out is a name", "/agents/0/v1/why/%2e%2e%2fkeys", nil, 200, "/v1/why/%2e%2e%2fkeys"},
		{"no such agent", "/agents/1/v1/members", nil, 404, ""},
		{"an agent before the first", "/agents/-1/v1/members", nil, 404, ""},
	})
	reading.agent.Close()
	reading.try(t, []request{{"an agent that is down", members, nil, 204, ""}})
	if n := reading.entered.Load(); n != 1 {
		t.Errorf("entered %d times", n)
	}
}

func TestPageThatChanges(t *testing.T) {
	without := func(header string) func(*http.Request) { return func(r *http.Request) { r.Header.Del(header) } }
	with := func(header, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(header, value) }
	}
	guard(t, true).try(t, []request{
		{"reading", members, nil, 200, "/v1/members"},
		{"force-leave", out, post(leave), 204, "POST /v1/force-leave " + leave},
		{"tags", tags, post(`{"set":{"a":"b"},"remove":["c"]}`), 204, `PATCH /v1/tags {"set":{"a":"b"},"remove":["c"]}`},
		{"no token", out, post(leave, without("Authorization")), 401, ""},
		{"no Origin", out, post(leave, without("Origin")), 403, ""},
		{"another Origin", out, post(leave, with("Origin", "http://evil.example")), 403, ""},
		{"another port's page", out, post(leave, with("Origin", "http://127.0.0.1:1")), 403, ""},
		{"another site", out, post(leave, with("Sec-Fetch-Site", "cross-site")), 403, ""},
		{"another Host", out, post(leave, func(r *http.Request) { r.Host = "evil.example" }, with("Origin", "http://evil.example")), 403, ""},
		{"what is no change", members, post(""), 405, ""},
		{"leave", "/agents/0/v1/leave", post(""), 404, ""},
		{"keys", "/agents/0/v1/keys", post(""), 404, ""},
		{"another method", tags, post("{}", func(r *http.Request) { r.Method = http.MethodPatch }), 405, ""},
		{"not JSON", out, post("name=n2"), 400, ""},
		{"null for a tag's value", tags, post(`{"set":{"a":null}}`), 400, ""},
		{"too much", out, post(`{"name":"` + strings.Repeat("n", 1<<20) + `"}`), 400, ""},
		{"no such agent", "/agents/1/v1/tags", post("{}"), 404, ""},
	})
}
